package connect_test

import (
	"database/sql"
	"errors"
	"log/slog"
	"maps"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	connectsql "github.com/troupe-broker/troupe/actors/connect/sql"
)

// TestSQLSinkBlames gives servers what they refuse, and has them refuse for reasons that no record can help.
func TestSQLSinkBlames(t *testing.T) {
	eachServer(t, func(t *testing.T, server string, d database, url string, db *sql.DB) {
		exec := func(statements ...string) {
			t.Helper()
			for _, s := range statements {
				if _, err := db.Exec(s); err != nil {
					t.Fatalf("%s: %v", s, err)
				}
			}
		}
		exec("CREATE TABLE strict (id INT NOT NULL PRIMARY KEY, name VARCHAR(5) CHECK (name <> 'no'), n SMALLINT, f DOUBLE PRECISION, at TIMESTAMP NULL)")
		config := connect.Config{"connection.url": url, "pk.mode": "record_value", "pk.fields": "id", "insert.mode": "upsert", "table.name.format": "strict"}
		var refused []string
		start := func(config connect.Config) connect.Sink {
			t.Helper()
			s := connectsql.Sink.Sink()
			t.Cleanup(s.Stop)
			err := s.Start(t.Context(), connect.SinkTask{Connector: "c", Config: connectsql.Sink.Settings.Filled(config), Log: slog.New(slog.DiscardHandler),
				Report: func(r connect.Record, err error) error { refused = append(refused, err.Error()); return nil }})
			if err == nil {
				_, err = s.Open(t.Context(), []connect.Partition{{Topic: "t"}})
			}
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		s := start(config)
		offset := int64(0)
		record := func(name string, schema *connect.Schema, value any) connect.Record {
			row := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "id", Schema: connect.Int64Schema}, {Name: name, Schema: schema}}}
			offset++
			return connect.Record{Topic: "t", Original: connect.Partition{Topic: "t"}, Offset: offset, Value: connect.Data{Schema: row, Value: &connect.Struct{Schema: row, Values: []any{offset, value}}}}
		}
		bad := []connect.Record{
			record("name", connect.StringSchema, "too long"), record("name", connect.StringSchema, "no"), record("n", connect.Int64Schema, int64(1<<40)), record("n", connect.StringSchema, "x"),
			record("at", connect.StringSchema, "never"),
		}
		if server == "PostgreSQL" {
			exec("ALTER TABLE strict ADD COLUMN boss INT REFERENCES strict DEFERRABLE INITIALLY DEFERRED")
			bad = append(bad, record("name", connect.StringSchema, "a\x00b"), record("boss", connect.Int64Schema, int64(-1)))
		} else {
			bad = append(bad, record("f", connect.Float64Schema, math.NaN()))
		}
		var all []connect.Record
		for _, r := range bad {
			all = append(all, r, record("name", connect.StringSchema, "fine"))
		}
		for i := range all { // as a partition has them
			all[i].Offset = int64(i)
		}
		if err := s.Put(t.Context(), all); err != nil {
			t.Fatal(err)
		}
		rows := 0
		db.QueryRow("SELECT count(*) FROM strict").Scan(&rows)
		if len(refused) != len(bad) || rows != len(bad) {
			t.Errorf("%d rows are written of %d, and refused is\n%s", rows, len(bad), strings.Join(refused, "\n"))
		}
		t.Logf("refused:\n%s", strings.Join(refused, "\n"))

		// A table that is full is no record's fault, and takes the record when there is room. PostgreSQL only says that its disk is.
		full, room := []string{
			"CREATE TABLE crowded (id BIGINT PRIMARY KEY, name TEXT)",
			"CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$", "CREATE TRIGGER no_room BEFORE INSERT ON crowded EXECUTE FUNCTION no_room()",
		}, "DROP TRIGGER no_room ON crowded"
		if server == "MariaDB" {
			full, room = []string{"CREATE TABLE crowded (id BIGINT PRIMARY KEY, name VARCHAR(5000)) ENGINE MEMORY MAX_ROWS 1"}, "ALTER TABLE crowded ENGINE InnoDB"
		}
		exec(full...)
		refused, all = nil, nil
		for range 200 {
			all = append(all, record("name", connect.StringSchema, "fine"))
		}
		crowded := maps.Clone(config)
		crowded["table.name.format"] = "crowded"
		s = start(crowded)
		if err := s.Put(t.Context(), all); !errors.Is(err, connect.ErrRetriable) || !strings.Contains(err.Error(), "full") {
			t.Errorf("a table that is full: %v", err)
		}
		exec(room)
		if err := s.Put(t.Context(), all); err != nil || len(refused) > 0 || db.QueryRow("SELECT count(*) FROM crowded").Scan(&rows) != nil || rows != len(all) {
			t.Errorf("with room: %d rows, %v; refused: %v", rows, err, refused)
		}

		// The server takes no writes, as after a fail-over: that passes.
		off, writable, on := "ALTER DATABASE postgres SET default_transaction_read_only = on", "SET SESSION CHARACTERISTICS AS TRANSACTION READ WRITE",
			"ALTER DATABASE postgres RESET default_transaction_read_only"
		if server == "MariaDB" {
			off, writable, on = "SET GLOBAL tx_read_only = 1", "SET SESSION TRANSACTION READ WRITE", "SET GLOBAL tx_read_only = 0"
		}
		exec(off)
		readonly := connectsql.Sink.Sink()
		err := readonly.Start(t.Context(), connect.SinkTask{Connector: "c", Config: connectsql.Sink.Settings.Filled(config), Log: slog.New(slog.DiscardHandler)})
		if err == nil {
			_, err = readonly.Open(t.Context(), []connect.Partition{{Topic: "t"}})
		}
		readonly.Stop()
		if !errors.Is(err, connect.ErrRetriable) {
			t.Errorf("a server that takes no writes: %v", err)
		}
		exec(writable, on)

		// A task that may not write is told so, and blames nobody.
		refused = nil
		exec(map[string][]string{
			"PostgreSQL": {"CREATE ROLE reader LOGIN PASSWORD 'reader'", "GRANT SELECT ON strict TO reader", "GRANT ALL ON troupe_connect_offsets TO reader"},
			"MariaDB":    {"CREATE USER reader IDENTIFIED BY 'reader'", "GRANT SELECT ON test.strict TO reader", "GRANT ALL ON test.troupe_connect_offsets TO reader"},
		}[server]...)
		config["connection.user"], config["connection.password"] = "reader", "reader"
		err = start(config).Put(t.Context(), []connect.Record{record("name", connect.StringSchema, "fine")})
		if err == nil || errors.Is(err, connect.ErrRetriable) || len(refused) > 0 {
			t.Errorf("a user without the right to write: %v; refused: %v", err, refused)
		}
	})
}

