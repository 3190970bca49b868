package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// logMove is a replica that moves to another log directory of its broker.
type logMove struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Bytes     int64  `json:"bytes"`
	From      string `json:"from"`
	To        string `json:"to"`
	Done      string `json:"done" doc:"moved, or 'would be moved' with --dry-run; empty if it failed, or nobody knows"`
	Error     string `json:"error,omitempty"`
	DryRun    bool   `json:"dry_run,omitempty"`
}

type logMoves []logMove

func (all logMoves) table() [][]string {
	out := [][]string{{"TOPIC", "PARTITION", "SIZE", "FROM", "TO", "RESULT"}}
	for _, m := range all {
		out = append(out, []string{m.Topic, decimal(m.Partition), bytesText(m.Bytes), m.From, m.To, cmp.Or(m.Error, m.Done)})
	}
	return out
}

func (a *app) clusterMoveLogs() *cobra.Command {
	cmd := &cobra.Command{
		Use: "move-logs [TOPIC...]", Short: "Move replicas to another log directory of their broker",
		Long: "Move the replicas that a broker has of topics, or all that are in one of its log directories, to another one, while clients read and write them (KIP-113).\n" +
			"'troupe cluster logdirs' lists the directories. The broker setting replica.alter.log.dirs.io.max.bytes.per.second bounds how fast they are copied.",
		Example:           "  troupe cluster move-logs orders --broker 1 --to /disk2/troupe\n  troupe cluster move-logs --broker 1 --from /disk1/troupe --to /disk2/troupe --dry-run",
		ValidArgsFunction: a.completeTopics,
	}
	f := cmd.Flags()
	broker, from, to := f.Int32("broker", -1, "the broker, by node `ID`"), f.String("from", "", "only what is in this `DIR`"), f.String("to", "", "the log `DIR` that they shall be in")
	dry := f.Bool("dry-run", false, "show what would move, and move nothing")
	return prints(a, cmd, func(ctx context.Context, topics []string) (logMoves, error) {
		if *broker < 0 || *to == "" || len(topics) == 0 && *from == "" {
			return nil, usage("troupe cluster move-logs TOPIC --broker ID --to DIR", "move-logs wants --broker, --to, and topics or --from")
		}
		c, err := a.connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		planned, err := planLogMoves(ctx, c, *broker, topics, *from, *to)
		for i := 0; *dry && i < len(planned); i++ {
			planned[i].Done, planned[i].DryRun = wouldBe("moved", true), true
		}
		if err == nil && len(planned) == 0 {
			a.say("nothing has to move")
		}
		if err != nil || *dry || len(planned) == 0 {
			return planned, c.explain(err)
		}
		return planned, c.explain(moveLogs(ctx, c, *broker, planned))
	})
}

// planLogMoves are the replicas that are not where they shall be.
func planLogMoves(ctx context.Context, c *client, broker int32, topics []string, from, to string) (out logMoves, err error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	if _, err := selectTopics(ctx, c, topics, false); err != nil {
		return nil, err
	}
	dirs, err := c.admin.DescribeBrokerLogDirs(ctx, broker, nil)
	if err != nil {
		return nil, err
	}
	for _, dir := range []string{from, to} {
		if _, ok := dirs[dir]; !ok && dir != "" {
			return nil, &problem{what: fmt.Sprintf("broker %d has no log directory %s", broker, dir), next: "troupe cluster logdirs --by directory", kind: kindNotFound}
		}
	}
	for _, p := range dirs.SortedPartitions() {
		if !p.IsFuture && p.Dir != to && (from == "" || p.Dir == from) && (len(topics) == 0 || slices.Contains(topics, p.Topic)) {
			out = append(out, logMove{Topic: p.Topic, Partition: p.Partition, Bytes: p.Size, From: p.Dir, To: to})
		}
	}
	return out, nil
}

// moveLogs asks for the moves, and waits until none is under way.
func moveLogs(ctx context.Context, c *client, broker int32, all logMoves) error {
	if len(all) == 0 {
		return nil
	}
	var set kadm.TopicsSet
	for _, m := range all {
		set.Add(m.Topic, m.Partition)
	}
	asking, cancel := c.within(ctx)
	defer cancel()
	answers, err := c.admin.AlterBrokerReplicaLogDirs(asking, broker, kadm.AlterReplicaLogDirsReq{all[0].To: set})
	if err != nil {
		return err
	}
	if err := answers[all[0].Topic][all[0].Partition].Err; errors.Is(err, kerr.UnsupportedVersion) {
		return &problem{
			what: "the cluster's feature level does not allow moves between log directories",
			next: "troupe cluster upgrade", kind: kindFailed,
		}
	}
	there, err := awaitLogMoves(ctx, c, broker, set, all[0].To)
	if err != nil {
		c.warn("what is moving goes on while the broker runs; 'troupe cluster logdirs --by partition' shows it")
		return err
	}
	failures := 0
	for i, m := range all {
		if _, moved := there.Topics[m.Topic][m.Partition]; moved {
			all[i].Done = "moved"
			continue
		}
		failures++
		all[i].Error = cmp.Or(text(answers[m.Topic][m.Partition].Err), "the broker gave up, or was started again")
	}
	if failures > 0 {
		return &problem{what: count(failures, "replica") + " did not move", next: "the log of the broker says why", kind: kindFailed}
	}
	return nil
}

// awaitLogMoves returns what a directory has when nothing moves there any more.
func awaitLogMoves(ctx context.Context, c *client, broker int32, set kadm.TopicsSet, to string) (kadm.DescribedLogDir, error) {
	draw := c.config.Progress != nil
	if draw {
		defer c.config.Progress("")
	}
	for {
		asking, cancel := c.within(ctx)
		dirs, err := c.admin.DescribeBrokerLogDirs(asking, broker, set)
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
			c.config.Progress(fmt.Sprintf("%s moving, %s there", are(moving, "replica"), bytesText(dirs[to].Size())))
		}
		select {
		case <-ctx.Done():
			return dirs[to], ctx.Err()
		case <-time.After(moveLook):
		}
	}
}
