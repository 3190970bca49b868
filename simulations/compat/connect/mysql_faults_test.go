package connect_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mysql"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// cdcTask is one of mysql-cdc, whose offsets the test keeps.
type cdcTask struct {
	t *testing.T
	connect.Source
}

func startAt(t *testing.T, config connect.Config, offset connect.Position) cdcTask {
	t.Helper()
	s := mysql.Plugin.Source()
	t.Cleanup(s.Stop)
	if err := s.Start(t.Context(), connect.SourceTask{Config: mysql.Plugin.Settings.Filled(config), Offset: func(connect.Position) connect.Position { return offset }, Log: silent}); err != nil {
		t.Fatal(err)
	}
	return cdcTask{t, s}
}

// answer is the next that has records, or an error that does not pass.
func (s cdcTask) answer() (records []connect.Record, err error) {
	s.t.Helper()
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); {
		if records, err = s.Poll(s.t.Context()); len(records) > 0 || err != nil && !errors.Is(err, connect.ErrRetriable) {
			return records, err
		}
	}
	s.t.Fatal("nothing has come: ", err)
	return nil, nil
}

// until has the records up to one of a topic, and the rest of its answer.
func (s cdcTask) until(topic string) (all []connect.Record) {
	s.t.Helper()
	for {
		records, err := s.answer()
		if err != nil {
			s.t.Fatal(err)
		}
		if all = append(all, records...); slices.ContainsFunc(records, func(r connect.Record) bool { return r.Topic == topic }) {
			return all
		}
	}
}

const heartbeats = "__debezium-heartbeat.t"

// beginning is the offset at which a connector is that has nothing to read.
func beginning(t *testing.T, config connect.Config) connect.Position {
	s := startAt(t, config, nil)
	defer s.Stop()
	return s.until(heartbeats)[0].SourceOffset
}

// briefly has of each record about a row its kind and its key, and its number in its transaction if it says that; of one about a transaction the status and the count.
func briefly(records []connect.Record) (out []string) {
	for _, r := range records {
		switch v, _ := r.Value.Value.(*connect.Struct); {
		case r.Topic == heartbeats:
		case v == nil:
			out = append(out, "tombstone")
		case v.Get("status") != nil:
			out = append(out, fmt.Sprint(v.Get("status"), v.Get("event_count")))
		default:
			out = append(out, fmt.Sprint(v.Get("op"), r.Key.Value.(*connect.Struct).Values[0]))
			if block, ok := v.Get("transaction").(*connect.Struct); ok {
				out[len(out)-1] += fmt.Sprint("#", block.Get("total_order"))
			}
		}
	}
	return out
}

// goesOnAnywhere begins anew at each offset, within small transactions and within one that is too large to be kept, and behind a change of the table.
func goesOnAnywhere(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "anywhere", connect.Config{"max.batch.size": "1", "provide.transaction.metadata": "true", "table.exclude.list": "anywhere.other"})
	run("CREATE TABLE a (id int PRIMARY KEY, v longtext); CREATE TABLE other (id int); CREATE TABLE z (id int PRIMARY KEY)")
	first := beginning(t, config)
	run(`BEGIN; INSERT INTO a VALUES (1, ''), (2, ''); INSERT INTO other VALUES (1); UPDATE a SET id = 3 WHERE id = 2; DELETE FROM a WHERE id = 1; COMMIT;
		ALTER TABLE a ADD w int FIRST; FLUSH BINARY LOGS;
		BEGIN; INSERT INTO a VALUES (0, 4, ''); INSERT INTO a VALUES (0, 5, REPEAT('x', 8 << 20)); INSERT INTO a VALUES (0, 6, ''); COMMIT; INSERT INTO z VALUES (9)`)
	read := func(from connect.Position) []connect.Record {
		s := startAt(t, config, from)
		defer s.Stop()
		return s.until("t.anywhere.z")
	}
	all := read(first)
	if got, want := strings.Join(briefly(all), " "), "BEGIN<nil> c1#1 c2#2 d2#3 tombstone c3#4 d1#5 tombstone END5 BEGIN<nil> c4#1 c5#2 c6#3 END3 BEGIN<nil> c9#1"; got != want {
		t.Fatalf("\n got %s\nwant %s", got, want)
	}
	within := 0
	for i, r := range all[:len(all)-1] {
		if r.SourceOffset == nil {
			continue
		}
		if r.SourceOffset["row_events_processed"] != nil {
			within++
		}
		if got, want := briefly(read(r.SourceOffset)), briefly(all[i+1:]); !slices.Equal(got, want) {
			t.Errorf("behind %v:\n got %s\nwant %s", r.SourceOffset, got, want)
		}
	}
	if within != 6 {
		t.Errorf("%d offsets were within transactions", within)
	}
}

