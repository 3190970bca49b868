package connect_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	connectsql "github.com/troupe-broker/troupe/actors/connect/sql"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// database is a server that can be killed.
type database interface {
	URL(name string) string
	Start(settings ...string) error
	Kill()
	Remove()
}

var postgresAddr, mariaDBAddr = testkit.ProcessAddress(), testkit.ProcessAddress()

// servers are those that the SQL connectors are tested with; query opens one as a client of its own.
var servers = map[string]struct {
	name  string // of a database that is there
	start func() (database, error)
	query func(d database) (*sql.DB, error)
}{
	"PostgreSQL": {"postgres", func() (database, error) { return process.StartPostgres(postgresAddr, nil) },
		func(d database) (*sql.DB, error) { return sql.Open("pgx", d.URL("postgres")) }},
	"MariaDB": {"test", func() (database, error) { return process.StartMariaDB(mariaDBAddr, nil) },
		func(d database) (*sql.DB, error) { return sql.Open("mysql", "root@tcp("+mariaDBAddr+")/test") }},
}

// eachServer runs a test with every server that is installed.
func eachServer(t *testing.T, test func(t *testing.T, server string, d database, url string, db *sql.DB)) {
	for _, name := range slices.Sorted(maps.Keys(servers)) {
		t.Run(name, func(t *testing.T) {
			if name == "MariaDB" {
				need.MariaDB(t)
			} else {
				need.Postgres(t)
			}
			s := servers[name]
			d, err := s.start()
			if err != nil {
				t.Fatal(err)
			}
			defer d.Remove()
			db, err := s.query(d)
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			db.SetMaxOpenConns(1) // so that settings of the session last
			test(t, name, d, d.URL(s.name), db)
		})
	}
}

// sinkOf starts a task.
func sinkOf(ctx context.Context, config connect.Config) (connect.Sink, error) {
	s := connectsql.Sink.Sink()
	return s, s.Start(ctx, connect.SinkTask{Connector: "c", Config: connectsql.Sink.Settings.Filled(config), Log: slog.New(slog.DiscardHandler),
		Report: func(_ connect.Record, err error) error { return err }})
}

// TestSQLSinkEachRecordOnce has two tasks take the same partitions from each other all the time, while the database is killed. The table has no key, so a row
// that is written twice is there twice.
func TestSQLSinkEachRecordOnce(t *testing.T) {
	eachServer(t, func(t *testing.T, _ string, d database, url string, db *sql.DB) {
		const partitions, each = 3, 60_000
		row := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "part", Schema: connect.Int32Schema}, {Name: "at", Schema: connect.Int64Schema}}}
		records := func(p connect.Partition, from int64, n int) (all []connect.Record) {
			for at := from; at < min(from+int64(n), each); at++ {
				all = append(all, connect.Record{Topic: "t", Partition: p.Partition, Original: p, Offset: at,
					Value: connect.Data{Schema: row, Value: connect.NewStruct(row).Set("part", p.Partition).Set("at", at)}})
			}
			return all
		}
		var taken, retried, kills atomic.Int64
		tried := func() bool { return kills.Load() > 0 && taken.Load() > 0 && retried.Load() > 0 }
		life := func(ctx context.Context) (done bool) {
			s, err := sinkOf(ctx, connect.Config{"connection.url": url, "auto.create": "true"})
			defer s.Stop()
			var all []connect.Partition
			for p := range int32(partitions) {
				all = append(all, connect.Partition{Topic: "t", Partition: p})
			}
			var next map[connect.Partition]int64
			if err == nil {
				next, err = s.Open(ctx, all)
			}
			for err == nil {
				var batch []connect.Record
				most := 300
				if !tried() { // or a quick server is through before it is killed
					most = 4
				}
				for _, p := range all {
					more := records(p, next[p], rand.IntN(most))
					next[p] += int64(len(more))
					batch = append(batch, more...)
				}
				if done = !slices.ContainsFunc(all, func(p connect.Partition) bool { return next[p] < each }); done && len(batch) == 0 {
					return true
				}
				for err = s.Put(ctx, batch); errors.Is(err, connect.ErrRetriable) && ctx.Err() == nil; err = s.Put(ctx, batch) {
					retried.Add(1)
					time.Sleep(10 * time.Millisecond)
				}
			}
			if strings.Contains(err.Error(), "another task") {
				taken.Add(1)
			} else if !errors.Is(err, connect.ErrRetriable) {
				t.Errorf("a task ended: %v", err)
			}
			return false
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Second)
		defer cancel()
		var tasks sync.WaitGroup
		for range 2 {
			tasks.Go(func() {
				for ctx.Err() == nil && !life(ctx) {
					time.Sleep(time.Duration(rand.IntN(300)) * time.Millisecond)
				}
			})
		}
		over := make(chan struct{})
		go func() { tasks.Wait(); close(over) }()
		for running := true; running; {
			select {
			case <-over:
				running = false
			case <-time.After(time.Duration(200+rand.IntN(600)) * time.Millisecond):
				if kills.Load() < 8 {
					d.Kill()
					kills.Add(1)
					if err := d.Start(); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
		var rows, distinct int
		if err := db.QueryRow("SELECT count(*), count(DISTINCT at + 1000000 * part) FROM t").Scan(&rows, &distinct); err != nil {
			t.Fatal(err)
		}
		t.Logf("%d rows; %d kills, %d puts tried again, %d times a task found its partitions taken", rows, kills.Load(), retried.Load(), taken.Load())
		if rows != partitions*each || distinct != rows {
			t.Errorf("%d rows, of which %d are different, want %d", rows, distinct, partitions*each)
		}
		if !tried() {
			t.Error("nothing happened that could have gone wrong")
		}
	})
}

