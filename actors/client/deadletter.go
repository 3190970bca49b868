package client

import (
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	deadLetterPrefix = "__dlq.errors."
	// causeBytesMax bounds the error text in a dead letter.
	causeBytesMax = 1024
)

// DeadLetterOf returns the dead letter for a record, with the headers that share groups write (KIP-1191). A full one
// also has the record's key, value and headers. The other kind is for a record that is too large for that.
func DeadLetterOf(f HandlerFailure, group string, full bool) protocol.Record {
	var letter protocol.Record
	add := func(name, value string) {
		header := protocol.RecordHeader{Key: deadLetterPrefix + name, Value: []byte(value)}
		letter.Headers = append(letter.Headers, header)
	}
	if full {
		letter.Key, letter.Value, letter.Headers = f.Record.Key, f.Record.Value, slices.Clone(f.Record.Headers)
	}
	cause := f.Cause.Error()
	add("topic", f.Topic)
	add("partition", strconv.Itoa(int(f.Partition)))
	add("offset", strconv.FormatInt(f.Record.Offset, 10))
	add("group", group)
	add("delivery.count", strconv.Itoa(f.Deliveries))
	add("message", strings.ToValidUTF8(cause[:min(len(cause), causeBytesMax)], "?"))
	if full {
		add("copy", "full")
	}
	return letter
}
