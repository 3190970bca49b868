package node

import (
	"net/netip"

	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/native"
	"github.com/troupe-broker/troupe/transport/peer"
)

// door is the port for nodes as far as it is like a listener: applications are held to the bounds of clients, and who comes is in the audit trail.
// It implements peer.Door.
type door struct {
	node    *Node
	clients *kafka.Door
}

// Enter implements peer.Door.
func (d door) Enter(from netip.Addr) (peer.Stay, error) {
	memory, err := d.clients.Enter(from)
	if err != nil {
		return peer.Stay{}, err
	}
	if d.node.settings.Peer.Clients != "" {
		d.tell(d.node.settings.String("peer.client.principal"), from, "")
	}
	return peer.Stay{Memory: memory, MessageMax: int(d.node.settings.SocketRequestMaxBytes), Leave: func() { d.clients.Leave(from) }}, nil
}

// Unproved implements peer.Door.
func (d door) Unproved(from netip.Addr) { d.tell("", from, "another secret") }

func (d door) tell(user string, from netip.Addr, failure string) {
	if sink := d.node.audit.sink; sink != nil {
		sink(audit.Login{User: user, Mechanism: "secret", Address: from.String(), Listener: native.Listener, Failure: failure}.Entry(d.node.env.Clock.Now()))
	}
}
