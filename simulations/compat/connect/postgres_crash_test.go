package connect_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/postgres"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// ledger is what a topic would have if each Poll was one transaction with its offset. It knows how often every row was changed, and so sees what is missing or twice.
type ledger struct {
	t        *testing.T
	offset   []byte        // JSON
	versions map[int64]int // by the ids of rows
	inside   string        // the transaction that has begun and not ended
	order    int64         // the last place in it
	events   int
	repeated int // rows of incremental snapshots
}

func (l *ledger) add(r connect.Record) {
	value, ok := r.Value.Value.(*connect.Struct)
	if !ok {
		return
	}
	if status, ok := value.Get("status").(string); ok {
		l.boundary(status, value)
		return
	}
	row, _ := value.Get("after").(*connect.Struct)
	if row == nil {
		return
	}
	if row.Get("version") == nil {
		l.order++ // a signal
		return
	}
	l.events++
	id, version := int64(row.Get("id").(int32)), int(row.Get("version").(int32))
	if value.Get("source").(*connect.Struct).Get("snapshot") == "incremental" {
		if l.repeated++; version != l.versions[id] {
			l.t.Errorf("an incremental snapshot has version %d of row %d, and the changes before have %d", version, id, l.versions[id])
		}
		return
	}
	if value.Get("op") == "r" {
		l.versions[id] = version
		return
	}
	if version != l.versions[id]+1 {
		l.t.Errorf("row %d has version %d after %d (%v)", id, version, l.versions[id], value.Get("source"))
	}
	l.versions[id] = version
	place := value.Get("transaction").(*connect.Struct)
	if l.order++; place.Get("total_order") != l.order {
		l.t.Errorf("event %v of transaction %s comes as event %d", place.Get("total_order"), l.inside, l.order)
	}
}

func (l *ledger) boundary(status string, value *connect.Struct) {
	id, _, _ := strings.Cut(value.Get("id").(string), ":")
	switch {
	case status == "BEGIN" && l.inside != "":
		l.t.Errorf("transaction %s begins within %s", id, l.inside)
	case status == "END" && (l.inside != id || value.Get("event_count") != l.order):
		l.t.Errorf("transaction %s ends with %v events; %s was open, with %d", id, value.Get("event_count"), l.inside, l.order)
	}
	l.inside, l.order = "", 0
	if status == "BEGIN" {
		l.inside = id
	}
}

// run has a task read for a while, from where the one before has stopped.
func (l *ledger) run(config connect.Config, while time.Duration, done func() bool) {
	ctx, cancel := context.WithTimeout(context.Background(), while)
	defer cancel()
	source := postgres.Plugin.Source()
	defer source.Stop()
	task := connect.SourceTask{Config: postgres.Plugin.Settings.Filled(config), Log: silent, Offset: func(connect.Position) (o connect.Position) {
		if l.offset != nil {
			if err := json.Unmarshal(l.offset, &o); err != nil {
				l.t.Fatal(err)
			}
		}
		return o
	}}
	if err := source.Start(ctx, task); err != nil {
		l.mustPass(ctx, err)
		return
	}
	for ctx.Err() == nil && !done() {
		records, err := source.Poll(ctx)
		if err != nil {
			l.mustPass(ctx, err)
			time.Sleep(20 * time.Millisecond)
			continue
		}
		for _, r := range records {
			l.add(r)
		}
		if len(records) == 0 {
			continue
		}
		last := records[len(records)-1]
		if l.offset, err = json.Marshal(last.SourceOffset); err != nil {
			l.t.Fatal(err)
		}
		if rand.IntN(3) == 0 {
			err := source.(connect.Committer).Committed(ctx, []connect.SourceOffset{{Partition: last.SourcePartition, Offset: last.SourceOffset}})
			if err != nil {
				l.mustPass(ctx, err)
			}
		}
	}
}

func (l *ledger) mustPass(ctx context.Context, err error) {
	l.t.Helper()
	if ctx.Err() == nil && !errors.Is(err, connect.ErrRetriable) {
		l.t.Fatalf("this does not pass by itself: %v", err)
	}
}

