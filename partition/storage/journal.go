package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/space"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

const (
	// DefaultJournalSize is the initial size of each of the two journal files, in bytes. A file that takes records of
	// many segments grows to at most journalGrowth times that.
	DefaultJournalSize = 4 << 20
	// journalAhead is how many zero bytes are written ahead of the frames while a file grows to its size: overwriting what was written
	// before costs the file system no change of metadata, which is half of the cost of a sync.
	journalAhead = 1 << 20
	// journalPage aligns frames: a page that holds an acknowledged frame is never written again before its file is free.
	journalPage = env.BlockSize
)

var journalNames = [2]string{"flush-journal-0", "flush-journal-1"}

// Journal makes what many logs of one directory appended durable by one write and one sync: the bytes of all of them, one after the
// other, go into a file that was written before. The segment files are synced later, many frames at a time (Drain). After a crash Open
// takes from the journal what the segment files lost (Options.Journal).
//
// There are two files. While one is drained the other one takes frames. It belongs to one flusher; Begin, Write and the work of Drain
// block, and the last two may run beside each other. A failed write ends it for good, but for want of space: its logs are then synced one by one, and the
// files stay for the next start.
type Journal struct {
	fs    env.FS
	size  int64
	files [2]journalFile
	// active takes the frames, from pos on; seq is the number of the next one in the file, epoch that of the file's filling.
	active int
	pos    int64
	seq    uint32
	epoch  uint64
	frame  []byte       // scratch
	unmap  func()       // frees frame, once that is a huge page
	filled atomic.Int64 // pos, for a running drain
	closed atomic.Bool
	err    error

	reserve journalReserve
}

type journalFile struct {
	f       env.DurableFile
	size    int64 // bytes that frames may fill
	written int64 // bytes that were written before
	// segments have bytes in frames of the file: to be synced before it is free again.
	segments []*segment
	covered  map[*segment]coverage // of each of them
	drain    bool                  // being drained, or to be
}

// coverage is what the frames of a file have of a segment.
type coverage struct {
	end     int64  // position in the segment
	frame   uint32 // the number of the last one
	newName bool   // its directory entry may not be durable
}

// JournalContent is what a start finds in the journal of a directory.
type JournalContent struct {
	Entries map[protocol.TopicPartition][]format.JournalEntry // in the order in which they were appended
	// Damaged says that a frame is unreadable although later ones are not: no crash does that. What it held is not known.
	Damaged bool
	epoch   uint64 // the largest one seen
}

// seal completes a frame and pads it to whole pages.
func seal(b []byte, entries int) []byte {
	format.SealFrame(b, entries)
	return append(b, make([]byte, int(alignPage(int64(len(b))))-len(b))...)
}

func alignPage(n int64) int64 { return (n + journalPage - 1) / journalPage * journalPage }

// ReadJournal reads what a journal holds; after a clean stop that is nothing. Nothing is changed: it stays until Begin. Blocks.
func ReadJournal(files env.FS, clean bool) (*JournalContent, error) {
	c := &JournalContent{Entries: map[protocol.TopicPartition][]format.JournalEntry{}}
	var found [len(journalNames)][]format.Frame
	for i, name := range journalNames {
		if clean {
			if err := c.peek(files, name); err != nil {
				return nil, err
			}
			continue
		}
		b, err := ReadFile(files, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		format.RepairFrameMagic(b)
		if format.LaterFrame(b) { // taken for torn, it would be lost
			return nil, fmt.Errorf("%s was written by a later release and may hold acknowledged records: start that release and shut it down cleanly", name)
		}
		found[i] = c.read(b)
	}
	slices.SortFunc(found[:], func(a, b []format.Frame) int {
		if len(a) == 0 || len(b) == 0 {
			return len(a) - len(b)
		}
		return int(min(max(int64(a[0].Epoch-b[0].Epoch), -1), 1))
	})
	for _, frames := range found {
		for _, f := range frames {
			if err := c.take(&f); err != nil {
				return nil, err
			}
		}
	}
	return c, nil
}

// peek notes the epoch that a file begins with, which is its newest.
func (c *JournalContent) peek(files env.FS, name string) error {
	f, err := files.Open(name, false)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	var header [format.FrameHeaderSize]byte
	if _, err := readFull(f, header[:], 0); err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	c.epoch = max(c.epoch, format.FrameEpoch(header[:]))
	return nil
}

// read returns the frames of the newest filling of a file, in order. What is left of earlier ones follows them.
func (c *JournalContent) read(b []byte) (frames []format.Frame) {
	for pos := 0; pos+format.FrameHeaderSize <= len(b); {
		f, ok := format.ParseFrame(b[pos:])
		if !ok {
			pos += journalPage
			continue
		}
		c.epoch = max(c.epoch, f.Epoch)
		if len(frames) > 0 && f.Epoch > frames[0].Epoch {
			frames = frames[:0]
		}
		if len(frames) == 0 || f.Epoch == frames[0].Epoch {
			frames = append(frames, f)
		}
		pos += int(alignPage(int64(format.FrameHeaderSize + len(f.Body))))
	}
	for i := 1; i < len(frames); i++ {
		c.Damaged = c.Damaged || frames[i].Seq != frames[i-1].Seq+1
	}
	return frames
}

// take adds the entries of one frame.
func (c *JournalContent) take(f *format.Frame) error {
	err := f.Each(func(e format.JournalEntry) { c.Entries[e.Partition] = append(c.Entries[e.Partition], e) })
	if err != nil {
		return &Corruption{File: "flush journal", Offset: -1, Reason: err.Error()}
	}
	return nil
}

// NewJournal is the journal of a directory in which content was found. size is that of each file in bytes, 0 the default. It takes
// nothing before Begin.
func NewJournal(files env.FS, size int64, content *JournalContent) *Journal {
	if size <= 0 {
		size = DefaultJournalSize
	}
	return &Journal{fs: files, size: alignPage(size), epoch: content.epoch}
}

// Begin empties the journal and makes it take frames. What it held must be in the segment files, durably. Blocks.
func (j *Journal) Begin() error {
	for i := range j.files {
		if err := j.open(i); err != nil {
			return j.fail(err)
		}
	}
	if err := j.fs.SyncDir("."); err != nil {
		return j.fail(err)
	}
	return j.clear()
}

func (j *Journal) open(i int) error {
	name := journalNames[i]
	there, err := j.fs.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		var f env.File
		if f, err = j.fs.Create(name); err == nil {
			err = f.Close()
		}
	}
	if err != nil {
		return err
	}
	f, err := j.openDurable(name)
	if err != nil {
		return err
	}
	written := min(there.Size, j.sizeMax()) / journalPage * journalPage
	j.files[i] = journalFile{f: f, size: max(j.size, written), written: written, covered: map[*segment]coverage{}}
	return nil
}

