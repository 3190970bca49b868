package node

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// levelExtended is the feature level at which other nodes serve the requests of client.ExtendedRoutes.
const levelExtended = 5

var _ client.ExtendedRoutes = anywhere{}

// OffsetFinder implements client.ExtendedRoutes.
func (a anywhere) OffsetFinder(tp protocol.TopicPartition) (actors.PID, protocol.Fault) {
	return a.atLeader(tp, a.reader, "offsets by time for native clients")
}

// ShareLeader implements client.ExtendedRoutes.
func (a anywhere) ShareLeader(tp protocol.TopicPartition) (actors.PID, protocol.Fault) {
	return a.atLeader(tp, a.Shares(), "share groups for native clients")
}

// atLeader returns local if this node leads the partition, and otherwise the leader's router.
func (a anywhere) atLeader(tp protocol.TopicPartition, local actors.PID, what string) (actors.PID, protocol.Fault) {
	if pid := a.elsewhere(tp); !pid.IsZero() {
		return pid, a.images.Load().Lacks(levelExtended, what)
	}
	_, code := a.leader(tp)
	return local, protocol.Fault{Code: code}
}

// TopicExplainer implements client.ExtendedRoutes.
func (anywhere) TopicExplainer() (actors.PID, protocol.Fault) {
	return actors.PID{}, protocol.Fault{Code: protocol.UnsupportedVersion, Reason: "a node's actors see every topic"}
}

// ShareCoordinator implements client.ExtendedRoutes.
func (r *routes) ShareCoordinator(group string) (actors.PID, protocol.Fault) {
	if fault := r.images.Load().Lacks(image.LevelShares, "share groups"); fault.Failed() {
		return actors.PID{}, fault
	}
	pid, code := r.Coordinator(group)
	return pid, protocol.Fault{Code: code}
}

// Shares takes ShareFetch for the partitions that this node leads.
func (r *routes) Shares() actors.PID { return r.groups.Shares() }
