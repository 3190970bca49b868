package image

import (
	"encoding/binary"
	"math"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Records calls f with the records that rebuild the image when folded, at MetadataOffset, into Empty, until it returns false. They
// share memory with the image and must not be changed.
func (m *Image) Records(f func(Record) bool) {
	if m.ClusterID != "" && !f(&ClusterFounded{ClusterID: m.ClusterID, Level: m.BootstrapLevel}) {
		return
	}
	stop := false
	yield := func(r Record) bool {
		stop = stop || !f(r)
		return !stop
	}
	treesOf(m).features.Scan(func(name string, level int16) bool {
		return yield(&FeatureLevelSet{Name: name, Level: level})
	})
	for _, t := range m.terms() {
		yield(&t)
	}
	treesOf(m).nodes.Scan(func(_ protocol.NodeID, n *Node) bool {
		return yield(&BrokerRegistered{
			Node: n.ID, Incarnation: n.Incarnation, Rack: n.Rack, Fenced: n.Fenced, Listeners: n.Listeners,
			Epoch: n.Epoch, InControlledShutdown: n.InControlledShutdown, Member: n.Member, Peer: n.Peer,
			Build: n.Build, Level: n.Level,
		})
	})
	treesOf(m).brokers.Scan(func(name string, entries []protocol.ConfigEntry) bool {
		return settings(protocol.ResourceBroker, name, entries, yield)
	})
	treesOf(m).groups.Scan(func(id string, entries []protocol.ConfigEntry) bool {
		return settings(protocol.ResourceGroup, id, entries, yield)
	})
	treesOf(m).told.Scan(func(name string, entries []protocol.ConfigEntry) bool {
		return settings(protocol.ResourceMetrics, name, entries, yield)
	})
	treesOf(m).scrams.Scan(func(_ string, c *ScramCredential) bool { return yield(c.record()) })
	m.EachToken(func(t *protocol.DelegationToken) bool { return yield(&TokenSet{*t}) })
	m.acls.Each(func(a protocol.ACL) bool { return yield(&ACLAdded{a}) })
	m.eachQuota(func(q *QuotaChanged) bool { return yield(q) })
	treesOf(m).topics.Scan(func(_ string, t *Topic) bool { return t.records(yield) })
	treesOf(m).gone.Scan(func(_ int64, id protocol.TopicID) bool { return yield(&TopicGone{ID: id}) })
	if m.NextProducerID > 0 {
		yield(&ProducerIDsReserved{Node: protocol.NoNode, Epoch: -1, First: m.NextProducerID - 1, Next: m.NextProducerID})
	}
	if m.ProducerIDFloor > 0 {
		yield(&ProducerIDFloorSet{m.ProducerIDFloor})
	}
	if m.remoteStore.ID != "" {
		yield(&RemoteStoreSet{m.remoteStore})
	}
	if m.activeStore != nil {
		yield(&ActiveStoreSet{*m.activeStore})
	}
	for _, r := range m.restores {
		yield(&RestoreSet{*r})
	}
}

func (t *Topic) records(yield func(Record) bool) bool {
	if !yield(&TopicCreated{Name: t.Name, ID: t.ID}) {
		return false
	}
	if t.Wanted != 0 && !yield(&ReplicasWanted{Topic: t.ID, Factor: t.Wanted}) {
		return false
	}
	if t.RemoteGeneration != 0 && !yield(&RemoteGenerationSet{Topic: t.ID, Generation: t.RemoteGeneration}) {
		return false
	}
	more := true
	t.EachPartition(func(i int32, p *Partition) bool {
		rare := p.less()
		more = yield(&PartitionAdded{
			Topic: t.ID, Partition: i, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
			Replicas: p.Replicas, ISR: p.ISR, Recovery: p.Recovery,
			Adding: rare.adding, Removing: rare.removing, ELR: rare.elr, LastKnownELR: rare.lastKnownELR,
			Unverified: rare.unverified, UncleanEpoch: rare.uncleanEpoch, Pinned: p.pinned,
			PossibleLossEpoch: rare.possibleLossEpoch, RestartEpoch: rare.restartEpoch,
			UncleanElection: rare.uncleanElection, Handover: rare.handover, Forced: rare.forced,
			MembersAtLoss: rare.membersAtLoss,
		})
		for _, order := range rare.truncations {
			more = more && yield(&PartitionTruncated{t.ID, i, order})
		}
		return more
	})
	return more && settings(protocol.ResourceTopic, t.Name, t.Config, yield)
}

func settings(resource protocol.ResourceType, name string, entries []protocol.ConfigEntry, yield func(Record) bool) bool {
	for _, e := range entries {
		if !yield(&ConfigChanged{Resource: resource, Name: name, Key: e.Key, Value: e.Value}) {
			return false
		}
	}
	return true
}

// Hash is the same for equal images (ControllerID aside) on every node and in every process. It walks the whole image: for checks.
func (m *Image) Hash() uint64 {
	h := hasher{d: xxhash.New()}
	h.identity(m)
	h.numbers(m.MetadataOffset, int64(m.NextProducerID), int64(treesOf(m).topics.Len()), int64(treesOf(m).nodes.Len()))
	treesOf(m).features.Scan(func(name string, level int16) bool {
		h.text(name)
		h.numbers(int64(level))
		return true
	})
	for _, n := range m.Nodes() {
		h.numbers(int64(n.ID), int64(n.Epoch), flag(n.Fenced), flag(n.InControlledShutdown), int64(n.Member), int64(len(n.Listeners)))
		h.text(string(n.Incarnation[:]))
		h.text(n.Rack)
		h.text(n.Peer)
		if n.Level != 0 { // what was registered before there were levels keeps its hash
			h.numbers(int64(n.Level))
			h.text(n.Build)
		}
		for _, l := range n.Listeners {
			h.text(l.Name)
			h.text(l.Protocol)
			h.text(l.Host + ":" + strconv.Itoa(int(l.Port)))
		}
	}
	treesOf(m).brokers.Scan(func(name string, entries []protocol.ConfigEntry) bool {
		h.text(name)
		h.entries(entries)
		return true
	})
	treesOf(m).groups.Scan(func(id string, entries []protocol.ConfigEntry) bool {
		h.text(id)
		h.entries(entries)
		return true
	})
	treesOf(m).scrams.Scan(func(key string, c *ScramCredential) bool {
		h.text(key)
		h.numbers(int64(c.Iterations))
		for _, b := range [][]byte{c.Salt, c.StoredKey, c.ServerKey} {
			h.text(string(b))
		}
		return true
	})
	m.EachToken(h.token)
	m.acls.Each(func(a protocol.ACL) bool {
		h.numbers(int64(a.Resource), int64(a.Pattern), int64(a.Operation), int64(a.Permission))
		h.text(a.Name)
		h.text(a.Principal)
		h.text(a.Host)
		return true
	})
	m.eachQuota(func(q *QuotaChanged) bool {
		h.numbers(int64(q.Key), int64(math.Float64bits(q.Value)))
		for _, n := range []protocol.QuotaName{q.Entity.User, q.Entity.ClientID, q.Entity.Address} {
			h.numbers(int64(n.Scope))
			h.text(n.Name)
		}
		return true
	})
	treesOf(m).gone.Scan(func(_ int64, id protocol.TopicID) bool {
		h.text(string(id[:]))
		return true
	})
	m.EachTopic(func(t *Topic) bool {
		h.topic(t)
		return true
	})
	return h.d.Sum64()
}

type hasher struct {
	d   *xxhash.Digest
	buf [8]byte
}

func (h *hasher) numbers(ns ...int64) {
	for _, n := range ns {
		binary.LittleEndian.PutUint64(h.buf[:], uint64(n))
		_, _ = h.d.Write(h.buf[:])
	}
}

// text hashes the length too, so that "ab","c" differs from "a","bc".
func (h *hasher) text(s string) {
	h.numbers(int64(len(s)))
	_, _ = h.d.WriteString(s)
}

func (h *hasher) identity(m *Image) {
	h.text(m.ClusterID)
	if m.BootstrapLevel != 0 { // without it the hash is that of earlier releases
		h.numbers(int64(m.BootstrapLevel))
	}
	if m.ProducerIDFloor != 0 {
		h.numbers(int64(m.ProducerIDFloor))
	}
	if m.remoteStore.ID != "" {
		h.text(m.remoteStore.ID)
		h.numbers(m.remoteStore.Sequence)
	}
	if m.activeStore != nil {
		h.activeStore(m.activeStore)
	}
	for _, r := range m.restores {
		h.restore(r)
	}
	for _, t := range m.terms() {
		h.numbers(int64(t.Term), int64(t.ID), t.Changes, int64(t.RaftTerm), flag(t.Discontinuous), flag(t.Restarted))
	}
}

func (h *hasher) entries(entries []protocol.ConfigEntry) {
	h.numbers(int64(len(entries)))
	for _, e := range entries {
		h.text(e.Key)
		h.text(e.Value)
	}
}

func (h *hasher) topic(t *Topic) {
	h.text(t.Name)
	h.text(string(t.ID[:]))
	h.entries(t.Config)
	h.numbers(int64(t.NumPartitions()), int64(t.Wanted))
	if t.RemoteGeneration != 0 { // without it the hash is that of earlier releases
		h.numbers(int64(t.RemoteGeneration))
	}
	t.EachPartition(func(_ int32, p *Partition) bool {
		h.numbers(int64(p.Leader), int64(p.LeaderEpoch), int64(p.PartitionEpoch), int64(p.Recovery))
		rare := p.less()
		if rare.uncleanEpoch != 0 { // without it the hash is that of earlier releases
			h.numbers(int64(rare.uncleanEpoch))
		}
		if max(rare.possibleLossEpoch, rare.restartEpoch) != 0 {
			h.numbers(int64(rare.possibleLossEpoch), int64(rare.restartEpoch))
		}
		if e := rare.uncleanElection; e != nil {
			h.numbers(e.Offset, e.Time, int64(e.Witness))
		}
		for _, order := range rare.truncations {
			h.numbers(int64(order.LeaderEpoch), order.End)
		}
		if p.pinned {
			h.text("pinned")
		}
		for _, id := range rare.unverified {
			h.numbers(int64(id))
		}
		for _, set := range [][]protocol.NodeID{p.Replicas, p.ISR, rare.adding, rare.removing, rare.elr, rare.lastKnownELR} {
			h.numbers(int64(len(set)))
			for _, id := range set {
				h.numbers(int64(id))
			}
		}
		return true
	})
}

func flag(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
