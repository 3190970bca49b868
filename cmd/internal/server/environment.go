package server

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/container"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// environmentPrefixes are those of variables that set a key, the strongest last: Bitnami's, Apache's and ours.
var environmentPrefixes = [...]string{"KAFKA_CFG_", "KAFKA_", ownPrefix}

const ownPrefix = "TROUPE_"

// commandVariables are read by the commands that are clients.
var commandVariables = []string{"TROUPE_BROKERS", "TROUPE_CONNECT", "TROUPE_PASSWORD", "TROUPE_REGISTRY"}

// environment is what the variables of the process say to a broker.
type environment struct {
	settings []protocol.ConfigEntry // the strongest last
	others   []string               // names of variables with such a prefix that set nothing
	warnings []config.Warning
	err      error // of the first variable that cannot be read
}

// assignment is a setting, and the variable that has it.
type assignment struct {
	protocol.ConfigEntry
	variable string
}

// ReadEnvironment reads variables, each NAME=VALUE, by the rules of Apache Kafka's container image. After the prefix,
// _ stands for a dot, __ for an underscore and ___ for a dash. The values of KAFKA_ variables are properties text.
//
// Images and Kubernetes have other variables with these prefixes (KAFKA_HEAP_OPTS, TROUPE_SERVICE_HOST). Those that
// resemble no key are not settings. A possibly misspelt key is one, so that it is refused as in a file; under Kafka's
// prefixes, only if it is a letter or two off.
func ReadEnvironment(environ []string) (out environment) {
	var byPrefix [len(environmentPrefixes)][]assignment
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		from := slices.IndexFunc(environmentPrefixes[:], func(p string) bool { return strings.HasPrefix(name, p) })
		if from < 0 || slices.Contains(commandVariables, name) || strings.HasPrefix(name, imagePrefix) {
			continue
		}
		key := environmentKey(strings.TrimPrefix(name, environmentPrefixes[from]))
		own := environmentPrefixes[from] == ownPrefix
		isSetting := config.Known(key) || own && !config.Foreign(key) || config.Misspelt(key)
		text := container.Text{Value: value}
		var err error
		switch {
		case !container.IsPropertiesText(name):
		case isSetting:
			text, err = container.ReadSetting(name, key, value)
			out.warnings = append(out.warnings, container.EncodingWarnings(name, value)...)
		default: // its further lines can still be settings
			text, err = container.ReadText(name, value)
		}
		out.err = cmp.Or(out.err, deploymentFailure(err))
		entries := text.More
		if isSetting {
			entries = append([]protocol.ConfigEntry{{Key: key, Value: text.Value}}, entries...)
		} else if !container.Translates(name) {
			out.others = append(out.others, name)
			if k, ok := config.TopicKey(key); ok && len(k.Synonyms) > 0 {
				out.warnings = append(out.warnings, config.Warning{Key: name,
					Text: name + " has no effect: it is a topic setting; set its default with " + k.Synonyms[0]})
			}
		}
		for _, e := range entries {
			a := assignment{e, name}
			if !own {
				out.warnings = append(out.warnings, a.conflicts(byPrefix[from])...)
			}
			byPrefix[from] = append(byPrefix[from], a)
		}
	}
	for _, a := range slices.Concat(byPrefix[:]...) {
		out.settings = append(out.settings, a.ConfigEntry)
	}
	return out
}

// listenerRestriction matches the settings of a listener that restrict clients, beside those of DecidesAccess.
var listenerRestriction = regexp.MustCompile(
	`truststore\.(location|certificates)$|\.(jwks\.endpoint\.url|reauth\.ms|cipher\.suites|enabled\.protocols)$`)

// checkListeners finds the variables that set nothing only because they spell a listener's name with single
// underscores. That is an error if it leaves the listener without a restriction.
func (e environment) checkListeners(b *config.Broker, values map[string]string) (out []config.Warning, _ error) {
	const marker = "LISTENER_NAME_"
	for _, variable := range e.others {
		head, tail, found := strings.Cut(variable, marker)
		for _, l := range b.Listeners {
			rest, ok := strings.CutPrefix(tail, strings.ReplaceAll(l.Name, "-", "_")+"_")
			meant := marker + strings.NewReplacer("_", "__", "-", "___").Replace(l.Name) + "_" + rest
			k, known := config.BrokerKey(environmentKey(meant))
			if !found || !ok || !known {
				continue
			}
			what := variable + " has no effect on listener " + l.Name
			fix := "write " + head + meant + ": __ stands for an underscore, and ___ for a hyphen"
			_, inForce := b.SSL(l)(k.Name) // which finds any static setting of a listener
			restricts := container.DecidesAccess(k.Name) || listenerRestriction.MatchString(k.Name) ||
				k.Restricts != "" || k.Name == "sasl.jaas.config" && inForce != ""
			if restricts && inForce != strings.TrimSpace(values[variable]) {
				return nil, problem.Usage(fix, "%s", what)
			}
			out = append(out, config.Warning{Key: variable, Text: what + "; " + fix})
		}
	}
	return out, nil
}

// conflicts warns of two values for one key, since the other images write variables in no defined order.
func (a assignment) conflicts(earlier []assignment) (out []config.Warning) {
	for _, b := range earlier {
		if b.Key == a.Key && b.Value != a.Value && b.variable != a.variable {
			out = append(out, config.Warning{Key: a.Key,
				Text: b.variable + " and " + a.variable + " both set " + a.Key + ": the latter applies; remove one"})
		}
	}
	return out
}

func environmentKey(name string) string {
	key := strings.ReplaceAll(strings.ToLower(name), "_", ".")
	key = strings.ReplaceAll(strings.ReplaceAll(key, "...", "-"), "..", "_")
	if config.Known(key) {
		return key
	}
	// Bitnami's image has no escape for an underscore, and restores it in SASL_SSL and SASL_PLAINTEXT.
	return strings.NewReplacer("name.sasl.ssl", "name.sasl_ssl", "sasl.plaintext", "sasl_plaintext").Replace(key)
}

// names are the keys that the environment sets.
func (e environment) names() (out []string) {
	for _, s := range e.settings {
		out = append(out, s.Key)
	}
	return out
}
