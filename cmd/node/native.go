package node

import (
	"net/netip"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
)

// Client is the way to the cluster for actors in this node's System: see actors/client.
func (n *Node) Client() client.Routes { return anywhere{(*routes)(n)} }

// anywhere are the routes of a node and, for partitions that others lead, to these.
type anywhere struct{ *routes }

// elsewhere is who takes what is for the leader of a partition if that is another node; the zero PID if it is not, or cannot be reached.
func (a anywhere) elsewhere(tp protocol.TopicPartition) actors.PID {
	if t, ok := a.images.Load().TopicByID(tp.Topic); ok && a.links != nil {
		if p, ok := t.Partition(tp.Partition); ok && p.Leader != a.id.node {
			return a.links.Router(p.Leader, protocol.ClientsRouter)
		}
	}
	return actors.PID{}
}

// offline reports whether a partition has no leader, or a fenced one.
func (a anywhere) offline(tp protocol.TopicPartition) bool {
	img := a.images.Load()
	if t, ok := img.TopicByID(tp.Topic); ok {
		if p, ok := t.Partition(tp.Partition); ok {
			leader, registered := img.Node(p.Leader)
			return !registered || leader.Fenced
		}
	}
	return false
}

// Leader implements client.Routes.
func (a anywhere) Leader(tp protocol.TopicPartition) (actors.PID, protocol.Code) {
	if pid := a.elsewhere(tp); !pid.IsZero() {
		if a.offline(tp) {
			return actors.PID{}, protocol.LeaderNotAvailable
		}
		return pid, protocol.None
	}
	return a.routes.Leader(tp)
}

// Admit implements client.Routes. Another node does that for itself.
func (a anywhere) Admit(tp protocol.TopicPartition, batch []byte, now time.Time) ([]byte, protocol.Fault) {
	if !a.elsewhere(tp).IsZero() {
		return batch, protocol.Fault{}
	}
	return a.routes.Admit(tp, batch, now)
}

// Reader implements client.Routes.
func (a anywhere) Reader(tp protocol.TopicPartition, follower bool) (actors.PID, protocol.Code) {
	if pid := a.elsewhere(tp); !pid.IsZero() {
		return pid, protocol.None
	}
	return a.routes.Reader(tp, follower)
}

// outside are the routes of applications in other processes. They have a reader of their own: share groups and the actors of nodes need room in the other.
type outside struct {
	*routes
	reads actors.PID
}

// Reader implements client.Routes.
func (o outside) Reader(tp protocol.TopicPartition, follower bool) (actors.PID, protocol.Code) {
	_, code := o.routes.Reader(tp, follower)
	return o.reads, code
}

// routes is a Node as native clients see it, with the partitions that it leads itself.
type routes Node

func topicOf(t *image.Topic, ok bool) (client.Topic, bool) {
	if !ok {
		return client.Topic{}, false
	}
	return client.Topic{Name: t.Name, ID: t.ID, Partitions: t.NumPartitions()}, true
}

// Topic implements client.Routes.
func (r *routes) Topic(name string) (client.Topic, bool) { return topicOf(r.images.Load().Topic(name)) }

// TopicByID implements client.Routes.
func (r *routes) TopicByID(id protocol.TopicID) (client.Topic, bool) {
	return topicOf(r.images.Load().TopicByID(id))
}

// leader is the partition if it is led here.
func (r *routes) leader(tp protocol.TopicPartition) (*partition.Handle, protocol.Code) {
	t, ok := r.images.Load().TopicByID(tp.Topic)
	if !ok {
		return nil, protocol.UnknownTopicID
	}
	if _, ok := t.Partition(tp.Partition); !ok {
		return nil, protocol.UnknownTopicOrPartition
	}
	h := r.table.Get(tp)
	if h == nil {
		return nil, protocol.NotLeaderOrFollower
	}
	return h, h.View().Check(protocol.NoLeaderEpoch)
}

// Leader implements client.Routes.
func (r *routes) Leader(tp protocol.TopicPartition) (actors.PID, protocol.Code) {
	h, code := r.leader(tp)
	if code != protocol.None {
		return actors.PID{}, code
	}
	return h.PID, protocol.None
}

// Admit implements client.Routes.
func (r *routes) Admit(tp protocol.TopicPartition, batch []byte, now time.Time) ([]byte, protocol.Fault) {
	return r.admit(tp, batch, now, record.Unpacking{})
}

