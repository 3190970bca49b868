package streams

import (
	"encoding/base64"
	"strconv"
	"strings"
)

// NoteEnd adds to the metadata of a task's offsets where one of its changelogs ends with that commit. Whoever restores the task next asks the leader, too, but one that was replaced
// and does not know it tells an end of the past.
//
// The metadata has for each changelog the id of its topic as Kafka prints it, a colon and the end, with spaces between them. By the id it says nothing about a topic that was made anew; so a
// topic without one is left out. Kafka Streams keeps a time there, in Base64. That has no colon: neither takes what the other wrote for its own, and Kafka Streams goes on with
// a warning. Source: TopicPartitionMetadata.decode.
func NoteEnd(metadata string, topic [16]byte, end int64) string {
	if topic == [16]byte{} {
		return metadata
	}
	if metadata != "" {
		metadata += " "
	}
	return metadata + endOf(topic) + strconv.FormatInt(end, 10)
}

// NotedEnd is where a changelog ended by the metadata of an offset, 0 if that does not say.
func NotedEnd(metadata string, topic [16]byte) int64 {
	prefix := endOf(topic)
	for word := range strings.FieldsSeq(metadata) {
		text, its := strings.CutPrefix(word, prefix)
		if end, err := strconv.ParseInt(text, 10, 64); its && err == nil {
			return end
		}
	}
	return 0
}

func endOf(topic [16]byte) string { return base64.RawURLEncoding.EncodeToString(topic[:]) + ":" }
