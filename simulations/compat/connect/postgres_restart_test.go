package connect_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/postgres"
	"github.com/troupe-broker/troupe/simulations/process"
)

// follower runs one task after the other by hand, for the tables whose names begin with that of its slot.
type follower struct {
	t      *testing.T
	db     *process.Postgres
	config connect.Config
	source connect.Source
	offset connect.Position // of the last record
}

func newFollower(t *testing.T, db *process.Postgres, slot string, settings connect.Config, statements ...string) *follower {
	f := &follower{t: t, db: db, config: changesOf(t, db, slot)}
	f.config["table.include.list"] = "public." + slot + ".*"
	maps.Copy(f.config, settings)
	f.exec(statements...)
	f.start(nil)
	t.Cleanup(func() { f.dropSlot() })
	return f
}

func (f *follower) exec(statements ...string) {
	f.t.Helper()
	if err := f.db.Exec(statements...); err != nil {
		f.t.Fatal(err)
	}
}

func (f *follower) start(offset connect.Position) {
	f.t.Helper()
	if f.source != nil {
		f.source.Stop()
	}
	f.source = postgres.Plugin.Source()
	task := connect.SourceTask{Config: postgres.Plugin.Settings.Filled(f.config), Offset: func(connect.Position) connect.Position { return offset }, Log: silent}
	if err := f.source.Start(f.t.Context(), task); err != nil {
		f.t.Fatal(err)
	}
}

// dropSlot ends the task, and waits until the server has noticed.
func (f *follower) dropSlot() {
	f.source.Stop()
	drop := "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '" + f.config["slot.name"] + "'"
	for end := time.Now().Add(10 * time.Second); f.db.Exec(drop) != nil && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
}

// poll has the ids of the rows of one Poll.
func (f *follower) poll() (ids []int32) {
	f.t.Helper()
	records, err := f.source.Poll(f.t.Context())
	if err != nil && !errors.Is(err, connect.ErrRetriable) {
		f.t.Fatal(err)
	}
	for _, r := range records {
		if after, ok := r.Value.Value.(*connect.Struct).Get("after").(*connect.Struct); ok {
			if id, ok := after.Get("id").(int32); ok {
				ids = append(ids, id)
			}
		}
		f.offset = r.SourceOffset
	}
	return ids
}

// records reads at least so many.
func (f *follower) records(n int) (all []connect.Record) {
	f.t.Helper()
	for end := time.Now().Add(20 * time.Second); len(all) < n; {
		records, err := f.source.Poll(f.t.Context())
		if err != nil || time.Now().After(end) {
			f.t.Fatalf("%d records of %d: %v", len(all), n, err)
		}
		if all = append(all, records...); len(records) > 0 {
			f.offset = records[len(records)-1].SourceOffset
		}
	}
	return all
}

// expect reads these rows, and no others between them.
func (f *follower) expect(want ...int32) {
	f.t.Helper()
	for end := time.Now().Add(10 * time.Second); len(want) > 0; {
		if time.Now().After(end) {
			f.t.Fatalf("rows %v do not come", want)
		}
		for _, id := range f.poll() {
			if len(want) == 0 || id != want[0] {
				f.t.Fatalf("row %d comes, and wanted are %v", id, want)
			}
			want = want[1:]
		}
	}
}

// placeStays: the server sends a transaction again from its beginning. Offsets that are made while that is passed over are not those of its beginning.
func placeStays(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "again", connect.Config{"max.batch.size": "1"}, "CREATE TABLE again (id int PRIMARY KEY, v text)")
	f.exec("INSERT INTO again SELECT g, repeat('x', 3 << 20) FROM generate_series(1, 5) g") // three are more than one Poll reads
	f.expect(1, 2, 3, 4)
	f.config["heartbeat.interval.ms"] = "1"
	beat := f.offset
	f.start(beat)
	for end := time.Now().Add(10 * time.Second); len(f.poll()) == 0 && time.Now().Before(end); {
		beat = f.offset
	}
	f.start(beat)
	f.expect(5)
}

