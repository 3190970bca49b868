package share

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// kind is the type of a record of the log, the first two bytes of its key. Source: CoordinatorRecordType.
type kind int16

const (
	kindMember kind = 10   // ShareGroupMemberMetadata
	kindGroup  kind = 11   // ShareGroupMetadata
	kindState  kind = 1000 // ours; see the package doc
)

// valueVersion is the version of every value there is.
const valueVersion = 0

// The bits of how a run fares.
const (
	doneBit    = 1
	countShift = 1
	causeShift = 17
	restedBit  = 1 << 19
)

// key is a decoded key.
type key struct {
	kind      kind
	group     string
	member    string
	partition protocol.TopicPartition
}

func (k key) encode() []byte {
	dst := kbin.AppendInt16(make([]byte, 0, 32+len(k.group)+len(k.member)), int16(k.kind))
	dst = kbin.AppendString(dst, k.group)
	switch k.kind {
	case kindMember:
		dst = kbin.AppendString(dst, k.member)
	case kindState:
		dst = kbin.AppendUuid(dst, k.partition.Topic)
		dst = kbin.AppendInt32(dst, k.partition.Partition)
	}
	return dst
}

// decodeKey reads a key; ok is false if the record is not of this package.
func decodeKey(src []byte) (k key, ok bool, err error) {
	r := kbin.Reader{Src: src}
	k.kind = kind(r.Int16())
	if !r.Ok() || k.kind != kindMember && k.kind != kindGroup && k.kind != kindState {
		return key{}, false, nil
	}
	k.group = r.String()
	switch k.kind {
	case kindMember:
		k.member = r.String()
	case kindState:
		k.partition = protocol.TopicPartition{Topic: r.Uuid(), Partition: r.Int32()}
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

func newValue(size int) []byte { return kbin.AppendInt16(make([]byte, 0, size), valueVersion) }

func (g *Group) record(k kind, member string, value []byte) step.Record {
	return step.Record{Key: key{kind: k, group: g.id, member: member}.encode(), Value: value}
}

func (g *Group) groupRecord(epoch int32, hash int64) step.Record {
	dst := kbin.AppendInt64(kbin.AppendInt32(newValue(16), epoch), hash)
	return g.record(kindGroup, "", append(dst, 0))
}

func (g *Group) memberRecord(m *member) step.Record {
	var rack *string
	if m.rack != "" {
		rack = &m.rack
	}
	dst := kbin.AppendCompactNullableString(newValue(64), rack)
	dst = kbin.AppendCompactString(dst, m.clientID)
	dst = kbin.AppendCompactString(dst, m.clientHost)
	dst = kbin.AppendCompactArrayLen(dst, len(m.topics))
	for _, name := range m.topics {
		dst = kbin.AppendCompactString(dst, name)
	}
	return g.record(kindMember, m.id, append(dst, 0))
}

func (g *Group) forget(tp protocol.TopicPartition) step.Record { return g.partitionRecord(tp, nil) }

// partitionRecord is a record of kindState.
func (g *Group) partitionRecord(tp protocol.TopicPartition, value []byte) step.Record {
	if !step.IsLong(g.id) {
		return step.Record{Key: key{kind: kindState, group: g.id, partition: tp}.encode(), Value: value}
	}
	if g.head == nil {
		g.head = kbin.AppendString(kbin.AppendInt16(nil, int16(kindState)), g.id)
	}
	return step.Record{Head: g.head, Key: kbin.AppendInt32(kbin.AppendUuid(nil, tp.Topic), tp.Partition), Value: value}
}

// offsetsMax bounds the offsets in all runs of a state. Every 2^32 of them cost its record some bytes: one run could make it twelve gigabytes.
const offsetsMax = 1 << 44

// tooWide reports whether runs have more.
func tooWide(runs []protocol.ShareRun) bool {
	room := int64(offsetsMax)
	for _, r := range runs {
		if room -= max(r.Last-r.First+1, 0); room < 0 {
			return true
		}
	}
	return false
}

func (g *Group) stateRecord(s *protocol.ShareState) step.Record {
	dst := kbin.AppendInt32(newValue(28+4*len(s.Runs)), s.StateEpoch)
	dst = kbin.AppendInt32(dst, int32(s.LeaderEpoch))
	dst = kbin.AppendInt64(kbin.AppendInt64(dst, s.Version), s.Start)
	for _, r := range s.Runs {
		fate := uint32(r.Count)<<countShift | uint32(r.Dead)<<causeShift
		if r.Done {
			fate |= doneBit
		}
		if r.Rested {
			fate |= restedBit
		}
		for left := r.Last - r.First + 1; left > 0; left -= math.MaxUint32 {
			dst = kbin.AppendUvarint(kbin.AppendUvarint(dst, uint32(min(left, math.MaxUint32))), fate)
		}
	}
	return g.partitionRecord(s.Partition, dst)
}

// Replay applies one record of the log. Only what cannot be read is an error, and changes nothing.
func (g *Group) Replay(rawKey, rawValue []byte) error {
	k, ok, err := decodeKey(rawKey)
	switch {
	case err != nil:
		return err
	case !ok || k.group != g.id:
		return fmt.Errorf("record of another group or of an unexpected type in share group %q", g.id)
	case rawValue == nil:
		g.removed(k)
		return nil
	}
	r := &kbin.Reader{Src: rawValue}
	if version := r.Int16(); version != valueVersion {
		return fmt.Errorf("the value of a record of type %d has version %d, not %d", k.kind, version, valueVersion)
	}
	switch k.kind {
	case kindMember:
		m := readMember(r, k.member)
		if was := g.members[k.member]; r.Ok() {
			if was != nil {
				m.sessionEnds, m.epoch = was.sessionEnds, was.epoch
			}
			g.members[k.member], g.asked = m, nil
		}
	case kindGroup:
		if epoch, hash := r.Int32(), r.Int64(); r.Ok() {
			g.epoch, g.hash = epoch, hash
		}
	case kindState:
		if s := readState(r, k.partition); r.Ok() {
			g.states[k.partition] = s
		}
	}
	if !r.Ok() {
		return fmt.Errorf("the value of a record of type %d is malformed", k.kind)
	}
	g.exists = true
	return nil
}

func (g *Group) removed(k key) {
	switch k.kind {
	case kindMember:
		delete(g.members, k.member)
		g.asked = nil
	case kindGroup:
		g.epoch, g.hash = 0, 0
		g.exists = len(g.members)+len(g.states) > 0
	case kindState:
		delete(g.states, k.partition)
	}
}

func readMember(r *kbin.Reader, id string) *member {
	m := &member{id: id}
	if rack := r.CompactNullableString(); rack != nil {
		m.rack = *rack
	}
	m.clientID, m.clientHost = r.CompactString(), r.CompactString()
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		m.topics = append(m.topics, r.CompactString())
	}
	return m
}

func readState(r *kbin.Reader, tp protocol.TopicPartition) *protocol.ShareState {
	s := &protocol.ShareState{Partition: tp, StateEpoch: r.Int32(), LeaderEpoch: protocol.LeaderEpoch(r.Int32()), Version: r.Int64(), Start: r.Int64()}
	for at := s.Start; len(r.Src) > 0 && r.Ok(); {
		n, fate := int64(r.Uvarint()), r.Uvarint()
		s.Runs = append(s.Runs, protocol.ShareRun{
			First: at, Last: at + n - 1, Count: int16(fate >> countShift), Done: fate&doneBit != 0, Dead: protocol.Cause(fate >> causeShift & 3), Rested: fate&restedBit != 0,
		})
		at += n
	}
	return s
}

// ParseState reads a record that is no tombstone. The state is nil if the record is not that of a share-partition.
func ParseState(rawKey, rawValue []byte) (groupID string, state *protocol.ShareState, err error) {
	k, ok, err := decodeKey(rawKey)
	if err != nil || !ok || k.kind != kindState {
		return "", nil, err
	}
	r := &kbin.Reader{Src: rawValue}
	if version := r.Int16(); version == valueVersion {
		if state = readState(r, k.partition); r.Ok() {
			return k.group, state, nil
		}
	}
	return "", nil, fmt.Errorf("the state of share group %q is malformed, or has a later version", k.group)
}

// Tombstone is what removes all of the group from the log.
func (g *Group) Tombstone() []step.Record {
	var out []step.Record
	for _, tp := range g.partitions() {
		out = append(out, g.forget(tp))
	}
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		out = append(out, g.record(kindMember, id, nil))
	}
	return append(out, g.record(kindGroup, "", nil))
}
