package streams

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// Builder takes down what an application does. Its functions do not fail: Build says what is wrong.
type Builder struct {
	name    string
	nodes   []*node
	specs   map[string]state.Spec
	owned   map[string]bool // stores in which a step keeps its rows
	globals []string        // topics
	errs    []error
}

// New begins an application. Its name is that of its consumer group, and what the names of its internal topics begin with (Kafka's application.id).
func New(name string) *Builder {
	b := &Builder{name: name, specs: map[string]state.Spec{}, owned: map[string]bool{}}
	if name == "" {
		b.fail("an application needs a name, which is used as its group ID")
	}
	return b
}

func (b *Builder) fail(format string, args ...any) {
	b.errs = append(b.errs, fmt.Errorf(format, args...))
}

// node is one step of the processing. It takes records of one type; whoever has it as a parent takes what it gives.
type node struct {
	id       int
	does     string // what people read
	parents  []*node
	children []*node
	stores   []string
	source   string  // the topic it reads
	sink     string  // the topic it writes
	global   string  // the topic of the global table it looks into
	internal bool    // that topic is a repartition topic
	beside   []*node // nodes whose records it needs those of the same keys of
	newOnly  bool    // of the changes of a table it does not look at what a key had
	start    func(t *Task)
}

// tellsOld reports whether anybody looks at the old values of the changes that a node gives.
func (n *node) tellsOld() bool {
	return slices.ContainsFunc(n.children, func(c *node) bool { return !c.newOnly })
}

func (b *Builder) add(does string, parents ...*node) *node {
	n := &node{id: len(b.nodes), does: does, parents: parents}
	for _, p := range parents {
		p.children = append(p.children, n)
	}
	b.nodes = append(b.nodes, n)
	return n
}

// receiver takes the records that come to a node.
type receiver[K, V any] func(Record[K, V])

// step adds a node. In each task make is called once, with where its records go, and returns what takes those of the parents.
func step[K, V, K2, V2 any](b *Builder, does string, make func(t *Task, next receiver[K2, V2]) receiver[K, V], parents ...*node) *node {
	n := b.add(does, parents...)
	n.start = func(t *Task) { t.receivers[n.id] = make(t, children[K2, V2](t, n)) }
	return n
}

// children is whoever takes what n gives.
func children[K, V any](t *Task, n *node) receiver[K, V] {
	all := make([]receiver[K, V], len(n.children))
	for i, c := range n.children {
		all[i] = t.receivers[c.id].(receiver[K, V])
	}
	if len(all) == 1 {
		return all[0]
	}
	return func(r Record[K, V]) {
		for _, to := range all {
			to(r)
		}
	}
}

const twoStores = "duplicate store name %q: names must be unique because they are used in topic names"

// store gives a node a store in which no other step keeps its rows.
func (b *Builder) store(n *node, s state.Spec) {
	if b.owned[s.Name] && b.specs[s.Name] == s {
		b.fail(twoStores, s.Name)
	}
	b.owned[s.Name] = true
	b.share(n, s)
}

// share gives a node a store that others may have, too. Nodes with the same store are in the same task.
func (b *Builder) share(n *node, s state.Spec) {
	if has, ok := b.specs[s.Name]; ok && has != s {
		b.fail(twoStores, s.Name)
	}
	if s.Name == "" {
		b.fail("%s needs a name for its store: it names the changelog topic", n.does)
	}
	b.specs[s.Name] = s
	n.stores = append(n.stores, s.Name)
}

// together has two nodes in one task, with the same keys.
func (b *Builder) together(n, other *node) { n.beside = append(n.beside, other) }

// Build returns what the application does, or all that is wrong with it.
func (b *Builder) Build() (*Topology, error) {
	errs := b.errs
	if !slices.ContainsFunc(b.nodes, func(n *node) bool { return n.source != "" }) {
		errs = append(errs, fmt.Errorf("application %q reads no topic: begin with From or TableFrom", b.name))
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return newTopology(b), nil
}
