package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

const topic = "orders"

// failer is a *testing.T or a *rapid.T.
type failer interface {
	Helper()
	Fatalf(string, ...any)
	Cleanup(func())
}

// world is one topic, a registry and a warehouse in a directory.
type world struct {
	t        failer
	ctx      context.Context
	dir, url string
	lake     *Lake
	config   connect.Config
	id       string
	settings connect.Config
	logs     [][]connect.Record // by partition; offsets may have gaps
	ranges   []connect.OffsetRange
	clock    int64
	schemas  []map[string]string
	subject  bool // orders-value exists
	down     bool // the registry
}

func newWorld(t failer, partitions int, settings ...string) *world {
	parent := "/dev/shm" // spares the syncs
	if _, err := os.Stat(parent); err != nil {
		parent = ""
	}
	dir, err := os.MkdirTemp(parent, "iceberg 100% ")
	w := &world{
		t: t, ctx: context.Background(), dir: dir, id: "first", config: connect.Config{}, settings: connect.Config{},
		logs: make([][]connect.Record, partitions), ranges: make([]connect.OffsetRange, partitions), clock: 1.7e12,
	}
	w.check(err)
	for _, pair := range settings {
		key, value, _ := strings.Cut(pair, "=")
		w.config[key] = value
	}
	w.url = "file://" + strings.ReplaceAll(dir, "%", "%25")
	w.lake, err = NewLake(LakeConfig{Settings: connect.Config{storageURL: w.url}, Registry: w})
	w.check(err)
	t.Cleanup(func() {
		w.lake.Close()
		w.check(os.RemoveAll(dir))
	})
	return w
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("%v", err)
	}
}

func (w *world) ID(context.Context, string) (string, error)               { return w.id, nil }
func (w *world) Settings(context.Context, string) (connect.Config, error) { return w.settings, nil }

func (w *world) Offsets(context.Context, string) ([]connect.OffsetRange, error) {
	return slices.Clone(w.ranges), nil
}

func (w *world) RoundTrip(r *http.Request) (*http.Response, error) {
	if w.down {
		return nil, errors.New("connection refused")
	}
	status, body := http.StatusNotFound, []byte(`{"error_code":40403,"message":"not found"}`)
	if id, _ := strconv.Atoi(path.Base(r.URL.Path)); id >= 1 && id <= len(w.schemas) {
		status = http.StatusOK
		body, _ = json.Marshal(w.schemas[id-1])
	} else if latest := len(w.schemas); w.subject && latest > 0 && path.Base(r.URL.Path) != "versions" {
		status = http.StatusOK
		body, _ = json.Marshal(map[string]any{"id": latest, "schemaType": w.schemas[latest-1]["schemaType"]})
	} else if w.subject && strings.HasPrefix(r.URL.Path, "/subjects/") {
		status, body = http.StatusOK, []byte("[1]")
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(string(body)))}, nil
}

// register returns an encoder of JSON documents.
func (w *world) register(kind schema.Type, text string) func(string) []byte {
	w.t.Helper()
	parsed, err := schema.Parse(kind, text, nil)
	w.check(err)
	w.schemas = append(w.schemas, map[string]string{"schema": text, "schemaType": string(kind)})
	id := int32(len(w.schemas))
	return func(document string) []byte {
		w.t.Helper()
		payload, err := parsed.FromJSON([]byte(document), "")
		w.check(err)
		return append(frame.Append(nil, id), payload...)
	}
}

func (w *world) avro(fields string) func(string) []byte {
	w.t.Helper()
	return w.register(schema.Avro, `{"type":"record","name":"Order","namespace":"shop","fields":[`+fields+`]}`)
}

func data(b []byte) connect.Data {
	if b == nil {
		return connect.Data{}
	}
	return connect.Data{Value: b}
}

// produce appends a record, which the caller may still change. An empty key is null.
func (w *world) produce(partition int32, key string, value []byte) *connect.Record {
	w.clock++
	r := connect.Record{
		Topic: topic, Partition: partition, Original: connect.Partition{Topic: topic, Partition: partition},
		Offset: w.ranges[partition].End, Timestamp: w.clock, Stamped: true, Value: data(value),
	}
	if key != "" {
		r.Key = data([]byte(key))
	}
	w.logs[partition] = append(w.logs[partition], r)
	w.ranges[partition].End++
	return &w.logs[partition][len(w.logs[partition])-1]
}

// driver feeds a sink as a worker does.
type driver struct {
	*TableSink
	w    *world
	next map[connect.Partition]int64
}

// start opens the partitions, or all.
func (w *world) start(partitions ...int32) (*driver, error) {
	d := &driver{TableSink: w.lake.NewSink(), w: w}
	w.t.Cleanup(d.Stop)
	w.check(d.Start(w.ctx, connect.SinkTask{Config: w.config, Topics: w, Log: slog.New(slog.DiscardHandler)}))
	var all []connect.Partition
	for p := range int32(len(w.logs)) {
		if partitions == nil || slices.Contains(partitions, p) {
			all = append(all, connect.Partition{Topic: topic, Partition: p})
		}
	}
	var err error
	d.next, err = d.Open(w.ctx, all)
	return d, err
}

