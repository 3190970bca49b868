package points

import (
	"cmp"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Summary is what a Log must know of a chunk. It depends on no other chunk.
type Summary struct {
	// Transactions are those with a record or a marker in the chunk. The ones of a producer are in order.
	Transactions []Ended
	// Gaps says that some offsets have no record, as after compaction.
	Gaps bool
	Last tiering.LastBatch
}

// Ended is a transaction in one partition with its marker. In a Summary, it is only the part in the chunk.
type Ended struct {
	Open
	// Marker is its offset, or -1 in a Summary that does not have it.
	Marker   int64    `json:"marker"`
	Commit   bool     `json:"commit"`
	Decision Decision `json:"decision"`
	Reads    []Read   `json:"reads,omitempty"`
}

// Decision identifies one of a producer's transactions in all its partitions: it is the producer epoch and the
// timestamp of the markers.
type Decision struct {
	Epoch int16 `json:"epoch"`
	Time  int64 `json:"time"`
}

func (d Decision) compare(o Decision) int {
	return cmp.Or(cmp.Compare(d.Epoch, o.Epoch), cmp.Compare(d.Time, o.Time))
}

// Read is a consumer's offset that a transaction commits.
type Read struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

func (e Ended) aborted() format.AbortedTxn {
	return format.AbortedTxn{
		ProducerID: e.Producer, FirstOffset: e.First, LastOffset: e.Marker, LastStableOffset: e.First,
	}
}

// Summarize reads the batches of a chunk, and sets its aborted transactions. reads returns the offsets that a
// transactional batch commits; it may be nil.
func Summarize(c *tiering.Chunk, reads func(record.Batch) []Read) Summary {
	s, next := Summary{Last: tiering.LastBatch{Epoch: format.NoEpoch}}, c.Base
	open := map[int64]int{} // indexes of s.Transactions by producer
	c.Aborted = nil
	for _, b := range c.Each {
		s.Gaps = s.Gaps || b.BaseOffset() > next || b.NumRecords() != b.LastOffsetDelta()+1
		if next = b.NextOffset(); next == c.End {
			s.Last = tiering.LastBatchOf(b)
		}
		commit, _, isMarker := b.Marker()
		if b.NumRecords() == 0 || !isMarker && (b.IsControl() || !b.IsTransactional()) {
			continue
		}
		i, ok := open[b.ProducerID()]
		if !ok {
			i = len(s.Transactions)
			open[b.ProducerID()] = len(s.Transactions)
			begun := Open{Producer: b.ProducerID(), First: b.BaseOffset(), Next: b.BaseOffset()}
			s.Transactions = append(s.Transactions, Ended{Open: begun, Marker: -1})
		}
		t := &s.Transactions[i]
		if !isMarker {
			t.Epoch = b.ProducerEpoch()
			t.Next = next
			if reads != nil {
				t.Reads = append(t.Reads, reads(b)...)
			}
			continue
		}
		delete(open, t.Producer)
		t.Marker = b.BaseOffset()
		t.Commit = commit
		t.Decision = Decision{b.ProducerEpoch(), b.MaxTimestamp()}
		if !commit && t.First < t.Next {
			c.Aborted = append(c.Aborted, t.aborted())
		}
	}
	s.Gaps = s.Gaps || next < c.End
	return s
}
