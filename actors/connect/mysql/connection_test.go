package mysql

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	wire "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	fake "github.com/troupe-broker/troupe/actors/connect/internal/packets/packetstest"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// honest is what a server with one table answers, by a word of the statement; in the order in which a snapshot asks.
var honest = []struct {
	word    string
	packets []string
}{
	{"VARIABLES", fake.Table(2, "log_bin", "ON", "binlog_row_metadata", "FULL")},
	{"id, character_set_name", fake.Table(2, "45", "utf8mb4")},
	{"table_name FROM", fake.Table(2, "db", "t")},
	{"table_rows", fake.Table(3, "db", "t", "1")},
	{"BINARY LOGS", fake.Table(2, "b.1", "4")},
	{"MASTER STATUS", fake.Table(2, "b.1", "4")},
	{"LIMIT 0", fake.Table(1)},
	{"create_time", fake.Table(1, "")},
	{"SELECT table_type", fake.Table(1, "BASE TABLE")},
	{"column_name", fake.Table(7, "a", "decimal", "decimal(4,2)", "NO", "4", "2", "PRI", "b", "bit", "bit(9)", "YES", "9", "", "", "c", "timestamp", "timestamp(3)", "YES", "", "3", "",
		"d", "binary", "binary(2)", "YES", "2", "", "", "e", "enum", "enum('x')", "YES", "4", "", "")},
	{"SHOW KEYS", fake.Table(5, "t", "0", "PRIMARY", "1", "a")},
	{"FROM `db`.`t`", fake.Table(5, "12.50", "257", "2024-02-29 13:14:15.123", "hi", "x")},
}

// snapshotOf asks what a source does before a snapshot, and takes one, over one connection.
func snapshotOf(ctx context.Context, config connect.Config, db *connection) (_ []connect.Record, err error) {
	s := &source{}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	s.Start(ended, connect.SourceTask{Config: config, Log: slog.New(slog.DiscardHandler), Offset: func(connect.Position) connect.Position { return nil }}) // which only reads the settings
	s.db, s.snapshot, db.mariadb = db, &snapshot{}, true
	defer s.Stop()
	if err := db.checkServer(ctx); err != nil {
		return nil, err
	}
	db.charsets(ctx)
	if s.snapshot.tables, err = db.tables(ctx, s.wanted.has); err != nil {
		return nil, err
	}
	db.expectedRows(ctx, s.wanted.has)
	db.logFiles(ctx)
	db.endOfLog(ctx)
	return s.pollSnapshot(ctx)
}

