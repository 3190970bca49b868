package streams

import (
	"fmt"
	"maps"
	"slices"
)

// Outline is a topology as somebody knows it who does not have the program: a broker, of an application in Java too.
type Outline struct {
	Parts   []OutlinedPart
	Globals map[string]string // the topic of each global table, by the name of its store
}

// OutlinedPart is the steps of a Part, in any order.
type OutlinedPart struct {
	Number int
	Steps  []OutlinedStep
}

// OutlinedStep reads topics, or writes one, or does something between.
type OutlinedStep struct {
	Name    string // no other step has it
	Sources []string
	Sink    string
	Stores  []string // those of global tables too
	Next    []string // the steps that get its records
}

// Outline is what others may know of the topology. Steps that do the same are numbered, and the store of a global table is called like its topic.
func (t *Topology) Outline() Outline {
	out, names, alike := Outline{Globals: map[string]string{}}, map[*node]string{}, map[string]int{}
	for _, topic := range t.Globals {
		out.Globals[topic] = topic
	}
	for _, p := range t.Parts {
		for _, n := range p.nodes {
			names[n] = n.does
			if alike[n.does]++; alike[n.does] > 1 {
				names[n] = fmt.Sprintf("%s #%d", n.does, alike[n.does])
			}
		}
		part := OutlinedPart{Number: p.Number}
		for _, n := range p.nodes {
			s := OutlinedStep{Name: names[n], Sink: n.sink, Stores: slices.Clone(n.stores)}
			if n.source != "" {
				s.Sources = []string{n.source}
			}
			if n.global != "" {
				s.Stores = append(s.Stores, n.global)
			}
			for _, c := range n.children {
				s.Next = append(s.Next, names[c])
			}
			part.Steps = append(part.Steps, s)
		}
		out.Parts = append(out.Parts, part)
	}
	return out
}

// Outlined is a topology that can be shown (String, Mermaid, SVG), not run. An outline is anybody's word: arrows that lead nowhere or close a circle are left out,
// as are parts without steps.
func Outlined(name string, o Outline) *Topology {
	b, t := &Builder{name: name}, &Topology{Name: name, Globals: slices.Compact(slices.Sorted(maps.Values(o.Globals)))}
	for _, part := range o.Parts {
		p, first := &Part{Number: part.Number, app: name}, len(b.nodes)
		b.trace(part.Steps, o.Globals)
		for _, n := range b.nodes[first:] {
			p.take(b, n)
		}
		p.Sources, p.Sinks = slices.Compact(slices.Sorted(slices.Values(p.Sources))), slices.Compact(slices.Sorted(slices.Values(p.Sinks)))
		if len(p.nodes) > 0 {
			t.Parts = append(t.Parts, p)
		}
	}
	return t
}

// trace adds the nodes of steps, each after those that it gets records from.
func (b *Builder) trace(steps []OutlinedStep, globals map[string]string) {
	before := map[string][]int{}
	for i, s := range steps {
		for _, next := range s.Next {
			before[next] = append(before[next], i)
		}
	}
	nodes, begun := make([][]*node, len(steps)), make([]bool, len(steps))
	var visit func(i int) []*node
	visit = func(i int) []*node {
		if !begun[i] {
			begun[i] = true
			var parents []*node
			for _, parent := range before[steps[i].Name] {
				parents = append(parents, visit(parent)...)
			}
			nodes[i] = b.nodesOf(steps[i], parents, globals)
		}
		return nodes[i]
	}
	for i := range steps {
		visit(i)
	}
}

// nodesOf adds a node for a step, or one for each topic that it reads.
func (b *Builder) nodesOf(s OutlinedStep, parents []*node, globals map[string]string) (out []*node) {
	for _, topic := range s.Sources {
		n := b.add("read " + topic)
		n.source, out = topic, append(out, n)
	}
	if len(out) > 0 {
		return out
	}
	n := b.add(s.Name, parents...)
	if s.Sink != "" {
		n.does, n.sink = "write "+s.Sink, s.Sink
	}
	for _, store := range s.Stores {
		if topic := globals[store]; topic != "" && n.global == "" {
			n.global = topic
		} else {
			n.stores = append(n.stores, store)
		}
	}
	return []*node{n}
}
