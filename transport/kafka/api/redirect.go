package api

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// A broker that is isolated from the controller sends clients away from partitions that another broker may lead:
//
//   - Produce gets NOT_LEADER_OR_FOLLOWER; one that already waits for the ISR gets REQUEST_TIMED_OUT.
//   - Fetch gets the records that are committed here, then NOT_LEADER_OR_FOLLOWER.
//   - Metadata names no leader, and then the connection is closed: librdkafka asks no other broker while it has one.

const (
	redirectReason = "the broker cannot reach the controller and may no longer be the leader"
	// redirectLinger is the time that a Metadata response has to leave before its connection is closed.
	redirectLinger = 100 * time.Millisecond
)

// redirected reports whether the client is being sent to other brokers.
func (c *Call) redirected() bool {
	return c.Conn.Redirect != nil && c.Conn.Redirect(c.Conn.Peer.Remote.Addr(), c.Client)
}

// replaceable reports whether another broker is eligible to lead a partition.
func (s *Server) replaceable(t *image.Topic, number int32) bool {
	p, ok := t.Partition(number)
	other := func(id protocol.NodeID) bool { return id != s.NodeID }
	return ok && (slices.ContainsFunc(p.ISR, other) || slices.ContainsFunc(p.ELR(), other))
}

// hangUpSoon closes the connection of a redirected client.
func (c *Call) hangUpSoon() {
	host := c.Conn.Host
	host.After(redirectLinger, func() { host.Hangup(EndedRefused, redirectReason) })
}

// stranded reports whether the request of a redirected client waits for a partition that another broker may lead.
func (p *produce) stranded() bool {
	if p.acks != -1 || !p.call.redirected() {
		return false
	}
	s := p.call.Conn.Server
	for j, h := range p.routes {
		if p.parts[j].answered {
			continue
		}
		if t, ok := s.Images.Load().TopicByID(h.Partition.Topic); ok && s.replaceable(t, h.Partition.Partition) {
			return true
		}
	}
	return false
}
