package partition

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/flushing"
	"github.com/troupe-broker/troupe/partition/internal/tail"
	"github.com/troupe-broker/troupe/partition/storage"
)

// basin is a flusher with logs to flush.
type basin struct {
	*actortest.Harness
	t       *testing.T
	flusher *flusher
	faults  *faults
	fs      env.FS
	files   *storage.Files
	seen    []Flush
}

func newBasin(t *testing.T) *basin {
	fsys, err := osenv.New().OpenFS(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	b := &basin{t: t, faults: &faults{}}
	b.fs = faultFS{fsys, b.faults}
	b.files = storage.NewFiles(b.fs, 0)
	config := &HostConfig{Clock: osenv.New().Clock, OnFlush: func(f Flush) { b.seen = append(b.seen, f) }}
	memory := tail.NewPool(DefaultTailBytes, nil).Account(1)
	dir := &logDir{name: "data", fs: b.fs, meter: &DiskMeter{}}
	b.flusher = newFlusher(actors.PID{}, actors.Threads{}, config, dir, memory)
	b.Harness = actortest.New(t, b.flusher)
	return b
}

// dirty makes n logs that have something to flush and nothing to keep house of, and returns their flushes.
func (b *basin) dirty(n int) []any {
	b.t.Helper()
	var out []any
	for i := range n {
		tp := protocol.TopicPartition{Topic: tp0.Topic, Partition: int32(i)}
		log, err := storage.Create(storage.Options{
			Dir: storage.DirName(tp), Config: diskConfig(), FS: b.fs, Files: b.files, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			b.t.Fatal(err)
		}
		for range 2 {
			batch := batchOf(producing{})
			batch.SetBaseOffset(log.EndOffset())
			if err := log.Append([]record.Batch{batch}); err != nil {
				b.t.Fatal(err)
			}
			task := log.RecordsTask()
			if len(out) <= i && log.EndOffset() == 2 {
				out = append(out, &flush{task: task, from: actors.NewPID("test", fmt.Sprint(i))})
			} else if err := log.Flushed(task, task.Run()); err != nil {
				b.t.Fatal(err)
			}
		}
	}
	b.faults.syncs.Store(0)
	return out
}

func (b *basin) deliver(msgs []any) (effects []actortest.Effect) {
	for _, m := range msgs {
		effects = append(effects, b.Deliver(m)...)
	}
	return append(effects, b.EndTurn()...)
}

// run carries out everything offloaded and returns the results, by log.
func (b *basin) run() (results []*flushed) {
	for b.Offloads() > 0 {
		for _, m := range actortest.Messages(append(b.RunOffload(), b.EndTurn()...)) {
			results = append(results, m.(*flushed))
		}
	}
	return results
}

func TestFlushesOfFewLogs(t *testing.T) {
	b := newBasin(t)
	flushes := b.dirty(3)
	b.deliver(flushes)
	if results := b.run(); len(results) != 3 || b.faults.syncAlls.Load() != 0 || b.faults.syncs.Load() != 3 {
		t.Errorf("%d results, %d syncfs, %d fdatasync", len(results), b.faults.syncAlls.Load(), b.faults.syncs.Load())
	}
	if len(b.seen) != 3 || b.seen[0].Logs != 1 || b.seen[0].All {
		t.Errorf("observed %+v", b.seen)
	}
}

func TestFlushOfManyLogs(t *testing.T) {
	for _, tc := range []struct {
		err               error
		syncs, seen, lost int
	}{
		{nil, 0, 1, 0},
		{env.ErrUnsupported, flushing.SyncAllFrom, flushing.SyncAllFrom, 0},
		{errDiskBroken, 0, 1, flushing.SyncAllFrom},
		{storage.ErrRefused, 0, 1, flushing.SyncAllFrom},
	} {
		b := newBasin(t)
		b.faults.fail(&b.faults.syncAll, tc.err)
		b.deliver(b.dirty(flushing.SyncAllFrom))
		results, lost := b.run(), 0
		for _, r := range results {
			if r.err != nil {
				lost++
			}
		}
		if len(results) != flushing.SyncAllFrom || lost != tc.lost || b.faults.syncAlls.Load() != 1 || int(b.faults.syncs.Load()) != tc.syncs || len(b.seen) != tc.seen {
			t.Errorf("%v: %d results, %d failed, %d syncfs, %d fdatasync, observed %+v", tc.err, len(results), lost, b.faults.syncAlls.Load(), b.faults.syncs.Load(), b.seen)
		}
		if b.seen[0].Lost != (tc.err == errDiskBroken) {
			t.Errorf("%v: observed %+v", tc.err, b.seen)
		}
	}
}

func TestQuiescedWhenNoFlushOfTheActorIsLeft(t *testing.T) {
	b := newBasin(t)
	flushes := b.dirty(2)
	b.deliver(flushes)
	p := &hosted{}
	q := &quiesce{p: p, from: flushes[1].(*flush).from, replyTo: hostPID}
	actortest.Expect(t, b.Deliver(q))
	if got := actortest.Messages(b.RunOffload()); len(got) != 1 {
		t.Fatalf("after the other log's flush: %#v", got)
	}
	got := actortest.Messages(b.RunOffload())
	if len(got) != 2 || got[1].(*quiesced).p != p {
		t.Errorf("after its flush: %#v", got)
	}
}

// journaling gives the flusher a journal, and logs whose next flush it can take.
func (b *basin) journaling(n int, size int64) []any {
	b.t.Helper()
	found, err := storage.ReadJournal(b.fs, false)
	if err != nil {
		b.t.Fatal(err)
	}
	b.deliver([]any{&beginJournal{journal: storage.NewJournal(b.fs, size, found)}})
	b.RunOffload()
	if b.flusher.journal == nil {
		b.t.Fatal("no journal")
	}
	return b.dirty(n)
}

func TestSmallFlushesShareAFrame(t *testing.T) {
	b := newBasin(t)
	flushes := b.journaling(10, 0)
	b.deliver(flushes[:1])
	// What comes while a frame is written goes together into the next one.
	b.deliver(flushes[1:])
	if b.Offloads() != 1 {
		t.Fatalf("%d offloads", b.Offloads())
	}
	if results := b.run(); len(results) != len(flushes) || b.faults.syncs.Load() != 2 {
		t.Errorf("%d results, %d syncs", len(results), b.faults.syncs.Load())
	}
	if len(b.seen) != 2 || !b.seen[1].Journal || b.seen[1].Logs != 9 {
		t.Errorf("observed %+v", b.seen)
	}
}

// Without room in the journal, and when it has failed, flushes go to the files of the logs.
func TestFlushesPassAJournalThatCannotTakeThem(t *testing.T) {
	b := newBasin(t)
	flushes := b.journaling(3, 0)
	b.faults.fail(&b.faults.sync, errDiskBroken)
	b.deliver(flushes[:1])
	b.RunOffload()
	b.faults.fail(&b.faults.sync, nil)
	b.EndTurn()
	if results := b.run(); len(results) != 1 || results[0].err != nil {
		t.Fatalf("%+v", results)
	}
	b.deliver(flushes[1:])
	b.run()
	if len(b.seen) != 4 || !b.seen[0].Journal || b.seen[0].Err == nil || b.seen[0].Lost || b.seen[1].Journal || b.seen[2].Journal {
		t.Fatalf("observed %+v", b.seen)
	}

	b = newBasin(t)
	b.deliver(b.journaling(1, 4<<10)) // what says that a file is empty fills it
	b.deliver(b.dirty(0))
	if results := b.run(); len(results) != 1 {
		t.Fatalf("%d results", len(results))
	}
}

// A drain that fails takes the directory offline: what was acknowledged may be in the journal only.
func TestFailedDrainIsToldToTheHost(t *testing.T) {
	b := newBasin(t)
	b.journaling(1, 8<<10)
	b.flusher.host = hostPID
	lost := actortest.Take[*flusherLost](t, b.Deliver(&workEnded{Work: flushing.Work[*flush]{Way: flushing.Drain}, err: errDiskBroken}))
	if lost.err != errDiskBroken {
		t.Errorf("%+v", lost)
	}
	if len(b.seen) != 1 || !b.seen[0].Lost {
		t.Errorf("observed %+v", b.seen)
	}
	if b.flusher.journal.Fits(1, 10) {
		t.Error("the journal goes on")
	}
}

// A sync of a segment that fails leaves the journal as it is: a drain would sync the same file again, hear of no error, and free what is
// nowhere else. Found by the simulator: groups 94.
func TestFailedSyncKeepsTheJournal(t *testing.T) {
	b := newBasin(t)
	flushes := b.journaling(1, 0)
	b.flusher.plan.Add(flushes[0].(*flush))
	b.deliver([]any{&workEnded{Work: flushing.Work[*flush]{Way: flushing.Sync, Logs: []*flush{flushes[0].(*flush)}}, err: errDiskBroken}})
	if b.flusher.journal.Fits(1, 10) || b.flusher.journal.Drainable() {
		t.Error("the journal goes on")
	}
}
