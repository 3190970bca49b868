package producer

import (
	"hash/crc32"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// A promoted partition knows the source's producers under IDs with record.MirroredProducer. A batch with the same ID
// without the mark comes from that producer, which has moved here, or from one to which this cluster issued the ID, and
// both may be live. Epoch and sequence then do not identify a batch, so a duplicate must also have the same digest. Any
// other conflict gets OUT_OF_ORDER_SEQUENCE_NUMBER, after which clients retry with a new epoch or ID.
//
// Snapshots have no digests. The shell reads the batches that Undigested lists, and passes them to RestoreDigest.

// Identified is a Header with the digest of its records, or with 0 if the producer ID needs none.
type Identified struct {
	Header
	digest uint32
}

// Identify is HeaderOf, with the digest if the producer ID is or was mirrored.
func (s *State) Identify(b record.Batch) Identified {
	h := Identified{Header: HeaderOf(b)}
	if s.needsDigests(h.ProducerID) {
		h.digest = digest(b)
	}
	return h
}

// ApplyIdentified is Apply, and remembers the digest.
func (s *State) ApplyIdentified(h Identified, base, last, ts int64) {
	s.Apply(h.Header, base, last, ts)
	if h.digest != 0 {
		e := s.entries[h.ProducerID]
		e.digests[e.count-1] = h.digest
	}
}

// digest is never 0. The batch's own CRC would not do: the mark and LogAppendTime change it.
func digest(b record.Batch) uint32 {
	sum := crc32.Checksum(b[record.BaseTimestampAt:record.MaxTimestampAt], castagnoli)
	return max(1, crc32.Update(sum, castagnoli, b.Payload()))
}

func (s *State) needsDigests(id protocol.ProducerID) bool {
	return id >= record.MirroredProducer || s.mirrored(id) != nil
}

// mirrored returns what a mirror has copied of an unmarked producer ID, or nil.
func (s *State) mirrored(id protocol.ProducerID) *entry {
	if id < 0 || id >= record.MirroredProducer {
		return nil
	}
	return s.entries[id|record.MirroredProducer]
}

// CheckIdentified is CheckFirst with the rules for mirrored producer IDs.
func (s *State) CheckIdentified(h Identified, begins bool) Verdict {
	if h.digest == 0 || s.mirrored(h.ProducerID) == nil {
		return s.CheckFirst(h.Header, begins)
	}
	mirrored := s.mirrored(h.ProducerID)
	if b, copied := mirrored.find(h.Header, h.digest); copied && !h.Transactional { // a transaction cannot move
		return Verdict{Duplicate: true, BaseOffset: b.lastOffset - int64(b.delta), Timestamp: b.timestamp}
	}
	if s.entries[h.ProducerID] == nil {
		return s.CheckFirst(h.Header, begins)
	}
	v := s.check(h.Header, h.digest)
	if v.Code != protocol.OutOfOrderSequence && v.Code != protocol.DuplicateSequence {
		return v
	}
	if s.entries[h.ProducerID].resumesAfter(mirrored, h.Header) {
		return Verdict{}
	}
	return refuse(protocol.OutOfOrderSequence,
		"sequence %d of producer %d is out of order; a producer of the mirror's source has or had the same ID",
		h.BaseSequence, h.ProducerID)
}

// resumesAfter reports whether h follows mirrored batches that are newer than those of e, as after a failback.
func (e *entry) resumesAfter(mirrored *entry, h Header) bool {
	own, wrote := e.newest()
	last, copied := mirrored.newest()
	return copied && (!wrote || own.lastOffset < last.lastOffset) && !h.Transactional && e.txnFirst == noOffset &&
		h.Epoch == mirrored.epoch && h.BaseSequence == record.AddSequence(last.lastSequence, 1)
}

// keepMirrored exempts a mirrored producer from the next expiry while its ID is known without the mark.
func (s *State) keepMirrored() {
	for id, e := range s.entries {
		if id >= record.MirroredProducer && s.entries[id&^record.MirroredProducer] != nil {
			e.used = true
		}
	}
}

// Undigested returns the last offsets of the remembered batches that lack a digest and need one, in ascending order.
func (s *State) Undigested() (offsets []int64) {
	for id, e := range s.entries {
		for i, b := range e.window() {
			if e.digests[i] == 0 && s.needsDigests(id) {
				offsets = append(offsets, b.lastOffset)
			}
		}
	}
	slices.Sort(offsets)
	return offsets
}

// RestoreDigest takes the digest of a batch of the log, if that batch is remembered.
func (s *State) RestoreDigest(b record.Batch) {
	if e := s.entries[protocol.ProducerID(b.ProducerID())]; e != nil {
		if i := slices.IndexFunc(e.window(), func(x batch) bool { return x.lastOffset == b.LastOffset() }); i >= 0 {
			e.digests[i] = digest(b)
		}
	}
}
