package cli

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// stepRow is a streams.OutlinedStep.
type stepRow struct {
	Name    string   `json:"name"`
	Sources []string `json:"reads,omitempty" doc:"topics"`
	Sink    string   `json:"writes,omitempty" doc:"a topic"`
	Stores  []string `json:"stores,omitempty"`
	Next    []string `json:"next,omitempty" doc:"the steps that get its records"`
}

type globalRow struct {
	Store string `json:"store"`
	Topic string `json:"topic"`
}

// lookDescription is what a member has told its streams group of the steps of the topology (KIP-1331); nil if none has, or if that names topics which the user may not see.
func lookDescription(ctx context.Context, c *client, g groupInfo) (*kmsg.StreamsGroupDescribeResponseGroupTopologyDescription, error) {
	if g.streams == nil {
		return nil, nil
	}
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups, req.IncludeTopologyDescription = []string{g.Group}, true
	resp, err := req.RequestWith(ctx, c.Broker(int(g.Coordinator)))
	if err != nil || len(resp.Groups) == 0 {
		return nil, err
	}
	return resp.Groups[0].TopologyDescription, nil
}

// describedTopology has the parts of a description, with the changelogs that the group knows of.
func describedTopology(p application, d *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription) topologyView {
	v := topologyView{Application: p.Group, Parts: []partRow{}, Described: true}
	changelogs := map[string][]string{}
	for _, known := range partRows(p) {
		changelogs[known.ID] = known.Changelogs
	}
	for _, s := range d.Subtopologies {
		row := partRow{ID: s.SubtopologyID, Changelogs: append([]string{}, changelogs[s.SubtopologyID]...)}
		for _, n := range s.Nodes {
			row.Steps = append(row.Steps, stepRow{n.Name, n.SourceTopics, value(n.SinkTopic), n.Stores, n.Successors})
			if row.Reads = append(row.Reads, n.SourceTopics...); n.SinkTopic != nil {
				row.Writes = append(row.Writes, *n.SinkTopic)
			}
		}
		row.Reads, row.Writes = eachOnce(row.Reads), eachOnce(row.Writes)
		v.Parts = append(v.Parts, row)
	}
	slices.SortFunc(v.Parts, comparePartRows)
	for _, g := range d.GlobalStores {
		for _, store := range g.Processor.Stores {
			for _, topic := range g.Source.SourceTopics {
				v.Globals = append(v.Globals, globalRow{store, topic})
			}
		}
	}
	return v
}

// eachOnce is sorted, and never nil.
func eachOnce(names []string) []string {
	return append([]string{}, slices.Compact(slices.Sorted(slices.Values(names)))...)
}

// steps are those of the description, or else one for all that the part does between its topics.
func (v topologyView) steps(p partRow) (out []stepRow) {
	if v.Described {
		return p.Steps
	}
	all := stepRow{Name: "process", Stores: v.stores(p)}
	for _, topic := range p.Reads {
		out = append(out, stepRow{Sources: []string{topic}, Next: []string{all.Name}})
	}
	for _, topic := range p.Writes {
		all.Next, out = append(all.Next, "write "+topic), append(out, stepRow{Name: "write " + topic, Sink: topic})
	}
	return append(out, all)
}
