package refresh

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

// identity has checksums of what makes later events replace earlier ones, or 0 for a part that is not known yet.
type identity [2]uint32

const (
	// A topic that is deleted and created again, or restored from a backup, lacks events. Only its ID shows that.
	byTopicID = iota
	// The key can move to another unique index without any change of the columns or of the primary key.
	byKey
)

// topicPause is the time between two requests for the IDs, for each topic in them.
const topicPause = 10 * time.Millisecond

// topicIDs runs beside the polls. It returns nothing after a failure.
func (t *Tracker) topicIDs(ctx context.Context, topics []string) map[string][16]byte {
	if t.task.TopicIDs == nil || len(topics) == 0 || len(topics) > capturedMax {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ids, err := t.task.TopicIDs(ctx, topics)
	if err != nil {
		t.task.Log.Debug("cannot find the IDs of the topics", "error", err)
	}
	return ids
}

// followTopicIDs suspects the tables whose topic is no longer the one that got their earlier events.
func (t *Tracker) followTopicIDs(ids map[string][16]byte) {
	for _, topic := range slices.Sorted(maps.Keys(ids)) {
		if id, tb := ids[topic], t.tables[topic]; tb != nil && t.identify(topic, byTopicID, id[:]) {
			t.task.Log.Info("the topic of a table was created again, and lacks earlier events", "topic", topic)
			t.Suspect(tb.name)
		}
	}
}

// followKey suspects a table whose events get a key of other fields than before.
func (t *Tracker) followKey(topic string, tb *table) {
	if t.identify(topic, byKey, fmt.Appendf(nil, "%q", tb.shape.KeyFields())) {
		t.Suspect(tb.name)
	}
}

// identify stores a part of a table's identity, and reports whether it replaces another.
func (t *Tracker) identify(topic string, part int, value []byte) (changed bool) {
	source, now := copymark.SourceOf(topic), max(1, crc32.ChecksumIEEE(value))
	id, known := t.Identities[source]
	was := id[part]
	if t.off || was == now || !known && len(t.Identities) >= capturedMax {
		return false
	}
	if t.Identities == nil {
		t.Identities = map[string]identity{}
	}
	id[part] = now
	t.Identities[source], t.dirty = id, true
	return was != 0
}

// forgetIdentities keeps only those of the known tables.
func (t *Tracker) forgetIdentities() {
	known := map[string]bool{}
	for topic := range t.tables {
		known[copymark.SourceOf(topic)] = true
	}
	maps.DeleteFunc(t.Identities, func(source string, _ identity) bool { return !known[source] })
}
