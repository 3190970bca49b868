package manifest

import (
	"errors"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// APIVersion is the value of the optional field apiVersion of troupe's kinds.
const APIVersion = "troupe/v1"

// File is one input, not yet decoded.
type File struct {
	Name string
	Dir  string // relative paths in the file start here
	Data []byte
}

// Source provides what the files refer to.
type Source struct {
	Getenv   func(name string) string
	ReadFile func(path string) ([]byte, error)
	// SecretsDir, unless empty, holds Kubernetes secrets as NAME/KEY.
	SecretsDir string
	// StrimziCluster, unless empty, selects Strimzi resources by their cluster label.
	StrimziCluster string
}

type parser struct {
	Source
	out  *Manifest
	errs []error
	dir  string // of the current file

	resources      int
	claimed        map[ID]declaration
	secrets        map[string][]*node // Kubernetes Secret documents, by name
	usedSecrets    map[string]bool
	strimziCluster *node // the first cluster label
}

// Parse reads all files. The error joins every fault found, each with its file and line.
func Parse(files []File, source Source) (*Manifest, error) {
	p := &parser{
		Source: source, claimed: map[ID]declaration{}, secrets: map[string][]*node{}, usedSecrets: map[string]bool{},
	}
	p.out = &Manifest{
		Declared: map[ID]Pos{}, Implied: map[ID]bool{}, ViaRole: map[ID]bool{}, Unmanaged: map[ID]bool{},
	}
	resources := make([][]*node, len(files))
	for i, f := range files {
		text, err := textfile.Decode(f.Name, f.Data)
		if err != nil {
			p.errs = append(p.errs, problem.Usage("", "%v", err))
			continue
		}
		docs, err := documents(f.Name, text)
		if err != nil {
			p.errs = append(p.errs, err)
		} else {
			resources[i] = p.flatten(nil, docs)
			if len(docs) == 0 {
				p.out.Warnings = append(p.out.Warnings, f.Name+" is empty")
			}
		}
	}
	for i, f := range files {
		p.dir = f.Dir
		for _, n := range resources[i] {
			p.resource(n)
		}
	}
	p.linkSchemas()
	for _, name := range slices.Sorted(maps.Keys(p.secrets)) {
		if !p.usedSecrets[name] {
			p.warn(p.secrets[name][0].at, "skipped Secret %q: no KafkaUser takes its password from it", name)
		}
	}
	if len(p.errs) == 0 && p.resources == 0 {
		p.errs = append(p.errs, problem.Usage("'troupe export' shows the format", "the input declares no resources"))
	}
	return p.out, errors.Join(p.errs...)
}

func (p *parser) fail(at Pos, format string, args ...any) {
	p.errs = append(p.errs, at.Errorf(format, args...))
}

func (p *parser) warn(at Pos, format string, args ...any) {
	p.out.Warnings = append(p.out.Warnings, at.Sprintf(format, args...))
}

// flatten appends the resources in documents and lists. It sets Secrets aside, since any file may refer to them.
func (p *parser) flatten(out, nodes []*node) []*node {
	for _, n := range nodes {
		switch kind := n.get("kind").str(); {
		case n.kind == yaml.SequenceNode:
			out = p.flatten(out, n.items)
		case n.kind != yaml.MappingNode:
			p.fail(n.at, "expected a resource, such as kind: Topic")
		case slices.Contains([]string{"List", "KafkaTopicList", "KafkaUserList", "SecretList"}, kind):
			p.fields(n, kind, "apiVersion", "kind", "metadata", "items")
			out = p.flatten(out, list(n.get("items")))
		case kind == "Secret":
			name := n.get("metadata").get("name").str()
			p.secrets[name] = append(p.secrets[name], n)
		case slices.ContainsFunc(n.entries, func(e entry) bool { return !strings.HasPrefix(e.key, "x-") }):
			out = append(out, n)
		}
	}
	return out
}

func (p *parser) resource(n *node) {
	kind, version := p.requiredName(n, "kind", "a resource"), p.text(n.get("apiVersion"), "apiVersion")
	read := map[Kind]func(*node){
		KindCluster: p.clusterConfig, KindBroker: p.brokerConfig, KindGroup: p.groupConfig, KindTopic: p.topic,
		KindRegistry: p.registry, KindSchema: p.schema, KindQuota: p.quota, KindUser: p.user, KindRole: p.role,
		KindACL: p.acl, KindConnector: p.connector,
	}[Kind(kind)]
	own := version == "" || strings.HasPrefix(version, "troupe")
	switch {
	case kind == "":
	case kind == "KafkaTopic" || kind == "KafkaUser" || strings.HasPrefix(version, strimziGroup):
		p.strimzi(n, kind, version)
	case read != nil && (version == "" || version == APIVersion):
		p.resources++
		read(n)
	case read != nil && !strings.HasPrefix(version, "rbac.authorization.k8s.io/"):
		p.fail(n.get("apiVersion").at, "kind %s of %s is not supported; troupe's has apiVersion %s, or none",
			kind, version, APIVersion)
	case own:
		var names []string
		for _, k := range Kinds {
			names = append(names, string(k))
		}
		p.fail(n.get("kind").at, "unknown kind %q; %s", kind, suggest(kind, names))
	default:
		p.skip(n, kind)
	}
}

func (p *parser) skip(n *node, kind string) {
	p.warn(n.at, "skipped %s %q: troupe does not manage this kind", kind, n.get("metadata").get("name").str())
}

// top checks the fields of one of troupe's kinds.
func (p *parser) top(n *node, kind Kind, known ...string) {
	p.fields(n, string(kind), append(known, "kind", "apiVersion")...)
}

func (p *parser) topic(n *node) {
	p.top(n, KindTopic, "name", "partitions", "replication", "config", "absent")
	p.addTopic(Topic{
		At: n.at, Name: p.topicName(p.required(n, "name", "a Topic")),
		Partitions:  p.count(n.get("partitions"), "partitions", 1, math.MaxInt32),
		Replication: p.count(n.get("replication"), "replication", 1, math.MaxInt16),
		Config:      p.config(n.get("config"), KindTopic), Absent: p.boolean(n.get("absent"), "absent"),
	})
}

var validTopic = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)

