package config

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// SaslGSSAPI is the SASL mechanism of Kerberos, and KerberosModule its JAAS login module.
const (
	SaslGSSAPI     = "GSSAPI"
	KerberosModule = "Krb5LoginModule"
)

const (
	kerberosService = "sasl.kerberos.service.name"
	kerberosRules   = "sasl.kerberos.principal.to.local.rules"
)

// Kerberos is how a listener authenticates GSSAPI clients.
type Kerberos struct {
	Options  map[string]string // of its Krb5LoginModule; nil without one
	Service  string
	Rules    []string
	Required bool // sasl.enabled.mechanisms lists GSSAPI
}

// Kerberos returns a listener's settings. Values that an earlier release stored dynamically stay without effect.
func (b *Broker) Kerberos(listener string) (Kerberos, error) {
	static := &Broker{values: Values{Static: b.values.Static}}
	read := func(name string) value { return static.forListener(listener, SaslGSSAPI, name) }
	k := Kerberos{Service: read(kerberosService).text, Rules: read(kerberosRules).list}
	k.Required = slices.Contains(b.forListener(listener, "", "sasl.enabled.mechanisms").list, SaslGSSAPI)
	text := read("sasl.jaas.config").text
	if text == "" {
		return k, nil
	}
	j, err := ParseJaas(text)
	if err != nil {
		return k, &Invalid{Key: "sasl.jaas.config", Value: protocol.Hidden, Reason: err.Error()}
	}
	if j.Module == KerberosModule {
		k.Options = j.Options
	}
	return k, nil
}

// impliesKerberos reports whether a listener relies on Kafka's default mechanism, which is GSSAPI.
func (b *Broker) impliesKerberos(listener string) bool {
	const key = "sasl.enabled.mechanisms"
	_, own := Find(b.values.Static, listenerPrefix(listener)+key)
	_, common := Find(b.values.Static, key)
	k, _ := b.Kerberos(listener)
	return !own && !common && k.Options != nil
}

func (b *Broker) checkKerberos(l Listener) error {
	k, err := b.Kerberos(l.Name)
	if err == nil && k.Options == nil {
		return &Invalid{
			Key: listenerPrefix(l.Name) + "gssapi.sasl.jaas.config",
			Reason: "Listener " + l.Name + " offers GSSAPI and needs com.sun.security.auth.module." + KerberosModule +
				` required useKeyTab=true keyTab="FILE" principal="kafka/HOST@REALM";`,
		}
	}
	return err
}
