package sql

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
)

var (
	personKey = &connect.Schema{Type: connect.TypeStruct, Name: "key", Fields: []connect.Field{{Name: "id", Schema: connect.Int64Schema}}}
	person    = &connect.Schema{Type: connect.TypeStruct, Name: "person", Fields: []connect.Field{
		{Name: "id", Schema: connect.Int64Schema}, {Name: "name", Schema: connect.StringSchema.OrNull()},
	}}
)

// named is a record of partition 0; without a name it is a tombstone.
func record(offset, id int64, name string) connect.Record {
	r := connect.Record{Topic: "people", Offset: offset, Original: connect.Partition{Topic: "people"}}
	r.Key = connect.Data{Schema: personKey, Value: connect.NewStruct(personKey).Set("id", id)}
	if name != "" {
		r.Value = connect.Data{Schema: person, Value: connect.NewStruct(person).Set("id", id).Set("name", name)}
	}
	return r
}

// fixture is a sink with a database of its own.
type fixture struct {
	t        *testing.T
	db       *sql.DB
	config   connect.Config
	reported []int64 // offsets of records that the sink handed over
	tolerant bool
}

func newFixture(t *testing.T, settings connect.Config) *fixture {
	config := connect.Config{"connection.url": "jdbc:sqlite:" + filepath.Join(t.TempDir(), "a b%41.db"), "auto.create": "true"}
	maps.Copy(config, settings)
	f := &fixture{t: t, config: Sink.Settings.Filled(config)}
	if wrong := Sink.Check(t.Context(), f.config); len(wrong) > 0 {
		t.Fatal(wrong)
	}
	db, _, err := connection(f.config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	f.db = db
	return f
}

func (f *fixture) sink() *sink {
	s := &sink{}
	f.t.Cleanup(s.Stop)
	err := s.Start(f.t.Context(), connect.SinkTask{Connector: "c", Config: f.config, Log: slog.New(slog.DiscardHandler), Report: func(r connect.Record, err error) error {
		f.reported = append(f.reported, r.Offset)
		if f.tolerant {
			return nil
		}
		return err
	}})
	if err != nil {
		f.t.Fatal(err)
	}
	return s
}

func (f *fixture) open(s *sink) (next int64, known bool) {
	at, err := s.Open(f.t.Context(), []connect.Partition{{Topic: "people"}})
	if err != nil {
		f.t.Fatal(err)
	}
	next, known = at[connect.Partition{Topic: "people"}]
	return next, known
}

func (f *fixture) put(s *sink, records ...connect.Record) {
	f.t.Helper()
	if err := s.Put(f.t.Context(), records); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) mapped(s *sink, records ...connect.Record) []*row {
	f.t.Helper()
	rows, err := s.rows(f.t.Context(), records)
	if err != nil {
		f.t.Fatal(err)
	}
	return rows
}

// rows are those of a table as texts, sorted.
func (f *fixture) rows(table string) (all []string) {
	f.t.Helper()
	rows, err := f.db.Query("SELECT * FROM " + table)
	if err != nil {
		f.t.Fatal(err)
	}
	defer rows.Close()
	columns, _ := rows.Columns()
	for rows.Next() {
		values, into := make([]any, len(columns)), make([]any, len(columns))
		for i := range values {
			into[i] = &values[i]
		}
		if err := rows.Scan(into...); err != nil {
			f.t.Fatal(err)
		}
		all = append(all, strings.TrimSuffix(fmt.Sprintln(values...), "\n"))
	}
	slices.Sort(all)
	return all
}

func (f *fixture) want(table string, rows ...string) {
	f.t.Helper()
	if got := f.rows(table); !slices.Equal(got, rows) {
		f.t.Errorf("%s has\n%s\nwant\n%s", table, strings.Join(got, "\n"), strings.Join(rows, "\n"))
	}
}

func TestChangesEndAsTheyWouldOneByOne(t *testing.T) {
	f := newFixture(t, connect.Config{"insert.mode": "upsert", "pk.mode": "record_key", "delete.enabled": "true"})
	s := f.sink()
	if _, known := f.open(s); known {
		t.Error("a new sink knows an offset")
	}
	f.put(s, record(0, 1, "ann"), record(1, 2, "bob"), record(2, 1, "eve"), record(3, 2, ""), record(4, 3, "kim"), record(5, 3, ""), record(6, 3, "kat"))
	f.want("people", "1 eve", "3 kat")
	f.put(s, record(7, 1, ""), record(8, 9, ""))
	f.want("people", "3 kat")
	f.put(s, record(9, 1<<40, "far"), record(10, 1<<41, "off"))
	f.want("people", "1099511627776 far", "2199023255552 off", "3 kat")
	if next, _ := f.open(f.sink()); next != 11 {
		t.Errorf("goes on at %d, want 11", next)
	}
}

func TestWhatWasWrittenIsNotWrittenAgain(t *testing.T) {
	f := newFixture(t, nil)
	s := f.sink()
	f.open(s)
	if err := s.write(t.Context(), []connect.Record{record(0, 1, "ann"), record(1, 2, "bob")}, f.mapped(s, record(0, 1, "ann"), record(1, 2, "bob")), s.apply); err != nil {
		t.Fatal(err)
	}
	f.put(s, record(0, 1, "ann"), record(1, 2, "bob"), record(2, 3, "kim")) // nobody has heard that they were committed
	f.want("people", "1 ann", "2 bob", "3 kim")
}

func TestOffsetsAreMovedByHand(t *testing.T) {
	f := newFixture(t, connect.Config{"name": "c"})
	s := f.sink()
	f.open(s)
	f.put(s, record(0, 1, "ann"), record(1, 2, "bob"))
	partition := connect.Position{"kafka_topic": "people", "kafka_partition": json.Number("0")}
	if err := Sink.AlterOffsets(f.config, []connect.SourceOffset{{Partition: partition, Offset: connect.Position{"kafka_offset": json.Number("1")}}}); err != nil {
		t.Fatal(err)
	}
	if next, _ := f.open(f.sink()); next != 1 {
		t.Errorf("goes on at %d, want 1", next)
	}
	if err := Sink.AlterOffsets(f.config, []connect.SourceOffset{{Partition: partition}}); err != nil {
		t.Fatal(err)
	}
	if next, known := f.open(f.sink()); known {
		t.Errorf("goes on at %d, want what the group says", next)
	}
}

func TestAResetForgetsTheOffsetsOfOneConnector(t *testing.T) {
	f := newFixture(t, nil)
	s := f.sink()
	f.open(s)
	f.put(s, record(0, 1, "ann"))
	for _, name := range []string{"another", "c"} {
		f.config["name"] = name
		if err := Sink.ResetOffsets(f.config); err != nil {
			t.Fatal(err)
		}
		if next, known := f.open(f.sink()); known != (name == "another") {
			t.Errorf("after a reset of %s: goes on at %d, %t", name, next, known)
		}
	}
}

// TestATopicThatWasMadeAnewIsNoOldOne guards records whose offsets were written once, of a topic that is gone: they are not to be taken for those.
func TestATopicThatWasMadeAnewIsNoOldOne(t *testing.T) {
	f := newFixture(t, nil)
	s := f.sink()
	f.open(s)
	f.put(s, record(0, 1, "ann"), record(1, 2, "bob"))
	again := f.sink()
	f.open(again)
	for _, task := range []*sink{s, again} {
		if err := task.Put(t.Context(), []connect.Record{record(0, 3, "kim")}); err == nil || !strings.Contains(err.Error(), "--reset") || errors.Is(err, connect.ErrRetriable) {
			t.Errorf("the first record of a new topic: %v", err)
		}
	}
}

func TestATaskThatLostItsPartitionWritesNoMore(t *testing.T) {
	f := newFixture(t, nil)
	old, young := f.sink(), f.sink()
	f.open(old)
	f.put(old, record(0, 1, "ann"))
	if next, _ := f.open(young); next != 1 {
		t.Errorf("the next task begins at %d, want 1", next)
	}
	err := old.Put(t.Context(), []connect.Record{record(1, 2, "bob")})
	if !errors.Is(err, errTaken) || errors.Is(err, connect.ErrRetriable) {
		t.Errorf("the task before got %v", err)
	}
	f.put(young, record(1, 2, "bob"))
	f.want("people", "1 ann", "2 bob")
}

func TestBadRowsAreFoundAndTheOthersWritten(t *testing.T) {
	f := newFixture(t, connect.Config{"pk.mode": "record_key", "auto.create": "false"})
	if _, err := f.db.Exec("CREATE TABLE people (id INTEGER PRIMARY KEY, name TEXT UNIQUE CHECK (length(name) < 5))"); err != nil {
		t.Fatal(err)
	}
	f.tolerant = true
	s := f.sink()
	f.open(s)
	var records []connect.Record
	for i := range int64(100) {
		records = append(records, record(i, i, fmt.Sprint(i)))
	}
	records[17].Value.Value = connect.NewStruct(person).Set("id", int64(17)).Set("name", "too long")
	records[99].Value.Value = "no struct"
	records[50] = record(50, 49, "again")
	f.put(s, records...)
	if len(f.rows("people")) != 97 || !slices.Equal(f.reported, []int64{99, 17, 50}) {
		t.Errorf("%d rows, and the sink handed over %v", len(f.rows("people")), f.reported)
	}
	f.tolerant = false
	err := s.Put(t.Context(), []connect.Record{record(100, 100, "x"), record(101, 101, "too long")})
	if blamed, ok := errors.AsType[*connect.RecordError](err); !ok || blamed.Record.Offset != 101 || errors.Is(err, connect.ErrRetriable) {
		t.Errorf("got %v", err)
	}
	f.put(s, record(100, 100, "x")) // the worker puts the others again
	if len(f.rows("people")) != 98 {
		t.Errorf("%d rows", len(f.rows("people")))
	}
}

func TestAKeyWithoutFieldsIsAnErrorOfItsRecord(t *testing.T) {
	f := newFixture(t, connect.Config{"insert.mode": "upsert", "pk.mode": "record_key"})
	f.tolerant = true
	s := f.sink()
	f.open(s)
	bad, none := record(0, 0, "a"), &connect.Schema{Type: connect.TypeStruct}
	bad.Key = connect.Data{Schema: none, Value: connect.NewStruct(none)}
	f.put(s, bad, record(1, 1, "b"))
	f.want("people", "1 b")
	if !slices.Equal(f.reported, []int64{0}) {
		t.Errorf("the sink handed over %v", f.reported)
	}
}

// TestAKeyThatIsNullIsAnErrorOfItsRecord also behind others of its schemas. SQLite would give it a number.
func TestAKeyThatIsNullIsAnErrorOfItsRecord(t *testing.T) {
	f := newFixture(t, connect.Config{"insert.mode": "upsert", "pk.mode": "record_key"})
	s := f.sink()
	f.open(s)
	f.tolerant = true
	null := record(1, 7, "bob")
	null.Key.Value = nil
	f.put(s, record(0, 1, "ann"), null)
	if f.want("people", "1 ann"); !slices.Equal(f.reported, []int64{1}) {
		t.Errorf("reported: %v", f.reported)
	}
}

func TestAUniqueColumnMayChangeHandsInOneBatch(t *testing.T) {
	f := newFixture(t, connect.Config{"insert.mode": "upsert", "pk.mode": "record_key", "auto.create": "false"})
	if _, err := f.db.Exec("CREATE TABLE people (id INTEGER PRIMARY KEY, name TEXT UNIQUE)"); err != nil {
		t.Fatal(err)
	}
	s := f.sink()
	f.open(s)
	f.put(s, record(0, 1, "king"), record(1, 2, "heir"))
	f.put(s, record(2, 1, "late"), record(3, 2, "king"), record(4, 1, "heir"))
	f.want("people", "1 heir", "2 king")
}

func TestTablesAreMadeAndWidened(t *testing.T) {
	f := newFixture(t, connect.Config{"insert.mode": "upsert", "pk.mode": "record_value", "pk.fields": "id", "auto.evolve": "true", "table.name.format": "my_${topic}"})
	s := f.sink()
	f.open(s)
	f.put(s, record(0, 1, "ann"))
	wide := person.Clone()
	wide.Fields = append(wide.Fields, connect.Field{Name: "Born", Schema: &connect.Schema{Type: connect.TypeInt32, Name: connect.DateName}},
		connect.Field{Name: "score", Schema: &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName}})
	r := record(1, 2, "bob")
	r.Value = connect.Data{Schema: wide, Value: connect.NewStruct(wide).Set("id", int64(2)).Set("Born", time.Unix(0, 0).UTC()).
		Set("score", connect.Decimal{Unscaled: big.NewInt(-1234567890123456789), Scale: 9})}
	f.put(s, r, record(2, 3, "kim"))
	f.want("my_people", "1 ann <nil> <nil>", "2 <nil> 1970-01-01 00:00:00 +0000 UTC -1234567890.123456789", "3 kim <nil> <nil>")

	f.config["auto.evolve"], f.config["auto.create"] = "false", "false"
	strict := f.sink()
	f.open(strict)
	wider := wide.Clone()
	wider.Fields = append(wider.Fields, connect.Field{Name: "more", Schema: connect.StringSchema})
	r = record(3, 4, "")
	r.Value = connect.Data{Schema: wider, Value: connect.NewStruct(wider).Set("id", int64(4))}
	if err := strict.Put(t.Context(), []connect.Record{r}); err == nil || !strings.Contains(err.Error(), "auto.evolve") {
		t.Errorf("a field without a column: %v", err)
	}
	r.Topic = "others"
	if err := strict.Put(t.Context(), []connect.Record{r}); err == nil || !strings.Contains(err.Error(), "auto.create") {
		t.Errorf("a topic without a table: %v", err)
	}
}

