package share

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// AssignorName is Kafka's name of the only assignor (group.share.assignors).
const AssignorName = "simple"

// subscribers are those of each topic.
type subscribers map[string]subscribed

type subscribed struct {
	members []string // in order
	turn    int      // the topic's place among all of the group. Were it not the same for all members, some would meet and leave partitions to nobody
}

func subscribersOf(members map[string]*member) subscribers {
	out := subscribers{}
	for _, id := range slices.Sorted(maps.Keys(members)) {
		for _, name := range members[id].topics {
			out[name] = subscribed{members: append(out[name].members, id)}
		}
	}
	for turn, name := range slices.Sorted(maps.Keys(out)) {
		out[name] = subscribed{out[name].members, turn}
	}
	return out
}

// assign is what m, one of them, shall fetch from: every partition has somebody, every member has one if its topics have any, and nobody much
// more than others. It follows from the members alone, so nothing of it is stored. Source: SimpleAssignor, which also keeps what members have.
func (s subscribers) assign(m *member, img *image.Image) (out []protocol.TopicPartitions) {
	if img == nil {
		return nil
	}
	for _, name := range m.topics {
		t, ok := img.Topic(name)
		if !ok {
			continue
		}
		place, _ := slices.BinarySearch(s[name].members, m.id)
		of := int32(len(s[name].members))
		at := int32(place+s[name].turn) % of // not always the same one has more
		row := protocol.TopicPartitions{Topic: t.ID}
		if n := t.NumPartitions(); n > 0 && of > n {
			row.Partitions = []int32{at % n}
		} else {
			for p := at; p < n; p += of {
				row.Partitions = append(row.Partitions, p)
			}
		}
		if len(row.Partitions) > 0 {
			out = append(out, row)
		}
	}
	return out
}

// hashTopics tells whether the topics that members subscribe to are as they were.
func hashTopics(members map[string]*member, img *image.Image) int64 {
	names := map[string]bool{}
	for _, m := range members { // in no order: a set
		for _, name := range m.topics {
			names[name] = true
		}
	}
	var b []byte
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if t, ok := img.Topic(name); ok {
			b = append(b, t.ID[:]...)
			b = binary.BigEndian.AppendUint32(b, uint32(t.NumPartitions()))
		}
	}
	return int64(xxhash.Sum64(b))
}
