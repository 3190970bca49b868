package protocol

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
)

const (
	// SchemasTopic is the log of the schema registry. It is not an internal topic: an external registry may own it.
	SchemasTopic = "_schemas"
	// SchemasMarker is the topic setting by which the built-in registry claims SchemasTopic.
	SchemasMarker = "schema.registry.store"
	// SchemasReadOnly is the setting of SchemasTopic that keeps the built-in registry from writing to it.
	SchemasReadOnly = "schema.registry.read.only"
	// SchemasRouter takes ReadSchemas and WriteSchemas on the leader of SchemasTopic.
	SchemasRouter = "schemas"
)

func ofSchemas() []codec.Entry {
	return []codec.Entry{
		{ID: 122, Message: &ReadSchemas{}},
		{ID: 123, Message: &SchemasRead{}},
		{ID: 124, Message: &WriteSchemas{}},
		{ID: 125, Message: &SchemasWritten{}},
	}
}

// ReadSchemas requests the committed batches of SchemasTopic from Offset on. It does not wait for new ones.
type ReadSchemas struct {
	Head
	Topic       TopicID
	LeaderEpoch LeaderEpoch
	Offset      int64
	LastEpoch   LeaderEpoch // of the record before Offset
	// Age is the time since the sender last had the whole log, or 0 while it loads.
	Age time.Duration
}

// Refused implements actors.Refusable.
func (m *ReadSchemas) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &SchemasRead{Answer: Answer{m.ID}, Fault: Fault{Code: codeOf(why)}}
}

// SchemasRead is the response to ReadSchemas. After OffsetOutOfRange the sender must reload from offset 0.
type SchemasRead struct {
	Answer
	Fault
	Batches       []byte
	Next          int64
	LastEpoch     LeaderEpoch // of the record before Next
	HighWatermark int64
}

// Size implements actors.Sized.
func (m *SchemasRead) Size() int { return len(m.Batches) }

// WriteSchemas requests that the registry's writer executes a command of its state machine.
type WriteSchemas struct {
	Head
	Command  []byte
	Deadline time.Duration `wire:"left"`
}

// Size implements actors.Sized.
func (m *WriteSchemas) Size() int { return len(m.Command) }

// Refused implements actors.Refusable.
func (m *WriteSchemas) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &SchemasWritten{Answer: Answer{m.ID}, Fault: Fault{Code: codeOf(why)}}
}

// SchemasWritten is the response to WriteSchemas. After RequestTimedOut the outcome is unknown; after any other error
// the command had no effect.
type SchemasWritten struct {
	Answer
	Fault
	Response []byte
}