func TestEventsOfDebeziumAreUnwrapped(t *testing.T) {
	f := newFixture(t, connect.Config{"connector.class": debeziumSink, "insert.mode": "upsert", "primary.key.mode": "record_key", "delete.enabled": "true",
		"schema.evolution": "basic", "auto.create": "false"})
	envelope := &connect.Schema{Type: connect.TypeStruct, Name: "db.public.people.Envelope", Fields: []connect.Field{
		{Name: "before", Schema: person.OrNull()}, {Name: "after", Schema: person.OrNull()}, {Name: "op", Schema: connect.StringSchema},
	}}
	event := func(offset, id int64, op string, after any) connect.Record {
		r := record(offset, id, "")
		r.Topic = "db.public.people"
		r.Value = connect.Data{Schema: envelope, Value: connect.NewStruct(envelope).Set("op", op).Set("after", after)}
		return r
	}
	row := func(id int64, name string) *connect.Struct {
		return connect.NewStruct(person).Set("id", id).Set("name", name)
	}
	tombstone := record(5, 1, "")
	tombstone.Topic = "db.public.people"
	s := f.sink()
	f.open(s)
	f.put(s, event(0, 1, "r", row(1, "ann")), event(1, 2, "c", row(2, "bob")), event(2, 2, "u", row(2, "eve")), event(3, 0, "m", nil), event(4, 1, "d", nil), tombstone)
	f.want("db_public_people", "2 eve")
}