// TestAServerIsNotBelieved has one that is honest but for one answer.
func TestAServerIsNotBelieved(t *testing.T) {
	port := testkit.PortText(t)
	full := strings.Repeat("\x00", fake.Full)
	send := func(packets ...string) func(*fake.Answer) { return func(a *fake.Answer) { a.Send(packets...) } }
	for name, c := range map[string]struct {
		word   string
		answer func(*fake.Answer)
		want   string
	}{
		"honest":             {"nothing", nil, "1 records"},
		"short greeting":     {"", send("\x0a8.4"), "malformed server response"},
		"long greeting":      {"", func(a *fake.Answer) { a.Repeat(4, full) }, "during authentication"},
		"empty answer":       {"VARIABLES", send(""), "malformed server response"},
		"columns":            {"VARIABLES", send("\xfe\x00\x00\x00\x00\x00\x01\x00\x00"), "more than 65535 columns"},
		"columns of a table": {"`a`", send("\xfe\x00\x00\x00\x00\x00\x01\x00\x00"), "more than 65535 columns"},
		"more columns":       {"VARIABLES", send("\x01", fake.Column, fake.Column), "malformed server response"},
		"fewer columns":      {"VARIABLES", send(fake.Table(1, "log_bin")...), "has no column names"},
		"other columns":      {"`a`", send(fake.Table(6, "1", "1", "2024-02-29 13:14:15", "", "x", "")...), "6 values"},
		"scale":              {"column_name", send(fake.Table(7, slices.Repeat([]string{"a", "decimal", "", "NO", "4", "2000000000", ""}, 5)...)...), "invalid scale"},
		"many rows": {"VARIABLES", func(a *fake.Answer) {
			a.Send("\x01", fake.Column, fake.EOF)
			a.Repeat(1<<22, "\xfb")
			a.Send(fake.EOF)
		}, "response exceeds"},
		"long names": {"VARIABLES", func(a *fake.Answer) {
			a.Send("\xfc\xff\xff")
			a.Repeat(20, fake.Column+full[:1<<20])
			a.Send(fake.EOF)
		}, "before its rows"},
	} {
		t.Run(name, func(t *testing.T) {
			fake.Serve(t, "127.0.0.1:"+port, func(command string, a *fake.Answer) {
				if strings.Contains(command, c.word) {
					c.answer(a)
					return
				}
				for _, h := range honest {
					if strings.Contains(command, h.word) {
						a.Send(h.packets...)
						return
					}
				}
			})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			config := logConfig(connect.Config{"database.hostname": "127.0.0.1", "database.port": port,
				"database.ssl.mode": "required"})
			var records []connect.Record
			db, err := dial(ctx, config)
			if err == nil {
				records, err = snapshotOf(ctx, config, db)
			}
			if got := fmt.Sprintf("%d records, %v", len(records), err); !strings.Contains(got, c.want) {
				t.Errorf("%.300s, want %s", got, c.want)
			}
		})
	}
}

// recorded is a server that says the same whatever it is asked. A read ends with its packet: the library would take what is behind a login for a part of it.
type recorded struct {
	net.Conn
	said []byte
	left int // of the packet
}

func (r *recorded) Write(p []byte) (int, error) { return len(p), nil }
func (r *recorded) Close() error                { return nil }

func (r *recorded) Read(p []byte) (int, error) {
	if r.left == 0 && len(r.said) >= 4 {
		r.left = min(len(r.said), 4+int(wire.FixedLengthInt(r.said[:3])))
	}
	if r.left == 0 {
		return 0, io.EOF
	}
	n := copy(p, r.said[:r.left])
	r.said, r.left = r.said[n:], r.left-n
	return n, nil
}

// FuzzServer has all bytes that one sends, from its greeting to the rows of a snapshot.
func FuzzServer(f *testing.F) {
	config := logConfig(connect.Config{"database.password": "secret"})
	run := func(said []byte) ([]connect.Record, error) {
		db := &connection{socket: &recorded{said: said}}
		if err := db.greet(context.Background(), config, nil); err != nil {
			return nil, err
		}
		return snapshotOf(context.Background(), config, db)
	}
	for _, login := range [][]string{{fake.OK}, {"\xfecaching_sha2_password\x0012345678901234567890\x00", "\x01\x03", fake.OK}} {
		var said bytes.Buffer
		a := &fake.Answer{To: &said}
		a.Send(fake.Greeting)
		for i, packet := range login {
			if i < 2 { // the client has its turn
				a.Sequence++
			}
			a.Send(packet)
		}
		for _, h := range honest {
			a.Sequence = 1
			a.Send(h.packets...)
		}
		a.Sequence = 1
		a.Send(fake.OK) // to COMMIT
		if records, err := run(said.Bytes()); len(records) != 1 || err != nil {
			f.Fatalf("a seed has %d records: %v", len(records), err)
		}
		f.Add(said.Bytes())
	}
	// The library makes room for a packet, of 16 MiB at most, before it has come; and for 65535 columns.
	fuzztest.Usual.Plus(20<<20).Run(f, func(t *testing.T, said []byte) {
		records, _ := run(said)
		for _, r := range records {
			convert.PlainJSON().Write(r.Topic, r.Value)
		}
	})
}