// snapshotAmongWriters has each row once: either it was there, or it was inserted. Without RELOAD, MySQL is locked in another way.
func snapshotAmongWriters(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "writers", connect.Config{"max.batch.size": "10"})
	run(`CREATE TABLE a (id int PRIMARY KEY AUTO_INCREMENT); CREATE TABLE z (id int PRIMARY KEY);
		CREATE USER hosted IDENTIFIED BY 'right'; GRANT SELECT, LOCK TABLES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO hosted`)
	db, _ := sql.Open("mysql", "root@tcp("+m.Addr+")/writers")
	defer db.Close()
	for _, user := range []string{"cdc", "hosted"} {
		run("TRUNCATE a; TRUNCATE z; INSERT INTO a VALUES ()")
		ctx, stop := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		for range 4 {
			writers.Go(func() {
				for ctx.Err() == nil {
					db.Exec("INSERT INTO a VALUES ()")
				}
			})
		}
		config["database.user"] = user
		s := startAt(t, config, nil)
		records := s.until("t.writers.a")
		stop()
		writers.Wait()
		run("INSERT INTO z VALUES (0)")
		seen, count := map[string]bool{}, 0
		for _, text := range briefly(append(records, s.until("t.writers.z")...)) {
			if seen[text[1:]] {
				t.Errorf("the row %s has come twice", text[1:])
			}
			seen[text[1:]] = true
		}
		if db.QueryRow("SELECT count(*) FROM a").Scan(&count); len(seen) != count+1 {
			t.Errorf("%d of %d rows have come", len(seen)-1, count)
		}
		s.Stop()
	}
}

// snapshotInterrupted has a task end within a table, and another one meet a table that was rebuilt meanwhile.
func snapshotInterrupted(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "interrupted", connect.Config{"max.batch.size": "1"})
	run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE z (id int PRIMARY KEY); INSERT INTO a VALUES (1), (2), (3); INSERT INTO z VALUES (4)")
	s := startAt(t, config, nil)
	first := s.until("t.interrupted.a")
	s.Stop()
	s = startAt(t, config, first[0].SourceOffset)
	run("TRUNCATE z; INSERT INTO z VALUES (5)")
	if got, want := strings.Join(briefly(s.until("t.interrupted.z")), " "), "r1 r2 r1 r2 r3 r5"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func saysHowFar(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "far", connect.Config{"max.batch.size": "1", "table.exclude.list": "far.other"})
	run(`CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE other (id int); CREATE TABLE z (id int PRIMARY KEY);
		INSERT INTO a VALUES (1), (2), (3); INSERT INTO other VALUES (1); INSERT INTO z VALUES (4), (5); ANALYZE TABLE a, other, z`)
	began := time.Now().UnixMilli()
	s := startAt(t, config, nil)
	progress := s.Source.(connect.Reporter).Progress
	for _, want := range []string{"{2 2 5}", "{2 3 5}", "{1 4 5}", "{1 5 5}", "{0 0 0}"} { // one row is held back
		if _, err := s.answer(); err != nil || fmt.Sprint(progress().Snapshot) != want || want != "{0 0 0}" && progress().Time < began {
			t.Errorf("%+v, %v; want %s", progress(), err, want)
		}
	}
	run("SET timestamp = 1000000000; INSERT INTO z VALUES (6)")
	if s.until("t.far.z"); m.flavor == "mariadb" && progress().Time != 1000000000_000 || progress().Time == 0 { // MySQL has when it committed in truth
		t.Errorf("a change of long ago: %+v", progress())
	}
	s.Poll(t.Context()) // the end of the transaction
	if _, err := s.Poll(t.Context()); err != nil || progress() != (connect.Progress{}) {
		t.Errorf("when nothing happens: %+v, %v", progress(), err)
	}
}

