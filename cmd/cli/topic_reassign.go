package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
)

const reassignHelp = `Choose which nodes have the replicas of topics, while clients read and write them (KIP-455, as kafka-reassign-partitions does):

  --replicas 3,1,2   exactly these nodes, the preferred leader first
  --nodes 1,2,3      only on these nodes, evenly; what is there stays
  --replication 3    more or fewer replicas
  --cancel           take back what is still moving

Without any of them it shows what moves.`

// reassignFlags say where replicas go: on exactly Replicas, or spread over Nodes, with a new Replication factor.
// Cancel reverts the moves in progress instead. Partitions, unless empty, limits the change.
type reassignFlags struct {
	partitions, replicas, nodes []int32
	replication                 int
	cancel                      bool
}

func (a *app) topicReassign() *cobra.Command {
	cmd := &cobra.Command{
		Use: "reassign [TOPIC...]", Short: "Move replicas to other nodes, or have more or fewer of them", Long: reassignHelp,
		Example:           "  troupe topic reassign orders --replication 3 --dry-run\n  troupe topic reassign orders -p 0 --replicas 3,1,2\n  troupe topic reassign   # what moves now",
		ValidArgsFunction: a.completeTopics,
	}
	flags, f := reassignFlags{}, cmd.Flags()
	f.Int32SliceVarP(&flags.partitions, "partitions", "p", nil, "only these partitions")
	f.Int32SliceVar(&flags.replicas, "replicas", nil, "put the replicas on exactly these nodes, by `ID,...`")
	f.Int32SliceVar(&flags.nodes, "nodes", nil, "use only these nodes, by `ID,...`")
	f.IntVar(&flags.replication, "replication", 0, "have `N` replicas of each partition")
	f.BoolVar(&flags.cancel, "cancel", false, "take back what is still moving")
	cmd.MarkFlagsMutuallyExclusive("replicas", "nodes", "cancel")
	cmd.MarkFlagsMutuallyExclusive("replicas", "replication", "cancel")
	how := moveFlags(f)
	return prints(a, cmd, func(ctx context.Context, topics []string) (moves, error) {
		changes := len(flags.replicas)+len(flags.nodes)+flags.replication > 0
		if changes && len(topics) == 0 {
			return nil, usage("troupe topic reassign TOPIC ...", "topic reassign wants the name of at least one topic")
		}
		c, err := a.connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		planned, err := planReassign(ctx, c, topics, flags)
		switch {
		case err != nil || how.dry || !changes && !flags.cancel:
			return planned, c.explain(err)
		case flags.cancel:
			return cancelMoves(ctx, c, planned)
		}
		return carryOut(ctx, c, planned, how.moveLimits)
	})
}

// planReassign returns the moves that f asks for; for the zero value, those in progress.
func planReassign(ctx context.Context, c *client, topics []string, f reassignFlags) (moves, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	l, err := readLayout(ctx, c, topics)
	if err != nil {
		return nil, err
	}
	for _, topic := range topics {
		for _, p := range f.partitions {
			if _, ok := l.parts[topicPartition{topic, p}]; !ok {
				return nil, noPartition(topic, p)
			}
		}
	}
	target, removed := l.placement(), []int32(nil)
	switch {
	case len(f.replicas) > 0:
		for _, t := range target {
			for i := range t.Replicas {
				t.Replicas[i] = convertNodes[protocol.NodeID](f.replicas)
			}
		}
	case len(f.nodes)+f.replication > 0:
		s, err := surveyCluster(ctx, c)
		if err != nil {
			return nil, err
		}
		removed = s.removedNodes(l)
		if err := f.place(ctx, c, s, l, target); err != nil {
			return nil, err
		}
	case f.cancel:
		for i, name := range l.names() {
			for number := range target[i].Replicas {
				now := l.parts[topicPartition{name, int32(number)}]
				target[i].Replicas[number] = convertNodes[protocol.NodeID](lessNodes(now.replicas, now.adding))
			}
		}
	}
	planned := l.movesTo(ctx, c, target)
	planned, err = slices.DeleteFunc(planned, func(m move) bool {
		return len(f.partitions) > 0 && !slices.Contains(f.partitions, m.Partition)
	}).feasible(l, removed)
	if err != nil {
		return nil, err
	}
	return planned, nil
}

// place has the topics on the nodes that may have them, with as many replicas as they shall have.
func (f *reassignFlags) place(ctx context.Context, c *client, s survey, l layout, target []placement.Topic) error {
	if len(f.nodes) == 0 { // else somebody says which
		s.nodes.ask(ctx, c)
	}
	removed := s.removedNodes(l)
	nodes, leaving := s.nodes.candidates(), convertNodes[protocol.NodeID](removed)
	if len(f.nodes) > 0 {
		nodes = slices.DeleteFunc(nodes, func(n placement.Node) bool { return !slices.Contains(f.nodes, int32(n.ID)) })
		for _, n := range s.nodes {
			if !slices.Contains(f.nodes, n.ID) {
				leaving = append(leaving, protocol.NodeID(n.ID))
			}
		}
	}
	if len(nodes) < len(f.nodes) {
		return &problem{what: "not all of the nodes " + nodeList(f.nodes) + " are there", next: "troupe cluster nodes", kind: kindNotFound}
	}
	if f.replication > len(nodes) {
		return &problem{what: fmt.Sprintf("%d replicas want as many nodes, and there are %d", f.replication, len(nodes)), next: "troupe cluster nodes", kind: kindUsage}
	}
	if f.replication > 0 {
		demoteRemoved(target, removed)
		placement.Resize(target, f.replication, nodes)
	}
	placement.Vacate(target, leaving, nodes)
	if len(f.nodes) == 0 {
		return nil
	}
	if stuck := l.left(target, leaving...); len(stuck) > 0 {
		return &problem{what: "there are more replicas than nodes " + nodeList(f.nodes) + " of " + partitionNames(stuck), next: "fewer replicas, with --replication N, or more nodes", kind: kindUsage}
	}
	placement.Spread(target, nodes)
	return nil
}

// cancelMoves takes back what is under way.
func cancelMoves(ctx context.Context, c *client, planned moves) (moves, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	req := kadm.AlterPartitionAssignmentsReq{}
	for _, m := range planned {
		req.CancelAssign(m.Topic, m.Partition)
	}
	got, err := c.admin.AlterPartitionAssignments(ctx, req)
	if err != nil {
		return planned, c.explain(err)
	}
	var bad failed
	for i := range planned {
		m := &planned[i]
		if m.State = moveCancelled; got[m.Topic][m.Partition].Err != nil {
			m.fail(&bad, got[m.Topic][m.Partition].Err, got[m.Topic][m.Partition].ErrMessage)
		}
	}
	return planned, bad.err()
}
