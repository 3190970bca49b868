package group

import (
	"context"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

const streamsTopologyHelp = `Show the subtopologies of an application: their sources, processors, stores and sinks.

Members report the processors to their streams group (KIP-1331; Kafka Streams 4.4 or later). After a coordinator
change or restart they are unknown until a member runs; each subtopology is then shown as one step, without output
topics. A classic group is shown as one subtopology.`

func topologyViewTable(v admin.Topology) [][]string {
	out := [][]string{{"PART", "READS", "STORES", "WRITES"}}
	for _, p := range v.Parts {
		out = append(out, []string{p.ID, display.OrDash(strings.Join(p.Reads, " ")), display.OrDash(strings.Join(topologyViewStores(v, p), " ")), display.OrDash(strings.Join(p.Writes, " "))})
	}
	return out
}

func topologyViewStores(v admin.Topology, p admin.Subtopology) (names []string) {
	if v.Described {
		for _, s := range p.Steps {
			names = append(names, s.Stores...)
		}
		return display.Distinct(names)
	}
	for _, topic := range p.Changelogs {
		names = append(names, strings.TrimSuffix(strings.TrimPrefix(topic, v.Application+"-"), "-changelog"))
	}
	return names
}

// drawnBy writes a topologyView as the library shows its own topologies.
func drawnBy(draw func(*streams.Topology) string) func(io.Writer, any) error {
	return func(w io.Writer, view any) error {
		v := view.(admin.Topology)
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
			for _, s := range topologyViewSteps(v, p) {
				part.Steps = append(part.Steps, streams.OutlinedStep(s))
			}
			o.Parts = append(o.Parts, part)
		}
		_, err := io.WriteString(w, display.VisibleBut(draw(streams.Outlined(v.Application, o)), "\n"))
		return err
	}
}

func streamsTopology(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "topology APPLICATION", Short: "Show the topology of an application, as text or as a diagram", Long: streamsTopologyHelp,
		Example: "  troupe streams topology shop\n  troupe streams topology shop -o svg > shop.svg",
		Args:    shell.ArgCount(1, 1, "the name of one application"), ValidArgsFunction: a.CompleteGroups,
	}
	drawn := shell.OutputWriters{"text": drawnBy((*streams.Topology).String), "mermaid": drawnBy((*streams.Topology).Mermaid), "svg": drawnBy((*streams.Topology).SVG)}
	return shell.PrintsAs(a, cmd, "text", drawn, topologyViewTable, func(ctx context.Context, names []string) (admin.Topology, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Topology, error) {
			return c.DescribeTopology(ctx, names[0])
		})
	})
}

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
