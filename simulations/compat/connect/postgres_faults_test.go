package connect_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/connect/postgres"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// changesOf is a configuration for a database on db, with a role of its own.
func changesOf(t *testing.T, db *process.Postgres, slot string) connect.Config {
	if err := db.Exec("CREATE ROLE " + slot + " LOGIN SUPERUSER PASSWORD 'right'"); err != nil {
		t.Fatal(err)
	}
	host, port, _ := strings.Cut(db.Addr, ":")
	return connect.Config{
		"topic.prefix": "t", "slot.name": slot, "database.hostname": host, "database.port": port, "database.user": slot, "database.password": "right", "database.dbname": "postgres",
		"poll.interval.ms": "50", "status.update.interval.ms": "50",
	}
}

func TestPostgresFaults(t *testing.T) {
	need.Postgres(t)
	db, err := process.StartPostgres(testkit.Address(t), map[string]string{"wal_writer_delay": "5ms",
		"max_slot_wal_keep_size": "32MB", "min_wal_size": "32MB", "max_wal_size": "64MB"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Remove()
	if err := db.Exec("CREATE TABLE rows (id int PRIMARY KEY, v text)", "INSERT INTO rows VALUES (1, 'a')"); err != nil {
		t.Fatal(err)
	}
	t.Run("a password that changes", func(t *testing.T) { passwordChanges(t, db) })
	t.Run("a large row", func(t *testing.T) { largeRow(t, db) })
	t.Run("log of others", func(t *testing.T) { logOfOthers(t, db) })
	t.Run("log that is kept", func(t *testing.T) { slotIsMeasured(t, db) })
	t.Run("a snapshot that is interrupted", func(t *testing.T) { snapshotBeginsAnew(t, db) })
	t.Run("a snapshot and nothing more", func(t *testing.T) { snapshotOnly(t, db) })
	t.Run("a slot that is lost", func(t *testing.T) { slotIsLost(t, db) })
	t.Run("a transaction that is sent again", func(t *testing.T) { placeStays(t, db) })
	t.Run("a crash after the slot was lost", func(t *testing.T) { snapshotIsStillNeeded(t, db) })
	t.Run("a table that is altered in a snapshot", func(t *testing.T) { tableIsWrittenAnew(t, db) })
	t.Run("a signal that makes no sense", func(t *testing.T) { signalMakesNoSense(t, db) })
	t.Run("a signal while the connection is gone", func(t *testing.T) { signalOutlivesAConnection(t, db) })
	t.Run("tables that inherit, and parts", func(t *testing.T) { rowsOfHeirsComeOnce(t, db) })
	t.Run("large values that an update did not touch", func(t *testing.T) { untouchedValuesStay(t, db) })
	t.Run("a key that includes a column", func(t *testing.T) { includedIsNoPartOfTheKey(t, db) })
	t.Run("a surrogate key", func(t *testing.T) { surrogateKeysNoRecord(t, db) })
	t.Run("a piece that is ahead of the log", func(t *testing.T) { pieceKeepsWhatItHasSeen(t, db) })
	t.Run("a label that is renamed", func(t *testing.T) { labelIsRenamed(t, db) })
	t.Run("a type that is replaced", func(t *testing.T) { typeIsReplaced(t, db) })
	t.Run("a table that is made while a snapshot begins", func(t *testing.T) { tableIsMadeMeanwhile(t, db) })
	t.Run("a message behind a snapshot", func(t *testing.T) { messageComesOnce(t, db) })
	t.Run("a hash of a short column", func(t *testing.T) { hashFitsItsColumn(t, db) })
	t.Run("pieces of large rows", func(t *testing.T) { piecesAreBounded(t, db) })
}

func passwordChanges(t *testing.T, db *process.Postgres) {
	config := postgres.Plugin.Settings.Filled(changesOf(t, db, "password"))
	source := postgres.Plugin.Source()
	defer source.Stop()
	if err := source.Start(t.Context(), connect.SourceTask{Config: config, Offset: func(connect.Position) connect.Position { return nil }, Log: silent}); err != nil {
		t.Fatal(err)
	}
	if records, err := source.Poll(t.Context()); err != nil || len(records) != 1 {
		t.Fatal(len(records), err)
	}
	if err := db.Exec("ALTER ROLE password PASSWORD 'wrong'", "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'password'"); err != nil {
		t.Fatal(err)
	}
	var failure error
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end) && (failure == nil || !strings.Contains(failure.Error(), "password of database.user")); {
		if _, failure = source.Poll(t.Context()); failure != nil && !errors.Is(failure, connect.ErrRetriable) {
			t.Fatalf("this passes when somebody puts it right: %v", failure)
		}
	}
	if failure == nil {
		t.Fatal("no word of the password")
	}
	if err := db.Exec("ALTER ROLE password PASSWORD 'right'", "INSERT INTO rows VALUES (2, 'b')"); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); {
		if records, err := source.Poll(t.Context()); err == nil && len(records) == 1 {
			return
		}
	}
	t.Error("the connector does not go on")
}

