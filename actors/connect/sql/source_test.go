package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
)

// origin is a database to read from, and what was kept of the offsets.
type origin struct {
	*fixture
	kept map[string]connect.Position
}

func newOrigin(t *testing.T, settings connect.Config, statements ...string) *origin {
	config := connect.Config{"connection.url": "sqlite:" + filepath.Join(t.TempDir(), "x.db"), "topic.prefix": "db-", "poll.interval.ms": "1", "incrementing.column.name": "id",
		"timestamp.column.name": "changed", "batch.max.rows": "2"}
	maps.Copy(config, settings)
	f := &origin{&fixture{t: t, config: Source.Settings.Filled(config)}, map[string]connect.Position{}}
	if wrong := Source.Check(t.Context(), f.config); len(wrong) > 0 {
		t.Fatal(wrong)
	}
	db, _, err := connection(f.config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	f.db = db
	f.do("PRAGMA journal_mode=WAL") // so that writers do not wait for readers
	f.do(statements...)
	return f
}

func (f *origin) do(statements ...string) {
	f.t.Helper()
	for _, s := range statements {
		if _, err := f.db.Exec(s); err != nil {
			f.t.Fatal(err)
		}
	}
}

func (f *origin) source() *source {
	f.t.Helper()
	tasks, err := Source.Tasks(f.t.Context(), f.config, 1)
	if err != nil || len(tasks) != 1 {
		f.t.Fatal(tasks, err)
	}
	s := &source{}
	f.t.Cleanup(s.Stop)
	if err := s.Start(f.t.Context(), connect.SourceTask{Config: tasks[0], Offset: func(p connect.Position) connect.Position { return f.kept[fmt.Sprint(p)] }}); err != nil {
		f.t.Fatal(err)
	}
	return s
}

// poll reads so many times, keeps the offsets as a worker does, and answers the values.
func (f *origin) poll(s *source, times int) (all []string) {
	f.t.Helper()
	for range times {
		records, err := s.Poll(f.t.Context())
		if err != nil {
			f.t.Fatal(err)
		}
		for _, r := range records {
			all = append(all, r.Topic+" "+strings.TrimSuffix(fmt.Sprintln(r.Value.Value.(*connect.Struct).Values...), "\n"))
			if r.SourcePartition != nil {
				b, _ := json.Marshal(r.SourceOffset)
				d := json.NewDecoder(strings.NewReader(string(b)))
				d.UseNumber()
				var kept connect.Position
				d.Decode(&kept)
				f.kept[fmt.Sprint(r.SourcePartition)] = kept
			}
		}
	}
	return all
}

func equal(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestNewRowsAreReadOnce(t *testing.T) {
	f := newOrigin(t, connect.Config{"mode": "incrementing"}, "CREATE TABLE a (id INTEGER PRIMARY KEY, n TEXT)", "INSERT INTO a VALUES (-1, 'x'), (1, 'y'), (7, NULL)")
	s := f.source()
	equal(t, f.poll(s, 4), "db-a -1 x", "db-a 1 y", "db-a 7 <nil>")
	f.do("INSERT INTO a VALUES (3, 'late'), (8, 'z')")
	equal(t, f.poll(f.source(), 3), "db-a 8 z")
	f.do("ALTER TABLE a ADD COLUMN m INTEGER", "INSERT INTO a VALUES (9, 'w', 5)")
	equal(t, f.poll(s, 3), "db-a 8 z <nil>", "db-a 9 w 5") // the first task knows nothing of the second
}

func TestARowWithoutAnIDStopsNoTask(t *testing.T) {
	for _, mode := range []string{incrementing, both} {
		f := newOrigin(t, connect.Config{"mode": mode}, "CREATE TABLE a (id INTEGER, changed TIMESTAMP NOT NULL)",
			"INSERT INTO a VALUES (NULL, '2020-01-01 00:00:00'), (1, '2020-01-02 00:00:00')",
			"INSERT INTO a VALUES (2, '2020-01-03 00:00:00'), (NULL, '2020-01-04 00:00:00')")
		if got := f.poll(f.source(), 4); len(got) != 2 {
			t.Errorf("mode=%s: got %q, want the two rows with an ID", mode, got)
		}
	}
}

func TestRowsWithEqualTimesAreNotSkipped(t *testing.T) {
	rows := "INSERT INTO a VALUES (1, '2024-01-01 00:00:00'), (2, '2024-01-01 00:00:01'), (3, '2024-01-01 00:00:01'), (4, '2024-01-01 00:00:01'), (5, '2024-01-01 00:00:02.5')"
	times := map[int64]string{1: "00:00:00", 2: "00:00:01", 3: "00:00:01", 4: "00:00:01", 5: "00:00:02.5"}
	row := func(id int64) string {
		at, _ := time.Parse("2006-01-02 15:04:05", "2024-01-01 "+times[id])
		return fmt.Sprint("db-a ", id, " ", at)
	}
	for mode, again := range map[string][]string{
		"timestamp":              {row(2), row(3), row(4), row(5)}, // there is no place between rows with the same time
		"timestamp+incrementing": {row(4), row(5)},
	} {
		f := newOrigin(t, connect.Config{"mode": mode, "batch.max.rows": "3"}, "CREATE TABLE a (id INTEGER PRIMARY KEY, changed TIMESTAMP)", rows)
		equal(t, f.poll(f.source(), 1), row(1), row(2), row(3))
		equal(t, f.poll(f.source(), 2), again...)
		f.do("UPDATE a SET changed = '2024-01-01 00:00:02.6' WHERE id = 2", fmt.Sprintf("INSERT INTO a VALUES (6, '%s')", time.Now().Add(time.Minute).UTC().Format(time.DateTime)))
		times[2] = "00:00:02.6"
		equal(t, f.poll(f.source(), 2), row(2))
		times[2] = "00:00:01"
	}
}

func TestReadingGoesOnAnywhere(t *testing.T) {
	f := newOrigin(t, connect.Config{"mode": "timestamp+incrementing", "batch.max.rows": "3"}, "CREATE TABLE a (id INTEGER PRIMARY KEY, changed TIMESTAMP)",
		"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10) INSERT INTO a SELECT i, '2024-01-01 00:00:0' || (i / 3) FROM n")
	connecttest.ResumesAnywhere(t, Source, f.config, 10)
}

func TestQueriesAndWholeTables(t *testing.T) {
	create := []string{"CREATE TABLE a (id INTEGER PRIMARY KEY)", "INSERT INTO a VALUES (1), (2), (3)", "CREATE VIEW v AS SELECT id FROM a", "CREATE TABLE b (id INTEGER)", "INSERT INTO b VALUES (9)"}
	f := newOrigin(t, connect.Config{"mode": "incrementing", "query": "SELECT a.id, 2 * a.id AS twice FROM a JOIN a AS o ON a.id = o.id WHERE a.id <> 2"}, create...)
	equal(t, f.poll(f.source(), 2), "db- 1 2", "db- 3 6")
	f = newOrigin(t, connect.Config{"mode": "bulk", "batch.max.rows": "100"}, create...)
	s := f.source()
	equal(t, f.poll(s, 3), "db-a 1", "db-a 2", "db-a 3", "db-b 9", "db-a 1", "db-a 2", "db-a 3")
	if len(f.kept) > 0 {
		t.Errorf("offsets of whole tables: %v", f.kept)
	}
}

func TestTablesAreSharedAmongTasks(t *testing.T) {
	create := []string{"CREATE TABLE a (id INTEGER)", "CREATE TABLE b (id INTEGER)", "CREATE TABLE c (id INTEGER)", "CREATE VIEW v AS SELECT id FROM a"}
	for want, settings := range map[string]connect.Config{"a,c b": {}, "a c": {"table.blacklist": "b"}, "b v": {"table.whitelist": "v, b"}, "": {"table.whitelist": "none"}} {
		settings["mode"] = "bulk"
		f := newOrigin(t, settings, create...)
		tasks, err := Source.Tasks(t.Context(), f.config, 2)
		var got []string
		for _, task := range tasks {
			got = append(got, task["tables"])
		}
		if strings.Join(got, " ") != want || err != nil {
			t.Errorf("%v: %v, %v", settings, got, err)
		}
	}
}

func TestWhatIsWrongWithTheSettingsOfASource(t *testing.T) {
	for name, settings := range map[string]connect.Config{
		"incrementing.column.name": {"mode": "incrementing"},
		"timestamp.column.name":    {"mode": "timestamp"},
		"query":                    {"mode": "bulk", "query": "SELECT 1", "table.whitelist": "a"},
		"exactly.once.support":     {"mode": "bulk", "exactly.once.support": "required"},
	} {
		config := connect.Config{"connection.url": "sqlite:" + filepath.Join(t.TempDir(), "x.db"), "topic.prefix": "x"}
		maps.Copy(config, settings)
		if wrong := Source.Check(t.Context(), Source.Settings.Filled(config)); len(wrong) != 1 || len(wrong[name]) != 1 {
			t.Errorf("%v: %v", settings, wrong)
		}
	}
}

func TestTimesOfDay(t *testing.T) {
	for text, want := range map[string]time.Duration{"12:34:56.789": 45296789 * time.Millisecond, "-838:59:59": -3020399 * time.Second} {
		if got, err := timeOfDay([]byte(text)); err != nil || got.(time.Time).Sub(time.Unix(0, 0)) != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}

// TestANumericThatIsRoundedToHundredsIsWhole has numeric(5,-2) of PostgreSQL, as pgx tells it.
func TestANumericThatIsRoundedToHundredsIsWhole(t *testing.T) {
	for mapping, want := range map[string]string{"none": "connect.Decimal 9999900", "best_fit": "int32 9999900"} {
		r := reading{kind: decimals}
		r.decimal(func() (int64, int64, bool) { return 5, -2 & 0x7ff, true }, mapping)
		if v, err := r.value("9999900"); err != nil || fmt.Sprintf("%T %[1]v", v) != want {
			t.Errorf("%s: %.50s, %v", mapping, fmt.Sprintf("%T %[1]v", v), err)
		}
	}
}

func TestATableWithoutTheColumnOfTheModeIsNotRead(t *testing.T) {
	for _, mode := range []string{incrementing, timestamp} {
		s := newOrigin(t, connect.Config{"mode": mode}, "CREATE TABLE a (n INTEGER)", "INSERT INTO a VALUES (1)").source()
		for try := range 2 {
			if records, err := s.Poll(t.Context()); err == nil || len(records) > 0 {
				t.Errorf("%s, try %d: %d records, %v", mode, try+1, len(records), err)
			}
		}
	}
}

// TestAColumnThatHasNoTimesIsNotReadByThem: its rows would leave no mark, and come again and again.
func TestAColumnThatHasNoTimesIsNotReadByThem(t *testing.T) {
	for _, mode := range []string{timestamp, both} {
		s := newOrigin(t, connect.Config{"mode": mode}, "CREATE TABLE a (id INTEGER PRIMARY KEY, changed TEXT)", "INSERT INTO a VALUES (1, '2024-01-01 00:00:00')").source()
		for try := range 2 {
			if records, err := s.Poll(t.Context()); err == nil || len(records) > 0 {
				t.Errorf("%s, try %d: %d records, %v", mode, try+1, len(records), err)
			}
		}
	}
}

func TestALimitDoesNotEndBetweenRowsWithEqualTimes(t *testing.T) {
	f := newOrigin(t, connect.Config{"mode": "timestamp", "query.suffix": "LIMIT 2", "batch.max.rows": "10"}, "CREATE TABLE a (id INTEGER PRIMARY KEY, changed TIMESTAMP)",
		"INSERT INTO a VALUES (1, '2024-01-01 00:00:00'), (2, '2024-01-01 00:00:01'), (3, '2024-01-01 00:00:01'), (4, '2024-01-01 00:00:02')")
	s := f.source()
	for _, want := range []int{3, 1, 0} {
		if got := f.poll(s, 1); len(got) != want {
			t.Errorf("got %q, want %d rows", got, want)
		}
	}
}

// TestRowsAreReadOnceHoweverSQLiteHasTheirTimes, which are texts to it: strftime has zeros at their ends, JavaScript a T, and Go a zone.
func TestRowsAreReadOnceHoweverSQLiteHasTheirTimes(t *testing.T) {
	for _, at := range []string{"2024-01-01 00:00:10.500", "2024-01-01 00:00:10.000", "2024-01-01T00:00:10", "2024-01-01T00:00:10.050Z", "2024-01-01 00:00:10+00:00", "2024-01-01 00:00:10.50+00:00"} {
		f := newOrigin(t, connect.Config{"mode": both, "batch.max.rows": "1"}, "CREATE TABLE a (id INTEGER PRIMARY KEY, changed TIMESTAMP)", fmt.Sprintf("INSERT INTO a VALUES (1, '%s'), (2, '%[1]s')", at))
		if got := slices.Concat(f.poll(f.source(), 1), f.poll(f.source(), 3)); len(got) != 2 || got[0] == got[1] {
			t.Errorf("%s: %q", at, got)
		}
	}
}

func TestATimeOfSQLiteKeepsTheZoneThatItIsWrittenWith(t *testing.T) {
	for _, at := range []string{"2024-01-01 12:00:00+02:00", "2024-01-01T05:00:00-05:00", "2024-01-01 10:00:00+00:00", "2024-01-01 11:00:00"} {
		f := newOrigin(t, connect.Config{"mode": both, "db.timezone": "Europe/Berlin", "batch.max.rows": "1"},
			"CREATE TABLE a (id INTEGER PRIMARY KEY, changed TIMESTAMP)", fmt.Sprintf("INSERT INTO a VALUES (1, '%s'), (2, '%[1]s')", at))
		equal(t, slices.Concat(f.poll(f.source(), 1), f.poll(f.source(), 3)), "db-a 1 2024-01-01 10:00:00 +0000 UTC", "db-a 2 2024-01-01 10:00:00 +0000 UTC")
	}
}

func TestRowsOfAnHourThatComesTwiceAreAllRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newOrigin(t, connect.Config{"mode": "timestamp+incrementing", "db.timezone": "Europe/Berlin", "batch.max.rows": "10"},
			"CREATE TABLE t (id INTEGER PRIMARY KEY, changed TIMESTAMP NOT NULL)")
		s := f.source()
		time.Sleep(time.Until(time.Date(2000, 10, 28, 23, 50, 0, 0, time.UTC)))
		var counts []int
		for _, wall := range []string{"01:50", "02:10", "02:30", "02:50", "02:10", "02:30", "02:50", "03:10"} {
			f.do("INSERT INTO t (changed) VALUES ('2000-10-29 " + wall + ":00')")
			time.Sleep(time.Minute)
			records, err := s.Poll(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			counts = append(counts, len(records))
			time.Sleep(19 * time.Minute)
		}
		if !slices.Equal(counts, []int{1, 0, 0, 0, 0, 0, 0, 7}) {
			t.Errorf("rows come as %v", counts)
		}
	})
}
