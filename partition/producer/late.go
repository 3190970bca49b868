package producer

// earlySequenceMax bounds the records in the batches that a new producer can have in flight.
const earlySequenceMax = 1 << 20

// MayLackFirstBatches reports whether h would be the first batch here of an idempotent producer that has sent others
// before it, and so few that all of them can still be in flight.
func (s *State) MayLackFirstBatches(h Header) bool {
	if h.ProducerID < 0 || h.Transactional || h.BaseSequence <= 0 || h.BaseSequence > earlySequenceMax {
		return false
	}
	e := s.entries[h.ProducerID]
	return (e == nil || e.count == 0) && !s.needsDigests(h.ProducerID)
}

// missed reports whether h precedes the first batch that the log has of its producer. It may never have been appended,
// so it must not count as a duplicate. Snapshots have no room for that sequence.
func (e *entry) missed(h Header) bool {
	newest, _ := e.newest()
	return e.firstSequence > 0 && before(h.BaseSequence, e.firstSequence) &&
		before(e.firstSequence, newest.lastSequence)
}