// snapshotIsStillNeeded: the task that has found the slot lost ends before an offset of its snapshot is committed.
func snapshotIsStillNeeded(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "needed", connect.Config{"snapshot.mode": "when_needed"}, "CREATE TABLE needed (id int PRIMARY KEY)", "INSERT INTO needed VALUES (1)")
	f.expect(1)
	before := f.offset
	f.dropSlot()
	f.exec("INSERT INTO needed VALUES (2)")
	f.start(before)
	f.expect(1, 2)
	f.poll()
	f.start(before)
	f.expect(1, 2)
	f.exec("INSERT INTO needed VALUES (3)")
	if err := f.source.(connect.Committer).Committed(t.Context(), []connect.SourceOffset{{Offset: f.offset}}); err != nil {
		t.Fatal(err)
	}
	f.expect(3)
	f.start(f.offset)
	f.exec("INSERT INTO needed VALUES (4)")
	f.expect(4)
}

// tableIsWrittenAnew: to a snapshot from before, such a table has no rows.
func tableIsWrittenAnew(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "altered", nil, "CREATE TABLE altered (id int PRIMARY KEY, v int)", "INSERT INTO altered VALUES (1, 1)")
	t.Log(db.Exec("SET lock_timeout = '10ms'; ALTER TABLE altered ALTER v TYPE bigint"))
	f.expect(1)
}

// signalMakesNoSense: changes go on.
func signalMakesNoSense(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "typo", connect.Config{"signal.data.collection": "public.typo_signals"},
		"CREATE TABLE typo (id int PRIMARY KEY)", "CREATE TABLE typo_signals (id text PRIMARY KEY, type text, data text)")
	var id int32
	for i, filter := range []string{"di > 0", "id > $1", "nowhere.f(id)", `id > 0\u0000`, "ROW(" + strings.Repeat("1, ", 2000) + "1) IS NULL"} {
		f.exec(fmt.Sprintf(`INSERT INTO typo_signals VALUES ('%d', 'execute-snapshot',
			'{"data-collections": ["public.typo"], "additional-conditions": [{"data-collection": "public.typo", "filter": "%s"}]}')`, i, filter))
		for range 2 { // the first may come with the signal
			id++
			f.exec(fmt.Sprintf("INSERT INTO typo VALUES (%d)", id))
			f.expect(id)
		}
	}
}

// signalOutlivesAConnection: the signal of a topic is what finds that the connection is gone.
func signalOutlivesAConnection(t *testing.T, db *process.Postgres) {
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t-signal"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	f := newFollower(t, db, "asked", connect.Config{"signal.enabled.channels": "kafka", "signal.kafka.bootstrap.servers": kafka.ListenAddrs()[0]},
		"CREATE TABLE asked (id int PRIMARY KEY)", "INSERT INTO asked VALUES (1)")
	f.expect(1)
	f.poll()
	f.exec("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'asked' AND backend_type = 'client backend'")
	signal := &kgo.Record{Topic: "t-signal", Key: []byte("t"), Value: []byte(`{"type": "execute-snapshot", "data": {"data-collections": ["public.asked"]}}`)}
	if err := endAt(t, kafka.ListenAddrs()[0]).cl.ProduceSync(t.Context(), signal).FirstErr(); err != nil {
		t.Fatal(err)
	}
	f.expect(1)
}

