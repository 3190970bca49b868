package partition

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/partition/internal/cleaner"
	"github.com/troupe-broker/troupe/partition/storage"
)

func compactConfig() protocol.LogConfig {
	c := diskConfig()
	c.Compact, c.Delete, c.SegmentBytes, c.DeleteRetention, c.MinCleanableRatio = true, false, 4000, time.Hour, 0.3
	return c
}

// keyed is a batch with one record for every pair.
func keyed(t *testing.T, o record.Options, pairs ...string) record.Batch {
	t.Helper()
	b := record.NewBuilder(o)
	for i := 0; i < len(pairs); i += 2 {
		value := []byte(pairs[i+1])
		if pairs[i+1] == "" {
			value = nil
		}
		b.Append(1_700_000_000_000, []byte(pairs[i]), value, nil)
	}
	out, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// newest reads the log up to its high watermark: the last value of every key, and the number of records.
func newest(t *testing.T, h *Handle) (values map[string]string, records int) {
	t.Helper()
	v := h.View()
	values = map[string]string{}
	err := v.Log.EachBatch(v.LogStartOffset, v.HighWatermark, nil, func(b record.Batch) error {
		if b.IsControl() {
			return nil
		}
		return b.Each(nil, func(r record.Record) error {
			records++
			values[string(r.Key)] = string(r.Value)
			return nil
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	return values, records
}

// TestCompactionOfARunningNode appends to compacted partitions of both durabilities while they are compacted, kills the node in between,
// and finds the newest value of every key, few others, and every producer where it was.
func TestCompactionOfARunningNode(t *testing.T) {
	for name, durability := range durabilities {
		t.Run(name, func(t *testing.T) {
			w := newWorldWithCleaner(t)
			config := compactConfig()
			config.Durability = durability().Durability
			h := w.led(tp0, config)
			want, produced := map[string]string{}, 0
			sequence := int32(0)
			for life := range 3 {
				for i := range 80 {
					var pairs []string
					for k := range 4 {
						key, value := fmt.Sprintf("k%d", (i*7+k)%20), fmt.Sprintf("%d-%d-%d-%s", life, i, k, strings.Repeat("x", 50))
						pairs = append(pairs, key, value)
						want[key] = value
						produced++
					}
					o := record.Options{Codec: record.Codec(i % 5), Idempotent: true, ProducerID: 5, BaseSequence: sequence}
					if a := w.appendTo(h, keyed(t, o, pairs...)); a.Failed() {
						t.Fatalf("batch %d of life %d: %v", i, life, a.Fault)
					}
					sequence += 4
				}
				w.awaitCleaned(tp0, h.View().LogEndOffset-150)
				got, records := newest(t, h)
				if fmt.Sprint(got) != fmt.Sprint(want) {
					t.Fatalf("read %v, not %v", got, want)
				}
				if records > 2*produced/3 {
					t.Errorf("%d of %d records are left", records, produced)
				}
				if life == 1 {
					if err := w.stop(); err != nil {
						t.Fatal(err)
					}
				} else {
					w.crash()
				}
				w.start()
				h = w.led(tp0, config)
				testkit.Until(t, "everything is committed again", func() bool {
					return h.View().HighWatermark == h.View().LogEndOffset
				})
				if got, _ := newest(t, h); fmt.Sprint(got) != fmt.Sprint(want) {
					t.Fatalf("read %v after a start, not %v", got, want)
				}
			}
			if err := w.stop(); err != nil { // else the cleaner may be at work again
				t.Fatal(err)
			}
			for _, e := range w.files(tp0) {
				if strings.Contains(e, ".cleaned") || strings.Contains(e, ".swap") {
					t.Errorf("%s is left", e)
				}
			}
		})
	}
}

// TestNothingElseIsCompacted: a topic whose records are only deleted keeps them.
func TestNothingElseIsCompacted(t *testing.T) {
	w := newWorldWithCleaner(t)
	config := compactConfig()
	config.Compact, config.Delete = false, true
	h := w.led(tp0, config)
	for i := range 100 {
		w.appendTo(h, keyed(t, record.Options{}, "k", fmt.Sprint(i, strings.Repeat("x", 100))))
	}
	other := compactConfig()
	h1 := w.led(tp1, other)
	for i := range 100 {
		w.appendTo(h1, keyed(t, record.Options{}, "k", fmt.Sprint(i, strings.Repeat("x", 100))))
	}
	w.awaitCleaned(tp1, h1.View().LogEndOffset-60)
	if _, records := newest(t, h); records != 100 {
		t.Errorf("%d records are left of a topic that is not compacted", records)
	}
}

var tp1 = protocol.TopicPartition{Topic: protocol.TopicID{1, 2, 3, 15: 9}, Partition: 1}

func newWorldWithCleaner(t *testing.T) *world {
	w := newWorld(t)
	w.crash()
	w.config.Cleaner = func() CleanerConfig { return CleanerConfig{Backoff: 2 * time.Millisecond} }
	w.config.OnCleaned = func(c Cleaned) {
		if c.Err != nil {
			t.Errorf("compaction of %v: %v", c.Partition, c.Err)
		}
	}
	w.start()
	return w
}

func (w *world) appendTo(h *Handle, b record.Batch) *protocol.Produced {
	w.t.Helper()
	return ask[*protocol.Produced](w, h.PID, w.message(h, b))
}

// awaitCleaned waits until the checkpoint says that the log is clean up to offset.
func (w *world) awaitCleaned(tp protocol.TopicPartition, offset int64) {
	w.t.Helper()
	fsys, err := w.env.OpenFS(w.path)
	if err != nil {
		w.t.Fatal(err)
	}
	defer fsys.Close()
	clean := func() bool {
		entries, err := storage.ReadOffsets(fsys, storage.CleanerOffsetsName)
		if err != nil {
			w.t.Fatal(err)
		}
		for _, e := range entries {
			if e.Partition == tp && e.Offset >= offset {
				return true
			}
		}
		return false
	}
	testkit.Until(w.t, fmt.Sprintf("%v is clean up to %d", tp, offset), clean)
}

func (w *world) files(tp protocol.TopicPartition) (names []string) {
	entries, err := os.ReadDir(w.path + "/" + storage.DirName(tp))
	if err != nil {
		w.t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// staged is a partition with closed segments, all durable, of which the first is rewritten.
func stagedRound(t *testing.T) (s *stage, m *cleaner.ReplaceSegments) {
	c := compactConfig()
	c.SegmentBytes = 300
	s = newStage(t, c)
	sequence := int32(0)
	for id := range uint64(6) {
		p, _ := s.message(id+1, producing{pid: 9, sequence: sequence, value: strings.Repeat("v", 100)})
		sequence++
		s.flushAll(s.turn(p))
	}
	begun := actortest.Take[*cleaner.RoundBegun](t, s.turn(&cleaner.BeginRound{Head: protocol.Head{ReplyTo: clientPID, ID: 70}, Partition: tp0, UpTo: s.actor.log.Replaceable()}))
	if begun.Failed() || begun.ID != 70 || begun.Bounds.Replaceable == 0 || begun.Bounds.HighWatermark != 6 || len(begun.Producers) != 1 || begun.Producers[0].Offset != 5 {
		t.Fatalf("begun %+v", begun)
	}
	segments, err := begun.View.Segments(false)
	if err != nil {
		t.Fatal(err)
	}
	w, err := begun.View.Rewrite(segments[0].Base, segments[0].Next)
	if err != nil {
		t.Fatal(err)
	}
	err = begun.View.EachBatch(0, segments[0].Next, nil, func(b record.Batch) error { return w.Append(b.Emptied()) })
	if err != nil {
		t.Fatal(err)
	}
	r, err := w.Finish(nil)
	if err != nil {
		t.Fatal(err)
	}
	return s, &cleaner.ReplaceSegments{Head: protocol.Head{ReplyTo: clientPID, ID: 71}, Partition: tp0, Replacement: r, End: segments[0].Next}
}

// A segment goes in when the producers are in a durable snapshot, and is answered when its files are in place.
func TestReplacementWaitsForSnapshotAndFlush(t *testing.T) {
	s, m := stagedRound(t)
	if effects := s.turn(m); len(actortest.Messages(effects)) != 0 || s.Offloads() != 1 {
		t.Fatalf("%#v", effects)
	}
	if s.actor.log.Replacing() {
		t.Fatal("replaced before the snapshot")
	}
	effects := append(s.RunOffload(), s.EndTurn()...)
	if !s.actor.log.Replacing() || s.actor.handle.View().Log.Size() != s.actor.log.Size() {
		t.Fatal("not replaced, or not published")
	}
	// Another round would use the names of the files that wait. Found by the simulator: groups 100588.
	again := &cleaner.BeginRound{Head: protocol.Head{ReplyTo: clientPID, ID: 72}, Partition: tp0, UpTo: s.actor.log.Replaceable()}
	if begun := actortest.Take[*cleaner.RoundBegun](t, s.Deliver(again)); !begun.Failed() {
		t.Errorf("a round has begun: %+v", begun)
	}
	answered := actortest.Take[*cleaner.SegmentsReplaced](t, s.flush(effects))
	if answered.Failed() || !answered.Taken || answered.ID != 71 || s.actor.log.Replacing() {
		t.Errorf("answered %+v", answered)
	}
}

// Whatever ends the partition or the need gives the segment back.
func TestReplacementIsRefused(t *testing.T) {
	refused := func(t *testing.T, effects []actortest.Effect, taken bool) {
		t.Helper()
		if a := actortest.Take[*cleaner.SegmentsReplaced](t, effects); !a.Failed() || a.Taken != taken || a.Replacement == nil {
			t.Errorf("answered %+v", a)
		}
	}
	t.Run("closing", func(t *testing.T) {
		s, m := stagedRound(t)
		s.turn(m)
		refused(t, s.turn(closeLog{why: stopping}), false)
	})
	t.Run("dropped when taken", func(t *testing.T) {
		s, m := stagedRound(t)
		s.turn(m)
		s.RunOffload()
		s.EndTurn()
		refused(t, s.turn(dropLog{why: topicDeleted}), true)
	})
	t.Run("not compacted any more", func(t *testing.T) {
		s, m := stagedRound(t)
		c := diskConfig()
		s.turn(&lead{HostedPartition: leadOf(tp0, c), config: &c})
		refused(t, s.turn(m), false)
	})
	t.Run("segments dropped", func(t *testing.T) {
		s, m := stagedRound(t)
		s.turn(m)
		if err := s.actor.log.AdvanceStart(m.End); err != nil {
			t.Fatal(err)
		}
		refused(t, append(s.RunOffload(), s.EndTurn()...), false)
	})
	t.Run("gone", func(t *testing.T) {
		_, m := stagedRound(t)
		to, answer := m.Refused(actors.RefusedStopped)
		if a := answer.(*cleaner.SegmentsReplaced); !to.Equal(clientPID) || !a.Failed() || a.ID != 71 || a.Replacement != m.Replacement {
			t.Errorf("answered %+v", a)
		}
	})
	t.Run("disk full", func(t *testing.T) {
		s, m := stagedRound(t)
		s.turn(m)
		refused(t, s.turn(&snapshotSaved{err: fmt.Errorf("%w: x", storage.ErrRefused)}), false)
		if s.actor.log.Err() != nil || s.actor.ending != serving {
			t.Error("a full disk ended the partition")
		}
	})
}