func largeRowAndOtherPassword(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "large", connect.Config{"database.user": "changing"})
	run("CREATE TABLE a (id int PRIMARY KEY, v longtext); CREATE USER changing IDENTIFIED BY 'right'; GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO changing")
	s := startAt(t, config, nil)
	s.until(heartbeats)
	run("ALTER USER changing IDENTIFIED BY 'wrong'; INSERT INTO a VALUES (1, REPEAT('x', 100 << 20))") // for which it connects again
	var err error
	testkit.Until(t, "the connector is refused", func() bool { _, err = s.Poll(t.Context()); return err != nil })
	if saying(t, err, "the password of database.user"); !errors.Is(err, connect.ErrRetriable) {
		t.Errorf("%v is not tried again", err)
	}
	run("ALTER USER changing IDENTIFIED BY 'right'")
	records := s.until("t.large.a")
	if after := records[0].Value.Value.(*connect.Struct).Get("after").(*connect.Struct); len(records) != 1 || len(after.Get("v").(string)) != 100<<20 {
		t.Errorf("%d records, the first of %d bytes", len(records), len(after.Get("v").(string)))
	}
}

func snapshotLimited(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "limited", nil)
	run("CREATE TABLE a (id int PRIMARY KEY AUTO_INCREMENT); CREATE TABLE z (id int PRIMARY KEY); INSERT INTO z VALUES (0)")
	const rows = 2001
	run("INSERT INTO a VALUES ()" + strings.Repeat(", ()", rows-1) + "; SET GLOBAL sql_select_limit = 2000")
	defer run("SET GLOBAL sql_select_limit = DEFAULT")
	if got := len(startAt(t, config, nil).until("t.limited.z")) - 1; got != rows {
		t.Errorf("%d of %d rows have come", got, rows)
	}
}

// snapshotReplaced has a copy of a table take its place, which was half filled when the snapshot began.
func snapshotReplaced(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "replaced", connect.Config{"table.include.list": "replaced.."})
	run(`CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE z (id int PRIMARY KEY); INSERT INTO a VALUES (1), (2); INSERT INTO z VALUES (9);
		DO SLEEP(1.1); CREATE TABLE copied LIKE a; INSERT INTO copied VALUES (1)`) // servers tell the age of a table in seconds
	s := startAt(t, config, nil)
	run("INSERT INTO copied VALUES (2); RENAME TABLE a TO gone, copied TO a")
	if got, want := strings.Join(briefly(s.until("t.replaced.z")), " "), "r1 r2 r9"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// preparedBefore has one XA transaction prepared before a snapshot, and one after it. Both are committed when another task has taken over.
func preparedBefore(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "prepared", nil)
	run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE z (id int PRIMARY KEY)")
	prepare := func(id int) (commit func()) {
		db, _ := sql.Open("mysql", "root@tcp("+m.Addr+")/prepared?multiStatements=true")
		db.SetMaxOpenConns(1)
		t.Cleanup(func() { db.Close() })
		exec := func(statements string) {
			if _, err := db.Exec(strings.ReplaceAll(statements, "#", fmt.Sprint(id))); err != nil {
				t.Fatal(err)
			}
		}
		exec("XA START '#'; INSERT INTO a VALUES (#); XA END '#'; XA PREPARE '#'")
		return func() { exec("XA COMMIT '#'") }
	}
	last := func(offset connect.Position, want string) connect.Position {
		t.Helper()
		s := startAt(t, config, offset)
		defer s.Stop()
		records := s.until("t.prepared.z")
		if got := strings.Join(briefly(records), " "); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		return records[len(records)-1].SourceOffset
	}
	commitUnseen := prepare(1)
	offset := beginning(t, config)
	commitSeen := prepare(2)
	run("FLUSH BINARY LOGS; INSERT INTO z VALUES (7)")
	offset = last(offset, "c2 c7")
	commitSeen()
	run("XA START 'one'; INSERT INTO a VALUES (3); XA END 'one'; XA COMMIT 'one' ONE PHASE; INSERT INTO z VALUES (8)")
	if offset = last(offset, "c3 c8"); offset["xa_prepared"] != nil {
		t.Errorf("nothing that was seen is prepared at %v", offset)
	}
	commitUnseen()
	run("INSERT INTO z VALUES (9)")
	_, err := startAt(t, config, offset).answer()
	saying(t, err, "XA transaction X'31',X'',1", "snapshot.mode=when_needed", "xa_prepared")
	config["snapshot.mode"] = "when_needed"
	last(offset, "r1 r2 r3 r7 r8 r9")
	offset["xa_prepared"] = "X'31',X'',1"
	last(offset, "c9")
}