// rowsOfHeirsComeOnce: a query of a table has those of the tables that inherit from it, too. One that is partitioned has no others.
func rowsOfHeirsComeOnce(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "kin", connect.Config{
		"signal.data.collection": "public.kin_signals", "publish.via.partition.root": "true", "publication.name": "kin", "publication.autocreate.mode": "filtered",
		"snapshot.select.statement.overrides.public.kin_heir": "SELECT * FROM kin_heir WHERE id < 9",
	}, "CREATE TABLE kin (id int PRIMARY KEY)", "CREATE TABLE kin_heir (PRIMARY KEY (id)) INHERITS (kin)", "CREATE TABLE kin_signals (id text PRIMARY KEY, type text, data text)",
		"CREATE TABLE kin_whole (id int PRIMARY KEY) PARTITION BY RANGE (id)", "CREATE TABLE kin_part PARTITION OF kin_whole DEFAULT",
		"INSERT INTO kin VALUES (1)", "INSERT INTO kin_heir VALUES (2), (9)", "INSERT INTO kin_whole VALUES (3)")
	f.expect(1, 2, 3)
	f.exec(`INSERT INTO kin_signals VALUES ('1', 'execute-snapshot', '{"data-collections": ["public.kin.*"]}')`)
	f.expect(1, 2, 9, 3)
}

// untouchedValuesStay in a table that sql-sink writes, whatever stands for them in events.
func untouchedValuesStay(t *testing.T, db *process.Postgres) {
	columns := map[string]string{
		"t text[]": "ARRAY[repeat('a', 3000)]", "b bytea[]": "ARRAY[repeat('a', 3000)::bytea]", "j jsonb[]": "ARRAY[to_jsonb(repeat('a', 3000))]", "i int[]": "array_fill(1, '{900}')",
		"u uuid[]": "array_fill(md5('')::uuid, '{900}')", "f float8[]": "array_fill(0.5, '{900}')", "z timestamptz[]": "array_fill(now(), '{900}')",
		"h hstore": "hstore('k', repeat('a', 3000))", "n numeric": "repeat('7', 6000)::numeric",
	}
	setup := []string{"CREATE EXTENSION hstore", "CREATE TABLE toasted (id int PRIMARY KEY, v int)", "INSERT INTO toasted VALUES (1, 1)"}
	for column, value := range columns {
		setup = append(setup, fmt.Sprintf("ALTER TABLE toasted ADD %s, ALTER %s SET STORAGE EXTERNAL", column, column[:1]), fmt.Sprintf("UPDATE toasted SET %s = %s", column[:1], value))
	}
	f := newFollower(t, db, "toasted", connect.Config{"hstore.handling.mode": "map"}, setup...)
	sink, err := sinkOf(t.Context(), connect.Config{
		"connection.url": db.URL("postgres"), "table.name.format": "copied", "auto.create": "true", "insert.mode": "upsert", "pk.mode": "record_key", "offsets.table": "",
	})
	defer sink.Stop()
	pass := func() {
		t.Helper()
		var records []connect.Record
		for end := time.Now().Add(10 * time.Second); err == nil && len(records) == 0 && time.Now().Before(end); {
			records, err = f.source.Poll(t.Context())
		}
		if err = errors.Join(err, sink.Put(t.Context(), records)); err != nil {
			t.Fatal(err)
		}
	}
	pass()
	f.exec("CREATE TABLE before AS TABLE copied", "UPDATE toasted SET v = 2")
	pass()
	f.exec("DO $$ BEGIN ASSERT (SELECT v = 2 FROM copied); END $$")
	for column := range columns {
		if err := db.Exec(fmt.Sprintf("DO $$ BEGIN ASSERT (SELECT a.%[1]s = b.%[1]s FROM before a, copied b); END $$", column[:1])); err != nil {
			t.Errorf("%s: %v", column, err)
		}
	}
	f.exec("UPDATE toasted SET n = 0")
	pass()
	f.exec("DO $$ BEGIN ASSERT (SELECT n = 0 FROM copied); END $$")
}

// includedIsNoPartOfTheKey, and so may be null.
func includedIsNoPartOfTheKey(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "covering", nil, "CREATE TABLE covering (id int, v text, PRIMARY KEY (id) INCLUDE (v))", "INSERT INTO covering VALUES (1)",
		"CREATE TABLE covering_not (id int, n int NOT NULL, v int, UNIQUE (n, v))", "INSERT INTO covering_not VALUES (2, 2)")
	f.exec("INSERT INTO covering VALUES (3)")
	for i, r := range f.records(3) {
		if got, want := connect.TextOf(r.Key.Value), []string{"Struct{id=1}", "null", "Struct{id=3}"}[i]; got != want {
			t.Errorf("the key is %s, want %s", got, want)
		}
	}
}

