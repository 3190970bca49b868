package schema

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/schema/internal/protobuf"
)

// Ambiguity names the two Protobuf messages that a payload can be. A payload gives the position of a nested message,
// and writers disagree whether the hidden entry message of a map field counts.
type Ambiguity struct {
	Read  string // the message that the schema's methods read
	Other string // the message that they read after CountingMapEntries
}

func (a Ambiguity) String() string {
	return fmt.Sprintf("ambiguous Protobuf message: read as %s, but it is %s if troupe 0.3.0 or the Python client "+
		"wrote it", a.Read, a.Other)
}

// Ambiguity reports whether a payload is valid as two messages.
func (s *Schema) Ambiguity(payload []byte) (a Ambiguity, ambiguous bool) {
	if f, ok := s.format.(*protobuf.Schema); ok {
		a.Read, a.Other = f.Readings(payload)
	}
	return a, a.Other != ""
}

// CountingMapEntries returns the schema as it is for a writer that counts map entries. It has no Ambiguity.
func (s *Schema) CountingMapEntries() *Schema {
	if f, ok := s.format.(*protobuf.Schema); ok {
		return &Schema{typ: s.typ, format: f.CountingMapEntries()}
	}
	return s
}
