package iceberg

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// trim deletes the records of a partition before an offset.
func (w *world) trim(partition int32, start int64) {
	w.ranges[partition].Start = start
	w.logs[partition] = slices.DeleteFunc(w.logs[partition], func(r connect.Record) bool { return r.Offset < start })
}

// Writers keep the settings that they started with, so some are stale. Readers must always see exactly the records
// before the table's offsets, in the table's mode, and those offsets must never fall.
func TestARebuildIsAtomicUnderFaults(t *testing.T) {
	modes := []string{appendMode, upsertMode}
	rapid.Check(t, func(t *rapid.T) {
		s := &scenario{}
		s.world = newWorld(t, 2, "iceberg.snapshot.retention.ms=-1000", "iceberg.commit.interval.ms=-1000",
			"iceberg.value.format=schema", "iceberg.mode="+rapid.SampledFrom(modes).Draw(t, "mode"))
		s.encode = []func(string) []byte{
			s.avro(`{"name":"n","type":"int"}`),
			s.avro(`{"name":"n","type":"long"},{"name":"more","type":"string","default":""}`),
		}
		s.produce(0, "0", s.encode[0](fmt.Sprintf(`{"n":%d}`, (s.clock+1)%1e9)))
		s.sync()
		s.catalog = &faultyCatalog{Catalog: s.lake.catalog, during: func() { _ = s.try() }}
		s.lake.catalog = s.catalog
		faults := rapid.SampledFrom(strings.Split("none,none,request lost,response lost,retried,late,overtaken", ","))
		var id int
		var last rules.Checkpoint
		verify := func(complete bool) {
			table := s.table()
			s.upsert = table.Properties[modeKey] == upsertMode
			s.verify(complete)
			for partition, was := range last.Offsets {
				if next := table.Checkpoint.Offsets[partition].Next; next < was.Next {
					t.Fatalf("partition %d has gone back from %d to %d", partition, was.Next, next)
				}
			}
			last = table.Checkpoint
		}
		step := func(t *rapid.T, call func(*driver) error) {
			i := rapid.IntRange(0, len(s.drivers)-1).Draw(t, "writer")
			var err error
			if s.drivers[i] == nil {
				s.drivers[i], err = s.start()
			}
			if err == nil {
				err = call(s.drivers[i])
			}
			if errors.Is(err, connect.ErrRedeliver) {
				s.drivers[i] = nil
			} else if !errors.Is(err, connect.ErrRetriable) {
				s.check(err)
			}
		}
		actions := map[string]func(*rapid.T){
			"produce": s.produceSome,
			"commit a part": func(t *rapid.T) {
				step(t, func(d *driver) error {
					p := connect.Partition{Topic: topic}
					i := slices.IndexFunc(s.logs[0], func(r connect.Record) bool { return r.Offset >= d.next[p] })
					if i < 0 {
						return nil
					}
					return errors.Join(d.Put(s.ctx, s.logs[0][i:i+1]), d.flush())
				})
			},
			"write with faults": func(t *rapid.T) {
				s.produceSome(t)
				s.catalog.faults = rapid.SliceOfN(faults, 0, 12).Draw(t, "faults")
				step(t, (*driver).sync)
				s.catalog.faults = nil
			},
			"kill": func(t *rapid.T) { s.drivers[rapid.IntRange(0, 2).Draw(t, "writer")] = nil },
			"late commit": func(*rapid.T) {
				if late := s.catalog.late; len(late) > 0 {
					late[0]()
					s.catalog.late = late[1:]
				}
			},
			"rebuild": func(t *rapid.T) {
				id++
				s.config[rebuildSetting], s.config[lossSetting] = fmt.Sprint(id), fmt.Sprint(id)
				s.config[modeSetting] = rapid.SampledFrom(modes).Draw(t, "mode")
				s.config[partitionBy] = rapid.SampledFrom([]string{"", "none", "_kafka_partition"}).Draw(t, "by")
			},
			"cancel": func(*rapid.T) { s.config[rebuildSetting], s.config[modeSetting] = "0", auto },
		}
		names := append(slices.Sorted(maps.Keys(actions)), "rebuild", "write with faults")
		for _, name := range rapid.SliceOfN(rapid.SampledFrom(names), 5, 9).Draw(t, "actions") {
			actions[name](t)
			if s.catalog.calls > 0 {
				s.catalog.calls = 0
				verify(false)
			}
		}
		s.sync()
		for _, commit := range s.catalog.late {
			commit()
		}
		verify(true)
		got, mode := s.table(), s.config[modeSetting]
		pending := rules.RebuiltBy(got.Metadata) < s.config.Int(rebuildSetting)
		if pending || mode != auto && mode != got.Properties[modeKey] {
			t.Fatalf("the table has %v with the settings %v", got.Properties, s.config)
		}
	})
}

