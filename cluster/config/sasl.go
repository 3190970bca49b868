package config

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// SaslPlain is the SASL mechanism beside those of SCRAM.
const SaslPlain = "PLAIN"

// servedMechanisms are those there are, in the order in which clients are told.
var servedMechanisms = []string{protocol.ScramSHA256.String(), protocol.ScramSHA512.String(), SaslPlain, SaslOAuthBearer, SaslGSSAPI}

// Authenticates reports whether clients of the listener must say who they are.
func (l Listener) Authenticates() bool { return strings.HasPrefix(l.Protocol, "SASL_") }

// listenerPrefix begins the keys of one listener.
func listenerPrefix(listener string) string {
	return "listener.name." + strings.ToLower(listener) + "."
}

// forListener reads a key as it is for one listener: under listener.name.<listener>., with a SASL mechanism behind that or without, or as
// it is for all.
func (b *Broker) forListener(listener, mechanism, name string) value {
	prefix := listenerPrefix(listener)
	f, ok := b.values.lookup(prefix+strings.ToLower(mechanism)+"."+name, prefix+name, name)
	if !ok {
		return value{}
	}
	v, _ := f.key.parse(f.text) // checked like any other
	return v
}

// perListener are the keys that forListener reads.
var perListener = append([]string{"sasl.enabled.mechanisms", "sasl.server.max.receive.size", "connections.max.reauth.ms", "sasl.jaas.config",
	kerberosService, kerberosRules}, oauthKeys...)

// forSingle reports whether a key counts for single listeners, too: those that forListener and SSL read.
func forSingle(k *Key) bool {
	return strings.HasPrefix(k.Name, sslPrefix) || slices.Contains(perListener, k.Name)
}

// listenerLimits are limits that Kafka keeps for single listeners too.
var listenerLimits = []string{"max.connections", "max.connection.creation.rate"}

// forOneListener refuses, of the keys of one listener, a limit that is kept for all listeners together, and a name in upper case, which is
// nobody's: Kafka looks under names in lower case only. Source: ListenerName.configPrefix, saslMechanismConfigPrefix.
func forOneListener(name string, k *Key) error {
	switch {
	case name == k.Name, k == &providerKey:
		return nil
	case slices.Contains(listenerLimits, k.Name):
		return unhonoured(name, name+" is not supported: "+k.Name+" applies to all listeners together; set it without listener.name")
	case name != strings.ToLower(name):
		return unhonoured(name, name+" would have no effect: the listener name after listener.name must be lower case; did you mean "+strings.ToLower(name)+"?")
	}
	return nil
}

// checkListenerNames refuses what was set for a listener that there is not, of what is kept for single ones.
func (b *Broker) checkListenerNames() error {
	for _, e := range b.values.Static {
		k, ok := BrokerKey(e.Key)
		listener, _, one := cutListener(e.Key)
		if ok && one && forSingle(k) && !b.named(listener) {
			return unhonoured(e.Key, e.Key+" would have no effect: listeners and listener.security.protocol.map define no listener "+strings.ToUpper(listener)+"; http and peer count as listeners only when http.security.protocol or peer.security.protocol is SSL")
		}
	}
	return nil
}

// named reports whether there is a listener of that name, or a protocol for one that other nodes may have.
func (b *Broker) named(listener string) bool {
	for _, l := range slices.Concat(b.Listeners, b.NotServed, b.Encrypted()) {
		if strings.EqualFold(l.Name, listener) {
			return true
		}
	}
	_, err := protocolOf(listener, b.String("listener.security.protocol.map"))
	return err == nil
}

// SaslMechanisms are those that a listener offers.
func (b *Broker) SaslMechanisms(listener string) (out []string) {
	names := b.forListener(listener, "", "sasl.enabled.mechanisms").list
	for _, m := range servedMechanisms {
		if slices.Contains(names, m) || m == SaslGSSAPI && b.impliesKerberos(listener) {
			out = append(out, m)
		}
	}
	return out
}

// SessionMax is after how long a client of the listener must authenticate again; 0 is never.
func (b *Broker) SessionMax(listener, mechanism string) time.Duration {
	return max(0, milliseconds(b.forListener(listener, mechanism, "connections.max.reauth.ms").number))
}

// TokenMax is the longest token of a login that the listener takes, in bytes.
func (b *Broker) TokenMax(listener string) int32 {
	return int32(b.forListener(listener, "", "sasl.server.max.receive.size").number)
}

// PlainPasswords are those of users of PLAIN that stand in the settings of a listener, as Kafka has them: options user_NAME="PASSWORD" of a PlainLoginModule.
func (b *Broker) PlainPasswords(listener string) (out map[string]protocol.Secret, err error) {
	const key = "sasl.jaas.config"
	text := b.forListener(listener, SaslPlain, key).text
	if text == "" {
		return nil, nil
	}
	j, err := ParseJaas(text)
	if err != nil {
		return nil, &Invalid{Key: key, Value: protocol.Hidden, Reason: err.Error()}
	}
	if j.Module != "PlainLoginModule" {
		return nil, nil // it is about another mechanism
	}
	out = map[string]protocol.Secret{}
	for option, value := range j.Options {
		if name, ok := strings.CutPrefix(option, "user_"); ok {
			out[name] = protocol.Secret(value)
		}
	}
	return out, nil
}

// checkSasl refuses a listener by which nobody could log in, or not in the way its owner believes.
func (b *Broker) checkSasl(l Listener) error {
	const key = "sasl.enabled.mechanisms"
	names, all := b.forListener(l.Name, "", key).list, strings.Join(servedMechanisms, ", ")
	if len(names) == 0 {
		return &Invalid{Key: key, Reason: "Listener " + l.Name + " needs a SASL mechanism; supported: " + all}
	}
	for _, name := range names {
		if !slices.Contains(servedMechanisms, name) {
			return &Invalid{Key: key, Value: strings.Join(names, ","), Reason: name + " is not supported, but listener " + l.Name + " enables it; supported: " + all}
		}
	}
	for _, name := range []string{SaslPlain, SaslOAuthBearer} {
		if slices.Contains(names, name) && l.Protocol == "SASL_PLAINTEXT" && !b.Bool("sasl.secrets.without.tls") {
			return unhonoured(key, "listener "+l.Name+" would receive passwords or tokens in cleartext: use SASL_SSL, disable "+name+" on this listener, or set sasl.secrets.without.tls=true")
		}
	}
	if slices.Contains(names, SaslOAuthBearer) {
		if err := b.checkOAuth(l); err != nil {
			return err
		}
	}
	if slices.Contains(names, SaslGSSAPI) {
		if err := b.checkKerberos(l); err != nil {
			return err
		}
	}
	_, err := b.PlainPasswords(l.Name)
	return err
}
