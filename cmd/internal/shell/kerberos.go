package shell

import (
	"cmp"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/cmd/internal/service/kerberos"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// KeytabProperty names the keytab of a Kerberos client, as in librdkafka.
const KeytabProperty = "sasl.kerberos.keytab"

var kerberosProperties = []property{
	{[]string{"sasl.kerberos.service.name"}, "GSSAPI: the brokers' service name; default kafka",
		toKerberos(func(l *kerberos.Login) *string { return &l.Service })},
	{[]string{"sasl.kerberos.principal"}, "GSSAPI: the client's principal",
		toKerberos(func(l *kerberos.Login) *string { return &l.Principal })},
	{[]string{KeytabProperty}, "GSSAPI: its keytab; default: the ticket cache of kinit",
		toKerberos(func(l *kerberos.Login) *string { return &l.Keytab })},
}

// kerberosSettings configure GSSAPI. Properties override the login module.
type kerberosSettings struct {
	jaas       *kerberos.Login
	properties kerberos.Login
}

func toKerberos(field func(*kerberos.Login) *string) func(*Settler, string) error {
	return func(s *Settler, v string) error {
		*field(&s.App.SASL.kerberos.properties) = strings.TrimSpace(v)
		return nil
	}
}

func (k kerberosSettings) mechanism(getenv func(string) string) (sasl.Mechanism, error) {
	login, err := k.login(getenv)
	var client *kerberos.Client
	if err == nil {
		client, err = kerberos.NewClient(login, getenv)
	}
	if err != nil {
		return nil, problem.Usage("check the client's Kerberos settings and $KRB5_CONFIG", "GSSAPI: %v", err)
	}
	return client, nil
}

func (k kerberosSettings) login(getenv func(string) string) (l kerberos.Login, err error) {
	own := k.properties
	if k.jaas != nil {
		l = *k.jaas
	} else if own.Keytab == "" {
		if l, err = kerberos.ClientLoginFromEnvironment(getenv); err != nil {
			return l, err
		}
	}
	if l.Service != "" && own.Service != "" && l.Service != own.Service {
		return l, errors.New("serviceName in the login module differs from sasl.kerberos.service.name")
	}
	l.Service, l.Principal = cmp.Or(own.Service, l.Service), cmp.Or(own.Principal, l.Principal)
	if own.Keytab != "" {
		l.UseKeytab, l.Keytab, l.UseTicketCache = true, own.Keytab, false
	}
	return l, nil
}