// TestSQLSourceSeesNewColumns has a table altered between two polls.
func TestSQLSourceSeesNewColumns(t *testing.T) {
	eachServer(t, func(t *testing.T, _ string, _ database, url string, db *sql.DB) {
		for _, s := range []string{"CREATE TABLE growing (id INT PRIMARY KEY)", "INSERT INTO growing VALUES (1)"} {
			if _, err := db.Exec(s); err != nil {
				t.Fatal(err)
			}
		}
		s, err := readerOf(t, connect.Config{"connection.url": url, "mode": "incrementing", "incrementing.column.name": "id", "table.whitelist": "growing", "topic.prefix": "", "poll.interval.ms": "10"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Stop()
		next := func() *connect.Struct {
			for end := time.Now().Add(10 * time.Second); time.Now().Before(end); {
				records, err := s.Poll(t.Context())
				if err != nil && !errors.Is(err, connect.ErrRetriable) {
					t.Fatal(err)
				}
				if len(records) > 0 {
					return records[0].Value.Value.(*connect.Struct)
				}
			}
			t.Fatal("no row came")
			return nil
		}
		next()
		for _, s := range []string{"ALTER TABLE growing ADD COLUMN more INT", "INSERT INTO growing VALUES (2, 7)"} {
			if _, err := db.Exec(s); err != nil {
				t.Fatal(err)
			}
		}
		if got := next(); got.Get("more") != int32(7) {
			t.Errorf("got %v", got.Values)
		}
	})
}
