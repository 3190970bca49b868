package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// election is a partition that gets another leader, or would.
type election struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader" doc:"who led it before; -1 for nobody"`
	Replicas  []int32 `json:"replicas" doc:"preferred leader first"`
	ISR       []int32 `json:"isr" doc:"replicas in sync with the leader"`
	Result    string  `json:"result" doc:"'would be ...' with --dry-run; empty if it failed"`
	Error     string  `json:"error,omitempty"`
	DryRun    bool    `json:"dry_run,omitempty"`

	Candidates []electionCandidate `json:"candidates,omitempty" doc:"with --unclean: the logs before the election"`
}

type elections []election

func (all elections) table() [][]string {
	if len(all) == 0 {
		return [][]string{{"nothing to elect"}}
	}
	out := [][]string{{"TOPIC", "PARTITION", "LEADER", "REPLICAS", "ISR", "RESULT"}}
	for _, e := range all {
		out = append(out, []string{e.Topic, decimal(e.Partition), decimal(e.Leader), nodeList(e.Replicas), nodeList(e.ISR), outcome(e.Result, e.Error, false)})
	}
	return append(out, all.candidateRows()...)
}

func (a *app) topicElect() *cobra.Command {
	cmd := &cobra.Command{
		Use: "elect [TOPIC...]", Short: "Run a preferred or unclean leader election",
		Long: "Have the first replica of each partition lead again, where another one does: of these topics, or of all. Nothing is copied and nothing lost. Brokers do so by\n" +
			"themselves, too (auto.leader.rebalance.enable).\n\n" +
			"With --unclean a partition without a leader gets the live replica with the highest last leader epoch,\n" +
			"then the highest log end (below feature level 3: any live replica). Records that it lacks are lost.\n" +
			"--dry-run lists each candidate and what it would lose.",
		Example: "  troupe topic elect --dry-run\n  troupe topic elect orders --unclean", ValidArgsFunction: a.completeTopics,
	}
	f := cmd.Flags()
	partitions := f.Int32SliceP("partitions", "p", nil, "only these partitions")
	unclean := f.Bool("unclean", false, "give a leader to partitions that have none, though records may be lost")
	yes := f.BoolP("yes", "y", false, "do not ask")
	dry := f.Bool("dry-run", false, "show what would be elected and elect nothing")
	return prints(a, cmd, func(ctx context.Context, topics []string) (elections, error) {
		c, err := a.connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		planned, err := planElections(ctx, c, topics, *partitions, *unclean)
		if err != nil || *dry || len(planned) == 0 {
			for i := range planned {
				planned[i].Result, planned[i].DryRun = wouldBe(planned[i].Result, true), true
			}
			return planned, c.explain(err)
		}
		if *unclean {
			plan := "run an unclean election for " + count(len(planned), "partition") +
				"; records that the new leader lacks are lost (--dry-run shows them)"
			if err := a.confirm(*yes, plan); err != nil {
				return nil, err
			}
		}
		return elect(ctx, c, planned, *unclean)
	})
}

// planElections are the partitions that want another leader.
func planElections(ctx context.Context, c *client, topics []string, partitions []int32, unclean bool) (elections, error) {
	bounded, cancel := c.within(ctx)
	defer cancel()
	l, err := readLayout(bounded, c, topics)
	if err != nil {
		return nil, err
	}
	out := elections{}
	for _, topic := range l.names() {
		for _, i := range partitions {
			if _, ok := l.parts[topicPartition{topic, i}]; !ok && len(topics) > 0 {
				return nil, noPartition(topic, i)
			}
		}
		for i := int32(0); ; i++ {
			p, ok := l.parts[topicPartition{topic, i}]
			if !ok {
				break
			}
			e := election{Topic: topic, Partition: i, Leader: p.leader, Replicas: p.replicas, ISR: p.isr, Result: "led by node " + decimal(p.replicas[0])}
			if unclean {
				e.Result = "led by any node that is there"
			}
			if (len(partitions) == 0 || slices.Contains(partitions, i)) && (unclean && p.leader < 0 || !unclean && p.leader >= 0 && p.leader != p.replicas[0]) {
				out = append(out, e)
			}
		}
	}
	if unclean {
		out.inspect(ctx, newReplicaReader(c, l))
	}
	return out, nil
}

// elect runs the planned elections. An unclean election can lose data.
func elect(ctx context.Context, c *client, all elections, unclean bool) (elections, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	set, how := kadm.TopicsSet{}, kadm.ElectPreferredReplica
	if unclean {
		how = kadm.ElectLiveReplica
	}
	for _, e := range all {
		set.Add(e.Topic, e.Partition)
	}
	got, err := c.admin.ElectLeaders(ctx, how, set)
	if err != nil {
		return nil, c.explain(err)
	}
	var bad failed
	for i := range all {
		e := &all[i]
		answer := got[e.Topic][e.Partition]
		if answer.Err != nil && !errors.Is(answer.Err, kerr.ElectionNotNeeded) {
			e.Result, e.Error = "", bad.addOf("partition", fmt.Sprintf("%s:%d", e.Topic, e.Partition), answer.Err, answer.ErrMessage).Error
		}
	}
	return all, bad.err()
}
