package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// LogMove is a replica that moves to another log directory of its broker.
type LogMove struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Bytes     int64  `json:"bytes"`
	From      string `json:"from"`
	To        string `json:"to"`
	Done      string `json:"done" doc:"moved, or 'would be moved' with --dry-run; empty if it failed or is unknown"`
	Error     string `json:"error,omitempty"`
	DryRun    bool   `json:"dry_run,omitempty"`
}

type LogMoves []LogMove

// PlanLogMoves returns the replicas that are not where they shall be.
func (c *Client) PlanLogMoves(ctx context.Context, broker int32, topics []string, from, to string) (out LogMoves, err error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	if _, err := c.SelectTopics(ctx, topics, false); err != nil {
		return nil, err
	}
	dirs, err := c.Admin.DescribeBrokerLogDirs(ctx, broker, nil)
	if err != nil {
		return nil, err
	}
	for _, dir := range []string{from, to} {
		if _, ok := dirs[dir]; !ok && dir != "" {
			return nil, &problem.Error{What: fmt.Sprintf("broker %d has no log directory %s", broker, dir), Next: "troupe cluster logdirs --by directory", Kind: problem.NotFound}
		}
	}
	for _, p := range dirs.SortedPartitions() {
		if !p.IsFuture && p.Dir != to && (from == "" || p.Dir == from) && (len(topics) == 0 || slices.Contains(topics, p.Topic)) {
			out = append(out, LogMove{Topic: p.Topic, Partition: p.Partition, Bytes: p.Size, From: p.Dir, To: to})
		}
	}
	if err := out.fit(ctx, c, broker, dirs[to]); err != nil {
		return nil, err
	}
	return out, nil
}

// MoveLogs asks for the moves, and waits until none is under way.
func (c *Client) MoveLogs(ctx context.Context, broker int32, all LogMoves) error {
	if len(all) == 0 {
		return nil
	}
	var set kadm.TopicsSet
	for _, m := range all {
		set.Add(m.Topic, m.Partition)
	}
	asking, cancel := c.WithTimeout(ctx)
	defer cancel()
	answers, err := c.Admin.AlterBrokerReplicaLogDirs(asking, broker, kadm.AlterReplicaLogDirsReq{all[0].To: set})
	if err != nil {
		return err
	}
	there, err := awaitLogMoves(ctx, c, broker, set, all[0].To)
	if err != nil {
		c.warn("the moves continue while the broker runs; 'troupe cluster logdirs --by partition' shows them")
		return err
	}
	failures := 0
	for i, m := range all {
		if _, moved := there.Topics[m.Topic][m.Partition]; moved {
			all[i].Done = "moved"
			continue
		}
		failures++
		all[i].Error = cmp.Or(display.ErrorText(answers[m.Topic][m.Partition].Err), "the broker cancelled the move, or restarted")
	}
	if failures > 0 {
		return &problem.Error{What: display.Count(failures, "replica") + " did not move", Next: "the log of the broker says why", Kind: problem.Failed}
	}
	return nil
}

// awaitLogMoves returns what a directory has when nothing moves there any more.
func awaitLogMoves(ctx context.Context, c *Client, broker int32, set kadm.TopicsSet, to string) (kadm.DescribedLogDir, error) {
	draw := c.config.Progress != nil
	if draw {
		defer c.config.Progress("")
	}
	for {
		asking, cancel := c.WithTimeout(ctx)
		dirs, err := c.Admin.DescribeBrokerLogDirs(asking, broker, set)
		cancel()
		moving := 0
		dirs[to].Topics.Each(func(p kadm.DescribedLogDirPartition) {
			if p.IsFuture {
				moving++
			}
		})
		if err != nil || moving == 0 {
			return dirs[to], err
		}
		if draw {
			c.config.Progress(fmt.Sprintf("%s moving, %s at the destination", display.Are(moving, "replica"), display.Bytes(dirs[to].Size())))
		}
		select {
		case <-ctx.Done():
			return dirs[to], ctx.Err()
		case <-time.After(moveLook):
		}
	}
}
