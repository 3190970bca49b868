package storage

import (
	"log/slog"
	"strings"
	"syscall"
	"testing"
)

// newTailedWithJournal returns a log whose next commits a journal can take.
func newTailedWithJournal(t *testing.T) (*tailed, *Journal) {
	x := newTailed(t)
	x.mustAppend(100)
	x.flush()
	j := NewJournal(x.fs, 128<<10, &JournalContent{})
	mustSucceed(t, j.Begin())
	return x, j
}

func (x *tailed) commitTo(j *Journal, size int) {
	x.t.Helper()
	x.mustAppend(size)
	task := x.l.CommitTask()
	if task == nil || !j.Fits(1, task.JournalBytes()) {
		x.t.Fatal("the journal cannot take the batch")
	}
	mustSucceed(x.t, j.Write([]*FlushTask{task}))
	mustSucceed(x.t, x.l.Flushed(task, nil))
}

func TestRecoveryWarnsOnlyOfWhatTheJournalCannotRestore(t *testing.T) {
	for name, restored := range map[string]bool{"in the journal": true, "not acknowledged": false} {
		t.Run(name, func(t *testing.T) {
			x, j := newTailedWithJournal(t)
			x.commitTo(j, 50_000)
			if !restored {
				x.mustAppend(50_000)
			}
			x.l.Tail().Spill()

			content, err := ReadJournal(x.fs, false)
			mustSucceed(t, err)
			var logged strings.Builder
			o := testOptions(x.fs)
			o.Journal, o.Logger = content.Entries[x.l.tp], slog.New(slog.NewTextHandler(&logged, nil))
			l, found, err := Open(o)
			mustSucceed(t, err)
			if found.TruncatedBytes == 0 || found.Restored != restored || l.EndOffset() != x.l.FlushedOffset() {
				t.Errorf("the log ends at %d after %+v", l.EndOffset(), found)
			}
			if warned := strings.Contains(logged.String(), "WARN"); warned == restored {
				t.Errorf("logged %q", logged.String())
			}
		})
	}
}

func TestDrainWritesABusyLogOnceAndInWholeBlocks(t *testing.T) {
	x, j := newTailedWithJournal(t)
	for !j.Drainable() {
		x.commitTo(j, 40_000)
	}
	buffered, writes := x.disk.buffered, j.DrainWrites()
	mustSucceed(t, j.Drain()())
	direct := x.disk.direct
	x.mustAppend(40_000)
	writes[0].Try()
	if direct == 0 || x.disk.direct != direct || x.disk.buffered != buffered {
		t.Errorf("%+v after the drain wrote %d bytes directly", x.disk, direct)
	}
}

// A quota does not show in the free space.
func TestJournalHoldsRecordsAloneOnlyWithItsReserve(t *testing.T) {
	for _, refusal := range []error{nil, syscall.EDQUOT} {
		x, _ := newTailedWithJournal(t)
		j := NewJournal(&countedFS{FS: x.fs, refusal: refusal}, 128<<10, &JournalContent{})
		mustSucceed(t, j.Begin())
		x.commitTo(j, 1000)
		_, err := x.fs.Stat(journalReserveName)
		if reserved, alone := err == nil, x.l.Tail().Size() > 0; reserved != (refusal == nil) || alone != reserved {
			t.Errorf("after %v, there is a reserve: %t; only the journal has the records: %t", refusal, reserved, alone)
		}
	}
}

func TestDrainOfManyLogsWaitsOnlyInAFullyGrownJournal(t *testing.T) {
	const grown = journalGrowth * DefaultJournalSize
	for _, c := range []struct {
		segments     int
		size, filled int64
		due          bool
	}{
		{drainAllFrom, grown, 0, false},
		{drainAllFrom, grown, grown / drainDelayShare, true},
		{drainAllFrom, grown / 4, 0, true},
		{drainAllFrom - 1, grown, 0, true},
	} {
		j := NewJournal(nil, 0, &JournalContent{})
		j.files = [2]journalFile{{size: c.size}, {drain: true, segments: make([]*segment, c.segments)}}
		j.filled.Store(c.filled)
		if j.DrainDue() != c.due {
			t.Errorf("not %+v", c)
		}
	}
}
