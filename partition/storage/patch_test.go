package storage

import (
	"errors"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// closedReplica has segments at 0, 8 and 16, of four batches each. The leader epoch rises with every third batch.
func closedReplica(t *testing.T, epoch int32) (*fixture, Options) {
	x := newFixture(t)
	for x.epoch = epoch; x.epoch < epoch+4; x.epoch++ {
		x.mustAppend(400, 400, 400)
	}
	noError(t, x.l.AppendAborted(format.AbortedTxn{ProducerID: 1, FirstOffset: 8, LastOffset: 11}))
	noError(t, x.l.TxnIndexCheckpoint()())
	noError(t, x.l.Close(true))
	noError(t, x.fs.SyncAll())
	o := x.options()
	o.Clean, o.Replicas = true, 3
	return x, o
}

// fileFault changes a file of the log, or deletes it if change is nil.
type fileFault struct {
	name   string
	change func([]byte) []byte
}

func (f fileFault) apply(x *fixture) {
	b, err := ReadFile(x.fs, testDir+"/"+f.name)
	noError(x.t, errors.Join(err, x.fs.Remove(testDir+"/"+f.name), x.fs.SyncDir(testDir)))
	if f.change != nil {
		noError(x.t, ReplaceFile(x.fs, testDir, f.name, f.change(b)))
	}
}

// flipIn flips a bit of the n-th batch of a segment of closedReplica.
func flipIn(n, at int) func([]byte) []byte {
	return func(b []byte) []byte { b[n*len(b)/4+at] ^= 0x20; return b }
}

func segmentFaults() map[string]fileFault {
	first, middle, last := offsetName(0, logSuffix), offsetName(8, logSuffix), offsetName(16, logSuffix)
	half := func(b []byte) []byte { return b[:len(b)/2] }
	return map[string]fileFault{
		"no first": {first, nil}, "no middle": {middle, nil}, "no last": {last, nil},
		"short middle": {middle, half}, "short last": {last, half},
		"empty": {middle, func([]byte) []byte { return nil }},
		"torn":  {middle, func(b []byte) []byte { return b[:700] }},
		"value": {middle, flipIn(1, 100)}, "offset": {middle, flipIn(1, 7)},
		"length": {middle, flipIn(1, 11)}, "epoch": {middle, flipIn(3, 15)}, "last offset": {last, flipIn(3, 7)},
	}
}

// openAndScrub returns the first corruption that either finds.
func openAndScrub(o Options) (found error) {
	o.Damaged = func(err error) { found = err }
	l, _, err := Open(o)
	if err != nil {
		return err
	}
	for s, done := l.View().Scrubber(), false; !done; {
		_, done = s.Step(600)
	}
	return found
}

func fetchPatch(t *testing.T, o Options, source *fixture) *Patch {
	t.Helper()
	cause := openAndScrub(o)
	if !errors.Is(cause, ErrCorrupt) {
		t.Fatalf("the fault was not detected: %v", cause)
	}
	p, err := NewPatch(o, cause)
	noError(t, err)
	for at := int64(-1); !p.Complete() && p.Next() > at; {
		at = p.Next()
		run, err := ReadIntact(source.fs, testDir, at, 600)
		noError(t, errors.Join(err, p.Add(run, 0)))
	}
	return p
}

func TestPatchRestoresTheLogAfterACrashAtAnyPoint(t *testing.T) {
	source, _ := closedReplica(t, 0)
	faults := segmentFaults()
	faults["history"] = fileFault{epochsName, func([]byte) []byte { return []byte("0\n2\n0 0\n3 18\n") }}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			for ops, crashed := 1, true; crashed; ops++ {
				x, o := closedReplica(t, 0)
				fault.apply(x)
				p := fetchPatch(t, o, source)
				x.fs.stopAt = x.fs.ops + ops
				crashed = errors.Is(p.Install(), errStopped)
				x.fs = x.fs.powerLoss(keepSome(uint64(ops)), 512)
				o.FS, o.Files = x.fs, NewFiles(x.fs, 0)
				if crashed && openAndScrub(o) != nil {
					noError(t, fetchPatch(t, o, source).Install())
				}
				x.reopen(o)
				sameBatches(t, readLog(t, x.l.View(), 1000), x.model)
			}
		})
	}
}

func TestPatchTakesOnlyIntactBatchesOfTheSameHistory(t *testing.T) {
	for _, c := range []struct {
		epoch   int32
		corrupt int
		want    bool
	}{{0, 0, true}, {0, 1, false}, {7, 3, false}} {
		source, _ := closedReplica(t, c.epoch)
		fileFault{offsetName(8, logSuffix), flipIn(c.corrupt, 11)}.apply(source)
		x, o := closedReplica(t, 0)
		segmentFaults()["value"].apply(x)
		if fetchPatch(t, o, source).Complete() != c.want {
			t.Errorf("%+v: the opposite", c)
		}
	}
}

func TestIntactBatchesBeyondTheCheckpointAreKeptOrSetAside(t *testing.T) {
	x, o := closedReplica(t, 0)
	fileFault{offsetName(16, logSuffix), flipIn(1, 11)}.apply(x)
	o.Checkpoint, o.KeepTail = nil, true
	if err := openAndScrub(o); !errors.Is(err, ErrTail) {
		t.Fatalf("got %v, want ErrTail", err)
	}
	o.KeepTail = false
	x.reopen(o)
	run, err := ReadIntact(x.fs, "set-aside/"+testDir+".1", 20, 2000)
	if err != nil || x.l.EndOffset() != 18 || !slices.Equal(record.Batch(run), slices.Concat(x.model[10:]...)) {
		t.Fatalf("log end %d, %d bytes set aside: %v", x.l.EndOffset(), len(run), err)
	}
}

