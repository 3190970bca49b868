package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Command returns `troupe cluster`. The caller supplies recovery, which needs the broker's code.
func Command(a *shell.App, recovery *cobra.Command) *cobra.Command {
	return shell.Noun("cluster", "Inspect nodes, check health, move replicas and upgrade", clusterInfo(a), clusterHealth(a), clusterNodes(a), clusterQuorum(a),
		recovery, clusterVerify(a), clusterActors(a), clusterMaintenance(a), clusterSetAside(a),
		clusterAcceptLoss(a), clusterTiering(a),
		clusterUpgrade(a), clusterDrain(a), clusterRebalance(a), clusterDecommission(a), clusterRemoveNode(a), clusterLogDirs(a), clusterMoveLogs(a), clusterDeleteStrays(a))
}

// Values of --by.
const (
	byDirectory = "directory"
	byTopic     = "topic"
	byPartition = "partition"
)

func logDirsTable(dirs admin.LogDirs, by string) [][]string {
	out := [][]string{{"BROKER", "DIRECTORY", "SIZE", "PARTITIONS", "VOLUME", "FREE", ""}}
	for _, d := range dirs {
		out = append(out, []string{display.Decimal(d.Broker), d.Dir, display.Bytes(d.Bytes), display.Decimal(d.Partitions), display.Bytes(d.Total), display.Bytes(d.Usable), logDirNote(d)})
	}
	if len(dirs) == 0 || by == byDirectory {
		return out
	}
	out = append(out, nil, []string{"BROKER", "TOPIC", "PARTITION", "SIZE", "LAG", "DIRECTORY"})
	strays := [][]string{nil, strayHead()}
	for _, d := range dirs {
		for _, topic := range d.Topics {
			out = append(out, topicDirRows(topic, d, by)...)
		}
		for _, s := range d.Strays {
			strays = append(strays, strayTopicCells(s))
		}
	}
	if len(strays) > 2 {
		out = append(out, strays...)
	}
	return out
}

func logDirNote(d admin.LogDir) string {
	switch {
	case d.Error != "":
		return d.Error
	case len(d.Strays) > 0:
		var bytes int64
		for _, s := range d.Strays {
			bytes += s.Bytes
		}
		return fmt.Sprintf("and %s of no topic: see 'troupe cluster delete-strays --help'", display.Bytes(bytes))
	case d.Cordoned:
		return "cordoned"
	}
	return ""
}

func topicDirRows(t admin.TopicDir, d admin.LogDir, by string) (out [][]string) {
	if by == byTopic {
		return [][]string{{display.Decimal(d.Broker), t.Topic, "all " + display.Decimal(len(t.Parts)), display.Bytes(t.Bytes), "", d.Dir}}
	}
	for _, p := range t.Parts {
		lag := display.Decimal(p.Lag)
		if p.Future {
			lag += " (moving here)"
		}
		out = append(out, []string{display.Decimal(d.Broker), t.Topic, display.Decimal(p.Partition), display.Bytes(p.Bytes), lag, d.Dir})
	}
	return out
}

func clusterLogDirs(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "logdirs [TOPIC...]", Aliases: []string{"log-dirs", "size", "sizes"}, Short: "Show the size of each log directory of each broker",
		Long: "Show each broker's log directories with volume size and usage by topic, largest first. Sizes count\n" +
			"the segments of a replica. -o json always includes partitions.\n" +
			"Strays are directories that belong to no topic of the cluster; 'troupe cluster delete-strays'\n" +
			"deletes them.",
		Example:           "  troupe cluster logdirs\n  troupe cluster logdirs orders --by partition\n  troupe cluster logdirs --broker 2 --by directory",
		ValidArgsFunction: a.CompleteTopics,
	}
	f := cmd.Flags()
	by := f.String("by", byTopic, "level of detail: directory, topic or partition")
	brokers := f.Int32Slice("broker", nil, "only these brokers, by node `ID`")
	shell.CompleteWords(cmd, "by", byDirectory, byTopic, byPartition)
	table := func(dirs admin.LogDirs) [][]string { return logDirsTable(dirs, *by) }
	return shell.PrintsTable(a, cmd, table, func(ctx context.Context, topics []string) (admin.LogDirs, error) {
		if !slices.Contains([]string{byDirectory, byTopic, byPartition}, *by) {
			return nil, problem.Usage("--by directory|topic|partition", "no --by %q", *by)
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.LogDirs, error) {
			if _, err := c.SelectTopics(ctx, topics, false); err != nil {
				return nil, err
			}
			return c.ListLogDirs(ctx, topics, *brokers)
		})
	})
}
