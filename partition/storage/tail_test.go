package storage

import (
	"bytes"
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/tail"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// countedFS counts the bytes of both kinds of writes to segments, and can fail them.
type countedFS struct {
	env.FS
	direct, buffered    int64
	refusal, directOnly error
}

type countedFile struct {
	env.File
	of *countedFS
}

func (c *countedFS) Create(name string) (env.File, error) {
	f, err := c.FS.Create(name)
	return countedFile{f, c}, err
}

func (c *countedFS) Open(name string, write bool) (env.File, error) {
	f, err := c.FS.Open(name, write)
	return countedFile{f, c}, err
}

func (f countedFile) WritevAt(bufs [][]byte, off int64) (int64, error) {
	return f.count(bufs, off, &f.of.buffered)
}

func (f countedFile) WriteDirect(bufs [][]byte, off int64) (int64, error) {
	if f.of.directOnly != nil {
		return 0, f.of.directOnly
	}
	return f.count(bufs, off, &f.of.direct)
}

func (f countedFile) count(bufs [][]byte, off int64, total *int64) (int64, error) {
	if f.of.refusal != nil {
		return 0, &fs.PathError{Op: "pwritev", Err: f.of.refusal}
	}
	n, err := f.File.WritevAt(bufs, off)
	*total += n
	return n, err
}

// tailed is a fixture whose log has a tail, in the direct mode.
type tailed struct {
	*fixture
	disk   *countedFS
	tails  *Tails
	memory *tail.Pool
}

func newTailed(t *testing.T) *tailed {
	files := newMemFS()
	disk := &countedFS{FS: files}
	x := newTailedOn(t, disk)
	x.fs, x.disk = files, disk
	return x
}

func newTailedOn(t *testing.T, files env.FS) *tailed {
	o := testOptions(files)
	o.Config.SegmentBytes, o.Config.Durability = 4<<20, protocol.DurabilityDisk
	l, err := Create(o)
	mustSucceed(t, err)
	pages, _ := files.(env.HugePages)
	x := &tailed{fixture: &fixture{t: t, l: l, ts: 1_600_000_000_000}, memory: tail.NewPool(1<<20, pages)}
	x.tails = NewTails(TailsConfig{FS: files, Account: x.memory.Account(1), Adaptive: true})
	x.tails.SetDirect(true)
	l.UseTail(x.tails, nil)
	return x
}

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// checkFiles requires that the segment files are exactly the batches, without padding.
func (x *tailed) checkFiles() {
	x.t.Helper()
	var found []byte
	for _, s := range x.l.all() {
		b, err := ReadFile(x.l.files.fs, s.path(logSuffix))
		mustSucceed(x.t, err)
		found = append(found, b...)
	}
	if want := slices.Concat(x.model...); !bytes.Equal(found, want) {
		x.t.Errorf("the files have %d bytes, which are not the %d of the batches", len(found), len(want))
	}
}

func TestTailServesReadersBeforeAnyFileExists(t *testing.T) {
	x := newTailed(t)
	x.mustAppend(100, 50_000)
	mustSucceed(t, x.l.Roll())
	x.mustAppend(100)
	aborted := format.AbortedTxn{ProducerID: 7, FirstOffset: 2, LastOffset: 5, LastStableOffset: 6}
	mustSucceed(t, x.l.AppendAborted(aborted))
	v := x.l.View()
	if !bytes.Equal(slices.Concat(readLog(t, v, 1<<20)...), slices.Concat(x.model...)) {
		t.Error("a reader got other batches than were appended")
	}
	if got, err := v.Aborted(0, 6); err != nil || !slices.Equal(got, []format.AbortedTxn{aborted}) {
		t.Errorf("aborted transactions: %v, %v", got, err)
	}
	if got, _ := v.CopyCached(4, 1<<20); !bytes.Equal(got, x.model[2]) {
		t.Error("a follower is not served from memory")
	}
	mustSucceed(t, v.CheckActive())
	if files, _ := x.fs.ReadDir(testDir); len(files) > 0 || x.l.WrittenOffset() != 0 {
		t.Errorf("written up to %d, with the files %v", x.l.WrittenOffset(), files)
	}
	mustSucceed(t, x.l.Close(true))
	x.checkFiles()
}

func TestOnlyWholeBlocksAreWrittenDirectly(t *testing.T) {
	x := newTailed(t)
	for range 3 {
		x.mustAppend(100_000)
		x.l.Tail().Spill()
	}
	blocks := tail.RoundDown(x.l.Size())
	if x.disk.direct != blocks || x.disk.buffered != 0 {
		t.Errorf("spills of %d bytes: %+v", x.l.Size(), x.disk)
	}
	x.flush()
	if x.disk.direct != blocks || x.disk.buffered != x.l.Size()-blocks {
		t.Errorf("a flush of %d bytes: %+v", x.l.Size(), x.disk)
	}
	x.checkFiles()
}

func TestRejectedDirectWriteFallsBackAndIsReported(t *testing.T) {
	x := newTailed(t)
	x.disk.directOnly = env.ErrUnsupported
	x.mustAppend(100_000)
	x.flush()
	x.checkFiles()
	if x.tails.Unsupported() == nil {
		t.Error("the directory does not know")
	}
}

func TestLaggingConsumerKeepsItsLogInThePageCache(t *testing.T) {
	x := newTailed(t)
	writesDirectly := func() bool {
		before := x.disk.direct
		x.mustAppend(600_000)
		x.flush()
		return x.disk.direct > before
	}
	consume := func(offset int64) {
		span, err := x.l.View().LocateRecords(offset, x.l.EndOffset(), 1)
		mustSucceed(t, err)
		span.Release()
	}
	consume(0)
	writesDirectly()
	consume(0)
	if !writesDirectly() {
		t.Error("a consumer of the tail ends direct writes")
	}
	consume(0)
	if writesDirectly() {
		t.Error("a consumer behind the tail has to read everything from the disk")
	}
	for range readerSweeps {
		x.tails.Sweep()
	}
	if !writesDirectly() {
		t.Error("direct writes do not resume")
	}
	x.checkFiles()
}

func TestWrittenBytesStayInMemoryOnlyForReaders(t *testing.T) {
	x := newTailed(t)
	for _, read := range []bool{false, true} {
		offset := x.l.EndOffset()
		x.mustAppend(600_000)
		x.flush()
		if got, _ := x.l.View().CopyCached(offset, 1<<20); (got != nil) != read {
			t.Errorf("with an earlier reader: %v; in memory: %v", read, got != nil)
		}
	}
}

func TestIdleLogHoldsNoMemory(t *testing.T) {
	x := newTailed(t)
	x.mustAppend(100)
	if idle, _ := x.tails.Sweep(); len(idle) > 0 {
		t.Fatal("a log is idle right after an append")
	}
	idle, _ := x.tails.Sweep()
	for _, tail := range idle {
		tail.Rest()
	}
	x.checkFiles()
	if _, more := x.tails.Sweep(); more || x.memory.Held() > 0 {
		t.Errorf("%d bytes are held; more sweeps: %v", x.memory.Held(), more)
	}
}

func TestSpanOfATailOutlivesItsLog(t *testing.T) {
	x := newTailed(t)
	x.mustAppend(100_000)
	span, err := x.l.View().Locate(0, 2, 1)
	mustSucceed(t, err)
	mustSucceed(t, x.l.Delete())
	got := make([]byte, span.Len)
	if _, err := span.File().ReadAt(got, span.Pos); err != nil || !bytes.Equal(got, x.model[0]) {
		t.Errorf("other bytes, or %v", err)
	}
	span.Release()
	if x.memory.Held() > 0 || x.l.files.Open() > 0 {
		t.Errorf("%d bytes and %d files are held", x.memory.Held(), x.l.files.Open())
	}
}

func TestRetentionFreesADiskThatRefusesTheTail(t *testing.T) {
	x := newTailed(t)
	x.mustAppend(100)
	x.flush()
	x.mustAppend(100)
	mustSucceed(t, x.l.Roll())
	x.mustAppend(100)
	x.disk.refusal = syscall.ENOSPC
	if err := x.l.WriteTail(); !errors.Is(err, ErrRefused) || !errors.Is(x.append(100), ErrRefused) {
		t.Fatalf("the write or the next append was not refused: %v", err)
	}
	mustSucceed(t, x.l.AdvanceStart(4))
	task := x.l.TrimTask()
	mustSucceed(t, x.l.Flushed(task, task.Run()))
	if _, err := x.fs.Stat(testDir + "/" + offsetName(0, logSuffix)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the first segment is still there: %v", err)
	}
	x.disk.refusal, x.model = nil, x.model[2:]
	x.flush()
	x.mustAppend(100)
	x.flush()
	x.checkFiles()
}

func TestLogMovesOffADiskThatRefusesTheTail(t *testing.T) {
	x, target := newTailed(t), newMemFS()
	x.mustAppend(100)
	x.flush()
	future := NewFuture(target, x.l.tp)
	_, err := future.Extend(x.l.View(), 1<<20)
	mustSucceed(t, err)
	x.mustAppend(100)
	mustSucceed(t, x.l.Roll())
	x.mustAppend(100)
	x.disk.refusal = syscall.ENOSPC
	if x.l.Close(true) == nil {
		t.Fatal("the log closed cleanly without its tail")
	}
	mustSucceed(t, future.Complete(x.l))
	mustSucceed(t, future.TakeOver(x.l))
	x.reopen(testOptions(target))
	x.checkFiles()
}

func TestFailedBackgroundWriteTakesTheLogOffline(t *testing.T) {
	x := newTailed(t)
	var heard error
	x.l.tail.failed = func(err error) { heard = err }
	x.mustAppend(100)
	x.disk.refusal = syscall.EIO
	x.l.Tail().Spill()
	x.disk.refusal = nil
	if !errors.Is(heard, syscall.EIO) || !errors.Is(x.l.ReleaseTail(), syscall.EIO) || x.memory.Held() > 0 {
		t.Errorf("the actor heard %v, and %d bytes are held", heard, x.memory.Held())
	}
	if err := x.append(100); !errors.Is(err, ErrOffline) {
		t.Errorf("the next append: %v", err)
	}
}

// On a real file system, direct and buffered writes alternate on one file while readers fill the page cache with it.
func TestReadersSeeIntactBatchesBesideRealWrites(t *testing.T) {
	files, err := osenv.New().OpenFS(t.TempDir())
	mustSucceed(t, err)
	x := newTailedOn(t, files)
	x.mustAppend(100)
	var latest atomic.Pointer[View]
	latest.Store(x.l.View())
	var others sync.WaitGroup
	for reader := range int64(3) {
		others.Go(func() {
			for v := latest.Load(); v != nil && !t.Failed(); v = latest.Load() {
				span, err := v.Locate(max(0, v.EndOffset()-2-60*reader), v.EndOffset(), 2<<20)
				intact, copyErr := v.Copy(span, make([]byte, span.Len))
				span.Release()
				if err != nil || len(intact) != span.Len {
					t.Errorf("%d of %d bytes are intact: %v, %v", len(intact), span.Len, err, copyErr)
				}
				v.tail.Spill()
			}
		})
	}
	defer others.Wait()
	defer latest.Store(nil)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 300 {
		x.mustAppend(random.IntN(1 << (10 + random.IntN(9))))
		latest.Store(x.l.View())
		if i%20 == 19 {
			x.flush()
		}
	}
	x.checkFiles()
	if direct, ok := files.(env.DirectFS); ok && direct.SupportsDirect() {
		mustSucceed(t, x.tails.Unsupported())
	}
}
