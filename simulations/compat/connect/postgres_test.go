package connect_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/postgres"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// debeziumDir has cases, as SQL, and what Debezium makes of each: all its records, one a line. A schema stands only where it is not that of the record before in its topic.
// They are written anew by
//
//	go test ./simulations/compat/connect -run TestEventsAreDebeziums -ask-debezium -timeout 20m
//
// which fetches Debezium with Maven.
const debeziumDir = "testdata/debezium"

var askDebezium = flag.Bool("ask-debezium", false, "have Debezium write "+debeziumDir+"/*.json anew")

// script is a case: what happens in a database before somebody reads it, and while somebody does. Paragraphs are transactions.
type script struct {
	name             string
	settings         connect.Config
	snapshot, stream []string
}

func scripts(t *testing.T, dir string) (out []script) {
	files, _ := filepath.Glob(dir + "/*.sql")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		s := script{name: strings.TrimSuffix(filepath.Base(file), ".sql"), settings: connect.Config{}}
		for line := range strings.Lines(string(text)) {
			if set, ok := strings.CutPrefix(line, "-- set "); ok {
				name, value, _ := strings.Cut(strings.TrimSpace(set), "=")
				s.settings[name] = value
			}
		}
		before, after, _ := strings.Cut(string(text), "\n-- stream\n")
		s.snapshot, s.stream = strings.Split(before, "\n\n"), strings.Split(after, "\n\n")
		out = append(out, s)
	}
	return out
}

// reader is a connector that gives its records as JSON: topic, key, value and headers.
type reader interface {
	begin(t *testing.T, config connect.Config)
	next(t *testing.T) string
	skip(t *testing.T, n int) // makes the JSON of so many, and forgets it
	end(t *testing.T)
}

