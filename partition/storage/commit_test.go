package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
)

// interleaving keeps commits and a flush in flight, and runs and reports them in any order.
type interleaving struct {
	*crashWorld
	r            *rand.Rand
	waiting, ran []*FlushTask
}

func (x *interleaving) take(t *FlushTask) {
	if t != nil {
		x.waiting = append(x.waiting, t)
	}
}

func (x *interleaving) pick(from *[]*FlushTask) *FlushTask {
	i := 0
	if x.r.IntN(4) == 0 {
		i = x.r.IntN(len(*from))
	}
	t := (*from)[i]
	*from = slices.Delete(*from, i, i+1)
	return t
}

// advance runs one task or reports one. Flushes are slow, so that commits overtake them.
func (x *interleaving) advance() error {
	if len(x.ran) > 0 && (len(x.waiting) == 0 || x.r.IntN(3) > 0) {
		err := x.l.Flushed(x.pick(&x.ran), nil)
		x.flushed = x.l.flushed
		return err
	}
	if len(x.waiting) == 0 {
		return nil
	}
	t := x.pick(&x.waiting)
	if !t.IsCommit() && x.r.IntN(6) > 0 {
		x.take(t)
		return nil
	}
	x.ran = append(x.ran, t)
	return x.carryOut(t, x.r.IntN(6) > 0)
}

func (x *interleaving) step() (err error) {
	switch n := x.r.IntN(50); {
	case n < 12:
		err = x.appendTurn(20 + x.r.IntN(900))
	case n < 16:
		err = x.drainStep()
	case n == 16:
		err = x.truncateStep(1 + x.r.IntN(3))()
	case n == 17:
		err = x.startStep(2 * x.r.IntN(int(x.l.FlushedOffset()-x.l.StartOffset())/2+1))()
	case n == 18:
		err = x.checkpointStep()
	case n == 19 && x.l.EndOffset()-x.l.StartOffset() >= 4:
		err = x.abortStep()
	case n == 20 && x.l.Maintain():
		x.take(x.l.FlushTask())
	default:
		err = x.advance()
	}
	x.take(x.l.CommitTask())
	if !x.l.Committing() && x.l.flushed < x.l.end {
		x.take(x.l.RecordsTask())
	}
	return err
}

func TestInterleavedCommitsSurvivePowerLoss(t *testing.T) {
	pipelined := 0
	for seed := range uint64(80 / stride) {
		script := func(w *crashWorld) error {
			x := &interleaving{crashWorld: w, r: rand.New(rand.NewPCG(seed, 1))}
			for range 200 {
				if err := x.step(); err != nil {
					return err
				}
				if slices.ContainsFunc(x.ran, func(t *FlushTask) bool { return t.pipelined && t.journaled }) {
					pipelined++
				}
			}
			return nil
		}
		whole, err := runScript(t, 0, 200, script)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		r := rand.New(rand.NewPCG(seed, 2))
		for range 6 {
			stop := 1 + r.IntN(whole.fs.ops+2)
			w, err := runScript(t, stop, 200, script)
			if err != nil && !errors.Is(err, errStopped) {
				t.Fatalf("seed %d, stopped at %d: %v", seed, stop, err)
			}
			if w.l != nil {
				checkSeed(t, seed, w, stop)
			}
		}
	}
	if pipelined == 0 {
		t.Error("the journal took no pipelined commit")
	}
}

func checkSeed(t *testing.T, seed uint64, w *crashWorld, stop int) {
	defer func() {
		if t.Failed() {
			t.Logf("seed %d", seed)
		}
	}()
	for _, variant := range []int{0, 2, 5} {
		checkCrash(t, w, stop, variant, 200)
	}
}

// commit has the journal take what was appended.
func (x *journaled) commit() {
	x.t.Helper()
	task := x.l.CommitTask()
	if task == nil || !x.j.Fits(1, task.JournalBytes()) {
		x.t.Fatal("no commit, or no room for it")
	}
	noError(x.t, x.j.Write([]*FlushTask{task}))
	if !task.Journaled() {
		x.t.Fatal("the journal left the commit out")
	}
	noError(x.t, x.l.Flushed(task, nil))
}

func TestCommitWaitsForNeitherRollNorDeletion(t *testing.T) {
	x := newJournaled(t, 64<<10)
	x.fs.takeTrace()
	x.mustAppend(1900, 1900, 1900)
	x.commit()
	noError(t, x.l.AdvanceStart(x.l.active.base))
	if !x.l.Maintain() || !x.l.FlushTask().Housekeeping() { // it never ends
		t.Fatal("no deletion is in flight")
	}
	x.mustAppend(1900, 1900)
	x.commit()
	if x.l.FlushedOffset() != x.l.EndOffset() {
		t.Errorf("flushed %d of %d", x.l.FlushedOffset(), x.l.EndOffset())
	}
	for op := range strings.Lines(x.fs.takeTrace()) {
		if strings.HasPrefix(op, "sync") && !strings.Contains(op, "flush-journal") {
			t.Errorf("a commit waited for: %s", op)
		}
	}
	x.crash()
	x.check()
}