func largeRow(t *testing.T, db *process.Postgres) {
	s := connecttest.StartSource(t, postgres.Plugin, changesOf(t, db, "large"))
	s.Read(2)
	const size = 100 << 20
	if err := db.Exec("INSERT INTO rows VALUES (3, repeat('x', 100 << 20))"); err != nil {
		t.Fatal(err)
	}
	after := s.Read(1)[0].Value.Value.(*connect.Struct).Get("after").(*connect.Struct)
	if got := len(after.Get("v").(string)); got != size {
		t.Errorf("the row has %d bytes", got)
	}
	if err := db.Exec("DELETE FROM rows WHERE id = 3"); err != nil {
		t.Fatal(err)
	}
	s.Read(2)
}

// logOfOthers: the slot moves on where nothing changes that its connector reads.
func logOfOthers(t *testing.T, db *process.Postgres) {
	config := changesOf(t, db, "others")
	config["table.include.list"] = "public.rows"
	s := connecttest.StartSource(t, postgres.Plugin, config)
	s.Read(2)
	s.Commit()
	if err := db.Exec("CREATE TABLE others AS SELECT generate_series(1, 10000)", `DO $$ DECLARE target pg_lsn := pg_current_wal_lsn(); BEGIN
		FOR i IN 1..1000 LOOP
			EXIT WHEN (SELECT confirmed_flush_lsn >= target FROM pg_replication_slots WHERE slot_name = 'others');
			PERFORM pg_sleep(0.01);
		END LOOP;
		ASSERT (SELECT confirmed_flush_lsn >= target FROM pg_replication_slots WHERE slot_name = 'others');
	END $$`); err != nil {
		t.Error(err)
	}
}

// snapshotBeginsAnew: a connection that is lost half way does not have the connector go on without the other half.
func snapshotBeginsAnew(t *testing.T, db *process.Postgres) {
	const rows = 100_000 // more than the connection has in its buffers
	if err := db.Exec("CREATE TABLE many AS SELECT generate_series(1, 100000) AS id, repeat('x', 100) AS v"); err != nil {
		t.Fatal(err)
	}
	config := changesOf(t, db, "interrupted")
	config["table.include.list"], config["max.batch.size"] = "public.many", "100"
	source := postgres.Plugin.Source()
	defer source.Stop()
	if err := source.Start(t.Context(), connect.SourceTask{Config: postgres.Plugin.Settings.Filled(config), Offset: func(connect.Position) connect.Position { return nil }, Log: silent}); err != nil {
		t.Fatal(err)
	}
	if _, err := source.Poll(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := db.Exec("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'interrupted'"); err != nil {
		t.Fatal(err)
	}
	read, failures := 0, 0
	for end := time.Now().Add(20 * time.Second); read < rows && time.Now().Before(end); {
		records, err := source.Poll(t.Context())
		if read += len(records); err == nil {
			continue
		}
		if failures++; !errors.Is(err, connect.ErrRetriable) {
			t.Fatal(err)
		}
		read = 0
	}
	if failures == 0 || read != rows {
		t.Errorf("%d rows after %d failures", read, failures)
	}
}

// snapshotOnly: who does not read the log does not have the server keep it.
func snapshotOnly(t *testing.T, db *process.Postgres) {
	config := changesOf(t, db, "once")
	config["table.include.list"], config["snapshot.mode"] = "public.rows", "initial_only"
	s := connecttest.StartSource(t, postgres.Plugin, config)
	s.Read(2)
	s.Restart()
	if err := db.Exec("INSERT INTO rows VALUES (9, 'i')", "DELETE FROM rows WHERE id = 9", "DO $$ BEGIN ASSERT NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = 'once'); END $$"); err != nil {
		t.Error(err)
	}
	if more := s.Rest(200 * time.Millisecond); len(more) > 0 {
		t.Errorf("%d records after the snapshot", len(more))
	}
}

func slotIsLost(t *testing.T, db *process.Postgres) {
	config := postgres.Plugin.Settings.Filled(changesOf(t, db, "lost"))
	config["table.include.list"] = "public.rows"
	var offset connect.Position
	start := func() (connect.Source, error) {
		source := postgres.Plugin.Source()
		return source, source.Start(t.Context(), connect.SourceTask{Config: config, Offset: func(connect.Position) connect.Position { return offset }, Log: silent})
	}
	source, err := start()
	if err != nil {
		t.Fatal(err)
	}
	records, err := source.Poll(t.Context())
	if err != nil || len(records) != 2 {
		t.Fatal(len(records), err)
	}
	offset = records[1].SourceOffset
	source.Stop()
	for range 8 {
		if err := db.Exec("SELECT pg_logical_emit_message(false, 'filler', repeat('x', 16 << 20))", "SELECT pg_switch_wal()", "CHECKPOINT"); err != nil {
			t.Fatal(err)
		}
	}
	source, err = start()
	source.Stop()
	if err == nil || errors.Is(err, connect.ErrRetriable) || !strings.Contains(err.Error(), "max_slot_wal_keep_size") {
		t.Fatalf("a slot that has lost log: %v", err)
	}
	config["slot.name"] = "dropped" // as after a fail-over
	source, err = start()
	source.Stop()
	saying(t, err, "the slot dropped is missing", "snapshot.mode=when_needed")
	config["slot.name"], config["snapshot.mode"] = "lost", "when_needed"
	source, err = start()
	defer source.Stop()
	if err != nil {
		t.Fatal(err)
	}
	if records, err := source.Poll(t.Context()); err != nil || len(records) != 2 {
		t.Errorf("a snapshot was needed: %d records, %v", len(records), err)
	}
}