// read puts the new records, partition by partition.
func (d *driver) read() error {
	for _, p := range slices.SortedFunc(maps.Keys(d.next), func(a, b connect.Partition) int {
		return int(a.Partition - b.Partition)
	}) {
		records := slices.DeleteFunc(slices.Clone(d.w.logs[p.Partition]), func(r connect.Record) bool {
			return r.Offset < d.next[p]
		})
		if err := d.Put(d.w.ctx, records); err != nil {
			return err
		}
		d.next[p] = d.w.ranges[p.Partition].End
		d.Advance(p, d.next[p])
	}
	return nil
}

func (d *driver) flush() error {
	_, err := d.Flush(d.w.ctx)
	return err
}

func (d *driver) sync() error {
	if err := d.read(); err != nil {
		return err
	}
	if err := d.flush(); err != nil {
		return err
	}
	return d.writers[topic].maintenanceError
}

// try runs a new sink up to the end of the topic.
func (w *world) try() error {
	d, err := w.start()
	if err == nil {
		err = d.sync()
	}
	return err
}

func (w *world) sync() {
	w.t.Helper()
	w.check(w.try())
}

func (w *world) open(namespace string) (*table.Table, error) {
	name := catalog.Name{Namespace: namespace, Table: topic}
	c := table.Config{Catalog: w.lake.catalog, Files: w.lake.files, Name: name}
	return table.Open(w.ctx, c, func(*format.Metadata) error { return nil })
}

func (w *world) table() *table.Table {
	w.t.Helper()
	t, err := w.open("kafka")
	w.check(err)
	return t
}

// scan returns the named columns of the live rows, sorted. Without names it returns those of the value.
func (w *world) scan(namespace string, names ...string) (rows []string) {
	w.t.Helper()
	t, err := w.open(namespace)
	if errors.Is(err, catalog.ErrNoTable) {
		return nil
	}
	w.check(err)
	layout, err := t.Layout()
	w.check(err)
	if names == nil {
		for _, f := range layout.Fields {
			if !strings.HasPrefix(f.Name, columns.ReservedPrefix) {
				names = append(names, f.Name)
			}
		}
	}
	for _, f := range t.Data {
		deleted, err := t.Deleted(w.ctx, f)
		w.check(err)
		in, err := t.NewInput(w.ctx, f.Path, layout)
		w.check(err)
		for position := range f.Records {
			row, err := in.Read(position)
			w.check(err)
			var cells []string
			for _, name := range names {
				cells = append(cells, text(row.Get(name)))
			}
			if !slices.Contains(deleted, position) {
				rows = append(rows, strings.Join(cells, " "))
			}
		}
	}
	slices.Sort(rows)
	return rows
}

func text(v any) string {
	var parts []string
	switch v := v.(type) {
	case nil:
		return "null"
	case []byte:
		return string(v)
	case *connect.Struct:
		return "{" + strings.Trim(text(v.Values), "[]") + "}"
	case parquet.Entries:
		return text(v.Keys) + "->" + text(v.Values)
	case []any:
		for _, element := range v {
			parts = append(parts, text(element))
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	return fmt.Sprint(v)
}

func (w *world) expect(want ...string) {
	w.t.Helper()
	slices.Sort(want)
	if got := w.scan("kafka"); !slices.Equal(got, want) {
		w.t.Fatalf("rows:\n%.2000s\nwant:\n%.2000s\ndead letters: %.2000q",
			strings.Join(got, "\n"), strings.Join(want, "\n"), w.scan("kafka_dlq", "reason"))
	}
}

// expectDead takes a part of each reason, in the order of the offsets, which must be below 10.
func (w *world) expectDead(reasons ...string) {
	w.t.Helper()
	if got := w.scan("kafka_dlq", columns.Offset, "reason"); !slices.EqualFunc(got, reasons, strings.Contains) {
		w.t.Fatalf("dead letters: %q, want %q", got, reasons)
	}
}

func describe(fields []format.Field) string {
	var parts []string
	for _, f := range fields {
		if strings.HasPrefix(f.Name, columns.ReservedPrefix) && f.ID <= 8 {
			continue
		}
		parts = append(parts, f.Name+":"+f.Type.String())
		if f.Type.Kind.IsNested() {
			parts[len(parts)-1] += "<" + describe(f.Type.Fields) + ">"
		}
	}
	return strings.Join(parts, " ")
}

func (w *world) expectColumns(want string) {
	w.t.Helper()
	if got := describe(w.table().Schema().Fields); got != want {
		w.t.Fatalf("columns:\n%s\nwant:\n%s", got, want)
	}
}

func expectStop(t *testing.T, err error, part string) {
	t.Helper()
	if stop, ok := errors.AsType[*StopError](err); !ok || !strings.Contains(stop.Problem, part) || stop.Advice == "" {
		t.Fatalf("got %v, want a stop with %q", err, part)
	}
}

// foreign commits as another engine would.
func (w *world) foreign(change func(*format.Metadata) format.Change) {
	w.t.Helper()
	t := w.table()
	name := catalog.Name{Namespace: "kafka", Table: topic}
	_, err := w.lake.catalog.Commit(w.ctx, name, t.Version, change(t.Metadata))
	w.check(err)
}

// replaceAndExpire adds a snapshot without a checkpoint, and expires all others.
func replaceAndExpire(m *format.Metadata) (c format.Change) {
	if m.Current() == nil {
		return c
	}
	s := *m.Current()
	s.ID, s.Parent, s.Sequence = table.NewSnapshotID(), new(m.SnapshotID), m.LastSequence+1
	s.Summary, c.Snapshot = map[string]string{"operation": "replace"}, &s
	for _, old := range m.Snapshots {
		c.Expired = append(c.Expired, old.ID)
	}
	return c
}
