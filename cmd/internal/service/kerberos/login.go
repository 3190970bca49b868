package kerberos

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cluster/config"
)

// Login says where a broker's or a client's credentials are. The zero value is the default ticket cache.
type Login struct {
	Principal      string // may lack a realm; a client with a ticket cache needs none
	UseKeytab      bool
	Keytab         string // empty for the default
	UseTicketCache bool   // before the keytab
	TicketCache    string // empty for the default
	Service        string // the first component of the brokers' principals
}

// ignoredOptions change only how Java keeps its credentials.
var ignoredOptions = strings.Fields(`debug doNotPrompt storeKey renewTGT renewTicket refreshKrb5Config isInitiator
	client useFirstPass tryFirstPass storePass clearPass`)

// ParseLogin reads the options of a Krb5LoginModule. Java ignores a misspelt option; here it is an error.
func ParseLogin(options map[string]string) (Login, error) {
	l := Login{
		Principal: options["principal"], Service: options["serviceName"],
		UseKeytab: strings.EqualFold(options["useKeyTab"], "true"), Keytab: options["keyTab"],
		UseTicketCache: strings.EqualFold(options["useTicketCache"], "true"), TicketCache: options["ticketCache"],
	}
	known := []string{"principal", "serviceName", "useKeyTab", "keyTab", "useTicketCache", "ticketCache"}
	for _, option := range slices.Sorted(maps.Keys(options)) {
		if !slices.Contains(known, option) && !slices.Contains(ignoredOptions, option) {
			return l, fmt.Errorf("%s has no option %s: use %s", config.KerberosModule, option,
				strings.Join(known, ", "))
		}
	}
	if !l.UseKeytab && !l.UseTicketCache {
		return l, fmt.Errorf("%s needs useKeyTab=true or useTicketCache=true: passwords are not supported",
			config.KerberosModule)
	}
	return l, nil
}

// ClientLoginFromEnvironment returns the login in the KafkaClient section of the JAAS file that KAFKA_OPTS names,
// or the zero Login.
func ClientLoginFromEnvironment(getenv func(string) string) (l Login, err error) {
	file := javaProperty(getenv, "java.security.auth.login.config")
	if file == "" {
		return l, nil
	}
	text, err := readText(file)
	if err != nil {
		return l, fmt.Errorf("java.security.auth.login.config: %w", err)
	}
	sections, err := config.ParseJaasFile(text)
	for _, module := range sections["KafkaClient"] {
		if module.Module == config.KerberosModule {
			l, err = ParseLogin(module.Options)
			break
		}
	}
	if err != nil {
		return l, fmt.Errorf("%s: %w", file, err)
	}
	return l, nil
}
