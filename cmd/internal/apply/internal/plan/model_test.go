package plan

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// model is a cluster that carries out changes. Like a broker, it respells values and hides secrets.
type model struct {
	State
	passwords map[[2]string]string
}

func newModel() *model {
	return &model{passwords: map[[2]string]string{}, State: State{
		Level: 4, Caller: Caller{Principal: "User:root"}, SuperUsers: map[string]bool{"User:root": true},
		Reserved: map[string]bool{}, Topics: map[string]Topic{}, Settings: map[manifest.ID]Config{},
		Quotas: map[manifest.Entity]map[string]float64{}, Users: map[string]map[string]Credential{},
		Subjects: map[string]Subject{}, Connectors: map[string]Connector{},
	}}
}

func stored(kind manifest.Kind, key, text string) Setting {
	switch {
	case manifest.Sensitive(kind, key):
		return Setting{Value: connect.Hidden, Secret: true}
	case key == "cleanup.policy":
		return Setting{Value: strings.ReplaceAll(text, " ", ""), Type: config.List}
	case strings.HasSuffix(key, "ratio") && !strings.Contains(text, "."):
		return Setting{Value: text + ".0", Type: config.Double}
	}
	return Setting{Value: text}
}

func altered(kind manifest.Kind, old Config, op AlterConfig) Config {
	out := Config{}
	maps.Copy(out, old)
	for key, value := range op.Set {
		out[key] = stored(kind, key, value.Text)
	}
	for _, key := range op.Unset {
		delete(out, key)
	}
	return out
}

// plan reads the model as package live reads a cluster.
func (m *model) plan(want *manifest.Manifest, o Options) Plan {
	for _, u := range want.Users {
		for mechanism, c := range m.Users[u.Name] {
			c.Differs = u.Password.Missing == "" && m.passwords[[2]string{u.Name, mechanism}] != u.Password.Text
			m.Users[u.Name][mechanism] = c
		}
	}
	for _, s := range want.Schemas {
		subject := m.Subjects[s.Subject]
		subject.Found = nil
		for _, v := range s.Versions {
			subject.Found = append(subject.Found, 1+slices.IndexFunc(subject.Versions,
				func(d manifest.VersionDocument) bool { return d.Schema == strings.TrimSpace(v.Text) }))
		}
		m.Subjects[s.Subject] = subject
	}
	return Make(want, &m.State, o)
}

func (m *model) apply(changes []Change) {
	for _, c := range changes {
		m.applyTopic(c)
		m.applySecurity(c)
		m.applyOther(c)
	}
}

func (m *model) applyTopic(c Change) {
	t := m.Topics[c.Name]
	switch op := c.Op.(type) {
	case CreateTopic:
		t = Topic{Partitions: max(op.Partitions, 1), Replication: max(op.Replication, 1)}
		t.Config = altered(c.Kind, nil, AlterConfig{Set: op.Config})
		t.Inherited = map[string]string{
			"retention.ms": "1000", "retention.bytes": "-1", "cleanup.policy": "delete",
			"max.message.bytes": "1048588", "iceberg.enable": "false",
		}
	case AddPartitions:
		t.Partitions = op.Total
	case Replicate:
		t.Replication = op.Factor
	case AlterConfig:
		if c.Kind != manifest.KindTopic {
			m.Settings[c.ID] = altered(c.Kind, m.Settings[c.ID], op)
			return
		}
		t.Config = altered(c.Kind, t.Config, op)
	case DeleteTopic:
		delete(m.Topics, c.Name)
		return
	default:
		return
	}
	m.Topics[c.Name] = t
}

