package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
)

// drained are nodes whose replicas go to others, or would.
type drained struct {
	Nodes  []drainedNode `json:"nodes"`
	Moves  moves         `json:"moves"`
	DryRun bool          `json:"dry_run,omitempty"`
}

type drainedNode struct {
	ID     int32  `json:"id"`
	Result string `json:"result" doc:"empty, removed, open or, with --dry-run, would be emptied or open; nothing if that failed"`

	state string // of the node, before
	next  string // what to do then
}

// Results of draining a node.
const (
	nodeWouldBe = "would be emptied"
	nodeEmpty   = "empty"
	nodeRemoved = "removed"
	nodeOpen    = "open"
)

// cordonSetting keeps new replicas from a broker if it is * (KIP-1066).
const cordonSetting = "cordoned.log.dirs"

func (d drained) table() [][]string {
	out := append(d.Moves.table(), nil, []string{"NODE", "RESULT", ""})
	for _, n := range d.Nodes {
		out = append(out, []string{decimal(n.ID), n.Result, n.next})
	}
	return out
}

// drainsMax bounds how often a node is emptied again of what it was given meanwhile.
const drainsMax = 10

// moveLimits limit the load of moving replicas.
type moveLimits struct {
	atOnce   int   // partitions that move at the same time; at least 1
	throttle int64 // bytes a second; 0: none
}

// moveOptions are the flags of every command that moves replicas.
type moveOptions struct {
	moveLimits
	dry bool
}

