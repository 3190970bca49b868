package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin/display"
)

// TopologyStep is a streams.OutlinedStep.
type TopologyStep struct {
	Name    string   `json:"name"`
	Sources []string `json:"reads,omitempty" doc:"topics"`
	Sink    string   `json:"writes,omitempty" doc:"a topic"`
	Stores  []string `json:"stores,omitempty"`
	Next    []string `json:"next,omitempty" doc:"the steps that get its records"`
}

type GlobalStore struct {
	Store string `json:"store"`
	Topic string `json:"topic"`
}

// lookDescription is what a member has told its streams group of the steps of the topology (KIP-1331); nil if none has, or if that names topics which the user may not see.
func lookDescription(ctx context.Context, c *Client, g GroupInfo) (*kmsg.StreamsGroupDescribeResponseGroupTopologyDescription, error) {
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
func describedTopology(p Application, d *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription) Topology {
	v := Topology{Application: p.Group, Parts: []Subtopology{}, Described: true}
	changelogs := map[string][]string{}
	for _, known := range partRows(p) {
		changelogs[known.ID] = known.Changelogs
	}
	for _, s := range d.Subtopologies {
		row := Subtopology{ID: s.SubtopologyID, Changelogs: append([]string{}, changelogs[s.SubtopologyID]...)}
		for _, n := range s.Nodes {
			row.Steps = append(row.Steps, TopologyStep{n.Name, n.SourceTopics, display.OrEmpty(n.SinkTopic), n.Stores, n.Successors})
			if row.Reads = append(row.Reads, n.SourceTopics...); n.SinkTopic != nil {
				row.Writes = append(row.Writes, *n.SinkTopic)
			}
		}
		row.Reads, row.Writes = display.Distinct(row.Reads), display.Distinct(row.Writes)
		v.Parts = append(v.Parts, row)
	}
	slices.SortFunc(v.Parts, comparePartRows)
	for _, g := range d.GlobalStores {
		for _, store := range g.Processor.Stores {
			for _, topic := range g.Source.SourceTopics {
				v.Globals = append(v.Globals, GlobalStore{store, topic})
			}
		}
	}
	return v
}
