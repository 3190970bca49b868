package image

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Notes are the entries of broker resources that no request can name. Earlier releases keep and ignore them, so they
// need no feature level.
const (
	notesPrefix   = "notes-"
	restorePrefix = notesPrefix + "restored-"
	// SecretTopicsResource has the secret topics that the settings of each node name, by node ID.
	SecretTopicsResource = notesPrefix + "secret-topics"
	// StoresResource has the object stores for tiered storage that the settings of each node name, by node ID.
	StoresResource = notesPrefix + "stores"
)

// RestoreResource names the notes on a restored topic.
func RestoreResource(id protocol.TopicID) string { return restorePrefix + id.String() }

// NotedTopic returns the topic of a RestoreResource, if that is one and the topic exists.
func (m *Image) NotedTopic(resource string) (*Topic, bool) {
	id, noted := strings.CutPrefix(resource, restorePrefix)
	tp, valid := protocol.ParseTopicPartition(id + "-0")
	if !noted || !valid {
		return nil, false
	}
	return m.TopicByID(tp.Topic)
}

// IsNotes reports whether a broker resource holds notes.
func IsNotes(resource string) bool { return strings.HasPrefix(resource, notesPrefix) }

// Notes returns the entries of such a resource, sorted by key.
func (m *Image) Notes(resource string) []protocol.ConfigEntry {
	entries, _ := treesOf(m).brokers.Get(resource)
	return entries
}

// RestoreNotes returns those of a topic; none if it was not restored.
func (m *Image) RestoreNotes(id protocol.TopicID) []protocol.ConfigEntry {
	if len(m.restores) == 0 {
		return nil
	}
	return m.Notes(RestoreResource(id))
}
