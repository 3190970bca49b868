package cli

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func drainedTable(d admin.DrainResult) [][]string {
	out := append(movesTable(d.Moves), nil, []string{"NODE", "RESULT", ""})
	for _, n := range d.Nodes {
		out = append(out, []string{display.Decimal(n.ID), n.Result, n.Next})
	}
	return out
}

// moveOptions are the flags of every command that moves replicas.
type moveOptions struct {
	admin.MoveLimits
	dry bool
}

func moveFlags(f *pflag.FlagSet) *moveOptions {
	o := &moveOptions{}
	f.BoolVar(&o.dry, "dry-run", false, "show what would move, and how much there is to copy, and move nothing")
	f.IntVar(&o.AtOnce, "at-once", admin.MovesAtOnce, "have this many partitions move at a time")
	f.Int64Var(&o.Throttle, "throttle", 0, "have each node send and copy at most so many `BYTES` a second of what moves, until all is done (KIP-73)")
	return o
}

func (a *app) clusterDrain() *cobra.Command {
	cmd := &cobra.Command{
		Use: "drain ID...", Short: "Move everything that nodes have to the others", Args: argCount(1, -1, someNodes),
		Long: "Move the replicas that nodes have to the others, while clients read and write them; what they lead others lead then. They may be stopped: others have copies.\n" +
			"The nodes stay in the cluster, and get no new replicas (cordoned.log.dirs=*) until --undo lets them. 'troupe cluster rebalance' gives them their share back then.",
		Example: "  troupe cluster drain 3 --dry-run\n  troupe cluster drain 3\n  troupe cluster drain 3 --undo",
	}
	undo := cmd.Flags().Bool("undo", false, "let the nodes get new replicas again, and move nothing")
	how := moveFlags(cmd.Flags())
	return printsTable(a, cmd, drainedTable, func(ctx context.Context, args []string) (admin.DrainResult, error) {
		if *undo {
			return a.open(ctx, args, how.dry)
		}
		return a.drain(ctx, args, how, false)
	})
}

func (a *app) clusterDecommission() *cobra.Command {
	cmd := &cobra.Command{
		Use: "decommission ID...", Short: "Take nodes out of the cluster for good", Args: argCount(1, -1, someNodes),
		Long: "Move everything that nodes have to the others and forget those that are stopped. One that runs is emptied: stop it then, and give the same command\n" +
			"again. Nothing is lost. Name all nodes that are to go, or one gets what another had. 'troupe cluster remove-node' forgets a node whose only copies are lost.",
		Example: "  troupe cluster decommission 4 5 --dry-run\n  troupe cluster decommission 4 5",
	}
	how := moveFlags(cmd.Flags())
	return printsTable(a, cmd, drainedTable, func(ctx context.Context, args []string) (admin.DrainResult, error) {
		return a.drain(ctx, args, how, true)
	})
}

// drain empties nodes and, if forget, has the cluster forget those that are stopped.
func (a *app) drain(ctx context.Context, nodes []string, how *moveOptions, forget bool) (out admin.DrainResult, err error) {
	ids, err := nodeIDs(nodes)
	if err != nil {
		return out, err
	}
	c, err := a.connect(ctx)
	if err != nil {
		return out, err
	}
	defer c.Close()
	if how.dry {
		return c.PlanDrain(ctx, ids)
	}
	return c.Drain(ctx, ids, how.MoveLimits, forget)
}

// open lets nodes get new replicas again.
func (a *app) open(ctx context.Context, nodes []string, dry bool) (out admin.DrainResult, err error) {
	ids, err := nodeIDs(nodes)
	if err != nil {
		return out, err
	}
	return withClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.DrainResult, error) {
		return c.Uncordon(ctx, ids, dry)
	})
}

const (
	oneNode   = "the id of one node: 'troupe cluster nodes' lists them"
	someNodes = "the id of at least one node: 'troupe cluster nodes' lists them"
)

func nodeIDs(texts []string) (out []protocol.NodeID, err error) {
	for _, text := range texts {
		id, err := nodeID(text)
		if err != nil {
			return nil, err
		}
		out = append(out, protocol.NodeID(id))
	}
	return out, nil
}

func nodeID(text string) (int32, error) {
	id, err := strconv.ParseInt(text, 10, 32)
	if err != nil || id < 0 {
		return 0, problem.Usage("troupe cluster nodes", "%q is not the id of a node", text)
	}
	return int32(id), nil
}
