package connect_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	connectsql "github.com/troupe-broker/troupe/actors/connect/sql"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// readerOf starts the one task of a source.
func readerOf(t *testing.T, config connect.Config, kept connect.Position) (connect.Source, error) {
	config = connectsql.Source.Settings.Filled(config)
	tasks, err := connectsql.Source.Tasks(t.Context(), config, 1)
	if err != nil {
		return nil, err
	}
	if len(tasks) != 1 {
		t.Fatalf("%d tasks", len(tasks))
	}
	s := connectsql.Source.Source()
	return s, s.Start(t.Context(), connect.SourceTask{Connector: "c", Config: tasks[0], Offset: func(connect.Position) connect.Position { return kept }})
}

// sourceTypes are columns of each server with a value, and what becomes of it: type or name of the schema, and the value.
var sourceTypes = map[string][]struct{ column, value, schema, read string }{
	"PostgreSQL": {
		{"smallint", "-32768", "int16", "-32768"}, {"integer NOT NULL", "7", "int32!", "7"}, {"bigint", "9223372036854775807", "int64", "9223372036854775807"},
		{"real", "0.1", "float32", "0.1"}, {"double precision", "0.1", "float64", "0.1"}, {"boolean", "true", "boolean", "true"}, {"text", "'a''b'", "string", "a'b"},
		{"char(3)", "'a'", "string", "a  "}, {"bytea", "'\\x00ff'", "bytes", "[0 255]"}, {"numeric(12,3)", "-1234567.5", "Decimal", "-1234567.500"}, {"numeric", "1.25", "string", "1.25"},
		{"date", "'2024-02-29'", "Date", "2024-02-29 00:00:00 +0000 UTC"}, {"time", "'23:59:59.5'", "Time", "1970-01-01 23:59:59.5 +0000 UTC"},
		{"timestamp", "'2024-02-29 12:00:00.123456'", "Timestamp", "2024-02-29 11:00:00.123456 +0000 UTC"}, // db.timezone=Europe/Berlin
		{"timestamptz", "'2024-02-29 12:00:00+02'", "Timestamp", "2024-02-29 10:00:00 +0000 UTC"}, {"timestamptz", "'infinity'", "Timestamp", "292278994-08-16 23:00:00 +0000 UTC"},
		{"uuid", "'6f2b0d2e-5d2b-4f0c-8f57-0a3f2b7f1c11'", "string", "6f2b0d2e-5d2b-4f0c-8f57-0a3f2b7f1c11"}, {"jsonb", `'{"a": 1}'`, "string", `{"a": 1}`},
		{"int[]", "'{1,2}'", "string", "{1,2}"}, {"inet", "'10.0.0.1'", "string", "10.0.0.1"}, {"interval", "'1 day'", "string", "1 day"}, {"mood", "'sad'", "string", "sad"}, {"text", "NULL", "string", "<nil>"},
	},
	"MariaDB": {
		{"tinyint", "-128", "int8", "-128"}, {"tinyint unsigned", "255", "int16", "255"}, {"smallint", "-32768", "int16", "-32768"}, {"int NOT NULL", "7", "int32!", "7"},
		{"int unsigned", "4294967295", "int64", "4294967295"}, {"bigint", "9223372036854775807", "int64", "9223372036854775807"}, {"float", "0.1", "float32", "0.1"}, {"double", "0.1", "float64", "0.1"},
		{"varchar(9) CHARACTER SET utf8mb4", "'a''b𝄞'", "string", "a'b𝄞"}, {"text", "'t'", "string", "t"}, {"varbinary(9)", "x'00ff'", "bytes", "[0 255]"}, {"bit(3)", "b'101'", "bytes", "[5]"},
		{"decimal(12,3)", "-1234567.5", "Decimal", "-1234567.500"}, {"date", "'2024-02-29'", "Date", "2024-02-29 00:00:00 +0000 UTC"}, {"time(1)", "'23:59:59.5'", "Time", "1970-01-01 23:59:59.5 +0000 UTC"},
		{"datetime(6)", "'2024-02-29 12:00:00.123456'", "Timestamp", "2024-02-29 11:00:00.123456 +0000 UTC"}, {"timestamp NULL", "'2024-02-29 12:00:00'", "Timestamp", "2024-02-29 12:00:00 +0000 UTC"},
		{"year", "2024", "int32", "2024"}, {"enum('a','b')", "'b'", "string", "b"}, {"json", `'{"a": 1}'`, "string", `{"a": 1}`}, {"text", "NULL", "string", "<nil>"},
	},
}