// forbiddenTable has a table that the server hides from the user, but for its log, and one that is gone when its changes are read.
func forbiddenTable(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "forbidden", connect.Config{"database.user": "narrow"})
	run(`CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE z (id int PRIMARY KEY); CREATE TABLE gone (id int PRIMARY KEY); INSERT INTO a VALUES (1); CREATE USER narrow IDENTIFIED BY 'right';
		GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO narrow; GRANT SELECT ON z TO narrow; GRANT SELECT ON gone TO narrow`)
	offset := beginning(t, config)
	run("INSERT INTO a VALUES (2); INSERT INTO gone VALUES (3); DROP TABLE gone; INSERT INTO z VALUES (4)")
	var said strings.Builder
	s := cdcTask{t, mysql.Plugin.Source()}
	defer s.Stop()
	task := connect.SourceTask{Config: mysql.Plugin.Settings.Filled(config), Offset: func(connect.Position) connect.Position { return offset }, Log: slog.New(slog.NewTextHandler(&said, nil))}
	if err := s.Start(t.Context(), task); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(briefly(s.until("t.forbidden.z")), " "); got != "c2 c3 c4" || strings.Contains(said.String(), "SELECT forbidden.gone") {
		t.Errorf("%s, want c2 c3 c4; the log has %s", got, &said)
	}
	saying(t, &said, "lacks SELECT", "forbidden.a")
}

// fallenSilent has a proxy lose the server, and keep the connections of its clients.
func fallenSilent(t *testing.T, m mysqlServer) {
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	var last atomic.Value // of the connections to the server
	go func() {
		for client, err := proxy.Accept(); err == nil; client, err = proxy.Accept() {
			context.AfterFunc(t.Context(), func() { client.Close() })
			if server, err := net.Dial("tcp", m.Addr); err == nil {
				last.Store(server)
				go io.Copy(client, server)
				go func() { io.Copy(server, client); server.Close() }()
			}
		}
	}()
	_, port, _ := net.SplitHostPort(proxy.Addr().String())
	run, config := m.database(t, "silent", connect.Config{"database.port": port, "connect.keep.alive.interval.ms": "600"})
	run("CREATE TABLE a (id int PRIMARY KEY)")
	s := startAt(t, config, nil)
	s.until(heartbeats)
	last.Load().(net.Conn).Close()
	run("INSERT INTO a VALUES (1)")
	s.until("t.silent.a")
}

// rolledBack has a table without transactions take part, so that the log has rows that do not count.
func rolledBack(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "back", nil)
	run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE plain (id int PRIMARY KEY) ENGINE MyISAM; CREATE TABLE z (id int PRIMARY KEY); CREATE SEQUENCE s")
	s := startAt(t, config, beginning(t, config))
	run(`BEGIN; INSERT INTO a VALUES (1); SAVEPOINT p; INSERT INTO a VALUES (2); INSERT INTO plain VALUES (3); ROLLBACK TO P; INSERT INTO a VALUES (4); COMMIT;
		XA START 'x'; INSERT INTO a VALUES (5); XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x';
		SET GLOBAL log_bin_compress = ON, GLOBAL log_bin_compress_min_len = 10; INSERT INTO a VALUES (6), (7), (8); SET GLOBAL log_bin_compress = OFF;
		CREATE TABLE copied (PRIMARY KEY (id)) SELECT 9 AS id; DO NEXTVAL(s); INSERT INTO z VALUES (0)`)
	if got, want := strings.Join(briefly(s.until("t.back.z")), " "), "c3 c1 c4 c5 c6 c7 c8 c9 c0"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func saying(t *testing.T, what any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(what), part) {
			t.Errorf("%v does not say %q", what, part)
		}
	}
}

