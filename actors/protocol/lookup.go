package protocol

import (
	"github.com/troupe-broker/troupe/actors"
)

// FindOffset asks a partition's leader for the first record at or after a time. The response is OffsetFound.
type FindOffset struct {
	Head
	Partition TopicPartition
	Timestamp int64 // milliseconds
	Committed bool  // read_committed
	// Unpacking is nil, or the record.Unpacking that limits the search. It is for local senders.
	Unpacking any `wire:"-"`
	// Reader is as in FetchRecords.
	Reader string `wire:"-"`
}

// Failed is the response with an error code.
func (m *FindOffset) Failed(code Code) any {
	return &OffsetFound{Answer: Answer{m.ID}, Fault: Fault{Code: code}, Offset: -1}
}

// Refused implements actors.Refusable.
func (m *FindOffset) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(codeOf(why))
}

// OffsetFound is the response to FindOffset. After a retriable code, such as RequestTimedOut while tiered data is
// being downloaded, the client repeats the request.
type OffsetFound struct {
	Answer
	Fault
	Offset int64 // the end of the log if there is no such record
}

// ExplainTopic asks any broker why a topic is missing from the client's routes. The response is TopicExplained.
type ExplainTopic struct {
	Head
	Topic string
}

// Failed is the response with an error code.
func (m *ExplainTopic) Failed(code Code) any {
	return &TopicExplained{Answer: Answer{m.ID}, Fault: Fault{Code: code}}
}

// Refused implements actors.Refusable.
func (m *ExplainTopic) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(BrokerNotAvailable)
}

// TopicExplained is the response to ExplainTopic. The code is TopicAuthorizationFailed if the principal may not
// describe the topic, whether or not it exists. Otherwise it is InvalidTopic, UnknownTopicOrPartition or None.
// BrokerNotAvailable says nothing about the topic.
type TopicExplained struct {
	Answer
	Fault
}
