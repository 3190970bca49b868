package storage

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math"
	"path"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

const (
	// patchName holds the batches of a Patch until it is installed. Open removes it.
	patchName = "patch" + tempSuffix
	// corruptSuffix keeps replaced bytes from being served by ReadIntact: out of context they may look intact.
	corruptSuffix = ".corrupt"
	// patchBytesMax ends a patch that replaces missing segments. The next Open finds the rest of the hole.
	patchBytesMax = 1 << 30
)

// Patch fills one Hole with batches of other replicas. The log may serve until Install. One goroutine at a time, and
// one Patch for a log.
type Patch struct {
	// Hole is zero if all batches are intact. Install then has the next Open rebuild all that is derived from them.
	Hole Hole

	o          Options
	log        *inventory
	from       int64 // where the search for the hole began
	base       int64 // of the segment to write
	start      int64
	next, size int64 // after the staged batches
	epoch      int32 // of the last one
	markers    bool  // there are transaction markers among them
	intact     bool  // no batch needs to be replaced
}

// NewPatch finds the hole behind an ErrCorrupt of Open, or of a reader of o.Previous. Blocks.
func NewPatch(o Options, cause error) (*Patch, error) {
	n, err := takeInventory(o)
	if err != nil {
		return nil, err
	}
	var from int64
	if c := (*Corruption)(nil); errors.As(cause, &c) {
		from, _, _ = parseOffsetName(path.Base(c.File))
		from-- // the last batch of the segment before may be the wrong one
	}
	holes, err := n.holes(from, false)
	if len(holes) == 0 {
		return &Patch{o: o, log: n, intact: true}, err
	}
	p := n.patch(o, holes[0])
	p.from = from
	return p, nil
}

func (n *inventory) patch(o Options, h Hole) *Patch {
	return &Patch{Hole: h, o: o, log: n, base: h.segment, start: n.start, next: h.From, epoch: h.before}
}

// Next is the first offset that the patch lacks.
func (p *Patch) Next() int64 { return p.next }

// StartOffset is the log start offset to open the patched log with.
func (p *Patch) StartOffset() int64 { return p.start }

// Complete reports whether the patch can be installed.
func (p *Patch) Complete() bool {
	return p.intact || p.next == p.Hole.To || p.Hole.toPos == 0 && !p.Hole.tail && p.size >= patchBytesMax
}

// Exact reports whether the patch is as long as what it replaces, so that its source was compacted no differently.
func (p *Patch) Exact() bool { return p.intact || p.size == p.Hole.toPos-p.Hole.fromPos }

// Add stages the batches of a result of ReadIntact at Next that provably belong to this log. sourceStart is the log
// start offset of their replica, 0 if unknown: first segments below it were deleted on purpose. Blocks.
func (p *Patch) Add(run []byte, sourceStart int64) error {
	if p.Hole.head && p.size == 0 && sourceStart > p.next {
		p.next = min(sourceStart, p.Hole.To)
		p.base, p.start = p.next, p.next
		return nil
	}
	var batches []record.Batch
	for rest := run; len(rest) > 0; {
		size, err := record.Peek(rest)
		if err != nil || record.Batch(rest[:size]).Verify() != nil {
			break
		}
		batches, rest = append(batches, rest[:size]), rest[size:]
	}
	if len(batches) > 0 && p.size == 0 {
		first := batches[0]
		p.intact = p.refutesHistory(first)
		if p.intact {
			return nil
		}
		if p.Hole.head && first.BaseOffset() < p.next && p.next < first.NextOffset() { // the log starts inside it
			p.base, p.next = first.BaseOffset(), first.BaseOffset()
		}
	}
	return p.stage(p.matching(batches))
}

// refutesHistory reports whether the hole begins with this very batch, and only the epoch checkpoint disagrees.
func (p *Patch) refutesHistory(b record.Batch) bool {
	if want := p.log.history.at(b.BaseOffset()); want == format.NoEpoch || want == b.LeaderEpoch() {
		return false
	}
	f, err := p.o.FS.Open(p.log.path(p.base), false)
	if err != nil {
		return false
	}
	local := make([]byte, len(b))
	_, err = readFull(f, local, p.Hole.fromPos)
	return errors.Join(err, f.Close()) == nil && bytes.Equal(local, b)
}