// TestATimeOfDebeziumDoesNotGoRoundTheClock: those of MySQL are spans, and a day of PostgreSQL ends at 24:00:00.
func TestATimeOfDebeziumDoesNotGoRoundTheClock(t *testing.T) {
	for want, d := range map[string]time.Duration{
		"00:00:00": 0, "09:05:01.25": 9*time.Hour + 301250*time.Millisecond, "24:00:00": 24 * time.Hour, "100:00:00": 100 * time.Hour, "-00:30:00.5": -1800500 * time.Millisecond,
	} {
		for name, v := range map[string]any{"Time": int32(d.Milliseconds()), "MicroTime": d.Microseconds(), "NanoTime": d.Nanoseconds()} {
			if got, err := plain(&connect.Schema{Name: "io.debezium.time." + name}, v); got != want || err != nil {
				t.Errorf("%s: %s became %v, %v", name, want, got, err)
			}
		}
	}
}

func TestUpdatesChangeWhatIsThere(t *testing.T) {
	f := newFixture(t, connect.Config{"pk.mode": "record_key"})
	s := f.sink()
	f.open(s)
	f.put(s, record(0, 1, "ann"))
	f.config["insert.mode"] = "update"
	s = f.sink()
	f.open(s)
	f.put(s, record(1, 1, "eve"), record(2, 2, "bob"))
	f.want("people", "1 eve")
}