func TestSQLSourceTypes(t *testing.T) {
	eachServer(t, func(t *testing.T, server string, _ database, url string, db *sql.DB) {
		create, insert := "CREATE TABLE typed (id INT PRIMARY KEY", "INSERT INTO typed VALUES (1"
		for i, c := range sourceTypes[server] {
			create += fmt.Sprintf(", c%d %s", i, c.column)
			insert += ", " + c.value
		}
		if server == "PostgreSQL" {
			create = "CREATE TYPE mood AS ENUM ('sad'); " + create
		} else {
			insert = "SET STATEMENT time_zone = '+00:00' FOR " + insert
		}
		for _, s := range []string{create + ")", insert + ")"} {
			if _, err := db.Exec(s); err != nil {
				t.Fatal(err)
			}
		}
		s, err := readerOf(t, connect.Config{"connection.url": url, "mode": "bulk", "table.whitelist": "typed", "topic.prefix": "", "db.timezone": "Europe/Berlin"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Stop()
		records, err := s.Poll(t.Context())
		if err != nil || len(records) != 1 {
			t.Fatalf("%d records, %v", len(records), err)
		}
		row := records[0].Value.Value.(*connect.Struct)
		for i, want := range sourceTypes[server] {
			schema := row.Schema.Fields[i+1].Schema
			name := schema.Type.String()
			if schema.Name != "" {
				name = schema.Name[len("org.apache.kafka.connect.data."):]
			}
			if !schema.Optional {
				name += "!"
			}
			if read := fmt.Sprint(row.Values[i+1]); name != want.schema || read != want.read {
				t.Errorf("%s %s is %s of type %s, want %s of type %s", want.column, want.value, read, name, want.read, want.schema)
			}
		}
	})
}

// TestSQLSourceRefusesTwoColumnsOfOneName: a join can have them.
func TestSQLSourceRefusesTwoColumnsOfOneName(t *testing.T) {
	need.Postgres(t)
	db, err := process.StartPostgres(testkit.Address(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Remove()
	s, err := readerOf(t, connect.Config{"connection.url": db.URL("postgres"), "mode": "bulk", "query": "SELECT * FROM (SELECT 1 AS id) a, (SELECT 2 AS id) b", "topic.prefix": "t"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Stop()
	records, err := s.Poll(t.Context())
	if err == nil || !strings.Contains(err.Error(), "duplication id") {
		t.Error(err)
	}
	for _, r := range records {
		t.Error(connect.TextOf(r.Value.Value))
	}
}

// TestSQLSourceEachRowOnce reads rows while they are written and the server is killed. The offset of the last record is kept with the records, as exactly-once
// support does.
func TestSQLSourceEachRowOnce(t *testing.T) {
	eachServer(t, func(t *testing.T, server string, d database, url string, db *sql.DB) {
		const kills = 4
		serial := map[string]string{"PostgreSQL": "BIGSERIAL PRIMARY KEY", "MariaDB": "BIGINT AUTO_INCREMENT PRIMARY KEY"}[server]
		if _, err := db.Exec("CREATE TABLE events (id " + serial + ", changed TIMESTAMP DEFAULT CURRENT_TIMESTAMP)"); err != nil {
			t.Fatal(err)
		}
		var written atomic.Int64
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		done := make(chan struct{})
		go func() {
			defer close(done)
			for ctx.Err() == nil {
				db.Exec("INSERT INTO events (changed) VALUES (CURRENT_TIMESTAMP), (CURRENT_TIMESTAMP), (CURRENT_TIMESTAMP)")
				time.Sleep(time.Millisecond)
			}
			for db.QueryRow("SELECT count(*) FROM events").Scan(new(int64)) != nil {
				time.Sleep(10 * time.Millisecond)
			}
			var n int64
			db.QueryRow("SELECT count(*) FROM events").Scan(&n)
			written.Store(n)
		}()
		go func() {
			defer stop()
			for range kills {
				time.Sleep(time.Second)
				d.Kill()
				if err := d.Start(); err != nil {
					t.Error(err)
				}
			}
		}()
		seen := map[int64]int{}
		var kept connect.Position
		var source connect.Source
		retried := 0
		for end := time.Now().Add(45 * time.Second); (written.Load() == 0 || int64(len(seen)) < written.Load()) && time.Now().Before(end); {
			var err error
			if source == nil || len(seen)%7 == 0 { // another task from time to time
				if source != nil {
					source.Stop()
				}
				source, err = readerOf(t, connect.Config{"connection.url": url, "mode": "timestamp+incrementing", "incrementing.column.name": "id", "timestamp.column.name": "changed",
					"table.whitelist": "events", "topic.prefix": "", "poll.interval.ms": "20", "batch.max.rows": "50"}, kept)
			}
			var records []connect.Record
			if err == nil {
				records, err = source.Poll(t.Context())
			}
			if err != nil {
				if !errors.Is(err, connect.ErrRetriable) {
					t.Fatal(err)
				}
				retried++
				time.Sleep(10 * time.Millisecond)
			}
			for _, r := range records {
				seen[r.Value.Value.(*connect.Struct).Get("id").(int64)]++
				kept = r.SourceOffset
			}
		}
		if source != nil {
			source.Stop()
		}
		<-done
		twice := 0
		for _, n := range seen {
			if n > 1 {
				twice++
			}
		}
		t.Logf("%d rows, %d errors that passed", written.Load(), retried)
		if int64(len(seen)) != written.Load() || twice > 0 || retried == 0 {
			t.Errorf("%d rows were read of %d, %d more than once, after %d errors", len(seen), written.Load(), twice, retried)
		}
	})
}
