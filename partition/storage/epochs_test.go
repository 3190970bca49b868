package storage

import (
	"errors"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

func TestEpochsSurviveRestarts(t *testing.T) {
	x := newFixture(t)
	for i := range 8 {
		x.epoch = int32(2 * i)
		x.l.AssignEpoch(x.epoch, x.l.EndOffset())
		x.mustAppend(600, 300)
		if i == 4 {
			x.flush()
		}
	}
	want := slices.Clone(x.l.Epochs().All())
	x.reopen(x.options())
	if !slices.Equal(x.l.Epochs().All(), want) {
		t.Fatalf("%v, want %v", x.l.Epochs(), want)
	}
	if epoch, end := x.l.EpochEnd(5); epoch != 4 || end != want[3].StartOffset {
		t.Fatalf("epoch 5 ends as %d, %d", epoch, end)
	}
	x.flush()
	if e, err := format.ParseEpochs(x.fs.powerLoss(keepNone, 64).node(testDir + "/" + epochsName).data); err != nil || !slices.Equal(e.All(), want) {
		t.Fatalf("%v, %v", e, err)
	}
}

// An index of many entries is searched, not read; a reader behind its last entry does not open it.
func TestLongTransactionIndexIsSearched(t *testing.T) {
	x := newFixture(t)
	var want []format.AbortedTxn
	const n = 3*abortedChunk + 7
	for i := range int64(n) {
		x.mustAppend(1)
		x.mustAppend(1)
		last := x.l.EndOffset() - 1
		want = append(want, format.AbortedTxn{ProducerID: i, FirstOffset: last - 1, LastOffset: last, LastStableOffset: min(last+1, 5)})
	}
	long := format.AbortedTxn{ProducerID: n, FirstOffset: 5, LastOffset: x.l.EndOffset(), LastStableOffset: x.l.EndOffset() + 1}
	x.mustAppend(1)
	want = append(want, long)
	if err := x.l.AppendAborted(want...); err != nil {
		t.Fatal(err)
	}
	for _, s := range x.l.all() {
		s.lastAborted.Store(0) // as after a start
	}
	end := x.l.EndOffset()
	for _, r := range [][2]int64{{0, end}, {0, 1}, {end - 3, end}, {end - 1, end}, {701, 750}, {2 * abortedChunk, 2*abortedChunk + 1}} {
		var expected []format.AbortedTxn
		for _, a := range want {
			if a.LastOffset >= r[0] && a.FirstOffset < r[1] {
				expected = append(expected, a)
			}
		}
		if got, err := x.l.View().Aborted(r[0], r[1]); err != nil || !slices.Equal(got, expected) {
			t.Errorf("[%d, %d): %d transactions, want %d, %v", r[0], r[1], len(got), len(expected), err)
		}
	}
	x.mustAppend(1)
	v := x.l.View()
	if err := x.fs.Remove(x.l.segmentAt(end - 1).path(txnIndexSuffix)); err != nil {
		t.Fatal(err)
	}
	if got, err := v.Aborted(end, end+1); err != nil || len(got) != 0 {
		t.Errorf("behind the last entry: %v, %v", got, err)
	}
	if _, err := v.Aborted(long.LastOffset, end); err == nil {
		t.Error("the index is gone, and nobody noticed")
	}
}

func TestAbortedTransactions(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 9))
	x := newFixture(t)
	var want []format.AbortedTxn
	for i := range 60 {
		x.mustAppend(200 + r.IntN(300))
		if i%3 == 2 {
			last := x.l.EndOffset() - 1
			a := format.AbortedTxn{ProducerID: int64(i), FirstOffset: last - 1 - r.Int64N(4), LastOffset: last, LastStableOffset: last + 1}
			want = append(want, a)
			if err := x.l.AppendAborted(a); err != nil {
				t.Fatal(err)
			}
		}
		if i%10 == 0 {
			x.flush()
		}
	}
	check := func() {
		t.Helper()
		v := x.l.View()
		for range 100 {
			from := r.Int64N(x.l.EndOffset())
			upTo := from + r.Int64N(x.l.EndOffset()-from+1)
			var expected []format.AbortedTxn
			for _, a := range want {
				if a.LastOffset >= from && a.FirstOffset < upTo {
					expected = append(expected, a)
				}
			}
			got, err := v.Aborted(from, upTo)
			if err != nil || !slices.Equal(got, expected) {
				t.Fatalf("[%d, %d): %v, want %v, %v", from, upTo, got, expected, err)
			}
		}
	}
	check()
	if err := x.l.AppendAborted(want...); err != nil { // as replay would
		t.Fatal(err)
	}
	check()
	x.flush()
	o := x.options()
	x.mustAppend(100)
	last := x.l.EndOffset() - 1
	lost := format.AbortedTxn{ProducerID: 1, FirstOffset: last - 1, LastOffset: last, LastStableOffset: last}
	if err := x.l.AppendAborted(lost); err != nil {
		t.Fatal(err)
	}
	rec := x.reopen(o)
	if rec.AbortedFrom != last-1 {
		t.Fatalf("%+v, want aborted from %d", rec, last-1)
	}
	check()
	// A damaged index is rebuilt by whoever can replay.
	damaged := x.l.rolled[3]
	x.fs.node(damaged.path(txnIndexSuffix)).data[1] = 9
	rec = x.reopen(o)
	if rec.AbortedFrom != damaged.base {
		t.Fatalf("%+v, want aborted from %d", rec, damaged.base)
	}
	if err := x.l.RebuildAborted(rec.AbortedFrom, slices.DeleteFunc(slices.Clone(want), func(a format.AbortedTxn) bool { return a.LastOffset < rec.AbortedFrom })); err != nil {
		t.Fatal(err)
	}
	check()
}

