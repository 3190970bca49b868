package client

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// ExtendedRoutes are Routes for offsets by time, share groups and explanations. The client retries after every
// fault but UnsupportedVersion. A type that wraps Routes must embed this interface.
type ExtendedRoutes interface {
	Routes
	// OffsetFinder takes FindOffset for a partition.
	OffsetFinder(tp protocol.TopicPartition) (actors.PID, protocol.Fault)
	// ShareCoordinator takes HeartbeatShare for a group.
	ShareCoordinator(group string) (actors.PID, protocol.Fault)
	// ShareLeader takes ShareFetch for a partition. It is the same for all partitions that a broker leads.
	ShareLeader(tp protocol.TopicPartition) (actors.PID, protocol.Fault)
	// TopicExplainer takes ExplainTopic.
	TopicExplainer() (actors.PID, protocol.Fault)
}

var notExtended = protocol.Fault{
	Code: protocol.UnsupportedVersion, Reason: "the routes do not implement client.ExtendedRoutes",
}

// offsetFinder returns where to send FindOffset. UnsupportedVersion is the only permanent fault.
func offsetFinder(routes Routes, tp protocol.TopicPartition) (actors.PID, protocol.Fault) {
	if r, ok := routes.(ExtendedRoutes); ok {
		return r.OffsetFinder(tp)
	}
	return actors.PID{}, notExtended
}

// TopicExplainer returns where to send ExplainTopic, or false if the client's broker is unreachable.
func TopicExplainer(routes Routes) (actors.PID, bool) {
	pid, fault := topicExplainer(routes)
	return pid, !fault.Failed()
}

func topicExplainer(routes Routes) (actors.PID, protocol.Fault) {
	if r, ok := routes.(ExtendedRoutes); ok {
		return r.TopicExplainer()
	}
	return actors.PID{}, notExtended
}
