package image

import (
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// GrowthResource has a note for each time that partitions were added to a topic. Its key is the first added partition,
// and its value the time in Unix milliseconds.
const GrowthResource = notesPrefix + "added-partitions"

// Growth says that a topic got its partitions from First on at a time, or later.
type Growth struct {
	Topic *Topic
	First int32
	At    time.Time
}

// GrowthNote returns the note for partitions that are added now.
func GrowthNote(first protocol.TopicPartition, now time.Time) protocol.ConfigEntry {
	return protocol.ConfigEntry{Key: first.String(), Value: strconv.FormatInt(now.UnixMilli(), 10)}
}

// GrowthNotes returns the notes of one topic.
func (m *Image) GrowthNotes(id protocol.TopicID) (notes []protocol.ConfigEntry) {
	prefix := id.String() + "-"
	for _, note := range m.Notes(GrowthResource) {
		if strings.HasPrefix(note.Key, prefix) {
			notes = append(notes, note)
		}
	}
	return notes
}

// Growth reads a note of GrowthResource; ok is false if its topic is gone.
func (m *Image) Growth(note protocol.ConfigEntry) (g Growth, ok bool) {
	first, _ := protocol.ParseTopicPartition(note.Key) // the controller wrote it
	at, _ := strconv.ParseInt(note.Value, 10, 64)
	t, ok := m.TopicByID(first.Topic)
	return Growth{Topic: t, First: first.Partition, At: time.UnixMilli(at)}, ok
}