// TestSQLSinkTypes writes a value of every type into a table that the sink makes, and asks the server for the text of each.
func TestSQLSinkTypes(t *testing.T) {
	at := time.Date(2024, 2, 29, 23, 59, 58, 123456000, time.UTC)
	values := []struct {
		name   string
		schema *connect.Schema
		value  any
		text   map[string]string // by server; "" is for all others
	}{
		{"i8", connect.Int8Schema, int8(-128), map[string]string{"": "-128"}},
		{"i16", connect.Int16Schema, int16(-32768), map[string]string{"": "-32768"}},
		{"i32", connect.Int32Schema, int32(-1 << 31), map[string]string{"": "-2147483648"}},
		{"i64", connect.Int64Schema, int64(-1 << 63), map[string]string{"": "-9223372036854775808"}},
		{"f32", connect.Float32Schema, float32(0.1), map[string]string{"": "0.1"}},
		{"f64", connect.Float64Schema, 0.1, map[string]string{"": "0.1"}},
		{"b", connect.BooleanSchema, true, map[string]string{"PostgreSQL": "true", "": "1"}},
		{"s", connect.StringSchema, "a'b\\c\"€𝄞", map[string]string{"": "a'b\\c\"€𝄞"}},
		{"raw", connect.BytesSchema, []byte("a\x00b"), map[string]string{"PostgreSQL": "\\x610062", "": "a\x00b"}},
		{"num", &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Parameters: map[string]string{"scale": "5"}},
			connect.Decimal{Unscaled: new(big.Int).Exp(big.NewInt(10), big.NewInt(30), nil), Scale: 5}, map[string]string{"": "10000000000000000000000000.00000"}},
		{"day", &connect.Schema{Type: connect.TypeInt32, Name: connect.DateName}, at.Truncate(24 * time.Hour), map[string]string{"": "2024-02-29"}},
		{"clock", &connect.Schema{Type: connect.TypeInt32, Name: connect.TimeName}, time.UnixMilli(86399999).UTC(), map[string]string{"PostgreSQL": "23:59:59.999", "": "23:59:59.999000"}},
		{"moment", &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName}, at, map[string]string{"": "2024-02-29 23:59:58.123456"}},
		{"micro", &connect.Schema{Type: connect.TypeInt64, Name: "io.debezium.time.MicroTimestamp"}, at.UnixMicro(), map[string]string{"": "2024-02-29 23:59:58.123456"}},
		{"zoned", &connect.Schema{Type: connect.TypeString, Name: "io.debezium.time.ZonedTimestamp"}, "2024-02-29T23:59:58.5+02:00",
			map[string]string{"PostgreSQL": "2024-02-29 21:59:58.5+00", "": "2024-02-29 21:59:58.500000"}},
		{"id", &connect.Schema{Type: connect.TypeString, Name: "io.debezium.data.Uuid"}, "6f2b0d2e-5d2b-4f0c-8f57-0a3f2b7f1c11", map[string]string{"": "6f2b0d2e-5d2b-4f0c-8f57-0a3f2b7f1c11"}},
		{"doc", &connect.Schema{Type: connect.TypeMap, Key: connect.StringSchema, Element: connect.Int32Schema}, map[string]any{"a": int32(1)}, map[string]string{"PostgreSQL": `{"a": 1}`, "": `{"a":1}`}},
		{"list", &connect.Schema{Type: connect.TypeArray, Element: connect.Int32Schema}, []any{int32(1), nil, int32(3)}, map[string]string{"PostgreSQL": "{1,NULL,3}", "": "[1,null,3]"}},
		{"decs", &connect.Schema{Type: connect.TypeArray, Element: &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName}},
			[]any{connect.Decimal{Unscaled: big.NewInt(125), Scale: 2}}, map[string]string{"PostgreSQL": "{1.25}", "": `["1.25"]`}},
		{"nothing", connect.StringSchema.OrNull(), nil, map[string]string{"": "NULL"}},
	}
	eachServer(t, func(t *testing.T, server string, d database, url string, db *sql.DB) {
		s, err := sinkOf(t.Context(), connect.Config{"connection.url": url, "auto.create": "true"})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Stop()
		p := connect.Partition{Topic: "types"}
		if _, err := s.Open(t.Context(), []connect.Partition{p}); err != nil {
			t.Fatal(err)
		}
		for i, v := range values {
			schema := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "v", Schema: v.schema}}}
			r := connect.Record{Topic: v.name, Original: p, Offset: int64(i), Value: connect.Data{Schema: schema, Value: connect.NewStruct(schema).Set("v", v.value)}}
			if err := s.Put(t.Context(), []connect.Record{r}); err != nil {
				t.Errorf("%s: %v", v.name, err)
				continue
			}
			cast := map[string]string{"PostgreSQL": "v::text", "MariaDB": "CAST(v AS CHAR)"}[server]
			var got string
			if err := db.QueryRow(fmt.Sprintf("SELECT coalesce(%s, 'NULL') FROM %s", cast, v.name)).Scan(&got); err != nil {
				t.Errorf("%s: %v", v.name, err)
			}
			want, own := v.text[server]
			if !own {
				want = v.text[""]
			}
			if got != want {
				t.Errorf("%s: the server has %q, want %q", v.name, got, want)
			}
		}
	})
}