func TestKafkasCoordinatesAreAKey(t *testing.T) {
	f := newFixture(t, connect.Config{"pk.mode": "kafka", "fields.whitelist": "name", "insert.mode": "upsert"})
	s := f.sink()
	f.open(s)
	f.put(s, record(7, 1, "ann"))
	f.want("people", "people 0 7 ann")
}

func TestCrashesLeaveNoTraces(t *testing.T) {
	var all []connect.Record
	for i := range int64(9) {
		r := record(0, i%4, fmt.Sprint(i))
		r.Partition = int32(i % 2)
		all = append(all, r)
	}
	connecttest.OnceThroughCrashes(t, all, func(testing.TB) connecttest.Target {
		f := newFixture(t, nil) // without a key, so that a row that is written twice is there twice
		return connecttest.Target{Plugin: Sink, Config: f.config, Has: func() any { return f.rows("people") }}
	})
}

func TestMySQLHasAnAddressOfIPv6WithoutAPort(t *testing.T) {
	wrong := answers(t.Context(), connect.Config{"connection.url": "mysql://[::1]/shop"})
	if text := fmt.Sprint(wrong); strings.Contains(text, "::1:3306") {
		t.Error(text)
	}
}

func TestWhatIsWrongWithSettings(t *testing.T) {
	for name, settings := range map[string]connect.Config{
		"pk.mode":        {"insert.mode": "upsert"},
		"delete.enabled": {"delete.enabled": "true", "pk.mode": "record_value"},
		"pk.fields":      {"pk.mode": "kafka", "pk.fields": "a,b"},
		"connection.url": {"connection.url": "sqlite:/no/such/directory/x.db"},
	} {
		config := connect.Config{"connection.url": "sqlite:" + filepath.Join(t.TempDir(), "x.db")}
		maps.Copy(config, settings)
		wrong := Sink.Check(t.Context(), Sink.Settings.Filled(config))
		if len(wrong) != 1 || len(wrong[name]) != 1 {
			t.Errorf("%v: %v", settings, wrong)
		}
	}
	if err := validURL("oracle://x"); err == nil {
		t.Error("there is no Oracle")
	}
}

