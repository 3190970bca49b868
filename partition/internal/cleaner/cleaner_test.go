package cleaner

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/compaction"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

// The cleaner keeps to its bytes a second, and to its rest.
func TestCleanerIsThrottled(t *testing.T) {
	config := protocol.LogConfig{Compact: true, SegmentBytes: 300, IndexIntervalBytes: 4096}
	c := New(Options{Clock: osenv.New().Clock, Table: view.NewTable()}).New().(*cleaner)
	h := actortest.New(t, c)
	h.Deliver(actors.Started{})
	v := logOf(t, config).View()
	segments, _ := v.Segments(false)
	round, err := compaction.NewRound(compaction.Options{View: v, Plan: compaction.Plan{Upper: segments[1].Next}, Config: &config})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := round.Step(1 << 20); err != nil {
		t.Fatal(err)
	}
	read := round.Stats().Read
	for _, row := range []struct {
		limit float64
		took  time.Duration
		want  time.Duration
	}{{0, 30 * time.Millisecond, cleanerRest * 30 * time.Millisecond}, {float64(read), 30 * time.Millisecond, 970 * time.Millisecond}, {1, 0, time.Duration(read) * time.Second}} {
		c.job = &cleaning{config: CleanerConfig{BytesPerSecond: row.limit}, round: round}
		effects := h.Deliver(&stepped{took: row.took})
		if timer, ok := effects[0].(actortest.TimerSet); !ok || timer.After != row.want {
			t.Errorf("limit %v, took %v: %+v, want %v", row.limit, row.took, effects, row.want)
		}
	}
}

// logOf returns a log of six batches.
func logOf(t *testing.T, config protocol.LogConfig) *storage.Log {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fsys, err := osenv.New().OpenFS(t.TempDir())
	check(err)
	log, err := storage.Create(storage.Options{Dir: "log", Config: config, FS: fsys, Files: storage.NewFiles(fsys, 0)})
	check(err)
	t.Cleanup(func() { _ = log.Close(false) })
	for offset := range int64(6) {
		b := record.NewBuilder(record.Options{ProducerID: -1, Epoch: -1, BaseSequence: -1, BaseTimestamp: 1000})
		b.Append(1000, []byte("k"), make([]byte, 100), nil)
		batch, err := b.Build()
		check(err)
		batch.SetBaseOffset(offset)
		batch.SetLeaderEpoch(3)
		check(log.Append([]record.Batch{batch}))
	}
	return log
}
