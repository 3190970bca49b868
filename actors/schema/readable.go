package schema

import "fmt"

// ToReadableJSON is ToJSON for people and filters. Avro dates, times and UUIDs are strings. Protobuf has 64-bit
// integers and decimals as numbers, dates as strings, and the fields that hold their default. FromJSON accepts it.
func (s *Schema) ToReadableJSON(payload []byte) ([]byte, error) {
	if f, ok := s.format.(interface{ ToReadableJSON([]byte) ([]byte, error) }); ok {
		return f.ToReadableJSON(payload)
	}
	return s.ToJSON(payload)
}

// Sample returns a document for a person to edit and pass to FromJSON. It may violate a JSON Schema's patterns and
// conditions, and is incomplete if the schema is very large. message is as for FromJSON.
func (s *Schema) Sample(message string) ([]byte, error) { return s.format.Sample(message) }

type messageFormat interface {
	MessageNames() []string
	MessageIndexes(name string) ([]byte, error)
}

// MessageNames returns the full names of a Protobuf schema's messages, and nil for other formats.
func (s *Schema) MessageNames() []string {
	if f, ok := s.format.(messageFormat); ok {
		return f.MessageNames()
	}
	return nil
}

// MessageIndexes returns the bytes that start the payloads of a Protobuf message. message is as for FromJSON.
func (s *Schema) MessageIndexes(message string) ([]byte, error) {
	if f, ok := s.format.(messageFormat); ok {
		return f.MessageIndexes(message)
	}
	return nil, fmt.Errorf("%s schemas have no messages", s.typ)
}
