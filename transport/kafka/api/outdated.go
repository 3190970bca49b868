package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// An outdated broker knows that it has been replaced, but not by whom. It sends its clients to other brokers:
//
//   - A request for a leader, or one that any broker could serve, ends its connection. Every client reacts to that by
//     asking for metadata, or by choosing another broker.
//   - A request for a coordinator gets NOT_COORDINATOR. franz-go would reconnect to one that only closes connections.
//   - Requests that describe the cluster or the broker are still served.

var errOutdated = &EndError{
	End: EndedStorage, Reason: "a disk of this broker hangs, and other brokers have taken over its partitions",
}

func (s *Server) outdated() bool { return s.Outdated != nil && s.Outdated() }

// refuseIfOutdated ends the connection of a request for a leader, or of a search for a coordinator.
func (c *Conn) refuseIfOutdated(row *Row) error {
	if !c.outdated() {
		return nil
	}
	switch kmsg.Key(row.Key) {
	case kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DeleteRecords,
		kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.FindCoordinator:
		return errOutdated
	}
	return nil
}

// checkCoordinator authorizes a request for the coordinator of a group or transactional ID. It comes before all other
// checks against the metadata, because an outdated broker may lack the request's topics and ACLs.
func (c *Call) checkCoordinator(what protocol.ACLOperation, kind protocol.ACLResource, id string) protocol.Code {
	if c.Conn.outdated() {
		return protocol.NotCoordinator
	}
	return c.denied(what, kind, id)
}
