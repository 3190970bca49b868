package storage

import (
	"errors"
	"io/fs"

	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Hole is a range of offsets that a log must have and cannot read. The range is empty if only stray bytes lie
// between two batches.
type Hole struct {
	From, To int64 // To is exclusive

	segment        int64 // base of the file that the batches belong in
	fromPos, toPos int64 // the bytes of that file that they replace
	before, after  int32 // leader epochs of the batches around the hole, if known
	head, tail     bool  // no segment precedes it; nothing follows it
}

// inventory is the segment files of a log, and what they must hold.
type inventory struct {
	segmentFiles
	position   format.Position
	start, end int64
	lastEpoch  int32 // at end-1
	history    history
}

// takeInventory changes no file, so the log may be open.
func takeInventory(o Options) (*inventory, error) {
	if v := o.Previous; v != nil {
		// The tail of a deleted file is a hole like the rest of it.
		if err := v.WriteTail(); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	d, err := listSegments(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	return inventoryOf(o, d)
}

func inventoryOf(o Options, d segmentFiles) (*inventory, error) {
	p := format.Position{Epoch: format.NoEpoch}
	if o.Checkpoint != nil {
		p = *o.Checkpoint
	}
	if b, err := ReadFile(o.FS, o.Dir+"/"+loweredName); err == nil {
		if lowered, _, err := format.ParseLowered(b); err == nil && lowered.Lowered > p.Lowered {
			p = lowered
		}
	}
	n := &inventory{segmentFiles: d, position: p, start: max(o.StartOffset, p.Start), end: p.Offset, lastEpoch: p.Epoch}
	if v := o.Previous; v != nil {
		n.start, n.end, n.lastEpoch = max(n.start, v.start), v.end, v.epochs.At(v.end-1)
		n.history = history{v.epochs, v.end}
	} else if e, err := readEpochs(newLog(o)); err == nil && (p.Epoch < 0 || e.At(p.Offset-1) == p.Epoch) {
		n.history = history{e, p.Offset}
	}
	return n, checkTopic(o.FS, o.Dir)
}

// holes returns the holes of the first segment that has any, reading from the offset from on; with all, those of every
// segment. A torn tail beyond the required end is no hole.
func (n *inventory) holes(from int64, all bool) (holes []Hole, err error) {
	first := n.end
	if len(n.found) > 0 {
		first = n.found[0].base
	}
	if first > n.start && !n.joins(n.start, first) {
		holes = append(holes, Hole{
			From: n.start, To: first, segment: n.start, before: format.NoEpoch, after: n.firstEpoch(0), head: true,
		})
	}
	epoch := int32(format.NoEpoch)
	for i := n.at(max(from, n.start)); err == nil && i < len(n.found) && (all || len(holes) == 0); i++ {
		var s *salvager
		if s, err = n.salvage(i, from); err == nil {
			s.history, s.epoch = n.history, epoch
			holes, err = n.appendHoles(holes, i, s)
			epoch = s.epoch
			s.release()
		}
	}
	return holes, err
}

// firstEpoch is that of the first intact batch from the i-th segment on, or else lastEpoch.
func (n *inventory) firstEpoch(i int) int32 {
	for ; i < len(n.found); i++ {
		if s, err := n.salvage(i, 0); err == nil {
			h, _, _ := s.advance()
			s.release()
			if h != nil {
				return s.epoch
			}
		}
	}
	return n.lastEpoch
}

func (n *inventory) appendHoles(holes []Hole, i int, s *salvager) ([]Hole, error) {
	last, after := i == len(n.found)-1, n.firstEpoch(i+1)
	if !last && n.found[i+1].size > 0 {
		s.boundEpoch = after
	} else if last && n.found[i] == (foundSegment{n.position.Segment, n.position.Bytes}) {
		s.bound = n.end
	}
	for {
		hole := Hole{From: s.next, To: s.bound, segment: n.found[i].base, fromPos: s.pos, before: s.epoch, after: after}
		h, pos, err := s.advance()
		if err != nil {
			return nil, err
		}
		hole.toPos = pos
		found := pos > hole.fromPos
		switch {
		case h != nil:
			hole.To, hole.after = h.BaseOffset(), h.LeaderEpoch()
		case last:
			hole.To, hole.tail, found = n.end, true, s.next < n.end
		default:
			found = found || !n.joins(s.next, s.bound)
		}
		if hole.fromPos == s.end && (hole.segment != n.position.Segment || s.end >= n.position.Bytes) {
			hole.segment, hole.fromPos, hole.toPos = hole.From, 0, 0 // a segment of its own
		}
		if found {
			holes = append(holes, hole)
		}
		if h == nil {
			return holes, nil
		}
	}
}
