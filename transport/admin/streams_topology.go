package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/transport/admin/display"
)

// Topology is what streams topology prints.
type Topology struct {
	Application string        `json:"application"`
	Guessed     bool          `json:"guessed" doc:"the group has no topology: one subtopology is inferred from subscriptions and topic names"`
	Parts       []Subtopology `json:"subtopologies"`
	Described   bool          `json:"described" doc:"a member has reported the processors to the group"`
	Globals     []GlobalStore `json:"global_tables,omitempty" doc:"if described"`
}

type Subtopology struct {
	ID         string         `json:"id"`
	Reads      []string       `json:"reads" doc:"topics"`
	Writes     []string       `json:"writes" doc:"repartition topics; if described, all topics"`
	Changelogs []string       `json:"changelogs" doc:"a topic for each store"`
	Steps      []TopologyStep `json:"steps,omitempty" doc:"if described"`
}

// DescribeTopology returns the topology of a Streams application, or a guess from its topics.
func (c *Client) DescribeTopology(ctx context.Context, name string) (Topology, error) {
	p, err := lookApplication(ctx, c, name)
	if err != nil {
		return Topology{}, err
	}
	if d, err := lookDescription(ctx, c, p.GroupInfo); err != nil {
		return Topology{}, err
	} else if d != nil {
		return describedTopology(p, d), nil
	}
	v, err := topologyOf(ctx, c, p)
	if v.Guessed {
		c.config.Info(fmt.Sprintf("group %s has no topology: this one is inferred from subscriptions and topic names", p.Group))
	}
	return v, err
}

// topologyOf is the parts that the group goes by, or a guess. It leaves the description aside: nobody has checked that, and a reset acts on this.
func topologyOf(ctx context.Context, c *Client, p Application) (Topology, error) {
	if len(p.parts()) > 0 {
		return Topology{Application: p.Group, Parts: partRows(p)}, nil
	}
	committed, err := c.Admin.FetchOffsets(ctx, p.Group)
	if err != nil {
		return Topology{}, err
	}
	return Topology{Application: p.Group, Guessed: true, Parts: []Subtopology{guessPart(p, committed)}}, nil
}

func partRows(p Application) (rows []Subtopology) {
	for _, s := range p.parts() {
		row := Subtopology{ID: s.SubtopologyID, Reads: append([]string{}, s.SourceTopics...), Writes: append([]string{}, s.RepartitionSinkTopics...), Changelogs: []string{}}
		for _, t := range s.RepartitionSourceTopics {
			row.Reads = append(row.Reads, t.Topic)
		}
		for _, t := range s.StateChangelogTopics {
			row.Changelogs = append(row.Changelogs, t.Topic)
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, comparePartRows)
	return rows
}

func comparePartRows(x, y Subtopology) int { return compareNumbered(x.ID, y.ID) }

// guessPart is all of an application as one part.
func guessPart(p Application, committed kadm.OffsetResponses) Subtopology {
	row, read := Subtopology{ID: "0", Writes: []string{}, Changelogs: []string{}}, committed.Partitions().Topics()
	for _, m := range p.Members {
		read = append(read, m.Subscribed...)
	}
	for _, t := range p.Internal {
		if strings.HasSuffix(t.Topic, "-changelog") {
			row.Changelogs = append(row.Changelogs, t.Topic)
		} else {
			row.Writes, read = append(row.Writes, t.Topic), append(read, t.Topic)
		}
	}
	row.Reads = display.Distinct(read)
	return row
}
