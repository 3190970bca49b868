package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/streams"
)

const streamsTopologyHelp = `Show the parts of an application: what each reads, its steps and stores, and what it writes.

The steps are what a member has told its streams group (KIP-1331); Kafka Streams does so from 4.4 on. A broker
forgets them when the group moves or the broker restarts, until a member runs. Without them each part is one step,
and the topics of results are missing. A classic group does not know parts: all of it is shown as one.`

// topologyView is what streams topology prints.
type topologyView struct {
	Application string      `json:"application"`
	Guessed     bool        `json:"guessed" doc:"the group has no topology: one part stands for all, made of what it reads and of the names of topics"`
	Parts       []partRow   `json:"subtopologies"`
	Described   bool        `json:"described" doc:"a member has told the group the steps"`
	Globals     []globalRow `json:"global_tables,omitempty" doc:"if described"`
}

type partRow struct {
	ID         string    `json:"id"`
	Reads      []string  `json:"reads" doc:"topics"`
	Writes     []string  `json:"writes" doc:"repartition topics; if described, all topics"`
	Changelogs []string  `json:"changelogs" doc:"a topic for each store"`
	Steps      []stepRow `json:"steps,omitempty" doc:"if described"`
}

func (v topologyView) table() [][]string {
	out := [][]string{{"PART", "READS", "STORES", "WRITES"}}
	for _, p := range v.Parts {
		out = append(out, []string{p.ID, orDash(strings.Join(p.Reads, " ")), orDash(strings.Join(v.stores(p), " ")), orDash(strings.Join(p.Writes, " "))})
	}
	return out
}

func (v topologyView) stores(p partRow) (names []string) {
	if v.Described {
		for _, s := range p.Steps {
			names = append(names, s.Stores...)
		}
		return eachOnce(names)
	}
	for _, topic := range p.Changelogs {
		names = append(names, strings.TrimSuffix(strings.TrimPrefix(topic, v.Application+"-"), "-changelog"))
	}
	return names
}

// drawnBy writes a topologyView as the library shows its own topologies.
func drawnBy(draw func(*streams.Topology) string) func(io.Writer, any) error {
	return func(w io.Writer, view any) error {
		v := view.(topologyView)
		o := streams.Outline{Globals: map[string]string{}}
		for _, g := range v.Globals {
			o.Globals[g.Store] = g.Topic
		}
		for i, p := range v.Parts {
			number, err := strconv.Atoi(p.ID)
			if err != nil {
				number = i
			}
			part := streams.OutlinedPart{Number: number}
			for _, s := range v.steps(p) {
				part.Steps = append(part.Steps, streams.OutlinedStep(s))
			}
			o.Parts = append(o.Parts, part)
		}
		_, err := io.WriteString(w, visibleBut(draw(streams.Outlined(v.Application, o)), "\n"))
		return err
	}
}

func (a *app) streamsTopology() *cobra.Command {
	cmd := &cobra.Command{
		Use: "topology APPLICATION", Short: "Show the parts of an application, as text or as a picture", Long: streamsTopologyHelp,
		Example: "  troupe streams topology shop\n  troupe streams topology shop -o svg > shop.svg",
		Args:    argCount(1, 1, "the name of one application"), ValidArgsFunction: a.completeGroups,
	}
	drawn := outputWriters{"text": drawnBy((*streams.Topology).String), "mermaid": drawnBy((*streams.Topology).Mermaid), "svg": drawnBy((*streams.Topology).SVG)}
	return printsAs(a, cmd, "text", drawn, topologyView.table, func(ctx context.Context, names []string) (topologyView, error) {
		return withClient(a, ctx, func(ctx context.Context, c *client) (topologyView, error) {
			return describeTopology(ctx, c, names[0])
		})
	})
}

// describeTopology returns the topology of a Streams application, or a guess from its topics.
func describeTopology(ctx context.Context, c *client, name string) (topologyView, error) {
	p, err := lookApplication(ctx, c, name)
	if err != nil {
		return topologyView{}, err
	}
	if d, err := lookDescription(ctx, c, p.groupInfo); err != nil {
		return topologyView{}, err
	} else if d != nil {
		return describedTopology(p, d), nil
	}
	v, err := topologyOf(ctx, c, p)
	if v.Guessed {
		c.config.Info(fmt.Sprintf("group %s has no topology: this is what it reads, and what the names of topics tell", p.Group))
	}
	return v, err
}

// topologyOf is the parts that the group goes by, or a guess. It leaves the description aside: nobody has checked that, and a reset acts on this.
func topologyOf(ctx context.Context, c *client, p application) (topologyView, error) {
	if len(p.parts()) > 0 {
		return topologyView{Application: p.Group, Parts: partRows(p)}, nil
	}
	committed, err := c.admin.FetchOffsets(ctx, p.Group)
	if err != nil {
		return topologyView{}, err
	}
	return topologyView{Application: p.Group, Guessed: true, Parts: []partRow{guessPart(p, committed)}}, nil
}

func partRows(p application) (rows []partRow) {
	for _, s := range p.parts() {
		row := partRow{ID: s.SubtopologyID, Reads: append([]string{}, s.SourceTopics...), Writes: append([]string{}, s.RepartitionSinkTopics...), Changelogs: []string{}}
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

func comparePartRows(x, y partRow) int { return compareNumbered(x.ID, y.ID) }

// guessPart is all of an application as one part.
func guessPart(p application, committed kadm.OffsetResponses) partRow {
	row, read := partRow{ID: "0", Writes: []string{}, Changelogs: []string{}}, committed.Partitions().Topics()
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
	row.Reads = eachOnce(read)
	return row
}