func TestEventsAreDebeziums(t *testing.T) {
	need.Postgres(t)
	db, err := process.StartPostgres(testkit.Address(t), map[string]string{"max_replication_slots": "50",
		"max_wal_senders": "50", "wal_writer_delay": "5ms"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Remove()
	var r reader = &ours{plugin: postgres.Plugin}
	if *askDebezium {
		java := startDebezium(t)
		defer java.stop()
		r = java
	}
	for _, s := range scripts(t, debeziumDir) {
		t.Run(s.name, func(t *testing.T) {
			asRecorded(t, s.play(t, db, r), debeziumDir+"/"+s.name+".json", differences[s.name])
		})
	}
}

// asRecorded holds records against those that Debezium has made, or writes them down as these.
func asRecorded(t *testing.T, got []string, file string, different map[string]string) {
	if *askDebezium {
		if err := os.WriteFile(file, []byte(strings.Join(got, "")), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	golden, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.SplitAfter(string(golden), "\n")
	want, got = comparable(t, want[:len(want)-1], different), comparable(t, got, different)
	for i := range max(len(got), len(want)) {
		var g, w string
		if i < len(got) {
			g = got[i]
		}
		if i < len(want) {
			w = want[i]
		}
		if g != w {
			t.Errorf("record %d of %d (%d): %s", i+1, len(want), len(got), difference(g, w))
		}
	}
}

// difference is what is around the first byte in which two texts differ.
func difference(got, want string) string {
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	around := func(s string) string { return s[max(0, min(at, len(s))-150):min(len(s), at+150)] }
	return fmt.Sprintf("\n got …%s\nwant …%s", around(got), around(want))
}

// play runs a script, and has the records that a reader made of it meanwhile. Heartbeats come at any time: the first stands at the end.
func (s *script) play(t *testing.T, db *process.Postgres, r reader) (records []string) {
	if err := db.Exec("CREATE DATABASE " + s.name); err != nil {
		t.Fatal(err)
	}
	s.run(t, db, s.snapshot)
	host, port, _ := strings.Cut(db.Addr, ":")
	config := connect.Config{
		"topic.prefix": "t", "plugin.name": "pgoutput", "slot.name": s.name,
		"database.hostname": host, "database.port": port, "database.user": "postgres", "database.password": "postgres", "database.dbname": s.name,
	}
	maps.Copy(config, s.settings)
	r.begin(t, config)
	defer r.end(t)
	awaitReader(t, db, s.name)
	known, beat := map[string]string{}, ""
	for _, sql := range s.stream {
		s.run(t, db, []string{sql, "SELECT pg_logical_emit_message(false, 'step', '')"})
		for {
			line := r.next(t)
			if strings.Contains(line, `"topic":"t.message"`) && strings.Contains(line, `"prefix":"step"`) {
				break
			}
			switch {
			case !strings.HasPrefix(line, `{"topic":"__debezium-heartbeat`):
				records = append(records, normal(t, line, known))
			case beat == "":
				beat = normal(t, line, known)
			}
		}
	}
	if beat != "" {
		records = append(records, beat)
	}
	return records
}

func (s *script) run(t *testing.T, db *process.Postgres, transactions []string) {
	c, err := pgx.Connect(context.Background(), db.URL(s.name))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(context.Background())
	for _, sql := range transactions {
		if _, err := c.PgConn().Exec(context.Background(), sql).ReadAll(); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
}

// awaitReader waits until somebody reads the log.
func awaitReader(t *testing.T, db *process.Postgres, slot string) {
	for range 1000 {
		if db.Exec("DO $$ BEGIN ASSERT (SELECT active FROM pg_replication_slots WHERE slot_name = '"+slot+"'); END $$") == nil {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("nobody reads the log")
}

const (
	copyHeader       = "__troupe.copy"
	copyHeaderReason = "once rows have changed without events, this header tells an Iceberg table that it is incomplete"
)

// differences are what Debezium does otherwise and is not compared, by scripts: topics, or fields of rows, and why they are better as they are here than as Debezium has them.
var differences = map[string]map[string]string{
	"arrays": {
		"two": "an array of two dimensions has its elements in one row, not a null for each row",
		"bi":  "an array of bits is left out like others without a form of their own; Debezium has one null",
	},
	"columns":      {copyHeader: copyHeaderReason},
	"ddl":          {"la": "elements of an array of an enumerated type may be null, and its values are those of the type now"},
	"others_false": {"ma": "elements of an array of an enumerated type may be null; Debezium then has null for the whole array"},
	"others_true":  {"ma": "as above", "pa": "elements of an array of bytes may be null"},
	"keys": {
		"t.public.byindex":  "the key is the replica identity, since a delete says nothing of the primary key; Debezium has 0 there",
		"t.public.uniqexpr": "a unique index for some rows does not tell all rows apart, and so is no key",
	},
	"incremental":      {"t.public.signals": "an incremental snapshot writes no watermarks there"},
	"partitions_false": {"t.public.parted": "a snapshot has each row once, in the topic that its changes go to", "snapshot": "so other rows are the first and the last"},
	"partitions_true":  {"t.public.parted_1": "as above", "t.public.parted_2": "as above", "snapshot": "as above"},
	"texts":            {"n": "values of the type name are not lost in changes"},
	"times_isostring":  {"d": "infinity is infinity", "ts": "as above", "ts0": "as above", "ts3": "as above", "t": "24:00 is not 00:00", "t0": "as above"},
}

// comparable are records without what is different.
func comparable(t *testing.T, records []string, different map[string]string) (out []string) {
	for _, line := range records {
		r := decode(t, line)
		if different[r["topic"].(string)] == "" {
			drop(r, different)
			out = append(out, encode(t, r))
		}
	}
	return out
}

func decode(t *testing.T, line string) (r map[string]any) {
	d := json.NewDecoder(strings.NewReader(line))
	d.UseNumber()
	if err := d.Decode(&r); err != nil {
		t.Fatalf("%v: %s", err, line)
	}
	return r
}

func encode(t *testing.T, r map[string]any) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(r); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// javaObject is what Debezium calls messages where it counts the events of transactions.
var javaObject = regexp.MustCompile(`io\.debezium\.connector\.postgresql\.LogicalDecodingMessageMonitor\$LogicalDecodingMessageId@[0-9a-f]+`)

// normal is a record without what is never the same twice: times and places in the log. known has the schemas of topics.
func normal(t *testing.T, line string, known map[string]string) string {
	r := decode(t, javaObject.ReplaceAllString(line, "message"))
	if run, _ := r["headers"].(map[string]any)["__debezium.context.runId"].(map[string]any); run != nil {
		run["payload"] = "*"
	}
	for _, part := range []string{"key", "value"} {
		side, _ := r[part].(map[string]any)
		if side == nil {
			continue
		}
		schema, _ := json.Marshal(side["schema"])
		if name := part + " " + r["topic"].(string); known[name] == string(schema) {
			delete(side, "schema")
		} else {
			known[name] = string(schema)
		}
		forget(side["payload"])
	}
	return encode(t, r)
}

// drop removes fields from rows and their schemas, wherever they are in v.
func drop(v any, fields map[string]string) {
	switch v := v.(type) {
	case []any:
		for _, e := range v {
			drop(e, fields)
		}
	case map[string]any:
		for name, e := range v {
			if list, ok := e.([]any); ok && name == "fields" {
				v[name] = slices.DeleteFunc(list, func(f any) bool { return fields[fmt.Sprint(f.(map[string]any)["field"])] != "" })
			}
			if drop(v[name], fields); fields[name] != "" {
				delete(v, name)
			}
		}
	}
}

func forget(payload any) {
	p, _ := payload.(map[string]any)
	if p["op"] == nil && p["status"] == nil && len(p) > 1 { // a key
		return
	}
	source, _ := p["source"].(map[string]any)
	transaction, _ := p["transaction"].(map[string]any)
	for _, m := range []map[string]any{p, source, transaction} {
		for _, name := range []string{"ts_ms", "ts_us", "ts_ns", "txId", "lsn", "sequence", "id", "gtid", "file", "pos", "thread"} {
			if text, ok := m[name].(string); m[name] != nil && (name != "id" || ok && strings.ContainsAny(text, ":-=")) {
				m[name] = "*"
			}
		}
	}
}

// silent is for tasks.
var silent = slog.New(slog.DiscardHandler)

// ours is this repository's connector.
type ours struct {
	plugin     connect.Plugin
	source     connect.Source
	key, value connect.Converter
	records    []connect.Record
	cancel     context.CancelFunc
	out        chan []connect.Record
}

func (o *ours) begin(t *testing.T, config connect.Config) {
	converters := connect.Plugins{Converters: convert.All}
	plugin, _ := converters.Converter("JsonConverter")
	o.key, _ = plugin.New(plugin.Settings.Filled(nil), true)
	o.value, _ = plugin.New(plugin.Settings.Filled(nil), false)
	if wrong := o.plugin.Settings.Check(config); len(wrong) > 0 {
		t.Fatal(wrong)
	}
	o.records = nil
	o.source = o.plugin.Source()
	var ctx context.Context
	ctx, o.cancel = context.WithCancel(context.Background())
	task := connect.SourceTask{
		Connector: t.Name(), Config: o.plugin.Settings.Filled(config), Offset: func(connect.Position) connect.Position { return nil }, Log: silent,
	}
	if err := o.source.Start(ctx, task); err != nil {
		t.Fatal(err)
	}
	o.out = make(chan []connect.Record, 100) // it goes on while nobody looks
	go func() {
		defer close(o.out)
		for ctx.Err() == nil {
			records, err := o.source.Poll(ctx)
			if err != nil {
				t.Error(err)
				return
			}
			if len(records) > 0 {
				o.out <- records
			}
		}
	}()
}

func (o *ours) next(t *testing.T) string { return o.json(t, o.read(t)) }

func (o *ours) read(t *testing.T) connect.Record {
	if len(o.records) == 0 {
		select {
		case records, ok := <-o.out:
			if !ok {
				t.Fatal("the connector has failed")
			}
			o.records = records
		case <-time.After(10 * time.Second):
			t.Fatal("no more records")
		}
	}
	r := o.records[0]
	o.records = o.records[1:]
	return r
}

func (o *ours) skip(t *testing.T, n int) {
	for range n {
		r := o.read(t)
		if _, err := o.key.Write(r.Topic, r.Key); err != nil {
			t.Fatal(err)
		}
		if _, err := o.value.Write(r.Topic, r.Value); err != nil {
			t.Fatal(err)
		}
	}
}

func (o *ours) json(t *testing.T, r connect.Record) string {
	as := func(c connect.Converter, d connect.Data) string {
		b, err := c.Write(r.Topic, d)
		if err != nil {
			t.Fatalf("%s: %v", r.Topic, err)
		}
		if b == nil {
			return "null"
		}
		return string(b)
	}
	var headers []string
	for _, h := range r.Headers {
		headers = append(headers, fmt.Sprintf("%q:%s", h.Key, as(o.key, h.Value)))
	}
	return fmt.Sprintf(`{"topic":%q,"key":%s,"value":%s,"headers":{%s}}`, r.Topic, as(o.key, r.Key), as(o.value, r.Value), strings.Join(headers, ","))
}

func (o *ours) end(*testing.T) {
	o.cancel()
	for range o.out {
	}
	o.source.Stop()
}

// debezium runs Recorder.java.
type debezium struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

func startDebezium(t *testing.T) *debezium {
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	jars, err := process.DebeziumJars(t.Context(), filepath.Join(cache, "troupe-suites", "debezium"))
	if err != nil {
		t.Fatal(err)
	}
	d := &debezium{cmd: exec.Command("java", "-Xmx512m", "-cp", jars+"/*", debeziumDir+"/Recorder.java")}
	d.in, _ = d.cmd.StdinPipe()
	out, _ := d.cmd.StdoutPipe()
	d.out = bufio.NewReaderSize(out, 1<<20)
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return d
}

func (d *debezium) begin(t *testing.T, config connect.Config) {
	config = maps.Clone(config)
	config["name"], config["connector.class"] = "recorder", cmp.Or(config["connector.class"], postgres.Plugin.Aliases[0])
	config["offset.storage"] = "org.apache.kafka.connect.storage.MemoryOffsetBackingStore"
	file := filepath.Join(t.TempDir(), "properties")
	text := strings.ReplaceAll(strings.Join(process.Properties(config), "\n"), `\`, `\\`)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(d.in, file)
}

func (d *debezium) next(t *testing.T) string {
	line, err := d.out.ReadString('\n')
	if err != nil || line == "\n" {
		t.Fatal("Debezium has ended: ", err)
	}
	return line
}

func (d *debezium) skip(t *testing.T, n int) {
	for range n {
		d.next(t)
	}
}

func (d *debezium) end(*testing.T) {
	fmt.Fprintln(d.in)
	for {
		if line, err := d.out.ReadString('\n'); err != nil || line == "\n" {
			return
		}
	}
}

func (d *debezium) stop() {
	d.in.Close()
	d.cmd.Wait()
}
