package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// DrainResult are nodes whose replicas go to others, or would.
type DrainResult struct {
	Nodes  []DrainedNode `json:"nodes"`
	Moves  Moves         `json:"moves"`
	DryRun bool          `json:"dry_run,omitempty"`
}

type DrainedNode struct {
	ID     int32  `json:"id"`
	Result string `json:"result" doc:"empty, removed, open or, with --dry-run, would be emptied or open; nothing if that failed"`

	state string // of the node, before
	Next  string `json:"-"` // what to do then
}

// Results of draining a node.
const (
	NodeWouldBeEmptied = "would be emptied"
	NodeEmpty          = "empty"
	NodeRemoved        = "removed"
	NodeOpen           = "open"
)

// CordonSetting keeps new replicas from a broker if it is * (KIP-1066).
const CordonSetting = "cordoned.log.dirs"

// drainsMax bounds how often a node is emptied again of what it was given meanwhile.
const drainsMax = 10

// MoveLimits limit the load of moving replicas.
type MoveLimits struct {
	AtOnce   int   // partitions that move at the same time; at least 1
	Throttle int64 // bytes a second; 0: none
}

// PlanDrain returns the moves that would empty the nodes.
func (c *Client) PlanDrain(ctx context.Context, ids []protocol.NodeID) (DrainResult, error) {
	planned, found, err := planDrain(ctx, c, ids, false)
	if err != nil {
		return DrainResult{}, c.Explain(err)
	}
	for i := range found {
		found[i].Result = NodeWouldBeEmptied
	}
	return DrainResult{Nodes: found, Moves: planned, DryRun: true}, nil
}

// Drain cordons the nodes, then plans and moves until they are empty. forget also unregisters the stopped ones.
func (c *Client) Drain(ctx context.Context, ids []protocol.NodeID, how MoveLimits, forget bool,
) (out DrainResult, _ error) {
	if forget {
		c.awaitFencing(ctx, convertNodes[int32](ids))
	}
	for round := range drainsMax {
		planned, found, err := planDrain(ctx, c, ids, round > 0)
		if err != nil {
			return out, c.Explain(err)
		}
		out.Nodes = found
		if round == 0 {
			if err := cordon(ctx, c, found, true); err != nil {
				c.warn("cannot cordon the nodes, so they still get replicas of new topics: %v", err)
			}
		}
		if len(planned) == 0 {
			out.Moves = append(Moves{}, out.Moves...)
			return out, c.Explain(out.settle(ctx, c, forget))
		}
		done, err := c.Reassign(ctx, planned, how)
		if out.Moves = append(out.Moves, done...); err != nil {
			return out, err
		}
	}
	return out, &problem.Error{What: "the nodes get new replicas as fast as they are drained", Next: "try again when fewer topics are created"}
}

// settle notes that the nodes are empty and, if forget, ends the decommission of those that are stopped.
func (d *DrainResult) settle(ctx context.Context, c *Client, forget bool) error {
	var running []int32
	for i := range d.Nodes {
		n := &d.Nodes[i]
		n.Result = NodeEmpty
		switch {
		case n.state == NodeRemoved:
			n.Result = NodeRemoved
		case forget && n.state == NodeFenced:
			if err := c.RemoveNode(ctx, n.ID); err != nil {
				return err
			}
			n.Result = NodeRemoved
		case forget && n.state == NodeUnreachable:
			return notFenced(n.ID)
		case forget:
			n.Next = fmt.Sprintf("it is running: stop it, then: troupe cluster decommission %d", n.ID)
		}
		if n.state == NodeReady {
			running = append(running, n.ID)
		}
	}
	if len(running) > 0 {
		c.awaitVoters(ctx, running)
	}
	return nil
}

// Uncordon lets drained nodes get new replicas again. dry changes nothing.
func (c *Client) Uncordon(ctx context.Context, ids []protocol.NodeID, dry bool) (out DrainResult, _ error) {
	out.Moves = Moves{}
	for _, id := range ids {
		out.Nodes = append(out.Nodes, DrainedNode{ID: int32(id), state: NodeReady})
	}
	if out.DryRun = dry; !dry {
		if err := cordon(ctx, c, out.Nodes, false); err != nil {
			return out, err
		}
	}
	for i := range out.Nodes {
		out.Nodes[i].Result, out.Nodes[i].Next = display.WouldBe(NodeOpen, dry), "'troupe cluster rebalance' moves replicas back to it"
	}
	return out, nil
}

