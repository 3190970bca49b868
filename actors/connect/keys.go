package connect

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// KeyStatus says how a plugin treats a key of the Java plugin that it replaces.
type KeyStatus string

// The statuses. Every entry of a plugin's Settings is implemented, too.
const (
	KeyImplemented KeyStatus = "implemented"
	KeyRenamed     KeyStatus = "renamed"     // another name of the setting Key.Values[0]
	KeyHarmless    KeyStatus = "harmless"    // no value changes what is delivered
	KeyIgnored     KeyStatus = "ignored"     // values other than Key.Values cause a warning
	KeyUnsupported KeyStatus = "unsupported" // values other than Key.Values fail validation
)

// Key classifies one key, or with * in its name a family of keys.
type Key struct {
	Name   string
	Status KeyStatus
	Values []string
	Doc    string
	// Removed says that an earlier release honoured the unsupported values.
	Removed bool
}

// Keys classifies the keys that are not in a plugin's Settings. The first match counts.
type Keys []Key

// Classify returns keys of one status. list has NAME or NAME=VALUE|VALUE, separated by white space.
func Classify(status KeyStatus, doc, list string) (keys Keys) {
	for entry := range strings.FieldsSeq(list) {
		name, values, found := strings.Cut(entry, "=")
		key := Key{Name: name, Status: status, Doc: doc}
		if found {
			key.Values = strings.Split(values, "|")
		}
		keys = append(keys, key)
	}
	return keys
}

// Removed returns an unsupported key, NAME=VALUE, whose other values also stop a stored connector: it would otherwise
// deliver something else after an upgrade. step says what to do.
func Removed(step, entry string) Keys {
	keys := Classify(KeyUnsupported, step, entry)
	keys[0].Removed = true
	return keys
}

// Prefixed returns the keys as a configuration has them below a prefix.
func (keys Keys) Prefixed(prefix string) Keys {
	keys = slices.Clone(keys)
	for i, key := range keys {
		keys[i].Name = prefix + key.Name
		if key.Status == KeyRenamed {
			keys[i].Values = []string{prefix + key.Values[0]}
		}
	}
	return keys
}

// Rename returns config with the value of each renamed key under its current name too, unless that is set.
func (keys Keys) Rename(config Config) Config {
	config = maps.Clone(config)
	for _, key := range keys {
		if value := config[key.Name]; key.Status == KeyRenamed && value != "" && config[key.Values[0]] == "" {
			config[key.Values[0]] = value
		}
	}
	return config
}

// Finding is a key that is not honoured. Its message never has the value, which may be a secret.
type Finding struct {
	Key, Message string
	Refused      bool // validation fails; otherwise it is a warning
	Stops        bool // a stored connector fails too
}

// Review returns the findings for config, sorted by key.
func (keys Keys) Review(settings Settings, config Config) (found []Finding) {
	for _, name := range slices.Sorted(maps.Keys(config)) {
		if slices.ContainsFunc(settings, func(s Setting) bool { return s.Name == name }) {
			continue
		}
		i := slices.IndexFunc(keys, func(key Key) bool { return key.matches(name) })
		if i < 0 {
			found = append(found, Finding{Key: name, Message: name + " is unknown and has no effect."})
			continue
		}
		switch key, value := keys[i], config[name]; {
		case key.Status == KeyRenamed && config[key.Values[0]] != "" && config[key.Values[0]] != value:
			found = append(found, Finding{Key: name, Message: name + " is overridden by " + key.Values[0] + "."})
		case key.Status == KeyIgnored && !key.accepts(value):
			found = append(found, Finding{Key: name, Message: name + " has no effect. " + key.Doc})
		case key.Status == KeyUnsupported && !key.accepts(value):
			message := name + " is not supported"
			if len(key.Values) > 0 {
				message += " unless it is " + strings.Join(key.Values, " or ")
			}
			message += ". " + key.Doc
			found = append(found, Finding{Key: name, Message: message, Refused: true, Stops: key.Removed})
		}
	}
	return found
}

func (k Key) matches(name string) bool {
	matched, _ := path.Match(k.Name, strings.ReplaceAll(name, "/", "."))
	return matched || k.Name == name
}

// accepts compares without case, and a Java class by its simple name.
func (k Key) accepts(value string) bool {
	value = strings.TrimSpace(value)
	return value == "" || slices.ContainsFunc(k.Values, func(v string) bool {
		return strings.EqualFold(v, value) || v[0] >= 'A' && v[0] <= 'Z' && strings.HasSuffix(value, "."+v)
	})
}