func (j *Journal) openDurable(name string) (env.DurableFile, error) {
	if mutation.Is(mutation.JournalUnsynced) {
		return j.fs.Open(name, true)
	}
	return j.fs.OpenDurable(name)
}

// clear voids all frames, by an empty one of a new epoch at the beginning of each file.
func (j *Journal) clear() error {
	j.epoch++
	j.frame = seal(format.AppendFrameHeader(j.frame[:0], j.epoch, 0), 0)
	for i := range j.files {
		if err := j.put(&j.files[i], 0); err != nil {
			return j.fail(err)
		}
	}
	j.active, j.pos, j.seq = 0, int64(len(j.frame)), 1
	return nil
}

// put writes the frame at pos of a file, durably.
func (j *Journal) put(x *journalFile, pos int64) error {
	if end := pos + int64(len(j.frame)); end > x.written {
		ahead := min(max(j.size, end), end+journalAhead)
		free, capacity, _ := DiskSpace(j.fs) // a disk of unknown capacity has room
		after := space.Disk{Capacity: capacity, Free: free - (ahead - x.written)}
		if x.written > 0 && after.Watched() {
			return errNoSpace // the last free space is for the logs, which are then synced themselves
		}
		if _, err := x.f.WriteAt(make([]byte, ahead-end), end); err != nil {
			return err
		}
		x.written = ahead
	}
	_, err := x.f.WriteAt(j.frame, pos)
	return err
}

// Keep ends the journal and leaves its files as they are for the next start: what a frame holds may be nowhere else.
func (j *Journal) Keep() { _ = j.fail(errKept) }

var errKept = errors.New("kept for the next start")

func (j *Journal) fail(err error) error {
	j.err = fmt.Errorf("flush journal: %w", err)
	return j.err
}

// Close lets go of the files; no Write may be under way.
func (j *Journal) Close() {
	j.closed.Store(true)
	if j.unmap != nil {
		j.unmap()
		j.frame, j.unmap = nil, nil
	}
	for i := range j.files {
		_ = j.files[i].f.Close() // what must be durable was synced
	}
}

// Fits reports whether a frame for tasks that flush so many bytes has room now. It may turn to the other file for that.
func (j *Journal) Fits(tasks int, bytes int64) bool {
	need := alignPage(format.FrameHeaderSize + int64(tasks)*format.FrameEntrySize + bytes)
	switch other := &j.files[1-j.active]; {
	case j.err != nil || need > j.size:
		return false
	case j.pos+need <= j.files[j.active].size:
		return true
	case other.drain:
		return false
	}
	j.files[j.active].drain = true
	j.active, j.pos, j.seq = 1-j.active, 0, 0
	j.filled.Store(0)
	j.epoch++
	return true
}

