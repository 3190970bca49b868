package share

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// kafkaRecord takes batches as first offset, last offset, state and delivery count.
func kafkaRecord(kind int16, start int64, batches ...[4]int64) step.Record {
	value := kbin.AppendInt64(make([]byte, 2+8), start)
	if kind == kafkaSnapshot {
		value = slices.Concat(make([]byte, 4), value, make([]byte, 16))
	}
	value = kbin.AppendCompactArrayLen(value, len(batches))
	for _, b := range batches {
		value = append(kbin.AppendInt64(kbin.AppendInt64(value, b[0]), b[1]), byte(b[2]), 0, byte(b[3]), 0)
	}
	return step.Record{Key: append([]byte{0, byte(kind), 0, 1, 'g'}, make([]byte, 20)...), Value: append(value, 0)}
}

func TestKafkasShareStateIsConverted(t *testing.T) {
	type batch = [4]int64
	states, of := KafkaStates{}, KafkaKey{Group: "g"}
	for _, c := range []struct {
		record step.Record
		want   string
	}{
		{kafkaRecord(kafkaSnapshot, -1), "-1 []"},
		{kafkaRecord(kafkaUpdate, 5, batch{0, 9, kafkaAcknowledged, 1}), "10 []"},
		{kafkaRecord(kafkaUpdate, -1, batch{12, 19, kafkaAvailable, 2}),
			"10 [{10 11 0 false 0 false} {12 19 2 false 0 false}]"},
		{kafkaRecord(kafkaUpdate, 12, batch{14, 15, kafkaArchived, 1}, batch{12, 19, kafkaAvailable, 1}),
			"12 [{12 13 2 false 0 false} {14 15 0 true 0 false} {16 19 2 false 0 false}]"},
		{kafkaRecord(kafkaUpdate, 12, batch{12, 12, 9, 1}), "a record has delivery state 9 for offsets 12 to 12"},
		{kafkaRecord(kafkaSnapshot, 2, batch{2, 2, kafkaArchiving, 1}), "2 [{2 2 1 false 1 false}]"},
	} {
		if err := states.Replay(c.record.Key, c.record.Value); err != nil {
			t.Fatal(err)
		}
		key, value, err := states[of].Record(of)
		got := fmt.Sprint(err)
		if g := New("g", Config{}); err == nil && g.Replay(key, value) == nil {
			got = fmt.Sprint(g.states[of.Partition].Start, g.states[of.Partition].Runs)
		}
		if got != c.want {
			t.Errorf("%s, not %s", got, c.want)
		}
	}
	if err := states.Replay(kafkaRecord(kafkaSnapshot, 0).Key, nil); err != nil || len(states) > 0 {
		t.Errorf("after a tombstone: %v, %v", states, err)
	}
}

func TestKafkasDeletionsAreKnown(t *testing.T) {
	groups, topic := KafkaGroups{}, protocol.TopicID{7}
	partitions, group := key{kind: kindKafkaPartitions, group: "g"}.encode(), key{kind: kindGroup, group: "g"}.encode()
	groups.Replay(partitions, slices.Concat(
		[]byte{0, 0, 1, 2}, make([]byte, 16), []byte{2, 'a', 2, 0, 0, 0, 0, 0, 2}, topic[:], []byte{2, 'b', 0, 0}))
	groups.Replay(group, []byte{0})
	if !slices.Equal(groups["g"], []protocol.TopicID{topic}) {
		t.Errorf("topics being deleted: %v", groups)
	}
	groups.Replay(group, nil)
	groups.Replay(partitions, nil)
	if len(groups) > 0 {
		t.Errorf("after the tombstones: %v", groups)
	}
}

func FuzzKafkaStates(f *testing.F) {
	seed := kafkaRecord(kafkaSnapshot, 1, [4]int64{0, 3, kafkaAvailable, 1}, [4]int64{2, 5, kafkaArchived, 1})
	f.Add(seed.Key, seed.Value)
	fuzztest.Run(f, func(t *testing.T, key, value []byte) {
		KafkaGroups{}.Replay(key, value)
		states := KafkaStates{}
		_ = states.Replay(key, value)
		for of, s := range states {
			if key, value, err := s.Record(of); err == nil && New(of.Group, Config{}).Replay(key, value) != nil {
				t.Errorf("the converted record is unreadable: %x", value)
			}
		}
	})
}
