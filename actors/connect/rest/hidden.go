package rest

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/secret"
)

const hidden = connect.Hidden

// telling are the names of settings that are secrets whatever the plugin says: those of Kafka's clients, which every connector can have, and of connectors that
// are not known here.
var telling = regexp.MustCompile(`(?i)(password|passwd|secret|token|jaas\.config|keystore\.key|key\.pem|access\.key|api\.key|credentials?)$`)

// Telling reports whether a setting is a secret by its name alone.
func Telling(name string) bool { return telling.MatchString(name) }

// hide is a configuration for people: without what they must not see.
func (s *server) hide(config connect.Config) connect.Config {
	out := connect.Config{}
	for name, value := range config {
		out[name] = Shown(s.Herder.Plugins(), name, value)
	}
	return out
}

// Shown is the value of a setting of a connector without its secrets. References say nothing, and stay unless something stands beside them that could be one.
func Shown(plugins connect.Plugins, name, value string) string {
	if !secret.OnlyRefers(value) && isSecret(plugins, name) {
		return hidden
	}
	return secret.Masked(value)
}

// isSecret reports whether a setting of a connector is one that nobody may see. Its class does not matter: that can be changed, and the setting kept.
func isSecret(plugins connect.Plugins, name string) bool {
	if telling.MatchString(name) {
		return true
	}
	whole := func(own string) bool { return name == own }
	part := func(own string) bool { return strings.HasSuffix(name, "."+own) } // as value.converter.basic.auth.user.info
	return slices.ContainsFunc(plugins.Connectors, func(p connect.Plugin) bool { return passwordIn(p.Settings, whole) }) ||
		slices.ContainsFunc(plugins.Converters, func(p connect.ConverterPlugin) bool { return passwordIn(p.Settings, part) }) ||
		slices.ContainsFunc(plugins.Transforms, func(p connect.TransformPlugin) bool { return passwordIn(p.Settings, part) }) ||
		slices.ContainsFunc(plugins.Predicates, func(p connect.PredicatePlugin) bool { return passwordIn(p.Settings, part) })
}

func passwordIn(all connect.Settings, is func(name string) bool) bool {
	return slices.ContainsFunc(all, func(s connect.Setting) bool { return s.Type == connect.Password && is(s.Name) })
}

// reveal puts the secrets that a connector has in the place of those that were hidden from who sends its configuration back.
func (s *server) reveal(connector string, config connect.Config) error {
	for name, value := range config {
		if !strings.Contains(value, hidden) {
			continue
		}
		info, err := s.Herder.Info(connector)
		if err != nil || s.hide(info.Config)[name] != value {
			return refuse(http.StatusBadRequest, "The value of %s contains the placeholder %s, but the connector has no stored secret for it: provide the actual secret", name, hidden)
		}
		config[name] = info.Config[name]
	}
	return nil
}
