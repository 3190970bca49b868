package records

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// truncation is a log that lost records below the consumer's position, as in an unclean election.
type truncation struct {
	admin.TopicPartition
	resume int64 // where the client continues
}

// reportTruncations warns of truncated logs and removes their errors from fetches, or fails with --stop-on-data-loss.
func (f *ConsumeFlags) reportTruncations(a *shell.App, fetches kgo.Fetches) (out []truncation, _ error) {
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			for i, p := range topic.Partitions {
				lost, ok := errors.AsType[*kgo.ErrDataLoss](p.Err)
				if !ok {
					continue
				}
				t := truncation{admin.TopicPartition{Topic: topic.Topic, Partition: p.Partition}, lost.ResetTo}
				what := fmt.Sprintf("data loss: partition %d of topic %s was read up to offset %d and then truncated",
					t.Partition, t.Topic, lost.ConsumedTo)
				if f.stopOnLoss {
					return nil, &problem.Error{What: what, Next: t.advice(f.group), Kind: problem.Failed}
				}
				a.Say("warning: %s; the position is reset to offset %d", what, t.resume)
				topic.Partitions[i].Err = nil
				out = append(out, t)
			}
		}
	}
	return out, nil
}

// advice says how to continue after --stop-on-data-loss.
func (t truncation) advice(group string) string {
	if group == "" {
		return fmt.Sprintf("troupe consume %s -p %d -o %d", t.Topic, t.Partition, t.resume)
	}
	return fmt.Sprintf("troupe group seek %s --topic %s:%d --to %d",
		diagnose.ShellWord(group, "GROUP"), t.Topic, t.Partition, t.resume)
}

// bound lowers the end of a read to the end of the truncated log, which may never reach it again.
func (t truncation) bound(ctx context.Context, c *admin.Client, to int64, committed bool) int64 {
	if to < 0 {
		return to
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	response, err := fetchPartition(ctx, c, t.TopicPartition, t.resume, committed)
	if err != nil {
		return to
	}
	if end := readableEnd(response, committed); end >= 0 {
		return min(to, end)
	}
	return to
}
