package native

import (
	"math"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// shareBytesMax bounds the batches in a response to ShareFetch, except for the last one.
const shareBytesMax = 8 << 20

// shareRoutes are the routes of a router that serves share groups.
type shareRoutes interface {
	ShareCoordinator(group string) (actors.PID, protocol.Fault)
	Shares() actors.PID
}

// checkShare validates what all requests of a share group's member have.
func (r *router) checkShare(group, member string) (shareRoutes, protocol.Fault) {
	routes, ok := r.routes.(shareRoutes)
	switch {
	case !ok:
		return nil, protocol.Fault{Code: protocol.UnsupportedVersion, Reason: "the broker serves no share groups"}
	case strings.TrimSpace(group) == "" || len(group) > protocol.StringMax:
		return nil, protocol.Fault{Code: protocol.InvalidGroupID, Reason: "the group ID is empty or too long"}
	case strings.TrimSpace(member) == "" || len(member) > protocol.ShareMemberIDMax:
		return nil, protocol.Fault{Code: protocol.InvalidRequest, Reason: "the member ID is empty or too long"}
	}
	return routes, protocol.Fault{}
}

func (r *router) heartbeatShare(ctx *actors.Context, m *protocol.HeartbeatShare, by *caller) {
	var coordinator actors.PID
	routes, fault := r.checkShare(m.GroupID, m.MemberID)
	if !fault.Failed() {
		coordinator, fault = routes.ShareCoordinator(m.GroupID)
	}
	if fault.Failed() {
		fail(ctx, m, fault)
		return
	}
	r.relay(ctx, coordinator, m, &m.Head, by)
}

// shareFetch passes a request to the group's actor. Quotas delay fetches, but not acknowledgements.
func (r *router) shareFetch(ctx *actors.Context, m *protocol.ShareFetch, by *caller) {
	routes, fault := r.checkShare(m.GroupID, m.MemberID)
	if fault.Failed() {
		fail(ctx, m, fault)
		return
	}
	if c := r.connections[m.ReplyTo.ID()]; c != nil && !c.admitShareSession(m) {
		fail(ctx, m, protocol.Fault{Code: protocol.ShareSessionLimitReached, Reason: "too many queues on one client"})
		return
	}
	if m.MaxRecords > 0 && by.hold(ctx, protocol.QuotaFetch, m, m.Deadline) {
		return
	}
	m.Native, m.Connection = true, m.ReplyTo
	m.MaxRecords = min(m.MaxRecords, math.MaxInt32)
	m.MaxBytes = by.fetchRoom(ctx, min(m.MaxBytes, shareBytesMax))
	m.Partitions = slices.DeleteFunc(m.Partitions, func(tp protocol.TopicPartition) bool {
		t, known := r.routes.TopicByID(tp.Topic)
		return !known || tp.Partition < 0 || tp.Partition >= t.Partitions // the client's next fetch names it again
	})
	r.relay(ctx, routes.Shares(), m, &m.Head, by)
}

// sharedTopics lists the topics that a request fetches or acknowledges.
func sharedTopics(m *protocol.ShareFetch) (out []protocol.TopicID) {
	for _, tp := range m.Partitions {
		out = append(out, tp.Topic)
	}
	for _, acks := range m.Acks {
		out = append(out, acks.Partition.Topic)
	}
	return slices.Compact(out)
}