// cordon keeps new replicas from nodes, or lets them get some. One that is not there cannot be told, and gets none.
func cordon(ctx context.Context, c *Client, nodes []DrainedNode, on bool) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	change, all := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: CordonSetting}, "*"
	if on {
		change.Op, change.Value = kadm.SetConfig, &all
	}
	var ids []int32
	for _, n := range nodes {
		if n.state == NodeReady || n.state == NodeUnreachable {
			ids = append(ids, n.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return altered(c.Admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{change}, ids...))
}

// planDrain is what has to move for nodes to have nothing, and the nodes. again says that an earlier plan has found
// them: a removed node leaves no trace once it is empty.
func planDrain(ctx context.Context, c *Client, ids []protocol.NodeID, again bool) (
	planned Moves, found []DrainedNode, err error,
) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	s, err := c.DescribeCluster(ctx)
	if err != nil {
		return nil, nil, err
	}
	l, err := readLayout(ctx, c, nil)
	if err != nil {
		return nil, nil, err
	}
	removed := s.RemovedNodes(l)
	for _, id := range ids {
		i := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.ID == int32(id) })
		if i < 0 && (again || slices.Contains(removed, int32(id))) {
			found = append(found, DrainedNode{ID: int32(id), state: NodeRemoved})
			continue
		}
		if i < 0 {
			return nil, nil, &problem.Error{What: fmt.Sprintf("no node %d", id), Next: "troupe cluster nodes", Kind: problem.NotFound}
		}
		found = append(found, DrainedNode{ID: int32(id), state: s.Nodes[i].State})
	}
	s.Nodes.ask(ctx, c)
	switch hidden, err := hiddenTopics(ctx, c); {
	case err != nil:
		return nil, nil, err
	case hidden > 0:
		return nil, nil, &problem.Error{
			What: "cannot drain node " + display.List(convertNodes[int32](ids)), Why: "this user may not describe " + display.Count(hidden, "topic") + ", whose replicas would stay where they are",
			Next: "a user who may describe all topics, internal ones too", Kind: problem.Auth,
		}
	}
	planned, err = drainMoves(ctx, c, s, l, ids)
	return planned, found, err
}

// drainMoves returns the moves that empty the nodes, or fails if one of them has no source or destination.
func drainMoves(ctx context.Context, c *Client, s Cluster, l Layout, ids []protocol.NodeID) (Moves, error) {
	leaving, removed, others := convertNodes[int32](ids), s.RemovedNodes(l), s.Nodes.candidates(ids...)
	what, disks, target := "cannot drain node "+display.List(leaving), readDisks(ctx, c, s, l), l.placement()
	budget := disks.budget()
	budget.Vacate(target, ids, others)
	if stuck := l.left(target, ids...); len(stuck) > 0 {
		unlimited := l.placement()
		placement.Vacate(unlimited, ids, others)
		if len(l.left(unlimited, ids...)) == 0 {
			return nil, disks.noRoom(stuck, "the other nodes")
		}
		return nil, &problem.Error{
			What: what, Why: "no other node is free for the replicas of " + PartitionNames(l.left(unlimited, ids...)),
			Next: "add a node first, or lower the replication factor: troupe topic reassign TOPIC --replication N",
		}
	}
	budget.Vacate(target, convertNodes[protocol.NodeID](removed), others)
	var sourceless []TopicPartition
	planned := slices.DeleteFunc(l.movesTo(ctx, c, target), func(m Move) bool {
		at := TopicPartition{m.Topic, m.Partition}
		now := l.Parts[at]
		unrelated := len(WithoutNodes(now.Replicas, leaving)) == len(now.Replicas)
		if !unrelated && now.Leader < 0 {
			sourceless = append(sourceless, at)
		}
		return unrelated
	})
	if len(sourceless) > 0 {
		return nil, &problem.Error{
			What: what, Why: "there is no leader to copy from for " + PartitionNames(sourceless),
			Next: "start the nodes that have the data; to give it up: troupe cluster remove-node ID --dry-run",
		}
	}
	return planned.ofNodes().feasible(l, removed)
}

// candidates are the nodes that can be given replicas, but for some.
func (nodes Nodes) candidates(but ...protocol.NodeID) (out []placement.Node) {
	for _, n := range nodes {
		if n.State == NodeReady && !n.Cordoned && !slices.Contains(but, protocol.NodeID(n.ID)) {
			out = append(out, placement.Node{ID: protocol.NodeID(n.ID), Rack: n.Rack})
		}
	}
	return out
}
