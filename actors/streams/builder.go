package streams

import (
	"errors"
	"fmt"
	"regexp"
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
	options
	tables  map[string]*node // by store: the node that emits its table's changes
	outputs map[string]any   // by name: the Topic as it is written
}

// options are what a topology and its tasks need of the builder besides the nodes.
type options struct {
	extractors bool // a topic has a timestamp extractor

	onDeserialization, onProcessing, onProduction ErrorHandler

	configs      map[string]StoreConfig
	sourceTables map[string]sourceTable
	patterns     map[string]*regexp.Regexp // by their names among the sources
	shapes       map[string]string         // by store
	grouped      []grouping
}

// NewBuilder begins an application. The application ID is its group ID and the prefix of its internal topics.
func NewBuilder(applicationID string) *Builder {
	b := &Builder{
		name: applicationID, specs: map[string]state.Spec{}, owned: map[string]bool{}, tables: map[string]*node{},
		outputs: map[string]any{},
		options: options{
			configs: map[string]StoreConfig{}, sourceTables: map[string]sourceTable{},
			patterns: map[string]*regexp.Regexp{}, shapes: map[string]string{},
		},
	}
	if applicationID == "" {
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

	partitions  int32               // of its repartition topic, if they are configured
	keepsNull   bool                // it is a left or outer join, which takes records with a null key
	joinsTables bool                // it takes the changes of one side of a join of tables
	taps        []func(t *Task) any // receivers that see its records before the children do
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
	n.start = func(t *Task) { t.receivers[n.id] = make(t, markingNulls(children[K2, V2](t, n))) }
	return n
}

// children is whoever takes what n gives.
func children[K, V any](t *Task, n *node) receiver[K, V] {
	var all []receiver[K, V]
	for _, tap := range n.taps {
		all = append(all, guarded(t, tap(t).(receiver[K, V])))
	}
	for _, c := range n.children {
		all = append(all, guarded(t, t.receivers[c.id].(receiver[K, V])))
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
	errs := slices.Concat(b.errs, b.checkStoreConfigs())
	if !slices.ContainsFunc(b.nodes, func(n *node) bool { return n.source != "" }) {
		errs = append(errs, fmt.Errorf("application %q reads no topic: begin with From or TableFrom", b.name))
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return newTopology(b), nil
}
