package connection

import (
	"cmp"
	"strings"
)

// Family is one set of Settings, such as those that begin with "backup.".
type Family struct {
	// Key returns what the operator calls a setting, or nothing if the family lacks it.
	Key func(name string) string
	// Get returns the value of a setting, or nothing.
	Get func(name string) string
	// Parent, unless nil, supplies what is not set.
	Parent *Family
}

// Value is a setting in force. Key is where Text came from, or else where to set it.
type Value struct{ Key, Text string }

// Values are by the name of the setting.
type Values map[string]Value

// Resolve returns the settings for the store at url.
//
// A setting that all clouds share, such as the endpoint, applies only to the cloud of its family's own URL, if it has
// one. A family that names another server than its parent inherits nothing, so that no secret is sent there.
func (f *Family) Resolve(url string) Values {
	values := f.own(url)
	if f.Parent == nil {
		return values
	}
	inherited := f.Parent.Resolve(url)
	if values[URL].Key == "" {
		values[URL] = inherited[URL]
	}
	for _, name := range []string{Endpoint, AzureAccount} {
		own := strings.TrimSuffix(values[name].Text, "/")
		if own != "" && own != strings.TrimSuffix(inherited[name].Text, "/") {
			return values
		}
	}
	replaced := map[Group]bool{Credentials: values.Keys(Credentials) != nil, Encryption: values.Keys(Encryption) != nil}
	for _, s := range Settings {
		if !replaced[s.Group] && values[s.Name].Text == "" && inherited[s.Name].Text != "" {
			values[s.Name] = inherited[s.Name]
		}
	}
	return values
}

func (f *Family) own(url string) Values {
	values := Values{URL: {Text: url}}
	if f.Get(URL) == url {
		values[URL] = Value{f.Key(URL), url}
	}
	cloud := Cloud(url)
	for _, s := range Settings {
		if cloud != "" && cmp.Or(s.Scheme, Cloud(f.Get(URL)), cloud) == cloud {
			values[s.Name] = Value{f.Key(s.Name), f.Get(s.Name)}
		}
	}
	return values
}

// Keys returns the keys of the settings of a group that are set.
func (v Values) Keys(group Group) (keys []string) {
	for _, s := range Settings {
		if s.Group == group && v[s.Name].Text != "" {
			keys = append(keys, v[s.Name].Key)
		}
	}
	return keys
}
