package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/placeholder"
	"github.com/troupe-broker/troupe/actors/schema"
)

func TestACompactedTopicHasARowPerKey(t *testing.T) {
	w := newWorld(t, 1)
	w.settings["cleanup.policy"] = "delete,compact"
	w.produce(0, "unknown", nil)
	for _, value := range []string{"a1", "b1", "a2", "c1"} {
		w.produce(0, value[:1], []byte(value))
	}
	w.sync()
	w.expect("a2", "b1", "c1")
	w.produce(0, "b", nil)
	w.produce(0, "c", []byte("c2")).Timestamp = 5 // offsets decide
	w.produce(0, "", []byte("no key"))
	w.sync()
	w.expect("a2", "c2")
	w.expectDead("no key")
	w.config[modeSetting] = appendMode
	expectStop(t, w.try(), "created in upsert mode")
}

func TestTheLatestTimestampWinsAcrossPartitions(t *testing.T) {
	w := newWorld(t, 2, "iceberg.mode=upsert")
	d, err := w.start()
	w.check(err)
	for _, key := range []string{"batch", "table", "deleted"} {
		w.produce(1, key, []byte(key+" old"))
	}
	late := w.logs[1]
	w.logs[1], w.ranges[1].End = late[:1], 1
	w.produce(0, "batch", []byte("batch new"))
	w.produce(0, "table", []byte("table new"))
	w.produce(0, "deleted", nil)
	w.check(d.sync())
	w.logs[1], w.ranges[1].End = late, 3
	w.check(d.sync())
	w.expect("batch new", "table new")
	if status, _ := d.Status(topic); len(status.Warnings) != 1 || status.Rows != 2 {
		t.Errorf("status: %+v", status)
	}
}

func TestMissedTombstonesAreReported(t *testing.T) {
	w := newWorld(t, 1, "iceberg.commit.interval.ms=-1")
	w.settings = connect.Config{"cleanup.policy": "compact", "delete.retention.ms": "60000"}
	w.produce(0, "a", []byte("1"))
	w.sync()
	for _, behind := range []int64{0, 61_000} {
		w.ranges[0].End++ // a tombstone that is gone
		w.produce(0, "b", []byte("2"))
		d, err := w.start()
		w.check(err)
		d.writers[topic].upserts.flushed -= behind
		w.check(d.sync())
		if warnings := w.table().Checkpoint.Warnings; (len(warnings) > 0) != (behind > 0) {
			t.Errorf("%d ms behind: %q", behind, warnings)
		}
	}
}

// database writes change events of a table with the columns id, n and doc.
type database struct {
	*world
	key, value func(string) []byte
}

func newDatabase(w *world) *database {
	key := w.avro(`{"name":"id","type":"int"}`)
	return &database{w, key, w.register(schema.Avro, `{"type":"record","name":"E","fields":[
		{"name":"before","type":["null",{"type":"record","name":"V","fields":[
			{"name":"id","type":"int"},{"name":"n","type":"int"},{"name":"doc","type":"string"}]}]},
		{"name":"after","type":["null","V"]},{"name":"source","type":"string"},{"name":"op","type":"string"}]}`)}
}

func (db *database) event(op string, id, n int, doc string) *connect.Record {
	after := "null"
	if op != "d" && op != "t" {
		after = fmt.Sprintf(`{"V":{"id":%d,"n":%d,"doc":%q}}`, id, n, doc)
	}
	key := string(db.key(fmt.Sprintf(`{"id":%d}`, id)))
	if op == "t" {
		key = ""
	}
	return db.produce(0, key, db.value(`{"before":null,"after":`+after+`,"source":"","op":"`+op+`"}`))
}

func TestDebeziumEventsKeepACopyOfTheTable(t *testing.T) {
	db := newDatabase(newWorld(t, 1))
	db.event("r", 1, 1, "a")
	db.event("c", 2, 1, "b")
	db.event("c", 3, 1, "c")
	db.sync()
	db.key = db.avro(`{"name":"id","type":"long"}`) // other bytes for the same keys
	db.event("u", 1, 2, "a")
	db.produce(0, string(db.event("d", 2, 0, "").Key.Value.([]byte)), nil)
	db.event("m", 3, 9, "x")
	db.sync()
	db.expectColumns("id:int n:int doc:string")
	db.expect("1 2 a", "3 1 c")
	db.expectDead(`operation "m"`)
	db.event("c", 4, 1, "d")
	db.event("t", 0, 0, "")
	db.event("c", 1, 5, "e")
	db.sync()
	db.expect("1 5 e")
}

func TestATruncateAmongPartitionsStops(t *testing.T) {
	db := newDatabase(newWorld(t, 2))
	db.event("c", 1, 1, "a")
	db.event("t", 0, 0, "")
	expectStop(t, db.try(), "truncated")
}

func TestUnchangedLargeValuesComeFromThePreviousRow(t *testing.T) {
	db := newDatabase(newWorld(t, 1))
	const rows = 3000 // several pages, so that reading seeks
	doc := func(id int) string { return fmt.Sprint(id, strings.Repeat("x", 100)) }
	want := map[int]string{}
	for id := range rows {
		db.event("r", id, 0, doc(id))
		want[id] = fmt.Sprint(id, " 0 ", doc(id))
	}
	db.sync()
	for n := range 2 {
		for _, id := range []int{0, 1, 1500, 2999} {
			db.event("u", id, n+1, placeholder.Text)
			want[id] = fmt.Sprint(id, " 2 ", doc(id))
		}
	}
	db.event("u", 7, 1, "of this batch")
	db.event("u", 7, 2, "").Headers = []connect.Header{{Key: connect.UnavailableHeader, Value: data([]byte("doc"))}}
	db.event("u", 8, 1, placeholder.Text)
	db.event("u", 8, 2, "whole")
	db.event("u", 9, 1, placeholder.Text)
	db.event("d", 9, 0, "")
	db.event("c", 9, 1, placeholder.Text)
	db.event("u", rows, 1, placeholder.Text)
	want[7], want[8] = "7 2 of this batch", "8 2 whole"
	delete(want, 9)
	db.sync()
	var all []string
	for _, row := range want {
		all = append(all, row)
	}
	db.expect(all...)
	db.expectDead("REPLICA IDENTITY FULL", "REPLICA IDENTITY FULL")
}

func TestAFlattenedEventKeepsItsUnchangedValues(t *testing.T) {
	w := newWorld(t, 1, "iceberg.mode=upsert")
	const fields = `{"field":"n","type":"int32"},{"field":"doc","type":"string"}`
	w.produce(0, "k", embedded(fields, `"n":1,"doc":"large"`))
	w.produce(0, "k", embedded(fields, `"n":2,"doc":"`+placeholder.Text+`"`))
	w.sync()
	w.expect("2 large")
}

func TestEventsWithoutASchemaAreUpserts(t *testing.T) {
	w := newWorld(t, 1)
	event := func(op, after string) string {
		return `{"before":null,"after":` + after + `,"source":{"connector":"postgresql"},"op":"` + op + `"}`
	}
	latest := event("u", `{"doc":"`+placeholder.Text+`"}`)
	w.produce(0, "a", []byte(event("c", `{"doc":"x"}`)))
	w.produce(0, "b", []byte(event("c", `{"doc":"y"}`)))
	w.produce(0, "a", []byte(latest))
	w.produce(0, "b", []byte(event("d", "null")))
	w.sync()
	w.expect(latest)
	if warnings := w.table().Checkpoint.Warnings; len(warnings) != 1 {
		t.Errorf("warnings: %q", warnings)
	}
}
