package mirror

import "slices"

// history remembers where some records of a partition went, the newest last: that one exactly, and ever fewer the further back. What it has is never further from
// an offset than that is from the newest, so it stays short.
//
// Invariant: offsets at the source and at the target grow.
// Source: OffsetSyncStore, which remembers less of what is a little back.
type history []Place

// add takes the place of a newer record. What contradicts it counts no longer: then the source has lost its end, or the topic at the target was made anew.
func (h history) add(p Place) history {
	h = slices.DeleteFunc(h, func(old Place) bool { return old.Up >= p.Up || old.Down >= p.Down })
	h = append(h, p)
	for i := len(h) - 2; i > 0; i-- {
		if p.Up-h[i-1].Up <= 2*(p.Up-h[i+1].Up) {
			h = slices.Delete(h, i, i+1)
		}
	}
	return h
}

// translate is where a group goes on at the target that is at an offset of the source; false if that is so far back that nothing is known. Behind a record that
// is known it is the next one, however far the group is: nobody knows how many records of those between them are at the target. So a group may see records again,
// and never misses one.
func (h history) translate(up int64) (down int64, ok bool) {
	for _, p := range slices.Backward(h) {
		switch {
		case p.Up == up:
			return p.Down, true
		case p.Up < up:
			return p.Down + 1, true
		}
	}
	return 0, false
}

// skips reports whether a group that goes on at a place misses a record that is known: one that it has not read at the source is before it at the target.
func (h history) skips(at Place) bool {
	return slices.ContainsFunc(h, func(p Place) bool { return p.Up >= at.Up && p.Down < at.Down })
}

// pace decides which places of a partition are written to the topic of offset syncs at once, and which when offsets are committed next.
// Source: OffsetSyncWriter.PartitionState, which writes one behind each gap of the source, too: so for every transaction there.
type pace struct {
	before, synced int64 // offsets at the target: of the record before, and of the one that was written last
	begun          bool
}

// due reports whether a place is to be written at once: it is the first, lagMax records at the target have come since, or the target begins anew.
func (s *pace) due(down, lagMax int64) bool {
	due := !s.begun || down-(s.synced+1) >= lagMax || down < s.before
	if s.before, s.begun = down, true; due {
		s.synced = down
	}
	return due
}
