package cli

import "github.com/troupe-broker/troupe/transport/admin"

// topologyViewSteps are those of the description, or else one for all that the part does between its topics.
func topologyViewSteps(v admin.Topology, p admin.Subtopology) (out []admin.TopologyStep) {
	if v.Described {
		return p.Steps
	}
	all := admin.TopologyStep{Name: "process", Stores: topologyViewStores(v, p)}
	for _, topic := range p.Reads {
		out = append(out, admin.TopologyStep{Sources: []string{topic}, Next: []string{all.Name}})
	}
	for _, topic := range p.Writes {
		all.Next, out = append(all.Next, "write "+topic), append(out, admin.TopologyStep{Name: "write " + topic, Sink: topic})
	}
	return append(out, all)
}