// TestEachChangeOfPostgresCountsOnce has clients change rows in transactions that overlap, while a task reads, is ended at any place and begun again, and the database is
// killed.
func TestEachChangeOfPostgresCountsOnce(t *testing.T) {
	need.Postgres(t)
	db, err := process.StartPostgres(testkit.Address(t), map[string]string{"wal_writer_delay": "5ms",
		"logical_decoding_work_mem": "64kB"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Remove()
	const rows, writers = 300, 4
	if err := db.Exec("CREATE TABLE signals (id text PRIMARY KEY, type text, data text)", "CREATE TABLE rows (id int PRIMARY KEY, version int NOT NULL, filler text)",
		fmt.Sprintf("INSERT INTO rows SELECT g, 1, repeat('x', 200) FROM generate_series(1, %d) g", rows)); err != nil {
		t.Fatal(err)
	}
	var stop atomic.Bool
	ended := make(chan int, writers)
	for w := range writers {
		go func() { ended <- change(db, w, rows, &stop) }()
	}
	host, port, _ := strings.Cut(db.Addr, ":")
	config := connect.Config{
		"topic.prefix": "t", "slot.name": "ledger", "database.hostname": host, "database.port": port, "database.user": "postgres", "database.password": "postgres", "database.dbname": "postgres",
		"signal.data.collection": "public.signals", "incremental.snapshot.chunk.size": "20", "provide.transaction.metadata": "true", "poll.interval.ms": "50", "extended.headers.enabled": "false",
	}
	l := &ledger{t: t, versions: map[int64]int{}}
	never := func() bool { return false }
	for round := range 12 {
		config["max.batch.size"] = strconv.Itoa(1 + rand.IntN(100))
		l.run(config, time.Duration(rand.IntN(500))*time.Millisecond, never)
		if round%4 == 1 {
			signal(t, db)
		}
		if round%4 == 3 {
			killed := make(chan struct{})
			time.AfterFunc(100*time.Millisecond, func() { db.Kill(); close(killed) })
			l.run(config, 300*time.Millisecond, never)
			<-killed
			if err := db.Start(); err != nil {
				t.Fatal(err)
			}
		}
	}
	config["max.batch.size"] = "2048"
	signal(t, db)
	l.run(config, 10*time.Second, func() bool { return l.repeated > 0 }) // most rows change before their piece is passed on
	stop.Store(true)
	transactions := 0
	for range writers {
		transactions += <-ended
	}
	want := versions(t, db)
	signal(t, db)
	l.run(config, time.Minute, func() bool {
		for id, version := range want {
			if l.versions[id] != version {
				return false
			}
		}
		return l.repeated >= rows
	})
	for id, version := range want {
		if l.versions[id] != version {
			t.Fatalf("row %d has version %d, and its last event %d", id, version, l.versions[id])
		}
	}
	if l.repeated < rows {
		t.Errorf("incremental snapshots had %d rows", l.repeated)
	}
	t.Logf("%d events of %d transactions, %d rows of incremental snapshots", l.events, transactions, l.repeated)
}

// signal asks for an incremental snapshot.
func signal(t *testing.T, db *process.Postgres) {
	if err := db.Exec(`INSERT INTO signals VALUES (gen_random_uuid(), 'execute-snapshot', '{"data-collections": ["public.rows"]}')`); err != nil {
		t.Fatal(err)
	}
}

// change updates some rows in each transaction, until stop; the answer counts transactions.
func change(db *process.Postgres, writer, rows int, stop *atomic.Bool) (done int) {
	ctx := context.Background()
	for !stop.Load() {
		c, err := pgx.Connect(ctx, db.URL("postgres"))
		if err != nil {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		for err == nil && !stop.Load() {
			err = pgx.BeginFunc(ctx, c, func(tx pgx.Tx) error {
				for range 1 + rand.IntN(3) { // writers have rows of their own, and so do not wait for each other
					_, err := tx.Exec(ctx, "UPDATE rows SET version = version + 1 WHERE id % 4 = $1 AND id < $2", writer, rand.IntN(rows))
					if err != nil {
						return err
					}
				}
				return nil
			})
			done++
			time.Sleep(time.Duration(rand.IntN(20)) * time.Millisecond)
		}
		c.Close(ctx)
	}
	return done
}

func versions(t *testing.T, db *process.Postgres) map[int64]int {
	c, err := pgx.Connect(t.Context(), db.URL("postgres"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	out := map[int64]int{}
	found, err := c.Query(t.Context(), "SELECT id, version FROM rows")
	if err != nil {
		t.Fatal(err)
	}
	var id int64
	var version int
	if _, err = pgx.ForEachRow(found, []any{&id, &version}, func() error { out[id] = version; return nil }); err != nil {
		t.Fatal(err)
	}
	return out
}