// surrogateKeysNoRecord. The filter deletes a row that its query still sees, of which the log has the primary key alone.
func surrogateKeysNoRecord(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "proxy", connect.Config{"signal.data.collection": "public.proxy_signals", "snapshot.mode": "no_data", "incremental.snapshot.chunk.size": "2"},
		"CREATE TABLE proxy (id int PRIMARY KEY, n int)", "INSERT INTO proxy VALUES (1, 30), (2, 20), (3, 10)", "CREATE TABLE proxy_signals (id text PRIMARY KEY, type text, data text)",
		"CREATE FUNCTION meanwhile() RETURNS bool LANGUAGE sql AS 'DELETE FROM proxy WHERE id = 3; SELECT true'")
	f.exec(`INSERT INTO proxy_signals VALUES ('s', 'execute-snapshot',
		'{"data-collections": ["public.proxy"], "surrogate-key": "n", "additional-conditions": [{"data-collection": "public.proxy", "filter": "meanwhile()"}]}')`)
	if got := fmt.Sprint(briefly(f.records(5))); got != "[cs d3 tombstone r2 r1]" {
		t.Error(got)
	}
}

// pieceKeepsWhatItHasSeen: the update comes from the log while the row waits, and lacks the large value.
func pieceKeepsWhatItHasSeen(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "ahead", connect.Config{"signal.data.collection": "public.ahead_signals", "snapshot.mode": "no_data", "max.batch.size": "1"},
		"CREATE TABLE ahead (id int PRIMARY KEY, n int, v text)", "ALTER TABLE ahead ALTER v SET STORAGE EXTERNAL", "INSERT INTO ahead VALUES (1, 1, repeat('v', 3000)), (2, 1, '')",
		"CREATE TABLE ahead_signals (id text PRIMARY KEY, type text, data text)")
	f.exec(`INSERT INTO ahead_signals VALUES ('s', 'execute-snapshot', '{"data-collections": ["public.ahead"]}'); UPDATE ahead SET n = 2 WHERE id = 1`)
	records := f.records(3)
	if got := fmt.Sprint(briefly(records)); got != "[cs u1 r1 r2]" {
		t.Fatal(got)
	}
	if row := after(records[2]); row.Get("n") != int32(2) || row.Get("v") != strings.Repeat("v", 3000) {
		t.Errorf("%.80s", connect.TextOf(row))
	}
}

// labelIsRenamed before the change that has it is read.
func labelIsRenamed(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "label", nil, "CREATE TYPE color AS ENUM ('gray')", "CREATE TABLE label (id int PRIMARY KEY, c color)", "INSERT INTO label VALUES (1, 'gray')")
	f.expect(1)
	f.exec("INSERT INTO label VALUES (2, 'gray'); ALTER TYPE color RENAME VALUE 'gray' TO 'grey'", "INSERT INTO label VALUES (3, 'grey')")
	if r := f.records(2); after(r[0]).Get("c") != "gray" || after(r[1]).Get("c") != "grey" {
		t.Error(connect.TextOf(after(r[0])), connect.TextOf(after(r[1])))
	}
}

// typeIsReplaced, which is how a label is removed. The log has nothing of the table being written anew.
func typeIsReplaced(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "retyped", nil, "CREATE TYPE was AS ENUM ('a', 'b')", "CREATE TABLE retyped (id int PRIMARY KEY, c was, l was[])", "INSERT INTO retyped VALUES (1, 'a', '{a}')")
	f.expect(1)
	f.exec("UPDATE retyped SET c = 'b', l = '{b}'; CREATE TYPE less AS ENUM ('b'); ALTER TABLE retyped ALTER c TYPE less USING c::text::less, DROP l; DROP TYPE was")
	if got := connect.TextOf(after(f.records(1)[0])); got != "Struct{id=1,c=b,l=[b]}" {
		t.Error(got)
	}
}

