package uploader

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// These functions read the local log, outside the actor.

// futureMargin is how far a producer's clock may be ahead. A later timestamp does not delay uploads.
const futureMargin = time.Minute

// due returns the end and the size of the records from an offset on that remote.copy.lag.* does not hold back.
func due(log *storage.View, c protocol.RemoteConfig, from, now int64) (end, bytes int64, err error) {
	age, lagBytes, delays := tiering.CopyLag(c)
	if bytes, err = log.BytesFrom(from); err != nil || !delays {
		return log.EndOffset(), bytes, err
	}
	end = from
	if age > 0 {
		young, timestamp, ok, err := log.OffsetForTimestamp(record.Unpacking{}, now-age.Milliseconds(), log.EndOffset())
		if err != nil || !ok || timestamp > now+futureMargin.Milliseconds() {
			return log.EndOffset(), bytes, err
		}
		end = max(end, young)
	}
	if lagBytes > 0 && bytes > lagBytes {
		followed, size, _, err := Measure(log, from, log.EndOffset(), min(bytes-lagBytes, tiering.ObjectBytesMax))
		if err != nil {
			return from, 0, err
		}
		if size <= bytes-lagBytes { // else not even the first batch is due
			end = max(end, followed)
		}
	}
	// A batch is uploaded whole, so the one with the end is held back too.
	span, err := log.Locate(end, log.EndOffset(), 0)
	if err != nil || span.Len == 0 {
		return log.EndOffset(), bytes, err
	}
	span.Release()
	held, err := log.BytesFrom(end)
	return span.FirstOffset, max(0, bytes-held), err
}

// Measure returns where a chunk of about size bytes from an offset ends, and its size. full says that more follows.
func Measure(log *storage.View, from, bound, size int64) (end, bytes int64, full bool, err error) {
	for end = from; end < bound; {
		span, err := log.Locate(end, bound, int(size-bytes))
		if err != nil || span.Len == 0 {
			return end, bytes, false, err
		}
		span.Release()
		if bytes > 0 && bytes+int64(span.Len) > size {
			return end, bytes, true, nil
		}
		end, bytes = span.NextOffset, bytes+int64(span.Len)
	}
	return end, bytes, bytes >= size, nil
}

// readLocal is ReadBatches with the aborted transactions.
func readLocal(log *storage.View, base, end int64, memory []byte) (c tiering.Chunk, last tiering.LastBatch, err error) {
	if c, last, err = ReadBatches(log, base, end, memory); err != nil {
		return c, last, err
	}
	c.Aborted, err = log.Aborted(base, end)
	if err == nil && log.StartMoved() {
		// The index of a segment that retention has removed meanwhile reads as empty.
		var span storage.Span
		span, err = log.Locate(base, end, 0)
		span.Release()
	}
	return c, last, err
}

// ReadBatches appends the batches of [base, end) to memory, and checks their CRCs.
func ReadBatches(
	log *storage.View, base, end int64, memory []byte,
) (c tiering.Chunk, last tiering.LastBatch, err error) {
	c, last = tiering.Chunk{Base: base, End: end, Batches: memory}, tiering.LastBatch{Epoch: format.NoEpoch}
	for from := base; from < end && err == nil; {
		from, err = ReadMore(log, &c, from, tiering.ObjectBytesMax)
	}
	for _, b := range (tiering.Chunk{Batches: c.Batches[len(memory):]}).Each {
		if b.NextOffset() == end {
			last = tiering.LastBatchOf(b)
		}
	}
	return c, last, err
}

// ReadMore appends a chunk's batches from an offset on, up to about maxBytes, and checks their CRCs. It returns the
// offset at which to continue, which is at least c.End if the chunk is complete.
func ReadMore(log *storage.View, c *tiering.Chunk, from int64, maxBytes int) (next int64, err error) {
	span, err := log.Locate(from, c.End, maxBytes)
	if err != nil || span.Len == 0 {
		return c.End, err
	}
	defer span.Release()
	at := len(c.Batches)
	c.Batches = slices.Grow(c.Batches, span.Len+tiering.FooterSize)
	read, err := log.Copy(span, c.Batches[at:at+span.Len])
	c.Batches = c.Batches[:at+len(read)]
	next = from
	for _, b := range (tiering.Chunk{Batches: read}).Each {
		next = b.NextOffset()
	}
	return next, err
}

// confirmation compares a leader's log with the head that its replica has seen.
func confirmation(l led, now int64) (tiering.Confirm, error) {
	v, h := l.view, l.remote.Head
	c := tiering.Confirm{Topic: l.TopicName, LocalStart: v.LocalStartOffset(), Deleted: l.remote.Deleted, Now: now}
	if h == nil {
		return c, nil
	}
	var at *tiering.LastBatch
	if h.End > c.LocalStart && h.End <= v.LogEndOffset {
		span, err := v.Log.Locate(h.End-1, h.End, 0)
		if err != nil {
			return c, err
		}
		defer span.Release()
		if header := make(record.Batch, record.HeaderSize); span.Len > 0 {
			if _, err := v.Log.Read(span, header); err != nil {
				return c, err
			}
			at = new(tiering.LastBatchOf(header))
		}
	}
	local := tiering.Local{
		Start: c.LocalStart, HighWatermark: v.HighWatermark, End: v.LogEndOffset,
		Epochs: v.Log.Epochs(), Truncations: l.remote.Truncations, Own: l.remote.Own,
	}
	c.Version = h.Version
	c.Common = local.Diverges(h, at)
	return c, nil
}
