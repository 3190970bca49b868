package streams

import (
	"fmt"
	"strings"
)

func join(names []string) string { return strings.Join(names, ", ") }

// String is the topology as text: what each part reads, does, remembers and writes.
func (t *Topology) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "application %s\n", t.Name)
	for _, name := range t.Globals {
		fmt.Fprintf(&b, "  global table %s\n", name)
	}
	for _, p := range t.Parts {
		fmt.Fprintf(&b, "  part %d\n", p.Number)
		for _, n := range p.nodes {
			fmt.Fprintf(&b, "    %d %s", n.id, n.does)
			if len(n.children) > 0 {
				b.WriteString(" ->")
			}
			for _, c := range n.children {
				fmt.Fprintf(&b, " %d", c.id)
			}
			if len(n.stores) > 0 {
				fmt.Fprintf(&b, " (stores: %s)", join(n.stores))
			}
			if n.global != "" {
				fmt.Fprintf(&b, " (global table: %s)", n.global)
			}
			b.WriteString("\n")
		}
	}
	return b.String()
}

// Mermaid is the topology as a flowchart of mermaid.
func (t *Topology) Mermaid() string {
	var b strings.Builder
	b.WriteString("flowchart TD\n")
	topics := map[string]bool{}
	topic := func(name string) string {
		id := "topic_" + strings.Map(letter, name)
		if !topics[id] {
			topics[id] = true
			fmt.Fprintf(&b, "  %s[/%q/]\n", id, name)
		}
		return id
	}
	for _, name := range t.Globals {
		fmt.Fprintf(&b, "  %s --> global_%s[(%q)]\n", topic(name), strings.Map(letter, name), "global "+name)
	}
	for _, p := range t.Parts {
		for _, n := range p.nodes {
			if n.source != "" {
				topic(n.source)
			}
			if n.sink != "" {
				topic(n.sink)
			}
		}
		fmt.Fprintf(&b, "  subgraph part%d[\"part %d\"]\n", p.Number, p.Number)
		for _, n := range p.nodes {
			fmt.Fprintf(&b, "    n%d[%q]\n", n.id, n.does)
			for _, s := range n.stores {
				fmt.Fprintf(&b, "    store_%s[(%q)] --- n%d\n", strings.Map(letter, s), s, n.id)
			}
		}
		b.WriteString("  end\n")
		for _, n := range p.nodes {
			if n.source != "" {
				fmt.Fprintf(&b, "  %s --> n%d\n", topic(n.source), n.id)
			}
			if n.sink != "" {
				fmt.Fprintf(&b, "  n%d --> %s\n", n.id, topic(n.sink))
			}
			if n.global != "" {
				fmt.Fprintf(&b, "  global_%s -.- n%d\n", strings.Map(letter, n.global), n.id)
			}
			for _, c := range n.children {
				fmt.Fprintf(&b, "  n%d --> n%d\n", n.id, c.id)
			}
		}
	}
	return b.String()
}

// letter leaves what an id of mermaid may have.
func letter(r rune) rune {
	if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
		return r
	}
	return '_'
}
