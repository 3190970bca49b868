package image

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Notes are the entries of broker resources that no request can name. Earlier releases keep and ignore them, so they
// need no feature level.
const (
	notesPrefix = "notes-"
	// SecretTopicsResource has the secret topics that the settings of each node name, by node ID.
	SecretTopicsResource = notesPrefix + "secret-topics"
)

// RestoreResource names the notes on a restored topic.
func RestoreResource(id protocol.TopicID) string { return notesPrefix + "restored-" + id.String() }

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
