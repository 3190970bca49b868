package refresh

import (
	"context"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

// A topic that is deleted and created again, or restored from a backup, lacks events, and nothing in it shows that.
// Only its ID tells.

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
		t.task.Log.Debug("cannot find the IDs of the topics", "err", err)
	}
	return ids
}

// followTopicIDs suspects the tables whose topic is no longer the one that got their earlier events.
func (t *Tracker) followTopicIDs(ids map[string][16]byte) {
	for _, topic := range slices.Sorted(maps.Keys(ids)) {
		id, source := ids[topic], copymark.SourceOf(topic)
		now := crc32.ChecksumIEEE(id[:])
		was, known := t.TopicIDs[source]
		tb := t.tables[topic]
		if tb == nil || known && was == now {
			continue
		}
		if t.TopicIDs == nil {
			t.TopicIDs = map[string]uint32{}
		}
		t.TopicIDs[source], t.dirty = now, true
		if known {
			t.task.Log.Info("the topic of a table was created again, and lacks earlier events", "topic", topic)
			t.Suspect(tb.name)
		}
	}
}

// forgetTopicIDs keeps only those of the known tables.
func (t *Tracker) forgetTopicIDs() {
	known := map[string]bool{}
	for topic := range t.tables {
		known[copymark.SourceOf(topic)] = true
	}
	maps.DeleteFunc(t.TopicIDs, func(source string, _ uint32) bool { return !known[source] })
}
