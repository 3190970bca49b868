package server

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/container"
	"github.com/troupe-broker/troupe/cmd/internal/service/kerberos"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/ssl"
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
	readings []container.Reading
	err      error // of the first variable that cannot be read
}

// assignment is a setting, and the variable that has it.
type assignment struct {
	protocol.ConfigEntry
	variable string
}

// ReadEnvironment reads variables, each NAME=VALUE, by the rules of Apache Kafka's container image. After the prefix,
// _ stands for a dot, __ for an underscore and ___ for a dash. Host.Read interprets the values of KAFKA_ variables.
//
// Images and Kubernetes have other variables with these prefixes (KAFKA_HEAP_OPTS, TROUPE_SERVICE_HOST). Those that
// resemble no key are not settings. A possibly misspelt key is one, so that it is refused as in a file; under Kafka's
// prefixes, only if it is a letter or two off.
func ReadEnvironment(environ []string) environment { return readEnvironment(hostOf(environ), environ) }

func readEnvironment(h container.Host, environ []string) (out environment) {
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
		reading := container.Reading{Value: value}
		if isSetting {
			reading.Key = key
		}
		if container.IsPropertiesText(name) {
			var err error
			reading, err = h.Read(name, reading.Key, value)
			out.err = cmp.Or(out.err, deploymentFailure(err))
			out.readings = append(out.readings, reading)
		}
		entries := reading.More
		if isSetting {
			entries = append([]protocol.ConfigEntry{{Key: key, Value: reading.Value}}, entries...)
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

// environmentFormat returns the last value of config.EnvironmentFormat, or "".
func environmentFormat(entries []protocol.ConfigEntry) (string, error) {
	for _, e := range slices.Backward(entries) {
		if e.Key == config.EnvironmentFormat {
			return strings.TrimSpace(e.Value), config.ValidateBroker(e.Key, e.Value)
		}
	}
	return "", nil
}

// parses reports whether a value has the syntax of its setting.
func parses(key, value string) bool {
	const sslRules = "ssl.principal.mapping.rules"
	var err error
	switch {
	case strings.HasSuffix(key, "sasl.jaas.config"):
		_, err = config.ParseJaas(value)
	case strings.HasSuffix(key, sslRules):
		only := map[string]string{sslRules: value}
		_, err = ssl.Open(func(name string) (string, string) { return name, only[name] }, false)
	case strings.HasSuffix(key, "sasl.kerberos.principal.to.local.rules"):
		err = kerberos.CheckRules(config.SplitList(value))
	case !config.Removed(key):
		err = config.ValidateBroker(key, value)
	}
	return err == nil
}

// settlePasswords gives each password of a key store or trust store the reading that opens the store. It leaves all
// errors to the start.
func settlePasswords(d *container.Deployment) {
	first := slices.Clone(d.Readings)
	hasTwo := func(r container.Reading) bool { return r.Other != "" && strings.HasSuffix(r.Key, ".password") }
	if !slices.ContainsFunc(first, hasTwo) {
		return
	}
	swapped := map[string]bool{}
	for {
		key := wrongPassword(d.Settings)
		at := slices.IndexFunc(d.Settings, func(e protocol.ConfigEntry) bool { return e.Key == key })
		if at < 0 || swapped[key] {
			return
		}
		refused := d.Settings[at].Value
		swapped[key] = true
		for i, r := range first {
			if hasTwo(r) && r.Value == refused {
				d.Settings[at].Value = r.Other
				d.Readings[i] = r.Swapped()
			}
		}
	}
}

// wrongPassword returns the first password setting with which a listener cannot open its stores, or "".
func wrongPassword(settings []protocol.ConfigEntry) string {
	b, err := config.NewBroker(config.Values{Static: settings})
	if err != nil {
		return ""
	}
	for _, l := range b.Encrypted() {
		_, err := ssl.Open(b.SSL(l), true)
		if invalid, ok := errors.AsType[*ssl.Invalid](err); ok && strings.HasSuffix(invalid.Key, ".password") {
			return invalid.Key
		}
	}
	return ""
}