func (p *parser) topicName(n *node) string {
	name := p.name(n, "name")
	if name != "" && (!validTopic.MatchString(name) || len(name) > 249 || name == "." || name == "..") {
		p.fail(n.at, "invalid topic name %q: use up to 249 letters, digits, dots, underscores and dashes", name)
	}
	return name
}

func (p *parser) addTopic(t Topic) {
	declare := p.declare
	if t.Absent {
		declare = p.claim
	}
	first := declare(ID{KindTopic, t.Name}, t.At, t.content())
	if first {
		p.out.Topics = append(p.out.Topics, t)
	}
}

func (p *parser) clusterConfig(n *node) {
	p.top(n, KindCluster, "config")
	p.addSettings(n, ID{Kind: KindCluster})
}

func (p *parser) brokerConfig(n *node) {
	p.top(n, KindBroker, "broker", "config")
	id := p.count(p.required(n, "broker", "a BrokerConfig"), "broker", 0, math.MaxInt32)
	p.addSettings(n, ID{KindBroker, strconv.Itoa(id)})
}

func (p *parser) groupConfig(n *node) {
	p.top(n, KindGroup, "name", "config")
	p.addSettings(n, ID{KindGroup, p.requiredName(n, "name", "a GroupConfig")})
}

func (p *parser) addSettings(n *node, id ID) {
	s := Settings{n.at, id, p.config(n.get("config"), id.Kind)}
	first := p.declare(id, n.at, s.Config.content())
	if first {
		p.out.Settings = append(p.out.Settings, s)
	}
}

func (p *parser) connector(n *node) {
	p.top(n, KindConnector, "name", "state", "config")
	c := Connector{
		At: n.at, Name: p.requiredName(n, "name", "a Connector"),
		State:  p.word(n.get("state"), "state", Running, Paused, Stopped),
		Config: p.config(n.get("config"), KindConnector),
	}
	if strings.TrimSpace(c.Name) != c.Name {
		p.fail(n.at, "a connector's name cannot start or end with a space")
	}
	if own, ok := c.Config["name"]; ok && own.Text != c.Name {
		p.fail(own.At, "the setting name differs from the connector's name %q; remove it", c.Name)
	}
	delete(c.Config, "name")
	if _, ok := c.Config["connector.class"]; !ok {
		p.fail(n.at, "a Connector needs the setting connector.class in its config")
	}
	first := p.declare(ID{KindConnector, c.Name}, n.at, c.content())
	if first {
		p.out.Connectors = append(p.out.Connectors, c)
	}
}
