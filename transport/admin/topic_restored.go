package admin

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/partition/status"
)

// RestoredAtRisk returns those of some tiered topics that may have been restored, while a broker still runs release
// 5ccac8cc. As the controller, that broker would delete their restored records when tiering is turned off.
func (c *Client) RestoredAtRisk(ctx context.Context, tiered []string) ([]string, error) {
	report, err := c.DescribeBackup(ctx)
	if err != nil {
		return nil, err
	}
	restored := slices.DeleteFunc(slices.Clone(tiered), func(topic string) bool {
		covers := func(p status.RestoreProgress) bool { return p.Topic == "" || p.Topic == topic }
		return !slices.ContainsFunc(report.Restores, covers)
	})
	if len(restored) == 0 {
		return nil, nil
	}
	brokers, err := c.Admin.ListBrokers(ctx)
	for _, b := range brokers {
		// That release does not know the query, and so names no topic.
		known, err := storedAmong(ctx, c.Broker(int(b.NodeID)), restored)
		if err != nil || len(known) == 0 {
			return restored, err
		}
	}
	return nil, err
}