func setOtherwise(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "otherwise", nil)
	run("CREATE TABLE a (id int PRIMARY KEY, v int); INSERT INTO a VALUES (1, 1)")
	config["snapshot.mode"] = "no_data"
	check := func(name, value string) any {
		other := mysql.Plugin.Settings.Filled(config)
		other[name] = value
		return mysql.Plugin.Check(t.Context(), other)
	}
	saying(t, check("database.password", "wrong"), "the password of database.user")
	saying(t, check("database.ssl.mode", "verify_ca"), map[string]string{"mariadb": "does not support TLS", "mysql": "unknown authority"}[m.flavor])

	before := beginning(t, config)
	run("SET GLOBAL binlog_row_metadata = MINIMAL, GLOBAL binlog_row_image = NOBLOB; UPDATE a SET v = 2")
	saying(t, check("", ""), "binlog_row_metadata='FULL' (it is 'MINIMAL')", "binlog_row_image='FULL'")
	run("SET GLOBAL binlog_row_metadata = FULL, GLOBAL binlog_row_image = FULL")
	run("ALTER TABLE a ADD later int")
	_, err := startAt(t, config, before).answer()
	saying(t, err, "does not name the columns of otherwise.a")

	before = beginning(t, config)
	run("SET binlog_row_image = MINIMAL; UPDATE a SET v = 3; SET binlog_row_image = FULL")
	_, err = startAt(t, config, before).answer()
	saying(t, err, "otherwise.a", "binlog_row_image")
}

// tornLog has files end as a kill leaves them while a transaction is written: behind an event, and within one.
func tornLog(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "torn", nil)
	run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE z (id int PRIMARY KEY)")
	s := startAt(t, config, beginning(t, config))
	const commit = 31 // bytes of the last event
	for i, lost := range []int64{commit, commit + 10} {
		run(fmt.Sprintf("INSERT INTO a VALUES (%d); BEGIN; INSERT INTO a VALUES (%d); INSERT INTO a VALUES (%d); COMMIT", 1+i, 10+i, 20+i))
		config["snapshot.mode"] = "no_data"
		end := beginning(t, config)
		run("FLUSH BINARY LOGS")
		if err := os.Truncate(filepath.Join(m.Data(), end["file"].(string)), end["pos"].(int64)-lost); err != nil {
			t.Fatal(err)
		}
	}
	run("INSERT INTO z VALUES (3)")
	if got := strings.Join(briefly(s.until("t.torn.z")), " "); got != "c1 c2 c3" {
		t.Errorf("%s, want c1 c2 c3", got)
	}
	m.Kill()
	_, err := s.Poll(t.Context())
	if saying(t, err, "database connection"); !errors.Is(err, connect.ErrRetriable) {
		t.Errorf("%v is not tried again", err)
	}
	if err := m.Start(); err != nil {
		t.Fatal(err)
	}
	if err := m.Exec("INSERT INTO torn.z VALUES (4)"); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(briefly(s.until("t.torn.z")), " "); got != "c4" {
		t.Errorf("after a restart: %s, want c4", got)
	}
}

func lostLog(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "lost", nil)
	run("CREATE TABLE a (id int PRIMARY KEY)")
	s := startAt(t, config, nil)
	old := s.until(heartbeats)[0].SourceOffset
	run("FLUSH BINARY LOGS")
	moved := s.until(heartbeats)[0].SourceOffset // though no table has changed
	s.Stop()
	run(map[string]string{"mariadb": "RESET MASTER", "mysql": "RESET BINARY LOGS AND GTIDS"}[m.flavor] + "; INSERT INTO a VALUES (1)")
	if moved["file"] == old["file"] {
		t.Errorf("the offset stays in %s", old["file"])
	}
	for want, offset := range map[string]connect.Position{
		"server purged " + old["file"].(string): old,
		"it was truncated":                      {"file": "binlog.000001", "pos": int64(1 << 20)},
		"the binlog was reset":                  {"file": "binlog.000001", "pos": int64(4), "file_origin": "server 1 at 2020-01-01T00:00:00Z"},
	} {
		config["snapshot.mode"] = "initial"
		_, err := startAt(t, config, offset).answer()
		saying(t, err, want, "snapshot.mode=when_needed")
		config["snapshot.mode"] = "when_needed"
		if got := briefly(startAt(t, config, offset).until("t.lost.a")); !slices.Equal(got, []string{"r1"}) {
			t.Errorf("when it is needed: %s", got)
		}
	}
}