// Write makes durable what the tasks flush, which JournalBytes says can be done: they are then to be handed to Log.Flushed without Run.
// A task whose bytes cannot be read or imitate a frame is left out, and all are after an error: Journaled tells.
// Room for them was found by Fits. The outcome goes to Written. Blocks.
func (j *Journal) Write(tasks []*FlushTask) error {
	j.useHugePage()
	j.frame = format.AppendFrameHeader(j.frame[:0], j.epoch, j.seq)
	entries := 0
	for _, t := range tasks {
		if j.add(t) {
			entries++
		}
	}
	if entries > 0 {
		j.frame = seal(j.frame, entries)
		x := &j.files[j.active]
		if err := j.put(x, j.pos); err != nil {
			for _, t := range tasks {
				t.journaled, t.active().journalEnd = false, 0
			}
			return err
		}
		for _, t := range tasks {
			if t.journaled {
				x.hold(t, j.seq)
			}
		}
		j.pos += int64(len(j.frame))
		j.filled.Store(j.pos)
		j.seq++
	}
	return nil
}

// useHugePage builds the frames in contiguous memory once they have become large, which saves the file a copy.
func (j *Journal) useHugePage() {
	if pages, ok := j.fs.(env.HugePages); ok && j.unmap == nil && len(j.frame) >= directBytesMin {
		if memory, unmap, err := pages.MapHugePage(); err == nil {
			j.frame, j.unmap = memory, unmap
		}
	}
}

// hold notes that a frame has the bytes of t.
func (x *journalFile) hold(t *FlushTask, frame uint32) {
	for i := range t.segments {
		s := t.segments[i].segment
		before, known := x.covered[s]
		if !known {
			x.segments = append(x.segments, s)
		}
		x.covered[s] = coverage{end: max(before.end, t.segments[i].to), frame: frame, newName: t.dir}
	}
}

// Written notes the outcome of Write, in the flusher. A full disk only means that the frame is not there: the next one takes its place.
func (j *Journal) Written(err error) {
	if err != nil && !Passing(err) {
		_ = j.fail(err)
	}
}

// add appends the bytes that a task flushes to the frame. Recovery stops at a gap, so it leaves out a pipelined task
// whose predecessor it did not take.
func (j *Journal) add(t *FlushTask) bool {
	if t.pipelined && t.active().journalEnd != t.fromOffset {
		return false
	}
	if tail := t.log.tail; tail != nil && !j.mayHoldAlone(tail) && t.writeTail() != nil {
		return false // a start could not restore the records either
	}
	mark, size := len(j.frame), t.JournalBytes()
	j.frame = format.AppendFrameEntry(j.frame, &format.JournalEntry{Partition: t.log.tp, From: t.fromOffset, Lowered: t.end.Lowered}, int(size))
	at := len(j.frame)
	j.frame = slices.Grow(j.frame, int(size))[:at+int(size)]
	if t.readUnflushed(j.frame[at:]) != nil || imitatesFrame(j.frame, mark) {
		j.frame = j.frame[:mark]
		return false
	}
	t.journaled, t.active().journalEnd = true, t.endOffset
	return true
}

// mayHoldAlone reports whether there is room to write a tail's records to their segment later.
func (j *Journal) mayHoldAlone(t *Tail) bool {
	return !t.dir.lowOnSpace() && t.Err() == nil && j.holdReserve()
}

// imitatesFrame reports whether a page of the frame that ends after from begins like a frame. Recovery looks for frames
// at every page, also in what is left of overwritten ones, so such record content must stay out of the journal.
func imitatesFrame(frame []byte, from int) bool {
	for at := max(1, from/journalPage) * journalPage; at < len(frame); at += journalPage {
		if format.HasFrameMagic(frame[at:]) {
			return true
		}
	}
	return false
}

// appendJournal adds what the journal has beyond the end of the files: what was acknowledged and did not reach them.
func (r *recovery) appendJournal() error {
	before := r.bytes
	for _, e := range r.o.Journal {
		if e.Lowered < r.durable.Lowered || mutation.Is(mutation.JournalNotReplayed) {
			continue
		}
		if e.From > r.end {
			r.note("the journal continues at offset %d, past the log end offset %d", e.From, r.end)
			r.report.IntactBeyond = true
			break
		}
		batches, err := journalBatches(e.Bytes, r.end)
		if err != nil {
			return err
		}
		if len(batches) == 0 {
			continue
		}
		if err := r.Append(batches); err != nil {
			return err
		}
		r.report.Journaled += len(batches)
	}
	truncated := r.report.TruncatedBytes
	r.report.Restored = truncated > 0 && r.bytes-before > truncated && !r.report.IntactBeyond
	if len(r.o.Journal) > 0 {
		r.published = max(r.published, r.end) // the entries count as long as the journal is there
	}
	return nil
}

// journalBatches are the batches of an entry that begin at end or after it.
func journalBatches(b []byte, end int64) (out []record.Batch, err error) {
	for len(b) > 0 {
		size, err := batchSize(b)
		if err != nil {
			return nil, err
		}
		if batch := record.Batch(b[:size:size]); batch.BaseOffset() >= end {
			out = append(out, batch)
		}
		b = b[size:]
	}
	return out, nil
}

func batchSize(b []byte) (int, error) {
	if len(b) >= record.HeaderSize {
		if size := record.Batch(b).Length(); size >= record.HeaderSize && size <= len(b) {
			return size, nil
		}
	}
	return 0, &Corruption{File: "flush journal", Offset: -1, Reason: "an entry contains an incomplete batch"}
}
