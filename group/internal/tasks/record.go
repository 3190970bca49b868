package tasks

import (
	"bytes"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// kind is the type of a record of the log, the first two bytes of its key. Source: CoordinatorRecordType.
type kind int16

const (
	kindGroup        kind = 17 // StreamsGroupMetadata
	kindMember       kind = 19 // StreamsGroupMemberMetadata
	kindTarget       kind = 20 // StreamsGroupTargetAssignmentMetadata
	kindTargetMember kind = 21 // StreamsGroupTargetAssignmentMember
	kindCurrent      kind = 22 // StreamsGroupCurrentMemberAssignment
	kindTopology     kind = 23 // StreamsGroupTopology
)

// ours reports whether records of the kind belong to this package, and whether a member's id follows the group's in their keys.
func (k kind) ours() (ours, ofMember bool) {
	switch k {
	case kindGroup, kindTarget, kindTopology:
		return true, false
	case kindMember, kindTargetMember, kindCurrent:
		return true, true
	}
	return false, false
}

// key is a decoded key.
type key struct {
	kind          kind
	group, member string
}

func (k key) encode() []byte {
	dst := kbin.AppendInt16(make([]byte, 0, 6+len(k.group)+len(k.member)), int16(k.kind))
	dst = kbin.AppendString(dst, k.group)
	if _, ofMember := k.kind.ours(); ofMember {
		dst = kbin.AppendString(dst, k.member)
	}
	return dst
}

// decodeKey reads a key; ok is false if the record is not of this package.
func decodeKey(src []byte) (k key, ok bool, err error) {
	r := kbin.Reader{Src: src}
	k.kind = kind(r.Int16())
	ours, ofMember := k.kind.ours()
	if !r.Ok() || !ours {
		return key{}, false, nil
	}
	if k.group = r.String(); ofMember {
		k.member = r.String()
	}
	if !r.Ok() {
		return key{}, false, fmt.Errorf("the key of a record of type %d is truncated", k.kind)
	}
	return k, true, nil
}

// GroupOfKey tells which group a record of the log belongs to; ok is false for records of other packages.
func GroupOfKey(src []byte) (groupID string, ok bool, err error) {
	k, ok, err := decodeKey(src)
	return k.group, ok, err
}

func (g *Group) record(k kind, member string, value []byte) step.Record {
	return step.Record{Key: key{k, g.id, member}.encode(), Value: value}
}

func (g *Group) groupRecord(epoch int32, b basis) step.Record {
	return g.record(kindGroup, "", encode(func(f *fields) { f.group(&epoch, &b) }))
}

func (g *Group) memberRecord(m *member) step.Record {
	return g.record(kindMember, m.id, encode(func(f *fields) { f.member(m) }))
}

func (g *Group) topologyRecord(t *protocol.Topology) step.Record {
	return g.record(kindTopology, "", encode(func(f *fields) { f.topology(t) }))
}

func (g *Group) targetRecord(epoch int32, timestamp int64) step.Record {
	return g.record(kindTarget, "", encode(func(f *fields) { f.target(&epoch, &timestamp) }))
}

func (g *Group) targetMemberRecord(member string, target holding) step.Record {
	return g.record(kindTargetMember, member, encode(func(f *fields) { f.targetMember(&target) }))
}

func (g *Group) currentRecord(m *member) step.Record {
	return g.record(kindCurrent, m.id, encode(func(f *fields) { f.current(m) }))
}

// sameTopology compares what the log would have of both.
func sameTopology(a, b *protocol.Topology) bool {
	return bytes.Equal(encode(func(f *fields) { f.topology(a) }), encode(func(f *fields) { f.topology(b) }))
}

// standbysKey is Kafka's name of the setting among those with which the target was computed. Source: GroupMetadataManager.streamsGroupAssignmentConfigs.
const standbysKey = "num.standby.replicas"

func (f *fields) group(epoch *int32, b *basis) {
	f.int32(epoch)
	f.int64(&b.hash)
	var configs []protocol.ConfigEntry
	if b.standbys != "" {
		configs = []protocol.ConfigEntry{{Key: standbysKey, Value: b.standbys}}
	}
	f.tags(tag{0, b.validated != notValidated, func(f *fields) { f.int32(&b.validated) }}, tag{1, len(configs) > 0, func(f *fields) { f.configs(&configs) }})
	for _, c := range configs {
		if c.Key == standbysKey {
			b.standbys = c.Value
		}
	}
}

func (f *fields) configs(at *[]protocol.ConfigEntry) {
	list(f, at, func(c *protocol.ConfigEntry) {
		f.text(&c.Key)
		f.text(&c.Value)
		f.tags()
	})
}

func (f *fields) member(m *member) {
	f.optional(&m.instanceID)
	f.optional(&m.rack)
	f.text(&m.clientID)
	f.text(&m.clientHost)
	f.int32(&m.rebalanceTimeout)
	f.int32(&m.topologyEpoch)
	f.text(&m.process)
	there := int8(-1)
	if m.endpoint.Host != "" {
		there = 1
	}
	if f.int8(&there); there > 0 {
		f.text(&m.endpoint.Host)
		f.uint16(&m.endpoint.Port)
		f.tags()
	}
	f.configs(&m.tags)
	f.tags()
}

func (f *fields) topology(t *protocol.Topology) {
	f.int32(&t.Epoch)
	list(f, &t.Subtopologies, func(s *protocol.Subtopology) {
		f.text(&s.ID)
		list(f, &s.Sources, f.text)
		var none []string // regular expressions, which Kafka does not take either
		list(f, &none, f.text)
		f.internals(&s.Changelogs)
		list(f, &s.Sinks, f.text)
		f.internals(&s.Repartitions)
		list(f, &s.Copartitioned, func(c *protocol.Copartition) {
			var none []int16
			list(f, &c.Sources, f.int16)
			list(f, &none, f.int16)
			list(f, &c.Repartitions, f.int16)
			f.tags()
		})
		f.tags()
	})
	f.tags()
}

func (f *fields) internals(at *[]protocol.InternalTopic) {
	list(f, at, func(t *protocol.InternalTopic) {
		f.text(&t.Name)
		f.int32(&t.Partitions)
		f.int16(&t.ReplicationFactor)
		f.configs(&t.Configs)
		f.tags()
	})
}

func (f *fields) target(epoch *int32, timestamp *int64) {
	f.int32(epoch)
	f.tags(tag{0, *timestamp != 0, func(f *fields) { f.int64(timestamp) }})
}

func (f *fields) targetMember(h *holding) {
	f.roles(h, false)
	f.tags()
}

func (f *fields) current(m *member) {
	f.int32(&m.epoch)
	f.int32(&m.previousEpoch)
	f.int8((*int8)(&m.state))
	f.roles(&m.assigned, true)
	f.roles(&m.revoking, true)
	f.tags()
}

// roles are the tasks of each role; those that are active with the epochs in which they were given, if they are wanted.
func (f *fields) roles(h *holding, epochs bool) {
	for r := range roles {
		rows := rowsOf(h[r])
		list(f, &rows, func(row *protocol.TaskIDs) {
			f.text(&row.Subtopology)
			list(f, &row.Partitions, f.int32)
			var since []int32
			for _, p := range row.Partitions {
				if epoch, ok := h[r][task{row.Subtopology, p}]; ok { // else it is being read
					since = append(since, epoch)
				}
			}
			f.tags(tag{0, epochs && r == active, func(f *fields) { list(f, &since, f.int32) }})
			if f.src != nil {
				since = append(since, make([]int32, len(row.Partitions))...) // older logs have none
				for i, p := range row.Partitions {
					h.add(r, task{row.Subtopology, p}, since[i])
				}
			}
		})
	}
}