func (m *model) applySecurity(c Change) {
	switch op := c.Op.(type) {
	case CreateACL:
		m.ACLs = append(m.ACLs, protocol.ACL(op))
	case DeleteACL:
		m.ACLs = slices.DeleteFunc(m.ACLs, func(a protocol.ACL) bool { return a == protocol.ACL(op) })
	case SetCredential:
		if m.Users[c.Name] == nil {
			m.Users[c.Name] = map[string]Credential{}
		}
		m.Users[c.Name][op.Mechanism] = Credential{Iterations: op.Iterations}
		m.passwords[[2]string{c.Name, op.Mechanism}] = op.Password
	case DeleteCredential:
		delete(m.Users[c.Name], op.Mechanism)
		if len(m.Users[c.Name]) == 0 {
			delete(m.Users, c.Name)
		}
	case AlterQuota:
		limits := maps.Clone(op.Set)
		for key, value := range m.Quotas[op.Entity] {
			if _, set := limits[key]; !set && !slices.Contains(op.Unset, key) {
				limits[key] = value
			}
		}
		m.Quotas[op.Entity] = limits
		if len(limits) == 0 {
			delete(m.Quotas, op.Entity)
		}
	}
}

func (m *model) applyOther(c Change) {
	subject, connector := m.Subjects[c.Name], m.Connectors[c.Name]
	switch op := c.Op.(type) {
	case SetCompatibility:
		subject.Compatibility = op.Level
		m.Subjects[c.Name] = subject
	case Register:
		for _, i := range op.Versions {
			subject.Latest++
			subject.Versions = append(subject.Versions, manifest.VersionDocument{
				Version: subject.Latest, Type: "AVRO", Schema: strings.TrimSpace(op.Schema.Versions[i].Text),
			})
		}
		subject.Uses = append(subject.Uses, op.Schema.Uses()...)
		m.Subjects[c.Name] = subject
	case DeleteSubject:
		delete(m.Subjects, c.Name)
	case PutConnector:
		if op.Config != nil {
			connector.Config = Config{}
			for key, value := range op.Config {
				connector.Config[key] = stored(c.Kind, key, value)
			}
			delete(connector.Config, "name")
		}
		if op.State != "" {
			connector.State = op.State
		}
		m.Connectors[c.Name] = connector
	case DeleteConnector:
		delete(m.Connectors, c.Name)
	}
}

type fataler interface{ Fatalf(string, ...any) }

// parse reads a manifest in which every variable but UNSET has its name as its value.
func parse(t fataler, text string) *manifest.Manifest {
	getenv := func(name string) string { return strings.TrimPrefix(name, "UNSET") }
	m, err := manifest.Parse([]manifest.File{{Name: "f", Data: []byte(text)}}, manifest.Source{Getenv: getenv})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return m
}

type object = map[string]any

// someOf draws a part of the fields, each with one of its values.
func someOf(t *rapid.T, fields map[string][]any) object {
	out := object{}
	for _, key := range sortedKeys(fields) {
		if i := rapid.IntRange(-1, len(fields[key])-1).Draw(t, key); i >= 0 {
			out[key] = fields[key][i]
		}
	}
	return out
}

var awkward = []any{"a", "no", "010", "null", "a*", "*", " a", "<<", "a: b", "é\n", "subject:", "Role:a", "1e3", "~"}