// A replica leads and gets no record; the next leader has more of the epoch before. These were noted as of the empty epoch, and the next start took what
// followed them for remains of a truncation, and cut it off though it was acknowledged.
func TestAnEmptyEpochGivesWayToRecordsOfTheOneBefore(t *testing.T) {
	x := newFixture(t)
	x.epoch = 4
	x.mustAppend(100)
	x.l.AssignEpoch(5, x.l.EndOffset())
	x.mustAppend(100)
	x.flush()
	o := x.options()
	x.mustAppend(100)
	x.flush()
	x.reopen(o)
	x.check()
	if epoch, end := x.l.EpochEnd(4); epoch != 4 || end != x.l.EndOffset() {
		t.Errorf("epoch 4 ends as %d at %d, the log at %d", epoch, end, x.l.EndOffset())
	}
}

// No CRC covers the leader epoch of a batch.
func TestARottenEpochIsNeitherServedNorCopied(t *testing.T) {
	x := newFixture(t)
	x.epoch = 4
	x.mustAppend(100, 100)
	x.flush()
	record.Batch(x.last().data).SetLeaderEpoch(68)
	v := x.l.View()
	span, err := v.Locate(0, v.EndOffset(), 1000)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.Copy(span, make([]byte, span.Len)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("copied: %v", err)
	}
	span.Release()
	x.reopen(x.options())
	if _, err := x.l.View().Locate(0, v.EndOffset(), 1000); !errors.Is(err, ErrCorrupt) {
		t.Errorf("served after a start: %v", err)
	}
}

// A cut that a full disk refused had taken the epochs and left the records: the follower then seemed to agree with its leader.
func TestARefusedCutLeavesTheEpochs(t *testing.T) {
	x := newFixture(t)
	for x.epoch = 1; x.epoch <= 2; x.epoch++ {
		x.mustAppend(100)
	}
	x.flush()
	x.l.Position()
	x.fs.fail = func(op, _ string) (int, error) {
		if op == "create" {
			return 0, syscall.ENOSPC
		}
		return 0, nil
	}
	if err := x.l.TruncateTo(2); !errors.Is(err, ErrRefused) || x.l.EndOffset() != 4 || x.l.Epochs().At(3) != 2 {
		t.Errorf("%v; the log ends at %d with epochs %v", err, x.l.EndOffset(), x.l.Epochs())
	}
}

// Recovery reads nothing below a cut, so the epochs there must be in their file by then.
func TestEpochsBelowACutSurviveACrash(t *testing.T) {
	x := newJournaled(t, 64<<10)
	x.epoch = 7
	for range 4 {
		x.mustAppend(100)
		x.write()
	}
	if err := x.l.TruncateTo(6); err != nil {
		t.Fatal(err)
	}
	if x.crash(); x.l.Epochs().At(5) != 7 {
		t.Errorf("%v", x.l.Epochs())
	}
}