// tableIsMadeMeanwhile by a migration for whose lock the snapshot waits.
func tableIsMadeMeanwhile(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "young", nil, "CREATE TABLE young (id int PRIMARY KEY)", "INSERT INTO young VALUES (1)")
	f.expect(1)
	f.source.Stop()
	await := func(condition string) string {
		return "DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = 'young'::regclass AND " + condition + ") LOOP PERFORM pg_sleep(0.01); END LOOP; END $$"
	}
	migrated := make(chan error)
	go func() {
		migrated <- db.Exec("BEGIN", "LOCK young", await("NOT granted"), "CREATE TABLE younger AS SELECT 2 AS id", "COMMIT")
	}()
	f.exec(await("granted AND mode = 'AccessExclusiveLock'"))
	f.source = postgres.Plugin.Source()
	err := f.source.Start(t.Context(), connect.SourceTask{Config: postgres.Plugin.Settings.Filled(f.config), Offset: func(connect.Position) connect.Position { return nil }, Log: silent})
	if err := <-migrated; err != nil {
		t.Fatal(err)
	}
	if errors.Is(err, connect.ErrRetriable) {
		f.start(nil)
	}
	f.exec("INSERT INTO young VALUES (3)")
	f.expect(1, 2, 3)
}

// messageComesOnce that is of no transaction, and the first thing behind a snapshot.
func messageComesOnce(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "said", nil, "CREATE TABLE said (id int PRIMARY KEY)", "INSERT INTO said VALUES (1)")
	f.expect(1)
	f.exec("SELECT pg_logical_emit_message(false, 'p', 'x')", "SELECT txid_current()") // which has the log flushed
	if r := f.records(1)[0]; r.Topic != "t.message" {
		t.Fatal(r.Topic)
	}
	f.start(f.offset)
	f.exec("INSERT INTO said VALUES (2)")
	if r := (cdcTask{t, f.source}).until("t.public.said"); len(r) != 1 {
		t.Errorf("%s comes first", r[0].Topic)
	}
}

// hashFitsItsColumn, as with Debezium.
func hashFitsItsColumn(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "hashed", connect.Config{"column.mask.hash.v2.MD5.with.salt.salt": "public.hashed.[abc]"},
		"CREATE TABLE hashed (a varchar(5), b char(1), c text)", "INSERT INTO hashed VALUES ('x', 'x', 'x')")
	f.exec("INSERT INTO hashed VALUES ('x', 'x', 'x')")
	for _, r := range f.records(2) {
		if got := connect.TextOf(after(r)); got != "Struct{a=e52cf,b=e,c=e52cf713193460fea2740c8638c0770c}" {
			t.Error(got)
		}
	}
}

// piecesAreBounded in bytes, and the next one begins where one was cut.
func piecesAreBounded(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "heavy", connect.Config{"signal.data.collection": "public.heavy_signals", "snapshot.mode": "no_data"},
		"CREATE TABLE heavy (id int PRIMARY KEY, v text)", "INSERT INTO heavy SELECT g, repeat('x', 3 << 20) FROM generate_series(1, 7) g",
		"CREATE TABLE heavy_signals (id text PRIMARY KEY, type text, data text)")
	f.exec(`INSERT INTO heavy_signals VALUES ('1', 'execute-snapshot', '{"data-collections": ["public.heavy"]}')`)
	var pieces [][]int32
	for end, rows := time.Now().Add(20*time.Second), 0; rows < 7 && time.Now().Before(end); {
		if ids := f.poll(); len(ids) > 0 {
			pieces, rows = append(pieces, ids), rows+len(ids)
		}
	}
	if got := fmt.Sprint(pieces); got != "[[1 2 3] [4 5 6] [7]]" {
		t.Errorf("the pieces are %s", got)
	}
}