func TestFailedSyncFailsEveryTaskOfTheSegment(t *testing.T) {
	for name, run := range map[string]func(*journaled, *FlushTask) error{
		"sync":   func(_ *journaled, c *FlushTask) error { return c.Run() },
		"syncfs": func(x *journaled, c *FlushTask) error { return RunTogether(x.fs, []*FlushTask{c}) },
	} {
		x := newJournaled(t, 64<<10)
		x.mustAppend(100)
		flushed, commit, flush := x.l.FlushedOffset(), x.l.CommitTask(), x.l.FlushTask()
		x.fs.fail = func(op, _ string) (int, error) {
			if op == "sync" {
				return 0, syscall.EIO
			}
			return 0, nil
		}
		first := flush.Run()
		x.fs.fail = nil // the kernel reports it once
		second := x.l.Flushed(commit, run(x, commit))
		if !errors.Is(first, syscall.EIO) || !errors.Is(second, syscall.EIO) || x.l.FlushedOffset() != flushed {
			t.Errorf("%s: %v, then %v; flushed offset %d, want %d", name, first, second, x.l.FlushedOffset(), flushed)
		}
	}
}

func TestJournalGrowsOnlyUnderLoadAndUpToItsLimit(t *testing.T) {
	for _, c := range []struct{ initial, want int64 }{
		{4 * journalPage, 4 * journalPage * journalGrowth},
		{32 * journalPage, 32 * journalPage}, // one frame during a drain is no load for this size
	} {
		t.Run(fmt.Sprint(c.initial), func(t *testing.T) {
			x := newJournaled(t, c.initial)
			for range 300 {
				x.mustAppend(1000)
				x.commit()
				if x.j.Drainable() {
					x.drain()
				}
			}
			for _, name := range journalNames {
				if e, err := x.fs.Stat(name); err != nil || e.Size != c.want {
					t.Errorf("%s has %d bytes, want %d: %v", name, e.Size, c.want, err)
				}
			}
			x.crash()
			x.check()
		})
	}
}

// writebackFile records the ranges that it is asked to write back.
type writebackFile struct {
	env.File
	ranges [][2]int64
	err    error
}

func (f *writebackFile) Writeback(off, length int64, _ bool) error {
	f.ranges = append(f.ranges, [2]int64{off, off + length})
	return f.err
}

func TestWriteBehindBoundsDirtyBytesAndKeepsErrors(t *testing.T) {
	for _, failure := range []error{nil, env.ErrUnsupported, syscall.EIO} {
		x := newJournaled(t, 4<<20)
		x.l.config.SegmentBytes = 1 << 30
		f := &writebackFile{File: x.l.active.file.f, err: failure}
		x.l.active.file.f = f
		synced := x.l.Size()
		for x.l.Size() < 2*writebackStep {
			x.mustAppend(30_000)
			tasks := []*FlushTask{x.l.CommitTask()}
			noError(t, x.j.Write(tasks))
			if work := WriteBehind(tasks); work != nil {
				work()
			}
			noError(t, x.l.Flushed(tasks[0], nil))
		}
		want, wantErr := [][2]int64{{synced, writebackStep}, {writebackStep, 2 * writebackStep}}, error(nil)
		if errors.Is(failure, syscall.EIO) {
			want, wantErr = want[:1], failure
		}
		if !slices.Equal(f.ranges, want) {
			t.Errorf("%v: wrote back %v, want %v", failure, f.ranges, want)
		}
		if err := x.l.FlushTask().Run(); !errors.Is(err, wantErr) {
			t.Errorf("%v: the next flush returned %v", failure, err)
		}
	}
}

func TestALargeCommitIsWrittenInStepsAndReportsTheirErrors(t *testing.T) {
	for _, failure := range []error{nil, syscall.EIO} {
		x := newJournaled(t, 4<<20)
		x.l.config.SegmentBytes = 1 << 30
		f := &writebackFile{File: x.l.active.file.f, err: failure}
		x.l.active.file.f = f
		flushed := x.l.FlushedOffset()
		for x.l.Size() < 2*writebackHurried {
			x.mustAppend(500_000)
		}
		task := x.l.CommitTask()
		if err := x.l.Flushed(task, task.Run()); !errors.Is(err, failure) {
			t.Fatalf("the commit returned %v, want %v", err, failure)
		}
		if failure != nil && x.l.FlushedOffset() != flushed {
			t.Error("a failed step counts as durable")
		}
		if failure == nil && (len(f.ranges) != 3 || f.ranges[1] != [2]int64{writebackHurried, 2 * writebackHurried}) {
			t.Errorf("wrote back %v", f.ranges)
		}
	}
}
