package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Providers is the setting that lists the config providers. Their own settings begin with it and a dot.
const Providers = "config.providers"

var providerKeys = []Key{
	{Name: Providers, Type: List, Enforced: true,
		Doc: "The providers that resolve ${NAME:PATH:KEY} references in static settings: file, directory, env, " +
			"or a name with config.providers.NAME.class."},
}

// providerKey stands for the class and the parameters of each provider.
var providerKey = Key{Name: Providers + ".*", Type: String, Null: true, Enforced: true}

// Provided is a reference in a static setting, and the value that a config provider gave for it.
type Provided struct{ Key, Reference, Value string }

// hideProvided makes an entry sensitive if its static value came from a config provider.
func (v *Values) hideProvided(e *Entry) {
	for i, s := range e.Synonyms {
		provided := slices.ContainsFunc(v.Provided, func(p Provided) bool { return p.Key == s.Name })
		if !provided || s.Source != StaticBrokerSource {
			continue
		}
		e.Synonyms[i].Value, e.Synonyms[i].Null = "", true
		if s.Name == e.Name && e.Source == StaticBrokerSource {
			e.Value, e.Null, e.Sensitive = "", true, true
		}
	}
}

var providerReference = regexp.MustCompile(`\$\{[^}:]*:[^}]*\}`)

// refuseReference is for dynamic settings. Resolving them would let a client read the broker's files.
func refuseReference(name, text string) error {
	if !providerReference.MatchString(text) {
		return nil
	}
	return unhonoured(name, name+" has a ${PROVIDER:...} reference, which is resolved only in static settings; "+
		"give the value itself, or set it in server.properties")
}

// placeholder matches a variable that a shell, Compose or Kubernetes has not expanded.
var placeholder = regexp.MustCompile(`\$(\{[A-Za-z_]\w*(:?-[^}]*)?\}|\([A-Za-z_]\w*\))`)

// hasLiterally skips mapping rules, where ${name} is a group, and values that a provider supplied.
func (b *Broker) hasLiterally(e protocol.ConfigEntry, syntax *regexp.Regexp) bool {
	provided := slices.ContainsFunc(b.values.Provided, func(p Provided) bool { return p.Key == e.Key })
	return !provided && !strings.HasSuffix(e.Key, ".rules") && syntax.MatchString(e.Value)
}
