package server

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const recoverHelp = `Rebuild the metadata quorum after a majority of its voters is lost for good, or restore a
backup as a separate cluster. The command works on the directories of a stopped node and takes the settings of
'troupe start'. It deletes no partition data.

1. Stop all nodes. Run it with --dry-run on each, and choose the node with the highest EPOCH, then OFFSET.
2. Run it on that node. The node becomes the only voter of a cluster with a new id, which fences the old voters.
3. Run it with --cluster-id on every other node whose directories are not empty.
4. Start the nodes with --join and without --bootstrap-expect.

Metadata changes that the chosen node had not received are lost. See docs/recovery-metadata.md.`

// recoveredNode is what `cluster recover` found on a node, and what it did.
type recoveredNode struct {
	Node       int32  `json:"node"`
	Cluster    string `json:"cluster_id" doc:"the new id; in a dry run, the current one"`
	Epoch      int64  `json:"epoch" doc:"of the last entry of the node's metadata log; 0 if it has none"`
	Offset     int64  `json:"offset" doc:"of that entry"`
	Partitions int    `json:"partitions" doc:"in that metadata"`
	DryRun     bool   `json:"dry_run,omitempty"`
}

func (r recoveredNode) Table() [][]string {
	return [][]string{{"NODE", "CLUSTER", "EPOCH", "OFFSET", "PARTITIONS", "RESULT"}, {
		display.Decimal(r.Node), r.Cluster, display.Decimal(r.Epoch), display.Decimal(r.Offset),
		display.Decimal(r.Partitions),
		display.WouldBe("recovered", r.DryRun),
	}}
}

type recoverOptions struct {
	file, cluster    string
	set              []string
	follow, yes, dry bool
}

func ClusterRecover(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "recover", Short: "Rebuild a lost metadata quorum from a stopped node", Long: recoverHelp,
		Args: shell.ArgCount(0, 0, "no arguments; settings go into --config and --set"),
		Example: "  troupe cluster recover --config server.properties --dry-run\n" +
			"  troupe cluster recover --config server.properties",
	}
	var o recoverOptions
	f := cmd.Flags()
	f.StringVarP(&o.file, "config", "c", "", "read the node's settings from this properties `FILE`")
	f.StringArrayVar(&o.set, "set", nil, "a setting, `KEY=VALUE`, that overrides the file; may be repeated")
	f.StringVar(&o.cluster, "cluster-id", "", "move this node to the cluster with this `ID`, recovered on another node")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&o.dry, "dry-run", false, "show the node's metadata and change nothing")
	return shell.Prints(a, cmd, func(context.Context, []string) (row recoveredNode, err error) {
		settings, err := BrokerSettings(o.file, os.Environ(), o.set)
		if err != nil {
			return row, err
		}
		if settings, err = node.WithStoredID(osenv.New(), settings); err != nil {
			return row, startFailure(err, settings)
		}
		s, err := node.OpenSurvivor(osenv.New(), settings)
		switch {
		case errors.Is(err, node.ErrNoMetadata):
			return row, nothingToRecover(err)
		case errors.Is(err, node.ErrLocked):
			return row, &problem.Error{What: "the node is running", Why: err.Error(), Next: "stop it first", Cause: err}
		case err != nil:
			return row, startFailure(err, settings)
		}
		defer func() { _ = s.Close() }()
		o.follow = f.Changed("cluster-id") // an empty variable in a script must not rebuild a second cluster
		row = recoveredNode{Node: int32(settings.NodeID), DryRun: o.dry}
		if err := recoverNode(a, s, &o, &row); err != nil {
			return recoveredNode{}, err
		}
		row.Cluster = s.ClusterID()
		return row, nil
	})
}

func recoverNode(a *shell.App, s *node.Survivor, o *recoverOptions, row *recoveredNode) error {
	found, err := s.Metadata()
	if err == nil {
		row.Epoch, row.Offset, row.Partitions = int64(found.Epoch), int64(found.Offset), found.Image.NumPartitions()
		for _, name := range found.Incomplete {
			a.Say("warning: part of %s is unusable; metadata after offset %d may be lost", name, found.Offset)
		}
	} else if !o.follow {
		return nothingToRecover(err)
	}
	plan := fmt.Sprintf("make node %d the only voter of a cluster with a new id, and give up metadata after offset %d",
		row.Node, row.Offset)
	apply := func() error { return s.Rebuild(found) }
	if o.follow {
		if err := s.CanFollow(o.cluster); err != nil {
			return &problem.Error{What: err.Error(), Kind: problem.Invalid,
				Next: "use the id that troupe cluster recover printed, on each of the other nodes"}
		}
		plan = fmt.Sprintf("move node %d from cluster %s to cluster %s", row.Node, s.ClusterID(), o.cluster)
		apply = func() error { return s.Follow(o.cluster) }
	}
	if o.dry {
		a.Say("this would %s", plan)
		return nil
	}
	if err := a.Confirm(o.yes, plan); err != nil {
		return err
	}
	if err := apply(); err != nil {
		return &problem.Error{What: "recovery is incomplete", Why: err.Error(), Cause: err,
			Next: "run this command again before you start the node"}
	}
	a.Say("next: run troupe cluster recover --cluster-id %s on each remaining node that has data, "+
		"then start the nodes with --join", s.ClusterID())
	return nil
}

func nothingToRecover(err error) error {
	return &problem.Error{What: "this node has no metadata to recover", Why: err.Error(), Cause: err,
		Next: "give the node's settings with --config or --set, or recover another node"}
}
