package connect_test

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/postgres"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestPostgresKeepsItsPlaceIfTheFirstPollFails has the database killed between Start and Poll. The task then goes on at the offset that it was given, not where
// the slot is, which has changes again that are in topics already.
func TestPostgresKeepsItsPlaceIfTheFirstPollFails(t *testing.T) {
	pgPort := testkit.PortText(t)
	need.Postgres(t)
	pg, err := process.StartPostgres("127.0.0.1:"+pgPort, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer pg.Remove()
	exec := func(statement string) {
		t.Helper()
		if err := pg.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}
	exec("CREATE TABLE placed (id INT PRIMARY KEY)")
	config := postgres.Plugin.Settings.Filled(connect.Config{"database.hostname": "127.0.0.1", "database.port": pgPort,
		"database.user": "postgres", "database.password": "postgres",
		"database.dbname": "postgres", "topic.prefix": "p", "table.include.list": "public.placed"})
	var kept connect.Position
	start := func() connect.Source {
		t.Helper()
		s := postgres.Plugin.Source()
		t.Cleanup(s.Stop)
		if err := s.Start(t.Context(), connect.SourceTask{Connector: "c", Config: config, Log: silent, Offset: func(connect.Position) connect.Position { return kept }}); err != nil {
			t.Fatal(err)
		}
		return s
	}
	next := func(s connect.Source) int32 {
		t.Helper()
		for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
			records, err := s.Poll(t.Context())
			if err != nil && !errors.Is(err, connect.ErrRetriable) {
				t.Fatal(err)
			}
			for _, r := range records {
				if event, ok := r.Value.Value.(*connect.Struct); ok {
					kept = records[len(records)-1].SourceOffset
					return event.Get("after").(*connect.Struct).Get("id").(int32)
				}
			}
		}
		t.Fatal("no change came")
		return 0
	}
	exec("INSERT INTO placed VALUES (1)")
	first := start()
	next(first)
	exec("INSERT INTO placed VALUES (2)")
	next(first)
	first.Stop()
	second := start()
	pg.Kill()
	if err := pg.Start(); err != nil {
		t.Fatal(err)
	}
	exec("INSERT INTO placed VALUES (3)")
	if id := next(second); id != 3 {
		t.Errorf("row %d comes next, want 3", id)
	}
}
