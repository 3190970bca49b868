package storage

import (
	"bytes"
	"errors"
	"io/fs"
	"math"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// segmentFiles are the segments of a directory, read without opening the log.
type segmentFiles struct {
	fs      env.FS
	dir     string
	found   []foundSegment
	adopted int64 // see recovery
}

func listSegments(fsys env.FS, dir string) (segmentFiles, error) {
	d := segmentFiles{fs: fsys, dir: dir}
	entries, err := fsys.ReadDir(dir)
	for _, e := range entries {
		switch base, suffix, _ := parseOffsetName(e.Name); suffix {
		case logSuffix:
			d.found = append(d.found, foundSegment{base, e.Size})
		case adoptedSuffix:
			d.adopted = max(d.adopted, base)
		}
	}
	return d, err
}

func (d segmentFiles) path(base int64) string { return d.dir + "/" + offsetName(base, logSuffix) }

// at returns the index of the last segment that begins at or below offset, or 0.
func (d segmentFiles) at(offset int64) (i int) {
	for i+1 < len(d.found) && d.found[i+1].base <= offset {
		i++
	}
	return i
}

// joins reports whether a segment at base may follow the offset end. Adopted logs and mirrors have legal gaps.
func (d segmentFiles) joins(end, base int64) bool {
	return base == end || base > end && (base <= d.adopted || base-end > math.MaxInt32)
}

// salvager reads the intact batches of one segment file, also those behind corrupt bytes.
type salvager struct {
	walker
	next  int64 // offset after the last intact batch
	epoch int32 // of that batch
	bound int64 // base of the next segment
	// boundEpoch is the epoch that the next segment begins with, if known.
	boundEpoch int32
	history    history
	copied     [record.HeaderSize]byte
}

// history is the leader epochs of a log, known to be complete below the offset end.
type history struct {
	epochs format.Epochs
	end    int64
}

func (h history) at(offset int64) int32 {
	if offset >= h.end {
		return format.NoEpoch
	}
	return h.epochs.At(offset)
}

// salvage opens the i-th segment at the last batch whose header ends at or below from, or at its first byte.
func (d segmentFiles) salvage(i int, from int64) (*salvager, error) {
	base := d.found[i].base
	f, err := d.fs.Open(d.path(base), false)
	if err != nil {
		return nil, err
	}
	s := &salvager{
		walker: walkBodies(f, 0, d.found[i].size), next: base, bound: math.MaxInt64,
		epoch: format.NoEpoch, boundEpoch: format.NoEpoch,
	}
	if i+1 < len(d.found) {
		s.bound = d.found[i+1].base
	}
	if from > base {
		s.seek(newSegment(&Files{fs: d.fs}, d.dir, base), from)
	}
	return s, nil
}

// seek only saves reading: after any error the salvager begins earlier.
func (s *salvager) seek(of *segment, from int64) {
	var last [format.OffsetEntrySize]byte
	n, _ := of.lastStored(indexSuffix, last[:])
	e, rel := format.ParseOffsetEntry(last[:]), of.relUpTo(from-1)
	if e.Rel > rel {
		e, _, _ = of.byOffset(&sparse{storedOffsets: n}, rel)
	}
	s.pos = int64(e.Pos)
	if h, _, err := s.header(of.base); err != nil || h.LastOffset() != of.base+int64(e.Rel) {
		s.pos = 0
	}
	for pos, next := s.pos, of.base; ; {
		h, size, err := s.header(next)
		if err != nil || h.NextOffset() > from {
			s.pos = pos
			return
		}
		pos, next = s.pos, h.NextOffset()
		if pos > 0 {
			s.next = h.BaseOffset()
		}
		s.pos += size
	}
}

func (s *salvager) release() {
	s.close()
	_ = s.f.Close() // only read
}

// advance returns the header and position of the next intact batch; nil and the file's size if there is none.
func (s *salvager) advance() (record.Batch, int64, error) {
	from := s.pos
	h, err := s.take(from, from, false)
	if h == nil && err == nil {
		// The length is tried first, since a search could find a batch inside the value of a record.
		if _, size, bad := s.header(math.MinInt64); bad == nil {
			h, err = s.take(from, from+size, false)
		}
	}
	for pos := from + 1; h == nil && err == nil && pos+record.HeaderSize <= s.end; pos++ {
		var b record.Batch
		if b, err = s.window(pos, record.HeaderSize); err == nil && b.Magic() == record.Magic2 {
			h, err = s.take(from, pos, true)
		}
	}
	if h == nil {
		return nil, s.end, err
	}
	return h, s.pos - int64(h.Length()), nil
}

// sectorSize is the smallest part of a write that a power loss can leave as zeros.
const sectorSize = 512

// mayBeZeroed reports whether a lost sector may have lowered the base offset of the header at pos, and left the batch
// intact. The first four bytes do not count: without them the offset would be outside its segment.
func mayBeZeroed(h record.Batch, pos int64) bool {
	inSector := sectorSize - pos%sectorSize
	return inSector > 4 && inSector < record.HeaderSize && len(bytes.TrimLeft(h[:inSector], "\x00")) == 0
}

// take moves past the batch at pos if it is intact, and otherwise to pos. No CRC covers the base offset and the leader
// epoch: where one jumps, the following batch must confirm it. A batch found by a search must have one, or be the last.
// The bytes between from and pos are corrupt.
func (s *salvager) take(from, pos int64, searched bool) (record.Batch, error) {
	s.pos = pos
	h, size, err := s.checked(s.next, &s.copied)
	if errors.As(err, new(*damage)) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	s.pos += size
	nextBase, nextEpoch, ok := s.bound, s.boundEpoch, !searched || s.done()
	if following, _, err := s.header(0); err == nil {
		nextBase, nextEpoch, ok = following.BaseOffset(), following.LeaderEpoch(), true
	}
	epoch := h.LeaderEpoch()
	if want := s.history.at(h.BaseOffset()); want != format.NoEpoch {
		ok = ok && (epoch == want || epoch == format.NoEpoch)
	} else {
		ok = ok && epoch >= s.epoch && (epoch <= nextEpoch || nextEpoch < max(s.epoch, 0))
	}
	if pos > from && mayBeZeroed(h, pos) {
		ok = ok && h.NextOffset() == nextBase
	}
	if !ok || h.NextOffset() > s.bound || h.BaseOffset() > s.next && h.NextOffset() > nextBase {
		s.pos = pos
		return nil, nil
	}
	s.next, s.epoch = h.NextOffset(), epoch
	return h, nil
}

// ReadIntact returns consecutive intact batches from the segment files in dir, from the one that holds offset, until
// they exceed maxBytes; none if that batch is corrupt or missing. Gaps in the result are those of compaction or
// mirroring. The log may be open, or unable to open. Blocks.
func ReadIntact(fsys env.FS, dir string, offset int64, maxBytes int) (out []byte, err error) {
	d, err := listSegments(fsys, dir)
	if errors.Is(err, fs.ErrNotExist) || checkTopic(fsys, dir) != nil {
		return nil, nil
	}
	for i := d.at(offset); err == nil && i < len(d.found) && d.found[i].base <= offset && len(out) < maxBytes; i++ {
		var s *salvager
		if s, err = d.salvage(i, offset); err == nil {
			out, offset, err = s.appendRun(out, offset, maxBytes)
			s.release()
		}
	}
	return out, err
}

func (s *salvager) appendRun(out []byte, offset int64, maxBytes int) ([]byte, int64, error) {
	for len(out) < maxBytes {
		from := s.pos
		h, pos, err := s.advance()
		if h == nil || pos > from && h.BaseOffset() > offset {
			return out, offset, err
		}
		if h.NextOffset() > offset {
			out = append(out, make([]byte, h.Length())...)
			if _, err := readFull(s.f, out[len(out)-h.Length():], pos); err != nil {
				return nil, offset, err
			}
			offset = h.NextOffset()
		}
	}
	return out, offset, nil
}
