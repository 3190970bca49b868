package client

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// history is in which leader epochs the records of a lane were written, oldest first.
//
// The epoch that was read last would not do for a commit, which may lie several before: librdkafka and franz-go order positions by their epochs
// first, and who took over from there would commit nothing until it got to that epoch.
type history []epochEnd

// epochEnd says that an epoch was read up to end, exclusive.
type epochEnd struct {
	epoch protocol.LeaderEpoch
	end   int64
}

// before is the epoch of the record before offset or, where the log has none, of the next; NoLeaderEpoch if that is not known.
func (h history) before(offset int64) protocol.LeaderEpoch {
	for _, e := range h {
		if e.end >= offset {
			return e.epoch
		}
	}
	return protocol.NoLeaderEpoch
}

// only forgets all but the record before offset.
func (h history) only(offset int64) history { return history{{h.before(offset), offset}} }

// upTo forgets the records from end on.
func (h history) upTo(end int64) history {
	for i, e := range h {
		if e.end >= end {
			return append(h[:i], epochEnd{e.epoch, end})
		}
	}
	return h
}

// read adds what a read brought before next, which decode has checked, and forgets what is of no use from acked on.
func (h history) read(m *protocol.RecordsFetched, acked, next int64) history {
	for len(h) > 0 && h[0].end < acked {
		h = h[1:]
	}
	for b := record.Batch(m.Batches); len(b) > 0 && b.BaseOffset() < next; b = b[b.Length():] {
		h = h.with(protocol.LeaderEpoch(b.LeaderEpoch()), b.NextOffset())
	}
	if len(m.Batches) == 0 && m.LastEpoch != nil { // a gap
		h = h.with(*m.LastEpoch, next)
	}
	return h
}

func (h history) with(epoch protocol.LeaderEpoch, end int64) history {
	if n := len(h); n > 0 && h[n-1].epoch == epoch {
		h = h[:n-1]
	}
	return append(h, epochEnd{epoch, end})
}
