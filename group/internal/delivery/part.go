package delivery

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// Part is what somebody found in the log from From on, up to Next.
type Part struct {
	From, Next int64
	Batches    []Batch // in order; what is between them is gone
	Keys       []Key   // in order; of the records that have one, if they were asked for
}

// before is the part up to an offset.
func (p *Part) before(next int64) *Part {
	out := &Part{From: p.From, Next: min(p.Next, next)}
	for _, b := range p.Batches {
		if b.Last = min(b.Last, next-1); max(b.First, p.From) <= b.Last {
			out.Batches = append(out.Batches, b)
		}
	}
	return out
}

// Batch is the offsets of one batch, both included. Nothing says that no client shall see them: a control batch, or records of an aborted transaction
// for a group that reads committed ones.
type Batch struct {
	First, Last int64
	Nothing     bool
	bytes       record.Batch
}

// Found reads the headers of whole batches, of which the first may begin before from. aborted are the transactions that count for nothing, ordered by
// their first offset. A damaged header ends the part before it.
func Found(from, next int64, batches []byte, aborted []protocol.AbortedTransaction) *Part {
	p := &Part{From: from, Next: next}
	var open []protocol.ProducerID // of aborted transactions whose marker is still to come
	for len(batches) > 0 {
		size, err := record.Peek(batches)
		if err != nil || size > len(batches) {
			p.Next = from
			if n := len(p.Batches); n > 0 {
				p.Next = p.Batches[n-1].Last + 1
			}
			break
		}
		b := record.Batch(batches[:size])
		batches = batches[size:]
		for len(aborted) > 0 && aborted[0].FirstOffset <= b.LastOffset() {
			open = append(open, aborted[0].ProducerID)
			aborted = aborted[1:]
		}
		id := protocol.ProducerID(b.ProducerID())
		out := Batch{bytes: b, First: b.BaseOffset(), Last: b.LastOffset(), Nothing: b.IsControl() || b.NumRecords() == 0 || b.IsTransactional() && slices.Contains(open, id)}
		if commit, _, ok := b.Marker(); b.IsControl() && ok && !commit {
			open = slices.DeleteFunc(open, func(p protocol.ProducerID) bool { return p == id })
		}
		if out.Last >= from {
			p.Batches = append(p.Batches, out)
		}
	}
	return p
}

// Containing returns a copy of the batches that contain any of the acquired offsets, which must ascend.
func (p *Part) Containing(acquired []protocol.ShareAcquired) []byte {
	var batches [][]byte
	for _, b := range p.Batches {
		for len(acquired) > 0 && acquired[0].Last < b.First {
			acquired = acquired[1:]
		}
		if len(acquired) > 0 && acquired[0].First <= b.Last {
			batches = append(batches, b.bytes)
		}
	}
	return slices.Concat(batches...)
}
