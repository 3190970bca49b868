package manifest

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/cluster/config"
)

func (p *parser) config(n *node, kind Kind) Config {
	out := Config{}
	for _, e := range p.entries(n, "config") {
		if key, _, found := strings.Cut(e.key, "="); found {
			p.fail(e.at, "write %q as KEY: VALUE, not KEY=VALUE", key)
			continue
		}
		if strings.ContainsFunc(e.key, textfile.Invisible) && (kind != KindConnector || textfile.Trim(e.key) != e.key) {
			p.fail(e.at, "the key %q has a space or an invisible character; remove it", e.key)
		}
		if (kind == KindCluster || kind == KindBroker) && keyType(kind, e.key) == 0 && config.Misspelt(e.key) {
			// Apache Kafka stores any key for brokers.
			p.warn(e.at, "%s looks misspelt; 'troupe config docs WORD' searches the settings", e.key)
		}
		value := p.value(e, kind)
		value.At = e.at
		out[e.key] = value
	}
	return out
}

// keyType returns the type of a setting, or 0. Whether an unknown key exists is for the cluster to say.
func keyType(kind Kind, name string) config.Type {
	find := map[Kind]func(string) (*config.Key, bool){
		KindTopic: config.TopicKey, KindGroup: config.GroupKey, KindBroker: config.BrokerKey,
		KindCluster: config.BrokerKey,
	}[kind]
	if find != nil {
		if key, ok := find(name); ok {
			return key.Type
		}
	}
	return 0
}

// Sensitive reports whether the name of a setting says that it is a secret.
func Sensitive(kind Kind, key string) bool {
	if t := keyType(kind, key); t != 0 {
		return t == config.Password
	}
	return rest.Telling(key) || strings.HasSuffix(key, "user.info")
}

// UsesProvider reports whether a value refers to a config provider, as in ${file:/path:key}.
func UsesProvider(text string) bool { return secret.Refers(text) }

func (p *parser) value(e entry, kind Kind) Value {
	n := e.value
	switch t := keyType(kind, e.key); {
	case n.null:
		p.fail(e.at, `%s has no value; remove the line to use the default, or write "" for an empty value`, e.key)
	case n.kind == yaml.MappingNode && n.get("env") == nil && n.get("file") == nil:
		p.fail(e.at, "%s must be a value, a list, {env: NAME} or {file: PATH}; write keys with dots on one line", e.key)
	case n.kind == yaml.MappingNode:
		v := p.reference(n, e.key)
		p.out.Quotable = append(p.out.Quotable, v.Text)
		return v
	case n.kind == yaml.SequenceNode:
		var items []string
		for _, item := range n.items {
			items = append(items, p.text(item, "an item of "+e.key))
		}
		if len(items) == 1 && "["+items[0]+"]" == connect.Hidden {
			return p.literal(e, kind, connect.Hidden)
		}
		return p.literal(e, kind, strings.Join(items, ","))
	case UsesProvider(n.text):
		return Value{Text: n.text}
	case t == config.Boolean:
		return Value{Text: strconv.FormatBool(p.boolean(n, e.key))}
	case t == config.Short || t == config.Int || t == config.Long:
		value, _ := p.integer(p.withoutUnit(n, e.key), e.key)
		return Value{Text: strconv.FormatInt(value, 10)}
	case t == config.Double:
		value, _ := p.number(n, e.key)
		return Value{Text: strconv.FormatFloat(value, 'f', -1, 64)}
	default:
		return p.literal(e, kind, n.text)
	}
	return Value{}
}

func (p *parser) literal(e entry, kind Kind, text string) Value {
	switch inline := Sensitive(kind, e.key) && text != ""; {
	case strings.Contains(text, connect.Hidden): // copied from the output of a command: it keeps what is stored
		return Value{Secret: true, Optional: true, Missing: "the value is the placeholder " + connect.Hidden}
	case inline && kind != KindConnector:
		p.fail(e.at, "%s is a secret: give it as {env: NAME} or {file: PATH}", e.key)
	case kind == KindConnector && (inline || secret.Masked(text) != text):
		p.warn(e.at, "%s holds a secret in clear text; use a config provider, {env: NAME} or {file: PATH}", e.key)
		p.out.Quotable = append(p.out.Quotable, text)
		return Value{Text: text, Secret: inline}
	}
	return Value{Text: text}
}

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// reference reads {env: NAME} or {file: PATH}. Its errors quote nothing that could be the secret itself.
func (p *parser) reference(n *node, what string) Value {
	env, file := n.get("env"), n.get("file")
	v := Value{At: n.at, Secret: true}
	if (env == nil) == (file == nil) {
		p.fail(n.at, "%s must be {env: NAME} or {file: PATH}; secrets are never written inline", what)
		return v
	}
	p.fields(n, what, "env", "file", "optional")
	v.Optional = p.boolean(n.get("optional"), "optional")
	if file != nil {
		v.Text, v.Missing = p.secretFile(p.path(p.name(file, "file")))
	} else if !variableName.MatchString(env.text) {
		p.fail(env.at, "env must be the name of a variable, without $")
	} else {
		v.Text = p.Getenv(env.text)
		if v.Text == "" {
			v.Missing = "the variable " + env.text + " is empty or not set"
		}
	}
	p.out.Secrets = append(p.out.Secrets, v)
	return v
}

// secretFile returns the content of a file without the line ends after it, or why there is none.
func (p *parser) secretFile(path string) (text, missing string) {
	data, err := p.ReadFile(path)
	if err != nil {
		return "", err.Error()
	}
	text, err = textfile.Secret(data)
	if err != nil {
		return "", path + ": " + err.Error()
	}
	if text = strings.TrimRight(text, "\r\n"); text == "" {
		return "", path + " is empty"
	}
	return text, ""
}

func (p *parser) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(p.dir, name)
}