func TestAcceptedLossCostsOnlyTheReportedOffsets(t *testing.T) {
	for name, fault := range segmentFaults() {
		t.Run(name, func(t *testing.T) {
			x, o := closedReplica(t, 0)
			noError(t, WritePositions(x.fs, []format.PartitionPosition{{Partition: x.l.tp, Position: *o.Checkpoint}}))
			fault.apply(x)
			loss, err := FindLoss(x.fs, x.l.tp)
			noError(t, err)
			noError(t, errors.Join(loss.Accept(), openAndScrub(o)))
			x.reopen(o)
			h := loss.Holes[0]
			lost := func(b record.Batch) bool { return h.From <= b.BaseOffset() && b.BaseOffset() < h.To }
			sameBatches(t, slices.DeleteFunc(readLog(t, x.l.View(), 1000), lost), slices.DeleteFunc(x.model, lost))
			if h.To-h.From > 8 || x.l.EndOffset() != 24 {
				t.Errorf("lost %+v, log end %d", h, x.l.EndOffset())
			}
		})
	}
}

func TestOpenDetectsAWrongTransactionIndex(t *testing.T) {
	for i, change := range []func([]byte) []byte{nil, func([]byte) []byte { return nil }, flipIn(0, 9)} {
		x, o := closedReplica(t, 0)
		before := x.reopen(o).AbortedFrom
		fileFault{offsetName(8, txnIndexSuffix), change}.apply(x)
		if after := x.reopen(o).AbortedFrom; before != 24 || after != 8 {
			t.Errorf("fault %d: replay from %d, and from %d without the fault", i, after, before)
		}
	}
}

func TestOpenDetectsAWrongStartAndAForeignLog(t *testing.T) {
	x, o := closedReplica(t, 0)
	o.StartOffset = 99
	x.reopen(o)
	if x.l.StartOffset() != 0 {
		t.Errorf("the log starts at %d", x.l.StartOffset())
	}
	noError(t, WritePartitionMetadata(x.fs, testDir, PartitionMetadata{Topic: [16]byte{9}, TopicName: "other"}))
	for _, o.Clean = range []bool{true, false} {
		if !errors.Is(openAndScrub(o), ErrCorrupt) {
			t.Errorf("clean=%v: the log of another topic opens", o.Clean)
		}
	}
}

func TestOpenDetectsAnotherPartitionWithEqualOffsetsAndSizes(t *testing.T) {
	_, o := closedReplica(t, 0)
	other := *o.Checkpoint
	other.MaxTimestamp++
	o.Checkpoint = &other
	for _, o.Clean = range []bool{true, false} {
		if _, _, err := Open(o); !errors.Is(err, ErrCorrupt) {
			t.Errorf("clean=%v: %v", o.Clean, err)
		}
	}
}

func TestScrubDetectsAnAbortThatIsNotIndexed(t *testing.T) {
	for _, indexed := range []bool{false, true} {
		x := newFixture(t)
		b := record.NewBuilder(record.Options{ProducerID: 7, Transactional: true})
		b.Append(1, nil, []byte("v"), nil)
		data, err := b.Build()
		marker := record.EndTxnMarker(7, 0, false, 0, 2)
		marker.SetBaseOffset(1)
		noError(t, errors.Join(err, x.l.Append([]record.Batch{data, marker})))
		if indexed {
			noError(t, x.l.AppendAborted(format.AbortedTxn{ProducerID: 7, LastOffset: 1, LastStableOffset: 2}))
		}
		x.flush()
		if err := openAndScrub(x.options()); errors.Is(err, ErrCorrupt) == indexed {
			t.Errorf("indexed=%v: %v", indexed, err)
		}
	}
}

// A sector that was never written can end inside a base offset, which no CRC covers.
func TestABatchWithAZeroedBaseOffsetIsNotKept(t *testing.T) {
	for _, inside := range []int{9, 11} { // bytes of the second batch in the sector
		for _, batches := range []int{2, 3} {
			x, size := newFixture(t), 800
			for len(batch(t, 0, 2, 0, x.ts, size)) < 2*sectorSize-inside {
				size++
			}
			x.mustAppend([]int{size, 100, 100}[:batches]...)
			noError(t, errors.Join(x.l.Close(true), x.fs.SyncAll()))
			if len(x.model[0]) != 2*sectorSize-inside {
				t.Fatalf("the first batch has %d bytes", len(x.model[0]))
			}
			tear := func(b []byte) []byte { clear(b[sectorSize : 2*sectorSize]); return b }
			fileFault{offsetName(0, logSuffix), tear}.apply(x)
			if run, err := ReadIntact(x.fs, testDir, 0, 2000); err != nil || len(run) > 0 {
				t.Errorf("%d bytes of %d batches: offset 0 reads as %d bytes: %v", inside, batches, len(run), err)
			}
			o := x.options()
			o.Checkpoint, o.Replicas = nil, 3
			n, err := takeInventory(o)
			noError(t, err)
			holes, err := n.holes(0, true)
			if err != nil || batches == 2 && holes != nil || batches == 3 && (len(holes) != 1 || holes[0].To != 4) {
				t.Errorf("%d bytes of %d batches: holes %+v: %v", inside, batches, holes, err)
			}
		}
	}
}