// matching returns the leading batches that this log had. Two logs with a batch of one leader epoch are both prefixes
// of that leader's log up to there. So a batch matches if the local history has its epoch at its offset, or, beyond
// the history, if the source goes on to the epoch that follows the hole.
func (p *Patch) matching(batches []record.Batch) []record.Batch {
	h, next, least := p.Hole, p.next, p.epoch
	anchored := slices.ContainsFunc(batches, func(b record.Batch) bool { return b.LeaderEpoch() == h.after }) &&
		(!h.tail || h.before == h.after) // a rolled-back log may end with batches that were truncated later
	for i, b := range batches {
		epoch, want := b.LeaderEpoch(), p.log.history.at(b.LastOffset())
		matches := epoch == want
		if want == format.NoEpoch {
			matches = anchored && least <= epoch && epoch <= h.after
		}
		if !matches || b.BaseOffset() < next || b.NextOffset() > h.To || b.LastOffset()-p.base > math.MaxInt32 {
			return batches[:i]
		}
		next, least = b.NextOffset(), epoch
	}
	return batches
}

func (p *Patch) stage(batches []record.Batch) error {
	if len(batches) == 0 {
		return nil
	}
	f, err := openOrCreate(p.o.FS, p.o.Dir+"/"+patchName)
	if err != nil {
		return err
	}
	n, err := f.WriteAt(slices.Concat(batches...), p.size)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	last := batches[len(batches)-1]
	p.size, p.next, p.epoch = p.size+int64(n), last.NextOffset(), last.LeaderEpoch()
	p.markers = p.markers || slices.ContainsFunc(batches, record.Batch.IsControl)
	return nil
}

// Install puts a complete patch into the closed log by one rename, and sets aside the bytes that it replaces. ErrStale
// if the hole has changed since NewPatch. Blocks.
func (p *Patch) Install() error {
	invariant.Check(p.Complete(), "%s: the patch of %+v ends at %d", p.o.Dir, p.Hole, p.next)
	if p.intact {
		return forceRescan(p.o)
	}
	if p.Hole.head && p.size == 0 {
		return nil
	}
	n, err := takeInventory(p.o)
	if err != nil {
		return err
	}
	holes, err := n.holes(p.from, false)
	if err != nil {
		return err
	}
	same := func(h Hole) bool { h.after, h.tail = p.Hole.after, p.Hole.tail; return h == p.Hole } // but for appends
	if v := p.o.Previous; v != nil && v.Stale() || !slices.ContainsFunc(holes, same) {
		return ErrStale
	}
	if !p.Exact() && p.o.Config.Compact && p.base == n.position.Segment { // the checkpoint's byte position is void
		err = forceRescan(p.o)
	}
	if err == nil && !p.Exact() && p.markers {
		err = distrustAborted(p.o, p.base)
	}
	if err != nil {
		return err
	}
	return p.splice()
}

// forceRescan empties the epoch checkpoint, which makes Open scan the whole log.
func forceRescan(o Options) error { return ReplaceFile(o.FS, o.Dir, epochsName, nil) }

func (p *Patch) splice() error {
	l, h, name := newLog(p.o), p.Hole, p.log.path(p.base)
	old, err := p.o.FS.Stat(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	invariant.Check(h.fromPos <= h.toPos && h.toPos <= old.Size, "%s has %d bytes, and the hole %+v", name, old.Size, h)
	if old.Size-(h.toPos-h.fromPos)+p.size > segmentSizeMax {
		return ErrSegmentFull
	}
	f, err := writeTemp(p.o.FS, name, nil)
	if err != nil {
		return err
	}
	w := io.NewOffsetWriter(f, 0)
	err = errors.Join(p.copy(w, name, 0, h.fromPos), p.copy(w, p.o.Dir+"/"+patchName, 0, p.size),
		p.copy(w, name, h.toPos, old.Size), f.Sync(), f.Close())
	if err == nil && h.toPos > h.fromPos {
		replaced := newSegment(l.files, l.dir, p.base).file
		err = l.setAside([]excerpt{{replaced, h.From, h.fromPos, h.toPos}}, corruptSuffix)
		replaced.forget()
	}
	if err == nil && !p.Exact() {
		err = errors.Join(l.remove(offsetName(p.base, indexSuffix)), l.remove(offsetName(p.base, timeIndexSuffix)),
			l.syncDir())
	}
	if err != nil {
		return err
	}
	return errors.Join(p.o.FS.Rename(name+tempSuffix, name), l.remove(patchName), l.syncDir())
}

func (p *Patch) copy(w io.Writer, name string, from, to int64) error {
	if from == to {
		return nil
	}
	f, err := p.o.FS.Open(name, false)
	if err != nil {
		return err
	}
	_, err = io.CopyN(w, io.NewSectionReader(f, from, to-from), to-from)
	return errors.Join(err, f.Close())
}
