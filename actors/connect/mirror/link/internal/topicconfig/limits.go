// Package topicconfig converts topic settings between Kafka versions, and predicts which records they refuse. It sends
// no requests.
package topicconfig

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/record"
)

// RecordLimits are the settings by which a broker refuses records.
var RecordLimits = []string{maxMessageBytes, segmentBytes, timestampBeforeMax, timestampAfterMax}

const (
	maxMessageBytes    = "max.message.bytes"
	segmentBytes       = "segment.bytes"
	timestampBeforeMax = "message.timestamp.before.max.ms"
	timestampAfterMax  = "message.timestamp.after.max.ms"
)

// Limits has a value for each of RecordLimits. It is math.MaxInt64 where no limit applies.
type Limits map[string]int64

// LimitsOf returns the limits of a topic after those changes that raise one.
func LimitsOf(current clusterapi.Settings, changes map[string]*string) Limits {
	converted, _ := ForKafka4(current)
	out := Limits{}
	for _, key := range RecordLimits {
		value := converted.Value(key)
		if key == segmentBytes { // which the conversion may have raised
			value = current.Value(key)
		}
		has, err := strconv.ParseInt(value, 10, 64)
		if err != nil { // the broker lacks the setting
			has = math.MaxInt64
		}
		want, _ := strconv.ParseInt(clusterapi.Text(changes[key]), 10, 64) // 0 without a change
		out[key] = max(has, want)
	}
	timestampType := converted.Value("message.timestamp.type")
	if change := changes["message.timestamp.type"]; change != nil {
		timestampType = *change
	}
	if timestampType == "LogAppendTime" {
		out[timestampBeforeMax], out[timestampAfterMax] = math.MaxInt64, math.MaxInt64
	}
	return out
}

// BatchBytes is the size of the largest batch that is accepted.
func (l Limits) BatchBytes() int { return int(min(l[maxMessageBytes], l[segmentBytes], math.MaxInt32)) }

// limitError is a record that a limit refuses.
type limitError struct {
	offset       int64
	key          string
	needs, limit int64
}

func (e *limitError) Error() string {
	return fmt.Sprintf("the source would refuse the record at offset %d, which needs %s=%d instead of %d",
		e.offset, e.key, e.needs, e.limit)
}

// Check returns a *limitError for the first record of b, from an offset on, that would be refused at now.
func (l Limits) Check(b record.Batch, d *record.Decoder, from int64, now time.Time) error {
	millis, split := now.UnixMilli(), len(b) > l.BatchBytes()
	if !split && l[timestampBeforeMax] >= millis && b.MaxTimestamp()-millis <= l[timestampAfterMax] {
		return nil
	}
	var alone record.Builder
	return b.Each(d, func(r record.Record) error {
		if r.Offset < from {
			return nil
		}
		var size, age int64
		if r.Timestamp >= 0 {
			age = millis - r.Timestamp
		}
		if split && PayloadBytes(r) > l.BatchBytes()/4 {
			alone.Begin(record.Options{Codec: b.Codec()})
			alone.Append(r.Timestamp, r.Key, r.Value, r.Headers)
			built, err := alone.Build()
			if err != nil {
				return err
			}
			size = int64(len(built))
		}
		for i, needs := range []int64{size, size, age, -age} {
			if key := RecordLimits[i]; needs > l[key] {
				return &limitError{r.Offset, key, needs, l[key]}
			}
		}
		return nil
	})
}

func PayloadBytes(r record.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}
