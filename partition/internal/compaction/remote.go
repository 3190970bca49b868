package compaction

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Pass compacts a log that is given to it in chunks, as tiered storage keeps one. First Note gets the dirty chunks,
// and then Rewrite gets all chunks up to the last of those, both oldest first. Each chunk comes with the complete list
// of its aborted transactions. One goroutine at a time may use it.
type Pass struct{ filter filter }

// NewPass begins a pass at a time in milliseconds. mapBytes and mapFactor bound its OffsetMap.
func NewPass(c *protocol.LogConfig, now, mapBytes int64, mapFactor float64) *Pass {
	return &Pass{filter{
		keys: NewOffsetMap(mapBytes, mapFactor), now: now, deleteRetention: c.DeleteRetention.Milliseconds(),
		txns: newTransactions(),
	}}
}

// Hold sets what Options.Held is to a Round.
func (p *Pass) Hold(held func(next, horizon int64) bool) { p.filter.held = held }

// Batches yields those of a chunk.
type Batches func(yield func(position int, b record.Batch) bool)

// Note reads the keys of a chunk that ends at an offset, and reports whether there is room for another.
func (p *Pass) Note(batches Batches, aborted []format.AbortedTxn, end int64) (more bool, err error) {
	f, txns := &p.filter, newTransactions()
	txns.add(aborted)
	for _, b := range batches {
		if b.IsControl() {
			txns.control(b)
		} else if !txns.data(b) {
			_, err := b.Filter(&f.decoder, func(offset int64, key []byte, _ bool) bool {
				if key != nil {
					f.keys.Put(key, offset)
				}
				return false
			})
			if err != nil {
				return false, unreadable(b, err)
			}
		}
	}
	f.mapped = end
	return !f.keys.Full(), nil
}

// End is the offset below which the pass cleans the log.
func (p *Pass) End() int64 { return p.filter.mapped }

// Rewrite appends what stays of a chunk to out, and reports whether that differs from the chunk. No aborted record
// stays. The batch before End does, if only emptied, so that consumers reach that offset.
func (p *Pass) Rewrite(out []byte, batches Batches, aborted []format.AbortedTxn) (_ []byte, changed bool, err error) {
	f := &p.filter
	// The chunk's own list counts: a marker that an unclean election has lost must not extend an abort.
	f.txns.pending = nil
	clear(f.txns.aborted)
	f.txns.add(aborted)
	for _, b := range batches {
		kept, _, err := f.batch(b, f.mapped)
		if err != nil {
			return nil, false, unreadable(b, err)
		}
		changed = changed || kept == nil || &kept[0] != &b[0]
		out = append(out, kept...)
	}
	return out, changed, nil
}