func TestARebuildChangesTheFormatOfOldRowsAndHoldsRetention(t *testing.T) {
	w := newWorld(t, 1, "iceberg.snapshot.retention.ms=-1000", "iceberg.commit.interval.ms=-1000")
	w.produce(0, "", []byte(`{"item":"tea"}`))
	w.produce(0, "", []byte(`{"item":"jam"}`))
	w.sync()
	old := w.table()
	stale, err := w.start()
	w.check(err)
	w.config[rebuildSetting], w.config[formatSetting], w.config[partitionBy] = "7", asJSON, "item"
	d, err := w.start()
	w.check(err)
	w.check(errors.Join(d.Put(w.ctx, w.logs[0][:1]), d.flush()))
	s, offsets := d.Status(topic)
	if want := (protocol.TableRebuild{ID: 7, Begun: true, Rows: 1, Lag: 1}); s.Rebuild != want || s.Rows != 2 ||
		offsets[0] != 1 {
		t.Fatalf("the status is %+v at %v", s, offsets)
	}
	w.expect(`{"item":"tea"}`, `{"item":"jam"}`)

	d, err = w.start()
	w.check(err)
	if next := d.next[connect.Partition{Topic: topic}]; d.writers[topic].partitions[0].committed != 1 {
		t.Fatalf("the rebuild starts again at %d", next)
	}
	w.check(d.sync())
	w.expect("tea", "jam")
	if s, _ = d.Status(topic); !s.Rebuild.Done || s.Location != old.Location || len(w.table().Spec().Fields) != 1 {
		t.Fatalf("the status is %+v", s)
	}
	w.produce(0, "", []byte(`{"item":"oil"}`))
	if err := stale.sync(); !errors.Is(err, connect.ErrRedeliver) {
		t.Fatalf("a stale writer got %v", err)
	}
	for range 3 {
		w.check(d.sync())
		w.produce(0, "", nil)
	}
	if _, err := w.lake.files.Read(w.ctx, old.Data[0].Path); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("reading a file of the old table: %v", err)
	}
}

func TestARebuildLosesRowsOnlyWithConsent(t *testing.T) {
	for loss, cause := range map[string]func(*world){
		"deleted the offsets before 1": func(w *world) { w.trim(0, 1) },
		"earlier topic": func(w *world) {
			w.id, w.logs[0], w.ranges[0].End = "second", w.logs[0][:1], 1
		},
		"lost records that": func(w *world) { w.logs[0], w.ranges[0].End = w.logs[0][:1], 1 },
		"restored from a backup": func(w *world) {
			w.logs[0], w.ranges[0].End = w.logs[0][:0], 1
			w.produce(0, "", []byte("3"))
		},
		"1 rows instead of 2": func(w *world) { w.logs[0] = w.logs[0][1:] },
		"1 more dead letters": func(w *world) { w.config[formatSetting] = asJSON },
	} {
		w := newWorld(t, 1)
		w.produce(0, "", []byte("1"))
		w.produce(0, "", []byte("{"))
		w.sync()
		cause(w)
		w.config[rebuildSetting], w.config[lossSetting] = "2", "1"
		expectStop(t, w.try(), loss)
		w.expect("1", "{")
		w.config[lossSetting] = "2"
		w.sync()
		w.sync()
		if got := w.scan("kafka", columns.Offset); len(got) != 1 {
			t.Errorf("%s: the table has the offsets %q", loss, got)
		}
	}
}

func TestARebuildNeedsNoConsentForRecordsThatTheTableNoLongerHas(t *testing.T) {
	w := newWorld(t, 1, "iceberg.mode=upsert")
	w.produce(0, "k", []byte("1"))
	w.produce(0, "k", []byte("2"))
	w.sync()
	w.trim(0, 1)
	w.config[rebuildSetting] = "1"
	w.sync()
	w.expect("2")
}

