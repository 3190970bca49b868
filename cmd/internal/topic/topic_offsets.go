package topic

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

const topicOffsetsHelp = `Show offsets of partitions by time (as kafka-get-offsets does), without a group. WHEN (--at, may be repeated) is

  start, end        the first offset, and the one after the last record
  stable            the end of what read_committed sees
  max-timestamp     the record with the largest timestamp (KIP-734)
  TIME              the first record written at that time or later:
                    2026-05-01, 2026-05-01T10:00:00Z, -1h30m or 2d (so long
                    ago), @1777629600 (Unix seconds or milliseconds)

-2, -1 and -3 are start, end and max-timestamp, as Kafka's tool has them. Where no record is that late, the offset is the end and the
timestamp is missing. An empty partition has no largest timestamp: its offset is null.`

func offsetRowsTable(rows admin.Offsets) [][]string {
	out := [][]string{{"TOPIC", "PARTITION", "AT", "OFFSET", "TIMESTAMP", ""}}
	for _, r := range rows {
		when := "-"
		if r.Timestamp != nil {
			when = time.UnixMilli(*r.Timestamp).UTC().Format("2006-01-02T15:04:05.000Z")
		}
		out = append(out, []string{r.Topic, display.Decimal(r.Partition), r.At, shell.Maybe(r.Offset), when, r.Error})
	}
	return out
}

func topicOffsets(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "offsets [TOPIC...]", Aliases: []string{"get-offsets"}, Short: "Show offsets by time, at the start and at the end", Long: topicOffsetsHelp,
		Example: "  troupe topic offsets orders                       # start and end\n  troupe topic offsets orders --at -1h --at end\n" +
			"  troupe topic offsets 'ord.*' -r --at max-timestamp -o jsonl",
		ValidArgsFunction: a.CompleteTopics,
	}
	f := cmd.Flags()
	at := f.StringArray("at", []string{"start", "end"}, "`WHEN` (see above); may be repeated")
	partitions := f.Int32SliceP("partitions", "p", nil, "only these partitions")
	regex := f.BoolP("regex", "r", false, "the topics are regular expressions, each matching whole names")
	shell.CompleteWords(cmd, "at", "start", "end", "stable", "max-timestamp")
	return shell.PrintsTable(a, cmd, offsetRowsTable, func(ctx context.Context, topics []string) (admin.Offsets, error) {
		questions, err := admin.ParseOffsetQueries(*at, a.Now())
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Offsets, error) {
			if len(topics) == 0 {
				topics, *regex = []string{".*"}, true
			}
			if *regex {
				return c.ListMatchingOffsets(ctx, topics, *partitions, questions)
			}
			topics, err := c.SelectTopics(ctx, topics, false)
			if err != nil {
				return nil, err
			}
			return c.ListOffsets(ctx, topics, *partitions, questions)
		})
	})
}
