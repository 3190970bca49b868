package storage

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/record"
)

var storeTime = time.UnixMilli(1_800_000_000_000)

// appendOld appends a segment of records with a timestamp, at a time. A copy says when its leader stored them.
func (x *fixture) appendOld(timestamp int64, at, copyOf time.Time) {
	x.t.Helper()
	x.fs.setClock(at.UnixMilli())
	b := batch(x.t, x.l.EndOffset(), 2, x.epoch, timestamp, 1700)
	if err := x.l.AppendCopies([]record.Batch{b}, copyOf); err != nil {
		x.t.Fatal(err)
	}
	x.flush()
}

func (x *fixture) expectStart(now time.Time, want int64) {
	x.t.Helper()
	c := testConfig()
	c.RetentionTime = time.Hour
	x.l.Reconfigure(c)
	if _, err := x.l.Retain(now, x.l.EndOffset()); err != nil || x.l.StartOffset() != want {
		x.t.Fatalf("after %v the log starts at %d, want %d; %v", now.Sub(storeTime), x.l.StartOffset(), want, err)
	}
}

func TestRetentionCountsFromWhenRecordsWereStored(t *testing.T) {
	for name, timestamp := range map[string]int64{
		"a backfill": storeTime.AddDate(-1, 0, 0).UnixMilli(), "seconds": storeTime.Unix(), "zero": 1,
	} {
		t.Run(name, func(t *testing.T) {
			x := newFixture(t)
			x.appendOld(timestamp, storeTime, time.Time{})
			x.appendOld(timestamp, storeTime.Add(30*time.Minute), time.Time{})
			x.expectStart(storeTime.Add(59*time.Minute), 0)
			x.reopen(x.options())
			x.expectStart(storeTime.Add(59*time.Minute), 0)
			x.expectStart(storeTime.Add(61*time.Minute), 2)
			x.expectStart(storeTime.Add(91*time.Minute), 4)
		})
	}
}

func TestACopyDoesNotRestartRetention(t *testing.T) {
	x := newFixture(t)
	copied := storeTime.Add(50 * time.Minute)
	x.appendOld(1, copied, storeTime)
	x.appendOld(1, copied, time.Time{})
	x.reopen(x.options())
	x.expectStart(storeTime.Add(59*time.Minute), 0)
	x.expectStart(storeTime.Add(61*time.Minute), 2)
}

func TestAFutureTimestampStillDelaysRetention(t *testing.T) {
	x := newFixture(t)
	x.appendOld(storeTime.Add(time.Hour).UnixMilli(), storeTime, time.Time{})
	x.expectStart(storeTime.Add(119*time.Minute), 0)
	x.expectStart(storeTime.Add(121*time.Minute), 2)
}
