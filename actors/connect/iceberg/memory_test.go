package iceberg

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestManyTopicsOfASinkShareTheBudget(t *testing.T) {
	const topics, records = 20, 40_000
	for _, mode := range []string{appendMode, upsertMode} {
		w := newWorld(t, 1, "iceberg.value.format=bytes", "iceberg.mode="+mode)
		m := newMemory(memoryMin, 0)
		w.lake.memory = m
		sink := w.lake.NewSink()
		w.check(sink.Start(w.ctx, connect.SinkTask{Config: w.config, Topics: w, Log: slog.New(slog.DiscardHandler)}))
		var all []connect.Partition
		for i := range topics {
			all = append(all, connect.Partition{Topic: fmt.Sprint("t", i)})
		}
		_, err := sink.Open(w.ctx, all)
		w.check(err)
		random := rand.New(rand.NewPCG(1, 1))
		for i := range records {
			p := all[i%topics]
			w.check(sink.Put(w.ctx, []connect.Record{{
				Topic: p.Topic, Original: p, Offset: int64(i / topics), Timestamp: w.clock, Stamped: true,
				Key: data(fmt.Append(nil, i%(records*3/4))), Value: data(noise(random, 100)),
			}}))
			if held := w.lake.Memory().Batches; held > m.total*3/4 {
				t.Fatalf("%s: the batches have %d bytes", mode, held)
			}
		}
		_, err = sink.Flush(w.ctx)
		w.check(err)
		want := map[string]int64{appendMode: records / topics, upsertMode: records / topics * 3 / 4}[mode]
		for _, p := range all {
			if s, _ := sink.Status(p.Topic); s.Rows != want || s.Files > 6 {
				t.Errorf("%s: %s has %d rows in %d files", mode, p.Topic, s.Rows, s.Files)
			}
		}
		sink.Stop()
		if m.batches.Load() != 0 || m.caches.Load() != 0 {
			t.Errorf("%s: %d and %d bytes are still charged", mode, m.batches.Load(), m.caches.Load())
		}
	}
}

func TestUpsertsAreRightWithoutRoomForKeys(t *testing.T) {
	w := newWorld(t, 2, "iceberg.value.format=string", "iceberg.mode=upsert")
	w.lake.memory.caches.Add(w.lake.memory.total)
	for _, key := range []string{"a", "b", "c", "d"} {
		w.produce(0, key, []byte(key+"1"))
	}
	d, err := w.start()
	w.check(err)
	w.check(d.sync())
	w.produce(0, "b", []byte("b2"))
	w.produce(1, "c", []byte("older")).Timestamp = 1
	w.produce(1, "d", nil)
	w.check(d.sync())
	w.expect("a1", "b2", "c1")
	if cached := d.writers[topic].upserts.cached; cached != 0 {
		t.Errorf("%d keys are cached", cached)
	}
}

func TestWhatExceedsTheMemoryIsReported(t *testing.T) {
	w := newWorld(t, 1, "iceberg.target.file.bytes=1000000000")
	w.lake.memory = newMemory(0, 64<<20)
	var fields []string
	for i := range 500 {
		fields = append(fields, fmt.Sprintf(`{"name":"f%d","type":"int"}`, i))
	}
	encode := w.avro(`{"name":"list","type":{"type":"array","items":["null",{"type":"record","name":"Wide","fields":[` +
		strings.Join(fields, ",") + `]}]}}`)
	for _, nulls := range []int{1, 5000, 50_000} {
		w.produce(0, "", encode(`{"list":[null`+strings.Repeat(",null", nulls-1)+`]}`))
	}
	d, err := w.start()
	w.check(err)
	w.check(d.sync())
	w.expect("[null]")
	w.expectDead("bytes of memory", "fit in memory")
	if !strings.Contains(d.warnings(), memorySetting) {
		t.Errorf("no warning of smaller files: %q", d.warnings())
	}
	w.produce(0, "", make([]byte, 3<<20))
	expectStop(t, d.sync(), "the memory of tables allows")
}

func TestAWriterForgetsEarlierSnapshotsBetweenCalls(t *testing.T) {
	w := newWorld(t, 1, "iceberg.value.format=string")
	d, err := w.start()
	w.check(err)
	for range 3 {
		w.produce(0, "", []byte("x"))
		w.check(d.sync())
	}
	if held, stored := len(d.writers[topic].table.Snapshots), len(w.table().Snapshots); held != 1 || stored != 3 {
		t.Errorf("the writer holds %d of %d snapshots", held, stored)
	}
}

func TestATableContinuesWithoutRoomForItsBinding(t *testing.T) {
	w := newWorld(t, 1, "iceberg.mode=upsert")
	w.lake.memory.bindings.Add(w.lake.memory.total)
	encode := w.avro(`{"name":"n","type":"int"}`)
	d, err := w.start()
	w.check(err)
	for _, step := range []struct {
		key   string
		value []byte
	}{{"a", encode(`{"n":1}`)}, {"b", encode(`{"n":2}`)}, {"a", nil}, {"b", encode(`{"n":3}`)}} {
		w.produce(0, step.key, step.value)
		w.check(d.sync())
		if d.writers[topic].binding != nil {
			t.Fatal("the writer has kept its binding")
		}
	}
	w.expect("3")
}