func moveFlags(f *pflag.FlagSet) *moveOptions {
	o := &moveOptions{}
	f.BoolVar(&o.dry, "dry-run", false, "show what would move, and how much there is to copy, and move nothing")
	f.IntVar(&o.atOnce, "at-once", movesAtOnce, "have this many partitions move at a time")
	f.Int64Var(&o.throttle, "throttle", 0, "have each node send and copy at most so many `BYTES` a second of what moves, until all is done (KIP-73)")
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
	return prints(a, cmd, func(ctx context.Context, args []string) (drained, error) {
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
	return prints(a, cmd, func(ctx context.Context, args []string) (drained, error) {
		return a.drain(ctx, args, how, true)
	})
}

// drain empties nodes and, if forget, has the cluster forget those that are stopped.
func (a *app) drain(ctx context.Context, nodes []string, how *moveOptions, forget bool) (out drained, err error) {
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
		return previewDrain(ctx, c, ids)
	}
	return drainNodes(ctx, c, ids, how.moveLimits, forget)
}

// previewDrain returns the moves that would empty the nodes.
func previewDrain(ctx context.Context, c *client, ids []protocol.NodeID) (drained, error) {
	planned, found, err := planDrain(ctx, c, ids, false)
	if err != nil {
		return drained{}, c.explain(err)
	}
	for i := range found {
		found[i].Result = nodeWouldBe
	}
	return drained{Nodes: found, Moves: planned, DryRun: true}, nil
}

// drainNodes cordons the nodes, then plans and moves until they are empty. forget also unregisters the stopped ones.
func drainNodes(ctx context.Context, c *client, ids []protocol.NodeID, how moveLimits, forget bool,
) (out drained, _ error) {
	for round := range drainsMax {
		planned, found, err := planDrain(ctx, c, ids, round > 0)
		if err != nil {
			return out, c.explain(err)
		}
		out.Nodes = found
		if round == 0 {
			if err := cordon(ctx, c, found, true); err != nil {
				c.warn("they still get replicas of new topics: %v", err)
			}
		}
		if len(planned) == 0 {
			out.Moves = append(moves{}, out.Moves...)
			return out, c.explain(out.settle(ctx, c, forget))
		}
		done, err := carryOut(ctx, c, planned, how)
		if out.Moves = append(out.Moves, done...); err != nil {
			return out, err
		}
	}
	return out, &problem{what: "the nodes get new replicas as fast as they lose others", next: "try again when fewer topics are created"}
}

// settle notes that the nodes are empty and, if forget, ends the decommission of those that are stopped.
func (d *drained) settle(ctx context.Context, c *client, forget bool) error {
	for i := range d.Nodes {
		n := &d.Nodes[i]
		n.Result = nodeEmpty
		switch {
		case n.state == nodeRemoved:
			n.Result = nodeRemoved
		case forget && n.state == nodeFenced:
			if err := unregister(ctx, c, n.ID); err != nil {
				return err
			}
			n.Result = nodeRemoved
		case forget:
			n.next = fmt.Sprintf("it runs: stop it, then: troupe cluster decommission %d", n.ID)
		}
	}
	return nil
}

// open lets nodes get new replicas again.
func (a *app) open(ctx context.Context, nodes []string, dry bool) (out drained, err error) {
	ids, err := nodeIDs(nodes)
	if err != nil {
		return out, err
	}
	return withClient(a, ctx, func(ctx context.Context, c *client) (drained, error) {
		return uncordon(ctx, c, ids, dry)
	})
}

// uncordon lets drained nodes get new replicas again. dry changes nothing.
func uncordon(ctx context.Context, c *client, ids []protocol.NodeID, dry bool) (out drained, _ error) {
	out.Moves = moves{}
	for _, id := range ids {
		out.Nodes = append(out.Nodes, drainedNode{ID: int32(id), state: nodeReady})
	}
	if out.DryRun = dry; !dry {
		if err := cordon(ctx, c, out.Nodes, false); err != nil {
			return out, err
		}
	}
	for i := range out.Nodes {
		out.Nodes[i].Result, out.Nodes[i].next = wouldBe(nodeOpen, dry), "troupe cluster rebalance gives it its share"
	}
	return out, nil
}

// cordon keeps new replicas from nodes, or lets them get some. One that is not there cannot be told, and gets none.
func cordon(ctx context.Context, c *client, nodes []drainedNode, on bool) error {
	ctx, cancel := c.within(ctx)
	defer cancel()
	change, all := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: cordonSetting}, "*"
	if on {
		change.Op, change.Value = kadm.SetConfig, &all
	}
	var ids []int32
	for _, n := range nodes {
		if n.state == nodeReady {
			ids = append(ids, n.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return altered(c.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{change}, ids...))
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
		return 0, usage("troupe cluster nodes", "%q is not the id of a node", text)
	}
	return int32(id), nil
}

// planDrain is what has to move for nodes to have nothing, and the nodes. again says that an earlier plan has found
// them: a removed node leaves no trace once it is empty.
func planDrain(ctx context.Context, c *client, ids []protocol.NodeID, again bool) (
	planned moves, found []drainedNode, err error,
) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	s, err := surveyCluster(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	l, err := readLayout(ctx, c, nil)
	if err != nil {
		return nil, nil, err
	}
	removed := s.removedNodes(l)
	for _, id := range ids {
		i := slices.IndexFunc(s.nodes, func(n clusterNode) bool { return n.ID == int32(id) })
		if i < 0 && (again || slices.Contains(removed, int32(id))) {
			found = append(found, drainedNode{ID: int32(id), state: nodeRemoved})
			continue
		}
		if i < 0 {
			return nil, nil, &problem{what: fmt.Sprintf("no node %d", id), next: "troupe cluster nodes", kind: kindNotFound}
		}
		found = append(found, drainedNode{ID: int32(id), state: s.nodes[i].State})
	}
	s.nodes.ask(ctx, c)
	switch hidden, err := hiddenTopics(ctx, c); {
	case err != nil:
		return nil, nil, err
	case hidden > 0:
		return nil, nil, &problem{
			what: "cannot empty node " + nodeList(convertNodes[int32](ids)), why: "this user may not describe " + count(hidden, "topic") + ", whose replicas would stay where they are",
			next: "a user who may describe all topics, internal ones too", kind: kindAuth,
		}
	}
	target := l.placement()
	placement.Vacate(target, ids, s.nodes.candidates(ids...))
	if stuck := l.left(target, ids...); len(stuck) > 0 {
		return nil, nil, &problem{
			what: "cannot empty node " + nodeList(convertNodes[int32](ids)), why: "no other node is free for the replicas of " + partitionNames(stuck),
			next: "add a node first, or have fewer replicas: troupe topic reassign TOPIC --replication N",
		}
	}
	placement.Vacate(target, convertNodes[protocol.NodeID](removed), s.nodes.candidates(ids...))
	planned = slices.DeleteFunc(l.movesTo(ctx, c, target), func(m move) bool {
		now := l.parts[topicPartition{m.Topic, m.Partition}].replicas
		unrelated := len(lessNodes(now, convertNodes[int32](ids))) == len(now)
		return unrelated && len(lessNodes(now, removed)) < len(now)
	})
	planned, err = planned.feasible(l, removed)
	return planned, found, err
}

// candidates are the nodes that can be given replicas, but for some.
func (nodes clusterNodes) candidates(but ...protocol.NodeID) (out []placement.Node) {
	for _, n := range nodes {
		if n.State == nodeReady && !n.Cordoned && !slices.Contains(but, protocol.NodeID(n.ID)) {
			out = append(out, placement.Node{ID: protocol.NodeID(n.ID), Rack: n.Rack})
		}
	}
	return out
}