// TestSQLSinkTasksDoNotWaitForEachOther has one task write while another one's transaction is open.
func TestSQLSinkTasksDoNotWaitForEachOther(t *testing.T) {
	eachServer(t, func(t *testing.T, _ string, _ database, url string, db *sql.DB) {
		row := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "id", Schema: connect.Int64Schema}}}
		put := func(ctx context.Context, s connect.Sink, p, offset int64) error {
			from := connect.Partition{Topic: "t", Partition: int32(p)}
			return s.Put(ctx, []connect.Record{{Topic: "t", Original: from, Offset: offset, Value: connect.Data{Schema: row, Value: connect.NewStruct(row).Set("id", offset)}}})
		}
		var tasks []connect.Sink
		for p := range int64(2) {
			s, err := sinkOf(t.Context(), connect.Config{"connection.url": url, "auto.create": "true"})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Stop()
			if _, err = s.Open(t.Context(), []connect.Partition{{Topic: "t", Partition: int32(p)}}); err == nil {
				err = put(t.Context(), s, p, 0)
			}
			if err != nil {
				t.Fatal(err)
			}
			tasks = append(tasks, s)
		}
		tx, err := db.Begin()
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Rollback()
		if _, err := tx.Exec("UPDATE troupe_connect_offsets SET next_offset = next_offset WHERE topic_partition = 0 AND topic = 't' AND connector = 'c'"); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := put(ctx, tasks[1], 1, 1); err != nil {
			t.Errorf("the other task: %v", err)
		}
	})
}
