package topic

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// Command returns `troupe topic`. The caller supplies restore, which needs the broker's code.
func Command(a *shell.App, restore *cobra.Command) *cobra.Command {
	c := shell.Noun("topic", "Create, list, describe, alter, move, trim, delete and restore topics", topicCreate(a), topicList(a), topicDescribe(a), topicOffsets(a), topicAlter(a), topicReassign(a), topicElect(a),
		topicTrim(a), topicRedrive(a), topicRebuild(a), topicDelete(a), restore)
	c.Aliases = []string{"topics"}
	return c
}

func topicRowsTable(rows admin.Topics) [][]string {
	out := [][]string{{"TOPIC", "PARTITIONS", "REPLICATION", "STATE"}}
	for _, r := range rows {
		out = append(out, []string{r.Topic, strconv.Itoa(r.Partitions), strconv.Itoa(r.Replication), topicRowState(r)})
	}
	return out
}

// shortTopicTable only counts the auxiliary topics.
func shortTopicTable(rows admin.Topics) [][]string {
	shown := slices.DeleteFunc(slices.Clone(rows), admin.TopicInfo.Auxiliary)
	out := topicRowsTable(shown)
	if hidden := len(rows) - len(shown); hidden > 0 {
		note := " of the schema registry, Connect, mirrors or Streams hidden; --internal shows all"
		out = append(out, nil, []string{display.Count(hidden, "topic") + note})
	}
	return out
}

func topicRowState(r admin.TopicInfo) string {
	switch {
	case r.Error != "":
		return r.Error
	case r.Leaderless > 0:
		return fmt.Sprintf("%d without leader", r.Leaderless)
	case r.Lagging > 0:
		return fmt.Sprintf("%d under-replicated", r.Lagging)
	}
	return "ok"
}

func topicList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [REGEX...]", Aliases: []string{"ls"}, Short: "List topics",
		Long: "List all topics, or those whose whole name matches an expression.\n\n" +
			"On a terminal, the table of all topics also hides healthy ones that are named like those of the\n" +
			"schema registry, Connect, mirrors and Streams. Pipes and other output formats include them.",
	}
	internal := cmd.Flags().Bool("internal", false, "include internal topics")
	table := func(rows admin.Topics) [][]string {
		if *internal || !a.OutTTY || cmd.Flags().NArg() > 0 {
			return topicRowsTable(rows)
		}
		return shortTopicTable(rows)
	}
	return shell.PrintsTable(a, cmd, table, func(ctx context.Context, args []string) (admin.Topics, error) {
		match, err := admin.Matcher(args)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Topics, error) {
			rows, err := c.ListTopics(ctx, *internal)
			return slices.DeleteFunc(rows, func(r admin.TopicInfo) bool { return !match(r.Topic) }), err
		})
	})
}

func topicViewsTable(views admin.TopicDescriptions) (out [][]string) {
	for i, v := range views {
		if i > 0 {
			out = append(out, nil)
		}
		out = append(out, topicViewTable(v)...)
	}
	return out
}

func topicViewTable(v admin.TopicDescription) [][]string {
	out := [][]string{
		{"topic", v.Topic},
		{"id", v.ID},
		{"partitions", strconv.Itoa(v.Partitions)},
		{"replication", strconv.Itoa(v.Replication)},
		{"state", topicRowState(v.TopicInfo)},
	}
	size := "size"
	if v.RemoteBytes != nil {
		size = "local size"
	}
	if v.Bytes >= 0 {
		out = append(out, []string{size, v.SizeText()})
	}
	if v.RemoteBytes != nil {
		out = append(out, []string{"remote size", display.Bytes(*v.RemoteBytes)})
	}
	out = append(out, shell.ConfigLines(v.Configs)...)
	if v.Iceberg != nil {
		out = append(append(out, nil), icebergLines(v.Iceberg)...)
	}
	if len(v.Parts) == 0 {
		return out
	}
	head := []string{"PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "START", "END", "RECORDS", "SIZE"}
	if v.Parts[0].LocalStart != nil {
		head = append(head, "LOCAL START", "LAST TIERED", "REMOTE SIZE")
	}
	out = append(out, nil, append(head, ""))
	for _, p := range v.Parts {
		row := []string{
			display.Decimal(p.Partition), display.Decimal(p.Leader), display.Decimal(p.LeaderEpoch), display.List(p.Replicas), display.List(p.ISR),
			display.Decimal(p.Start), display.Decimal(p.End), partitionRowSpan(p), display.Bytes(p.Bytes),
		}
		if p.LocalStart != nil {
			row = append(row, tierOffset(*p.LocalStart), tierOffset(*p.LastTiered), display.Bytes(*p.RemoteBytes))
		}
		out = append(out, append(row, p.Error))
	}
	return out
}

// icebergLines leaves out the lines that have no value.
func icebergLines(t *admin.IcebergTable) [][]string {
	out := [][]string{{"iceberg table", t.Namespace + "." + t.Name}}
	add := func(known bool, name, value string) {
		if known && value != "" {
			out = append(out, []string{name, value})
		}
	}
	lag := display.Count(int(t.Lag), "offset")
	if t.LagSeconds >= 1 {
		lag += ", for " + display.Age(&t.LagSeconds)
	}
	add(true, "table state", t.State)
	add(true, "mode", t.Mode)
	add(t.Lag >= 0, "lag", lag)
	add(t.LastCommit != nil, "last commit", display.Ago(t.LastCommitAge))
	add(t.Mode != "", "rows",
		fmt.Sprintf("%d, in %s of %s", t.Rows, display.Count(int(t.Files), "file"), display.Bytes(t.Bytes)))
	add(t.Mode != "" || t.DeadLetters > 0, "dead letters", display.Decimal(t.DeadLetters))
	add(t.Skipped > 0, "skipped offsets", display.Decimal(t.Skipped))
	add(true, "rebuild", rebuildProgress(t.Rebuild))
	add(true, "problem", t.Problem)
	add(true, "advice", t.Advice)
	for _, w := range t.Warnings {
		add(true, "warning", w)
	}
	add(true, "DuckDB query", t.Query)
	add(true, "dead-letter query", t.DeadLetterQuery)
	return out
}

func tierOffset(offset int64) string {
	if offset < 0 {
		return "-"
	}
	return display.Decimal(offset)
}

func partitionRowSpan(p admin.Partition) string {
	if p.Start < 0 || p.End < 0 {
		return "-"
	}
	return display.Decimal(p.End - p.Start)
}

func topicDescribe(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe TOPIC...", Short: "Show partitions, offsets, sizes and settings of topics",
		Long: "Show partitions, offsets, sizes and settings of topics. For a tiered topic, SIZE is on the leader's\n" +
			"disk and REMOTE SIZE in the object store. Uploaded records that are still local count in both.\n\n" +
			"With iceberg.enable=true, it also shows the state of the topic's table, and a DuckDB query for it.",
		Args: shell.ArgCount(1, -1, "the name of at least one topic"), ValidArgsFunction: a.CompleteTopics,
	}
	all := cmd.Flags().Bool("configs", false, shell.AllConfigsHelp)
	regex := cmd.Flags().BoolP("regex", "r", false, "the names are regular expressions, each matching whole names")
	return shell.PrintsTable(a, cmd, topicViewsTable, func(ctx context.Context, topics []string) (admin.TopicDescriptions, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.TopicDescriptions, error) {
			if *regex {
				return c.DescribeMatchingTopics(ctx, topics, *all)
			}
			return c.DescribeTopics(ctx, topics, *all)
		})
	})
}
