package cluster

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Peers are the links to other nodes, as the controller uses them. Safe on any thread; nothing blocks.
type Peers interface {
	// Router is an actor of another node, by the name under which it is reached from outside; zero while there is no link to the node.
	Router(node protocol.NodeID, name string) actors.PID
	// Linked are the nodes there is a link to now, in order.
	Linked() []protocol.NodeID
	// Connect keeps a link to a node from now on.
	Connect(node protocol.NodeID, address string)
	// Send carries a message of raft to the linked node that a member lives on, or loses it.
	Send(member uint64, message []byte)
}

// alone are the Peers of a node that has none.
type alone struct{}

func (alone) Router(protocol.NodeID, string) actors.PID { return actors.PID{} }
func (alone) Linked() []protocol.NodeID                 { return nil }
func (alone) Connect(protocol.NodeID, string)           {}
func (alone) Send(uint64, []byte)                       {}

// LinkChanged tells the controller that the link to another node came up, or ended.
type LinkChanged struct {
	Node   protocol.NodeID
	Member uint64 // who the node is to raft; 0 if it never was linked
	Up     bool
	// Gone says that the process at the other end is no more: the connection broke, and now nobody listens there.
	Gone bool
	// Taken says, for people, that the other node has a link with another process that claims to be this node; empty: it does not.
	Taken string
	// Earlier says that the node runs a release that can keep the cluster below image.LevelOldest.
	Earlier bool

	actors.Unrefused // a node that is taken for gone would stay fenced; there is one for each change of a link
}
