package streams

// Outline is a part as somebody knows it who does not have the program: a broker, of an application in Java too.
type Outline struct {
	Number                 int
	Sources, Sinks, Stores []string
}

// Outlined is a topology with one step for all that each part does between its topics. It can be shown (String, Mermaid, SVG), not run.
func Outlined(name string, parts []Outline) *Topology {
	b, t := &Builder{name: name}, &Topology{Name: name}
	for _, o := range parts {
		first := len(b.nodes)
		for _, topic := range o.Sources {
			b.add("read " + topic).source = topic
		}
		all := b.add("process", b.nodes[first:]...)
		all.stores = o.Stores
		for _, topic := range o.Sinks {
			b.add("write "+topic, all).sink = topic
		}
		t.Parts = append(t.Parts, &Part{Number: o.Number, Sources: o.Sources, Sinks: o.Sinks, app: name, nodes: b.nodes[first:]})
	}
	return t
}