func TestTheScaleOfASchemaIsNoSQL(t *testing.T) {
	for scale, want := range map[string]string{"2": "DECIMAL(65,2)", "2), DROP COLUMN name, ADD COLUMN x DECIMAL(9": "DECIMAL(65,30)"} {
		s := &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.data.VariableScaleDecimal", Parameters: map[string]string{"scale": scale}}
		if got, err := mariadb.column(s, false); got != want || err != nil {
			t.Errorf("got %s, %v", got, err)
		}
	}
}

func TestAnArrayMayBeAKey(t *testing.T) {
	l := &layout{columns: []string{"k"}, keys: 1, shape: "t"}
	all := steps([]*row{{layout: l, values: []any{[]any{"a"}}}, {layout: l, values: []any{[]any{"a"}}}}, upsert)
	if come := all[0].come; come[0] != nil || come[1] == nil {
		t.Errorf("of two rows with one key come %v", come)
	}
}

// TestALargeValueThatAnUpdateDidNotTouchStays: the event has a placeholder for it.
func TestALargeValueThatAnUpdateDidNotTouchStays(t *testing.T) {
	const absent = "__debezium_unavailable_value"
	wide := &connect.Schema{Type: connect.TypeStruct, Fields: append(slices.Clone(person.Fields), connect.Field{Name: "city", Schema: connect.StringSchema})}
	lives := func(offset, id int64, name, city string) connect.Record {
		r := record(offset, id, "")
		r.Value = connect.Data{Schema: wide, Value: connect.NewStruct(wide).Set("id", id).Set("name", name).Set("city", city)}
		return r
	}
	f := newFixture(t, connect.Config{"insert.mode": "upsert", "pk.mode": "record_key"})
	s := f.sink()
	f.open(s)
	f.put(s, lives(0, 1, "ann", "Oslo"), lives(1, 1, absent, "Rome"), lives(2, 1, absent, absent), lives(3, 2, "b", "Bern"))
	if err := s.Put(t.Context(), []connect.Record{lives(4, 3, absent, "Bern")}); !strings.Contains(fmt.Sprint(err), "TOAST") {
		t.Errorf("a new row with a placeholder: %v", err)
	}
	f.want("people", "1 ann Rome", "2 b Bern")
	f.config["insert.mode"] = "update"
	s = f.sink()
	f.open(s)
	f.put(s, lives(4, 1, absent, "Kyiv"), lives(5, 1, absent, absent), lives(6, 2, "bob", absent))
	f.want("people", "1 ann Kyiv", "2 bob Bern")
}

// TestAConstraintThatIsCheckedAtTheCommitBlamesItsRecord, and not one that needs a later one of the same half.
func TestAConstraintThatIsCheckedAtTheCommitBlamesItsRecord(t *testing.T) {
	f := newFixture(t, nil)
	f.tolerant = true
	if _, err := f.db.Exec("CREATE TABLE people (id INTEGER PRIMARY KEY, name TEXT CHECK (name <> 'no') REFERENCES people DEFERRABLE INITIALLY DEFERRED)"); err != nil {
		t.Fatal(err)
	}
	s := f.sink()
	s.db.SetMaxOpenConns(1)
	if _, err := s.db.Exec("PRAGMA foreign_keys = ON"); err != nil {
		t.Fatal(err)
	}
	f.open(s)
	f.put(s, record(0, 1, "2"), record(1, 2, "1"), record(2, 3, "no"), record(3, 4, "1"), record(4, 5, "9"), record(5, 6, ""))
	f.want("people", "1 2", "2 1", "4 1")
	if next, _ := f.open(s); next != 6 || !slices.Equal(f.reported, []int64{2, 4}) {
		t.Errorf("it goes on at %d, and has refused %v", next, f.reported)
	}
}
