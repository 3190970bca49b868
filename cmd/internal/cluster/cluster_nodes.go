package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func clusterInfoTable(i admin.ClusterInfo) [][]string {
	count := func(n int) string {
		if n == 0 && i.Stale {
			return "unknown"
		}
		return display.Decimal(n)
	}
	return [][]string{
		{"CLUSTER", "CONTROLLER", "NODES", "FENCED", "TOPICS", "PARTITIONS", "LEADERLESS", "UNDER-REPLICATED"},
		{
			i.ClusterID, display.Decimal(i.Controller), display.Decimal(i.Nodes), display.Decimal(i.Fenced),
			display.Decimal(i.Topics), display.Decimal(i.Partitions), count(i.Leaderless), count(i.Behind),
		},
	}
}

func clusterNodesTable(nodes admin.Nodes) [][]string {
	out := [][]string{{"ID", "ADDRESS", "RACK", "STATE", "LEADS", "REPLICAS", "DISK", "IN/S", "OUT/S", "BUSIEST", ""}}
	for _, n := range nodes {
		var notes []string
		for _, one := range []struct {
			is   bool
			text string
		}{
			{n.Controller, "controller"}, {n.Cordoned, "cordoned"}, {n.Joining, "receiving replicas"},
			{n.Maintenance, "maintenance"}, {n.Demoted, "demoted"},
		} {
			if one.is {
				notes = append(notes, one.text)
			}
		}
		out = append(out, slices.Concat([]string{
			display.Decimal(n.ID), n.Address, display.OrDash(n.Rack), n.State,
			display.Decimal(n.Leads), display.Decimal(n.Replicas),
		}, loadCells(n.Load), []string{strings.Join(notes, ", ")}))
	}
	return out
}

func loadCells(l *admin.NodeLoad) []string {
	if l == nil {
		return []string{"-", "-", "-", "-"}
	}
	disk, busiest := "-", "-"
	if l.Capacity > 0 {
		disk = fmt.Sprintf("%.0f%%", 100*float64(l.Capacity-l.Free)/float64(l.Capacity))
	}
	if len(l.Busiest) > 0 {
		busiest = l.Busiest[0].Topic + ":" + display.Decimal(l.Busiest[0].Partition)
	}
	return []string{disk, display.Bytes(l.BytesIn), display.Bytes(l.BytesOut), busiest}
}

func clusterInfo(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{Use: "info", Short: "Show the cluster id, the controller, and node, topic and partition counts", Args: shell.ArgCount(0, 0, "no arguments")}
	return shell.PrintsTable(a, cmd, clusterInfoTable, func(ctx context.Context, _ []string) (admin.ClusterInfo, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.ClusterInfo, error) {
			s, err := c.DescribeCluster(ctx)
			return s.Info, err
		})
	})
}

func clusterNodes(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "nodes", Aliases: []string{"brokers"}, Short: "List the nodes, including fenced ones", Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "List the nodes. A fenced node is registered but sends no heartbeats: it is down, partitioned from\n" +
			"the network, or starting. 'troupe cluster remove-node' unregisters one that will not return. Apache\n" +
			"Kafka lists fenced brokers from version 4.0. An unreachable node is not fenced but does not respond;\n" +
			"without a majority of the voters, no node can be fenced.\n\n" +
			"Disk usage, client traffic and the busiest partition come from gossip and are a few seconds old;\n" +
			"-o json lists more partitions. Load and maintenance need DESCRIBE on the cluster. Apache Kafka\n" +
			"reports neither.",
	}
	return shell.PrintsTable(a, cmd, clusterNodesTable, func(ctx context.Context, _ []string) (admin.Nodes, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Nodes, error) {
			return c.ListNodes(ctx)
		})
	})
}