func TestARebuildReplacesTheDeadLettersAndAnUnreadableTable(t *testing.T) {
	w := newWorld(t, 1, "iceberg.value.format=json")
	w.produce(0, "", []byte("{"))
	w.produce(0, "", []byte("1"))
	w.sync()
	w.expectDead("JSON")
	w.check(w.lake.files.Delete(w.ctx, w.table().Location+"/metadata",
		[]string{w.table().Current().ManifestList[len(w.table().Location+"/metadata/"):]}))
	w.config[rebuildSetting], w.config[formatSetting] = "1", asText
	w.sync()
	w.expect("{", "1")
	w.expectDead()

	w.config[rebuildSetting], w.config[lossSetting], w.config[formatSetting] = "2", "2", asJSON
	w.sync()
	d, err := w.start()
	w.check(err)
	w.check(d.sync())
	if s, _ := d.Status(topic); s.DeadLetters != 1 {
		t.Fatalf("the status is %+v", s)
	}
	w.expectDead("JSON")
}

func TestARebuildOfAnEmptyTopicEmptiesTheTable(t *testing.T) {
	w := newWorld(t, 1)
	w.produce(0, "", []byte("1"))
	w.sync()
	w.id, w.logs[0], w.ranges[0].End = "second", nil, 0
	w.config[rebuildSetting], w.config[lossSetting] = "1", "1"
	w.sync()
	w.expect()
	w.produce(0, "", []byte("2"))
	w.sync()
	w.expect("2")
}

func TestOnlyTheClustersOwnTableIsRebuilt(t *testing.T) {
	for problem, property := range map[string]string{"not of this topic": topicKey, "another cluster": restoreKey} {
		w := newWorld(t, 1)
		w.produce(0, "", []byte("1"))
		w.sync()
		w.foreign(func(*format.Metadata) format.Change {
			return format.Change{Properties: map[string]string{property: "other"}}
		})
		w.config[rebuildSetting], w.config[lossSetting] = "1", "1"
		expectStop(t, w.try(), problem)
	}
}

func TestARollbackToBeforeARebuildStopsTheTable(t *testing.T) {
	w := newWorld(t, 1)
	w.produce(0, "", []byte("1"))
	w.sync()
	old := *w.table().Current()
	w.config[rebuildSetting] = "1"
	w.sync()
	v := w.table().Version
	v.SnapshotID = old.ID
	_, err := w.lake.catalog.Commit(w.ctx, catalog.Name{Namespace: "kafka", Table: topic}, v, format.Change{})
	w.check(err)
	expectStop(t, w.try(), "before a rebuild")
}

func TestTheRebuildOfACopyWaitsForARefresh(t *testing.T) {
	c := newCapture(t, 1)
	c.mark.Epoch, c.mark.Phase = 1, copymark.Steady
	c.event("r", 1, `"v":1`)
	c.event("r", 2, `"v":2`)
	c.sync()
	c.trim(0, 1)
	c.config[rebuildSetting] = "1"
	s := c.expectState("")
	requested := c.lake.copyOf(c.ctx, topic, 1)
	if s.Rebuild.Done || s.Rebuild.Waiting == "" || s.Refresh == 0 || requested.Refresh == 0 {
		t.Fatalf("the status is %+v, and the request %+v", s, requested)
	}
	c.begin(copymark.Reading)
	c.event("r", 1, `"v":10`)
	c.expectState("")
	c.expect("1 1", "2 2")
	c.mark.Phase = copymark.Ended
	c.event("r", 3, `"v":30`)
	if s = c.expectState(""); !s.Rebuild.Done || s.Refresh != 0 {
		t.Fatalf("the status is %+v", s)
	}
	c.expect("1 10", "3 30")
}

func TestTheRebuildOfDebeziumsOwnEventsEndsWithoutARefresh(t *testing.T) {
	c := newCapture(t, 1)
	c.event("r", 1, `"v":1`)
	c.sync()
	c.config[rebuildSetting] = "1"
	if s := c.expectState(""); s.Rebuild.Done {
		t.Fatal("it has not waited")
	}
	c.lake.clock = new(func() int64 { return now() + rules.RefreshPatience })
	if s := c.expectState(""); !s.Rebuild.Done {
		t.Fatalf("the status is %+v", s)
	}
	c.expect("1 1")
}