// AdmitFrom is Admit within the limits on decompression that Kafka clients have.
func (o outside) AdmitFrom(client netip.Addr, m *protocol.Produce, now time.Time) ([]byte, protocol.Fault) {
	meter := o.bounds.unpacking.BatchMeter(client, o.env.Clock.Mono())
	batch, fault := o.admit(m.Partition, m.Batch, now, record.Unpacking{Large: o.server.LargeBatches, Meter: meter})
	if meter.Refused {
		fault = protocol.Fault{Code: protocol.ThrottlingQuotaExceeded, Reason: "the decompression rate is at its limit"}
	}
	return batch, fault
}

// UnpackingOf returns those limits for one request of a client.
func (o outside) UnpackingOf(client netip.Addr) record.Unpacking {
	meter := o.bounds.unpacking.BatchMeter(client, o.env.Clock.Mono())
	return record.Unpacking{Large: o.server.LargeBatches, Meter: meter}
}

func (r *routes) admit(tp protocol.TopicPartition, batch []byte, now time.Time, u record.Unpacking,
) ([]byte, protocol.Fault) {
	h, code := r.leader(tp)
	if code != protocol.None {
		return nil, protocol.Fault{Code: code}
	}
	if protocol.IsInternal(h.TopicName) {
		return nil, protocol.Fault{Code: protocol.InvalidTopic, Reason: "only coordinators write to " + h.TopicName}
	}
	admission := r.server.Admission
	b, _, fault := admission.Admit(h.TopicName, h.View().Config, batch, now, u)
	return b, fault
}

// Reader implements client.Routes.
func (r *routes) Reader(tp protocol.TopicPartition, follower bool) (actors.PID, protocol.Code) {
	if h := r.table.Get(tp); follower && h != nil {
		return r.reader, h.View().CheckReader(protocol.NoLeaderEpoch)
	}
	_, code := r.leader(tp)
	return r.reader, code
}

// ensureWait bounds how long the internal topic of groups may take to appear, for one who asks.
const ensureWait = 10 * time.Second

// Coordinator implements client.Routes.
func (r *routes) Coordinator(id string) (actors.PID, protocol.Code) {
	pid, code := r.groups.ReachGroup(id)
	if code == protocol.CoordinatorNotAvailable {
		r.groups.EnsureGroup(id, ensureWait, func(protocol.NodeID, protocol.Code) {}) // who asks comes back
	}
	return pid, code
}

// Streams implements client.Routes.
func (r *routes) Streams(id string) (actors.PID, protocol.Fault) {
	if pid, code := r.Coordinator(id); code == protocol.None {
		return pid, protocol.Fault{}
	}
	return actors.PID{}, protocol.Fault{Code: protocol.CoordinatorNotAvailable}
}

// Transactions implements client.Routes.
func (r *routes) Transactions(id string) (actors.PID, protocol.Code) {
	pid, code := r.groups.ReachTransaction(id)
	if code == protocol.CoordinatorNotAvailable {
		r.groups.EnsureTransaction(id, ensureWait, func(protocol.NodeID, protocol.Code) {})
	}
	return pid, code
}

// ProducerIDs implements client.Routes.
func (r *routes) ProducerIDs() actors.PID { return r.server.ProducerIDs }

// Controller implements client.Routes.
func (r *routes) Controller() actors.PID { return (*Node)(r).controller() }

var _ client.ExtendedRoutes = anywhere{}

// OffsetFinder implements client.ExtendedRoutes.
func (a anywhere) OffsetFinder(tp protocol.TopicPartition) (actors.PID, protocol.Fault) {
	return a.atLeader(tp, a.reader)
}

// ShareLeader implements client.ExtendedRoutes.
func (a anywhere) ShareLeader(tp protocol.TopicPartition) (actors.PID, protocol.Fault) {
	return a.atLeader(tp, a.Shares())
}

// atLeader returns local if this node leads the partition, and otherwise the leader's router.
func (a anywhere) atLeader(tp protocol.TopicPartition, local actors.PID) (actors.PID, protocol.Fault) {
	if pid := a.elsewhere(tp); !pid.IsZero() {
		return pid, protocol.Fault{}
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
	pid, code := r.Coordinator(group)
	return pid, protocol.Fault{Code: code}
}

// Shares takes ShareFetch for the partitions that this node leads.
func (r *routes) Shares() actors.PID { return r.groups.Shares() }
