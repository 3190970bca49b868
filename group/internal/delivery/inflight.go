package delivery

import (
	"cmp"
	"slices"
)

// span is an in-flight batch: offsets that were first acquired together, both ends included. Redeliveries follow
// these bounds, as in Kafka. They are not stored: where there is no span, the batch of the log takes its place.
type span struct{ first, last int64 }

func (s span) records() int64 { return s.last - s.first + 1 }

// inFlight returns the in-flight batch of an offset before the end, and whether that is a span.
func (p *Partition) inFlight(offset int64, in Batch) (batch span, known bool) {
	i, _ := slices.BinarySearchFunc(p.spans, offset, func(s span, at int64) int { return cmp.Compare(s.last, at) })
	batch = span{in.First, min(in.Last, p.end-1)}
	if i < len(p.spans) {
		if p.spans[i].first <= offset {
			return p.spans[i], true
		}
		batch.last = min(batch.last, p.spans[i].first-1)
	}
	if i > 0 {
		batch.first = max(batch.first, p.spans[i-1].last+1)
	}
	return batch, false
}

// forgetSpans drops the spans whose records are all done, which bounds them by the records in flight.
func (p *Partition) forgetSpans() {
	at := 0
	p.spans = slices.DeleteFunc(p.spans, func(s span) bool {
		for at < len(p.runs) && p.runs[at].last < max(s.first, p.start) {
			at++
		}
		return s.last < p.start || p.runs[at].fate == done && p.runs[at].last >= s.last
	})
}

// throttleFrom is the delivery count from which the redeliveries of an in-flight batch shrink.
//
// Source: KAFKA-17541; SharePartition.throttleRecordsDeliveryLimit.
func (c *Config) throttleFrom() int16 { return max(2, (c.DeliveriesMax+1)/2) }

// throttled is how many records of a batch are acquired at once after count deliveries: half of it at throttleFrom,
// and half as many with each further delivery.
func (c *Config) throttled(batch span, count int16) int64 {
	return max(1, batch.records()>>(count-c.throttleFrom()+1))
}