func drawManifest(t *rapid.T) *manifest.Manifest {
	docs := []object{{"kind": "ClusterConfig", "config": someOf(t, map[string][]any{
		"log.retention.ms": {1, "2"}, "ssl.key.password": {object{"env": "A"}},
	})}}
	add := func(kind string, required object, optional map[string][]any) {
		if rapid.Bool().Draw(t, kind) {
			doc := someOf(t, optional)
			maps.Copy(doc, required)
			doc["kind"], docs = kind, append(docs, doc)
		}
	}
	for _, name := range []string{"a", "010", "no"} {
		add("Topic", object{"name": name, "config": someOf(t, map[string][]any{
			"retention.ms": {-1, 5}, "cleanup.policy": {"compact, delete", "delete"}, "other": awkward,
			"min.cleanable.dirty.ratio": {1, 0.5},
		})}, map[string][]any{"partitions": {1, 3}, "replication": {1, 2}})
		add("GroupConfig", object{"name": name, "config": someOf(t, map[string][]any{"x": {1, 2}})}, nil)
		add("User", object{"name": name, "password": object{"env": rapid.SampledFrom([]string{"A", "B"}).Draw(t, "")}},
			map[string][]any{"mechanisms": {manifest.SHA256, manifest.SHA512}})
		add("Role", object{"name": name}, map[string][]any{"members": {"a", []string{"a", "Group:g"}}})
		rule := someOf(t, map[string][]any{"host": {"10.0.0.1"}, "pattern": {"literal"}, "cluster": {true}})
		rule[rapid.SampledFrom([]string{"allow", "deny"}).Draw(t, "")] = []string{"read", "alter"}
		rule[rapid.SampledFrom([]string{"topic", "subject", "group"}).Draw(t, "")] =
			rapid.SampledFrom(awkward).Draw(t, "")
		add("ACL", object{"principal": name, "rules": rule}, nil)
		add("Quota", object{"user": name, "limits": someOf(t, map[string][]any{
			"producer_byte_rate": {1, 1e15}, "request_percentage": {0.1},
		})}, map[string][]any{"client": {"*", "c"}})
		add("Schema", object{"subject": name, "schema": rapid.SampledFrom([]string{`"int"`, `"long"`}).Draw(t, "")},
			map[string][]any{"compatibility": {"NONE", "FULL"}})
		settings := someOf(t, map[string][]any{"password": {object{"env": "A"}}, "other": awkward})
		settings["connector.class"] = "c"
		add("Connector", object{"name": name, "config": settings}, map[string][]any{"state": {"paused", "running"}})
	}
	text, _ := json.Marshal(docs)
	return parse(t, string(text))
}

func (m *model) export(t fataler) string {
	all := Selection{Kinds: map[manifest.Kind]bool{}, InScope: Options{}.InScope}
	for _, kind := range manifest.Kinds {
		all.Kinds[kind] = true
	}
	if cluster := (manifest.ID{Kind: manifest.KindCluster}); m.Settings[cluster] == nil {
		m.Settings[cluster] = Config{}
	}
	docs, _, err := Export(&m.State, all)
	var out bytes.Buffer
	if err == nil {
		err = shell.WriteYAML(&out, docs)
	}
	if err != nil {
		t.Fatalf("%v", err)
	}
	return out.String()
}

func TestPlansConverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newModel()
		for range 3 {
			want, o := drawManifest(t), Options{Prune: rapid.Bool().Draw(t, "prune")}
			if rapid.Bool().Draw(t, "scope") {
				o.Scope = func(name string) bool { return name == "a" }
			}
			p := m.plan(want, o)
			for _, c := range p.Changes {
				if c.Action != Delete && !strings.Contains(fmt.Sprintf("%T", c.Op), "Delete") {
					continue
				}
				if !o.Prune || !c.Confirm || want.Count(c.Kind) == 0 ||
					o.Scope != nil && c.Kind != manifest.KindACL && !strings.Contains(c.Name, "a") {
					t.Fatalf("%+v deletes %+v", o, c)
				}
			}
			m.apply(p.Changes)
			if again := m.plan(want, o); len(again.Changes) > 0 {
				t.Fatalf("a second plan has %+v", again.Changes)
			}
		}
		exported, empty := m.export(t), newModel()
		want := parse(t, strings.ReplaceAll(exported, "env: ", "env: UNSET #"))
		if p := m.plan(want, Options{Prune: true}); len(p.Changes)+len(p.Errors)+len(p.Refusals) > 0 {
			t.Fatalf("%s\ndiffers: %+v", exported, p)
		}
		empty.apply(empty.plan(parse(t, exported), Options{}).Changes)
		if empty.export(t) != exported {
			t.Fatalf("%s\nbecomes\n%s", exported, empty.export(t))
		}
	})
}
