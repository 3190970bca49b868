package share

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Types of records in Kafka's __share_group_state. Source: ShareSnapshotKey, ShareUpdateKey.
const (
	kafkaSnapshot = 0
	kafkaUpdate   = 1
)

// Delivery states in them. Source: RecordState.
const (
	kafkaAvailable = iota
	kafkaAcquired
	kafkaAcknowledged
	kafkaArchiving
	kafkaArchived
)

// KafkaKey names a share-partition.
type KafkaKey struct {
	Group     string
	Partition protocol.TopicPartition
}

// KafkaStates replays a partition of Kafka's __share_group_state. Source: ShareCoordinatorShard.replay.
type KafkaStates map[KafkaKey]*KafkaState

// KafkaState is the last snapshot of a share-partition and the updates since.
type KafkaState struct {
	// Err says that one of those records could not be read.
	Err error

	start   int64               // -1: not decided
	batches []protocol.ShareRun // may overlap
}

// Replay applies one record. The error is about its key; see KafkaState.Err for its value.
func (all KafkaStates) Replay(rawKey, value []byte) error {
	r := kbin.Reader{Src: rawKey}
	kind := r.Int16()
	k := KafkaKey{r.String(), protocol.TopicPartition{Topic: r.Uuid(), Partition: r.Int32()}}
	if !r.Ok() || kind != kafkaSnapshot && kind != kafkaUpdate {
		return fmt.Errorf("unknown or truncated key of type %d", kind)
	}
	if kind == kafkaSnapshot {
		delete(all, k)
	}
	if value != nil {
		s := cmp.Or(all[k], &KafkaState{start: -1})
		all[k], s.Err = s, cmp.Or(s.Err, s.read(kind, &kbin.Reader{Src: value}))
	}
	return nil
}

// read adds a value. Source: ShareSnapshotValue, ShareUpdateValue.
func (s *KafkaState) read(kind int16, r *kbin.Reader) error {
	if version := r.Int16(); version != 0 {
		return fmt.Errorf("a record has version %d", version)
	}
	epochs, timestamps := 2, 0
	if kind == kafkaSnapshot {
		epochs, timestamps = 3, 2
	}
	r.Span(4 * epochs)
	if start := r.Int64(); start >= 0 {
		s.start = start
	}
	r.Span(8 * timestamps)
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		first, last, state, count := r.Int64(), r.Int64(), r.Int8(), r.Int16()
		if first < 0 || last == math.MaxInt64 || state < kafkaAvailable || state > kafkaArchived {
			return fmt.Errorf("a record has delivery state %d for offsets %d to %d", state, first, last)
		}
		b := protocol.ShareRun{First: first, Last: last}
		switch state {
		case kafkaAvailable, kafkaAcquired:
			b.Count = max(count, 0)
		case kafkaArchiving: // Kafka does not store the cause
			b.Count, b.Dead = max(count, 0), protocol.CauseRejected
		case kafkaAcknowledged, kafkaArchived:
			b.Done = true
		}
		s.batches = append(s.batches, b)
		skipTags(r)
	}
	skipTags(r)
	if !r.Ok() || len(r.Src) > 0 {
		return errors.New("a record is malformed, or from a preview in Kafka 4.0")
	}
	return nil
}

func skipTags(r *kbin.Reader) {
	for n := r.Uvarint(); n > 0 && r.Ok(); n-- {
		r.Uvarint()
		r.Span(int(r.Uvarint()))
	}
}

// merged resolves the overlaps. A record only moves forward: to more deliveries, to its dead letter, to done.
func (s *KafkaState) merged() (start int64, runs []protocol.ShareRun) {
	var edges []int64
	if s.start >= 0 {
		edges = append(edges, s.start)
	}
	for _, b := range s.batches {
		edges = append(edges, max(b.First, s.start), max(b.Last+1, s.start))
	}
	if edges = slices.Compact(slices.Sorted(slices.Values(edges))); len(edges) == 0 {
		return -1, nil
	}
	pieces := make([]protocol.ShareRun, len(edges)-1)
	for _, b := range s.batches {
		for i, _ := slices.BinarySearch(edges, b.First); edges[i] <= b.Last; i++ {
			if p := &pieces[i]; b.Done || p.Done {
				*p = protocol.ShareRun{Done: true}
			} else {
				p.Count, p.Dead = max(p.Count, b.Count), max(p.Dead, b.Dead)
			}
		}
	}
	start = edges[0]
	for i, p := range pieces {
		switch {
		case p.Done && len(runs) == 0:
			start = edges[i+1]
		case len(runs) > 0 && p == pieces[i-1]:
			runs[len(runs)-1].Last = edges[i+1] - 1
		default:
			p.First, p.Last = edges[i], edges[i+1]-1
			runs = append(runs, p)
		}
	}
	return start, runs
}

// Record returns the record for __consumer_offsets that holds the same state.
func (s *KafkaState) Record(of KafkaKey) (rawKey, value []byte, err error) {
	if s.Err != nil {
		return nil, nil, s.Err
	}
	state := protocol.ShareState{Partition: of.Partition, LeaderEpoch: protocol.NoLeaderEpoch}
	state.Start, state.Runs = s.merged()
	if tooWide(state.Runs) {
		return nil, nil, errors.New("too many offsets are in flight")
	}
	r := (&Group{id: of.Group}).stateRecord(&state)
	return slices.Concat(r.Head, r.Key), r.Value, nil
}

// KafkaGroups holds the share groups in a partition of Kafka's __consumer_offsets, each with the topics whose state
// Kafka was deleting. State in __share_group_state counts only for other topics of these groups.
type KafkaGroups map[string][]protocol.TopicID

// Types of records that only Kafka writes. The assignments are computed again.
const (
	kindKafkaAssignments kind = 12 // to 14
	kindKafkaPartitions  kind = 15 // ShareGroupStatePartitionMetadata
)

// Replay applies any record of the log, and reports whether it is a share group record that Group does not need.
func (all KafkaGroups) Replay(rawKey, value []byte) (kafkaOnly bool) {
	r := kbin.Reader{Src: rawKey}
	k := kind(r.Int16())
	if k < kindGroup || k > kindKafkaPartitions {
		return false
	}
	id := r.String()
	switch _, exists := all[id]; {
	case k == kindGroup && value == nil:
		delete(all, id)
	case k == kindGroup && !exists:
		all[id] = nil
	case k == kindKafkaPartitions && (exists || value != nil): // compaction may leave it before the group's record
		all[id] = deletingTopics(&kbin.Reader{Src: value})
	}
	return k >= kindKafkaAssignments
}

// deletingTopics returns none for a value that it cannot read. Source: ShareGroupStatePartitionMetadataValue.
func deletingTopics(r *kbin.Reader) (topics []protocol.TopicID) {
	version := r.Int16()
	for _, deleting := range []bool{false, false, true} { // initializing, initialized, deleting
		for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
			if id, _ := r.Uuid(), r.CompactString(); deleting {
				topics = append(topics, id)
			} else {
				r.Span(4 * int(r.CompactArrayLen()))
			}
			skipTags(r)
		}
	}
	if version != 0 || !r.Ok() {
		return nil
	}
	return topics
}
