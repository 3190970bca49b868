package ledger

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

const (
	stepRecords = 4096 // judged at a time, because the checkers need hundreds of bytes for each
	problemsMax = 20   // after which judging stops
)

// Bulk is a ledger for one partition with millions of records. It keeps 24 bytes for each, and judges the log in steps
// while it is read. Every send must be acknowledged before the first Read, and the log must have no transactions or
// deleted records. It is not safe for concurrent use.
type Bulk struct {
	Partition Partition
	acks      []ack       // by offset, from the first step on
	judged    int         // a prefix of acks
	latest    map[int]ack // of each producer in that prefix
	read      []Entry     // since the last step
	next      int64       // the offset after the last one read
	problems  []error
}

type ack struct {
	Entry
	producer int
}

// Ack notes an acknowledgement. IDs are unique, and rise in the order in which a producer sends.
func (b *Bulk) Ack(producer int, e Entry) {
	if e.Offset < 0 { // the checkers would take it for unknown
		b.complain("record %d was acknowledged at offset %d", e.ID, e.Offset)
	}
	b.acks = append(b.acks, ack{e, producer})
}

// Acked is the number of acknowledgements.
func (b *Bulk) Acked() int { return len(b.acks) }

// Read notes the next record of the log.
func (b *Bulk) Read(e Entry) {
	if e.Offset != b.next { // the checkers allow gaps, which markers and compaction leave
		b.complain("offset %d follows %d", e.Offset, b.next-1)
	}
	b.next = e.Offset + 1
	b.read = append(b.read, e)
	if len(b.read) == stepRecords {
		b.step(b.next)
	}
}

// Finish is for the end of the log. It returns the first problems.
func (b *Bulk) Finish() []error {
	b.step(b.next)
	for b.judged < len(b.acks) && len(b.problems) < problemsMax {
		b.step(b.acks[b.judged].Offset + stepRecords)
	}
	return b.problems
}

func (b *Bulk) complain(format string, args ...any) {
	if len(b.problems) < problemsMax {
		b.problems = append(b.problems, fmt.Errorf("%v: %s", b.Partition, fmt.Sprintf(format, args...)))
	}
}

// step judges the records read since the last step against the acknowledgements below an offset.
func (b *Bulk) step(end int64) {
	read := b.read
	b.read = nil
	if len(b.problems) >= problemsMax {
		return
	}
	if b.latest == nil {
		b.latest = map[int]ack{}
		slices.SortFunc(b.acks, byOffset)
	}
	// Each producer's latest record is judged again, so that the order is checked across steps.
	acks := slices.SortedFunc(maps.Values(b.latest), byOffset)
	log := Log{End: b.next}
	for _, a := range acks {
		log.All = append(log.All, a.Entry)
	}
	log.All = append(log.All, read...)
	for ; b.judged < len(b.acks) && b.acks[b.judged].Offset < end; b.judged++ {
		a := b.acks[b.judged]
		acks = append(acks, a)
		b.latest[a.producer] = a
	}
	acks = append(acks, b.strays(acks, log.All)...)

	l := New()
	l.addRuns(b.Partition, acks)
	history, _ := l.history(map[Partition]Log{b.Partition: log}, false)
	for _, anomaly := range history.Check() {
		b.complain("%s: %s", anomaly.Class, anomaly.Text)
	}
}

func byOffset(a, b ack) int { return cmp.Compare(a.Offset, b.Offset) }

// strays returns the acknowledgements from other steps for records that were read in this one. Without them, the
// checkers would report a duplicate as a record that nobody sent.
func (b *Bulk) strays(acks []ack, read []Entry) (found []ack) {
	if slices.EqualFunc(acks, read, func(a ack, e Entry) bool { return a.Entry == e }) {
		return nil
	}
	unknown := map[int64]bool{}
	for _, e := range read {
		unknown[e.ID] = true
	}
	for _, a := range acks {
		delete(unknown, a.ID)
	}
	for _, a := range b.acks {
		if unknown[a.ID] {
			found = append(found, a)
		}
	}
	return found
}

// addRuns adds one send for each run of records that a producer sent in a row and that got consecutive offsets. All
// sends overlap in time.
func (l *Ledger) addRuns(p Partition, acks []ack) {
	slices.SortFunc(acks, func(a, b ack) int {
		return cmp.Or(cmp.Compare(a.producer, b.producer), cmp.Compare(a.ID, b.ID))
	})
	var run *Send
	for i, a := range acks {
		if i == 0 || a.producer != acks[i-1].producer || a.Offset != acks[i-1].Offset+1 {
			run = l.Begin(a.producer, 0, func(int64) Partition { return p })
			run.op.Offset, run.op.Values = a.Offset, nil
		}
		run.op.Values = append(run.op.Values, a.ID)
	}
	for _, s := range l.open {
		l.End(s, s.op.Offset, nil)
	}
}
