package redrive

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The prefixes of dead-letter headers.
const (
	queuePrefix   = "__dlq.errors."     // share groups (KIP-1191) and actors
	connectPrefix = "__connect.errors." // KIP-298
	streamsPrefix = "__streams.errors." // KIP-1034
)

// letter is a record of the dead-letter topic.
type letter struct {
	*kgo.Record
	source     position
	group      string
	ownHeaders []kgo.RecordHeader // without those of the dead letter
	complete   bool               // it has the original's key, value and headers
	invalid    refusal
}

func parseLetter(r *kgo.Record) letter {
	prefix := lastPrefix(r.Headers)
	if prefix == "" {
		return letter{Record: r, invalid: "no header names a source topic (Connect writes one only with " +
			"errors.deadletterqueue.context.headers.enable)"}
	}
	fields, own := splitHeaders(r.Headers, prefix)
	l := letter{Record: r, group: fields["group"], ownHeaders: own}
	l.complete = fields["copy"] == "full" || prefix != queuePrefix && l.hasCopy()
	if prefix == connectPrefix {
		l.group = "connect-" + fields["connector.name"]
	}
	partition, partitionErr := strconv.ParseUint(fields["partition"], 10, 31)
	offset, offsetErr := strconv.ParseUint(fields["offset"], 10, 63)
	if fields["topic"] == "" || partitionErr != nil || offsetErr != nil {
		l.invalid = refusal("the headers " + prefix + "* lack a valid topic, partition or offset")
	}
	l.source = position{fields["topic"], int32(partition), int64(offset)}
	return l
}

// lastPrefix finds the latest set of dead-letter headers. The original may itself have been a dead letter.
func lastPrefix(headers []kgo.RecordHeader) string {
	for _, h := range slices.Backward(headers) {
		switch h.Key {
		case queuePrefix + "topic", connectPrefix + "topic", streamsPrefix + "topic":
			return strings.TrimSuffix(h.Key, "topic")
		}
	}
	return ""
}

// splitHeaders takes out the last header of each name that has the prefix.
func splitHeaders(headers []kgo.RecordHeader, prefix string) (fields map[string]string, rest []kgo.RecordHeader) {
	fields = map[string]string{}
	for _, h := range slices.Backward(headers) {
		name, matches := strings.CutPrefix(h.Key, prefix)
		if _, taken := fields[name]; matches && !taken {
			fields[name] = string(h.Value)
		} else {
			rest = append(rest, h)
		}
	}
	slices.Reverse(rest)
	return fields, rest
}

// hasCopy relies on key and value being omitted only together: a key without a value is the copy of a tombstone.
func (l letter) hasCopy() bool { return l.Key != nil || l.Value != nil }

// restore returns the record to send back, or a refusal. original is what the source offset holds now, or nil. Dead
// letters have no topic ID, so only the copy or the timestamp can show that the topic was recreated.
func (l letter) restore(original *kgo.Record, trustOffsets bool) (r *kgo.Record, withoutHeaders bool, _ error) {
	r = &kgo.Record{Topic: l.source.topic, Partition: l.source.partition, Key: l.Key, Value: l.Value,
		Headers: l.ownHeaders}
	switch {
	case l.complete:
		return r, false, nil
	case l.hasCopy():
		if original == nil || !same(l.Key, original.Key) || !same(l.Value, original.Value) {
			return r, true, nil
		}
	case original == nil:
		return nil, false, refusal(fmt.Sprintf("it has no copy, and the record at %v is gone", l.source))
	case original.Timestamp.After(l.Timestamp) && !trustOffsets:
		return nil, false, refusal(fmt.Sprintf("it has no copy, and the record at %v is %v newer; if the topic was "+
			"not recreated, use --trust-offsets", l.source, original.Timestamp.Sub(l.Timestamp)))
	}
	r.Key, r.Value, r.Headers = original.Key, original.Value, original.Headers
	return r, false, nil
}

// same tells null from empty.
func same(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
