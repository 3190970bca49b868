package replica

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// mirror has batches of a log in another cluster appended. They keep their offsets, with the gaps that compaction and retention left, and are replayed like those that a
// follower copies: what they say of producers and transactions was decided there. Only their epoch is that of this leader.
//
// I-MIRROR: they are taken only where this log ends as the sender believes. So whatever is lost, sent twice or late on the way here, and whoever else mirrors at the same time, no
// record is in the log twice or missing between others.
func (m *Machine) mirror(p *protocol.Produce, batches record.Batch, out *Out) {
	end := m.end(out)
	if first := batches.BaseOffset(); p.After != end || first < end {
		out.refuse(p, protocol.Fault{Code: protocol.OffsetOutOfRange, Reason: fmt.Sprintf("the log ends at %d, but the records from offset %d expect it to end at %d", end, first, p.After)})
		return
	}
	a := appending{msg: p, base: batches.BaseOffset(), appendTime: -1}
	for len(batches) > 0 {
		b := batches[:batches.Length()]
		b.SetLeaderEpoch(int32(m.leader.Epoch()))
		if _, ok := slices.BinarySearch(p.Remirrored, b.BaseOffset()); ok {
			m.rejoinTransaction(b)
		}
		if ended, ok := m.producers.Replay(b); ok && ended.Aborted {
			out.Aborted = append(out.Aborted, ended)
		}
		out.Batches, out.Bytes, out.End = append(out.Batches, b), out.Bytes+len(b), b.NextOffset()
		batches = batches[len(b):]
	}
	a.next = out.End
	out.appends = append(out.appends, a)
}

// rejoinTransaction removes the mark from the producer ID of a batch that continues or ends a transaction of this
// cluster: the log was mirrored elsewhere and is now mirrored back. Consumers match markers to records by that ID.
func (m *Machine) rejoinTransaction(b record.Batch) {
	marked := protocol.ProducerID(b.ProducerID())
	own := marked &^ record.MirroredProducer
	if m.producers.InTransaction(own) && !m.producers.InTransaction(marked) {
		b.SetProducerID(int64(own))
	}
}
