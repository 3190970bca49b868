package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// removedNode is a node that was removed from the cluster, or would be.
type removedNode struct {
	ID     int32 `json:"id"`
	Only   int   `json:"partitions_lost" doc:"partitions whose only replica is on the node"`
	DryRun bool  `json:"dry_run,omitempty"`

	hidden int // topics of which Only knows nothing
}

func (n removedNode) table() [][]string {
	return [][]string{{"NODE", "PARTITIONS LOST", "RESULT"}, {decimal(n.ID), decimal(n.Only), wouldBe("removed", n.DryRun)}}
}

func (a *app) clusterRemoveNode() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove-node ID", Short: "Forget a node that does not come back", Args: argCount(1, 1, oneNode),
		Long: "Remove a node from the metadata of the cluster. It must be stopped: one that runs would register again. Its vote on the metadata goes to another.\n" +
			"Nobody can read the partitions whose only replica it has, and its data stays on its disk. " +
			"'troupe cluster decommission' gives others copies first.\n" +
			"Its other replicas are reassigned as soon as a node is free for them (auto.replica.rebalance.enable).",
		Example: "  troupe cluster remove-node 3 --dry-run\n  troupe cluster remove-node 3",
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask")
	dry := cmd.Flags().Bool("dry-run", false, "show what would be lost and remove nothing")
	return prints(a, cmd, func(ctx context.Context, args []string) (none *removedNode, err error) { // a pointer: node 0 is something to print
		id, err := nodeID(args[0])
		if err != nil {
			return none, err
		}
		c, err := a.connect(ctx)
		if err != nil {
			return none, err
		}
		defer c.Close()
		row, err := removable(ctx, c, id)
		if err != nil {
			return none, c.explain(err)
		}
		if row.hidden > 0 {
			a.say("more partitions may be lost than are counted: this user may not describe %s", count(row.hidden, "topic"))
		}
		if row.DryRun = *dry; *dry {
			return &row, nil
		}
		if err := a.confirm(*yes, row.plan()); err != nil {
			return none, err
		}
		if err := unregister(ctx, c, row.ID); err != nil {
			return none, c.explain(err)
		}
		return &row, nil
	})
}

func (n removedNode) plan() string {
	plan := fmt.Sprintf("remove node %d from the cluster", n.ID)
	if n.Only > 0 {
		plan += fmt.Sprintf("; %s that only it has cannot be read any more", count(n.Only, "partition"))
	}
	return plan
}

// removable finds a node and what goes with it.
func removable(ctx context.Context, c *client, id int32) (none removedNode, err error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	s, err := surveyCluster(ctx, c)
	if err != nil {
		return none, err
	}
	i := slices.IndexFunc(s.nodes, func(n clusterNode) bool { return n.ID == id })
	switch {
	case i < 0 && s.whole:
		return none, &problem{what: fmt.Sprintf("no node %d", id), next: "troupe cluster nodes", kind: kindNotFound}
	case i < 0:
		return removedNode{ID: id}, nil
	case s.nodes[i].State != nodeFenced:
		return none, &problem{what: fmt.Sprintf("node %d is alive", id), next: "stop it first; some seconds later 'troupe cluster nodes' shows it as fenced"}
	}
	hidden, err := hiddenTopics(ctx, c)
	return removedNode{ID: id, Only: s.nodes[i].only, hidden: hidden}, err
}

func unregister(ctx context.Context, c *client, id int32) error {
	ctx, cancel := c.within(ctx)
	defer cancel()
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = id
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	if err = kerr.ErrorForCode(resp.ErrorCode); err != nil && resp.ErrorMessage != nil {
		err = fmt.Errorf("%w: %s", err, *resp.ErrorMessage)
	}
	return err
}
