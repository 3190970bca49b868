package pipelines

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// In these statements @ is a small random number and # a unique one. The database may refuse any of them.
var (
	randomDML = []string{
		"INSERT INTO a (tenant, id, n, body) VALUES (@, @, @, 'x@')", "INSERT INTO a (tenant, id) VALUES (@, 1@)",
		"UPDATE a SET n = n + 0.25 WHERE id < @", "UPDATE a SET body = NULL WHERE id = @",
		"UPDATE a SET id = id + 10 WHERE id = @", "UPDATE a SET tenant = @ WHERE id = @", "UPDATE a SET id = id + 1",
		"DELETE FROM a WHERE id = @", "DELETE FROM a WHERE tenant = @", "UPDATE a SET extra = @ WHERE id > @",
	}
	randomDDL = []string{
		"ALTER TABLE a ADD extra int", "ALTER TABLE a ADD c# text", "CREATE INDEX i# ON a (n)", "TRUNCATE a",
		"ALTER TABLE a ADD c# int DEFAULT @", "ALTER TABLE a DROP body", "ALTER TABLE a RENAME COLUMN n TO m",
		"ALTER TABLE a RENAME COLUMN tenant TO owner", "ALTER TABLE a RENAME TO b",
	}
	postgresDDL = []string{
		"ALTER TABLE a DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (id)", "ALTER TABLE a ALTER n TYPE numeric(9,2)",
		"ALTER TABLE a ALTER n TYPE int USING n * 2", "ALTER TABLE a REPLICA IDENTITY FULL", "VACUUM FULL a",
		"ALTER TABLE a DETACH PARTITION low", "DROP TABLE high", "TRUNCATE low",
		"CREATE TABLE p# PARTITION OF a FOR VALUES FROM (100) TO (200); INSERT INTO a (tenant, id) VALUES (1, 10@)",
		"UPDATE a SET body = (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 200) g) WHERE id = @",
	}
	mysqlDDL = []string{
		"ALTER TABLE a DROP PRIMARY KEY, ADD PRIMARY KEY (id)", "ALTER TABLE a MODIFY n decimal(9,2)",
		"ALTER TABLE a DROP PARTITION low", "ALTER TABLE a TRUNCATE PARTITION high", "ALTER TABLE a FORCE",
		"CREATE TABLE n# LIKE a; RENAME TABLE a TO o#, n# TO a", "FLUSH BINARY LOGS",
	}
	namesCause = regexp.MustCompile(`DDL has changed|dropped, replaced|deferrable key|TOAST value|partition was|` +
		`is not a unique key|may have been renamed|no column for the key field|would round or truncate`)
)

// Each run changes a table at random while its source and sink crash, also during the snapshot. Every tenth kills the
// database. Only every second has DDL, and only DDL or a deferrable key may fail a task.
func TestRandomChangesArriveOrTheTaskFails(t *testing.T) {
	eachServer(t, allServers, func(t *testing.T, s *server) {
		outcomes := map[string]int{}
		for seed := range number("PIPELINE_SEEDS", 10) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { outcomes[randomRun(t, s, seed)]++ })
		}
		t.Log(outcomes)
	})
}

func randomTable(s *server, draw *rand.Rand) string {
	const table = "CREATE TABLE a (tenant int, id int, n int, body text, PRIMARY KEY (tenant, id)"
	switch kind := draw.IntN(6); {
	case kind == 0 && s.postgres:
		return table + " DEFERRABLE); ALTER TABLE a REPLICA IDENTITY FULL"
	case kind < 3:
		return table + ") PARTITION BY RANGE (id)" + s.pick(
			`; CREATE TABLE low PARTITION OF a FOR VALUES FROM (0) TO (5);
			CREATE TABLE high PARTITION OF a FOR VALUES FROM (5) TO (100)`,
			" (PARTITION low VALUES LESS THAN (5), PARTITION high VALUES LESS THAN (100))")
	}
	return table + ")"
}

func randomRun(t *testing.T, s *server, seed uint64) (outcome string) {
	draw := rand.New(rand.NewPCG(seed, 0))
	history := []string{randomTable(s, draw)}
	from, to := s.create(t, history...), s.create(t)
	for id := range 10 {
		from.run(fmt.Sprintf("INSERT INTO a VALUES (%d, %d, %[2]d, 'first')", id/4, id))
	}
	source := from.capture(connect.Config{
		"unlogged.change.handling.mode": "fail", "skipped.operations": "none", "publish.via.partition.root": "true",
		"max.batch.size": "3", "table.include.list": `\w+.a,\w+.zz`,
	})
	convert := converter(t, []string{"Json", "Avro"}[draw.IntN(2)])
	write := func() error {
		records, err := convert(source.byTable()["a"])
		must(t, err)
		return to.write(records, connect.Config{"offsets.table": "offsets", "truncate.enabled": "true"})
	}
	err := source.poll(true)
	for step := 0; step < 40 && err == nil; step++ {
		switch action := draw.IntN(20); {
		case step == 20 && seed%10 == 8:
			s.Kill()
			must(t, s.Start())
			from.reconnect()
		case action < 6:
			history, err = append(history, fmt.Sprint("poll, commit=", action > 0)), source.poll(action > 0)
		case action < 7:
			err = write()
		default:
			statement := randomStatement(s, draw, step, action == 7 && seed%2 == 1)
			if _, refused := from.db.Exec(statement); refused == nil {
				history = append(history, statement)
			}
		}
	}
	source.crash()
	if err == nil {
		if err = source.drain(); err == nil {
			err = write()
		}
	}
	outcome = namesCause.FindString(fmt.Sprint(err))
	if err != nil && (outcome == "" || seed%2 == 0 && outcome != "deferrable key") {
		t.Errorf("%v, after:\n%s", err, strings.Join(history, "\n"))
	} else if got, want := to.rows("SELECT * FROM a"), from.rows("SELECT * FROM a"); err == nil && got != want {
		t.Errorf("got  %.600s\nwant %.600s, after:\n%s", got, want, strings.Join(history, "\n"))
	}
	return cmp.Or(outcome, "equal")
}

func randomStatement(s *server, draw *rand.Rand, step int, ddl bool) string {
	all := randomDML
	if ddl && s.postgres {
		all = slices.Concat(randomDDL, postgresDDL)
	} else if ddl {
		all = slices.Concat(randomDDL, mysqlDDL)
	}
	return strings.Map(func(r rune) rune {
		if r == '@' {
			return '0' + draw.Int32N(10)
		}
		return r
	}, strings.ReplaceAll(all[draw.IntN(len(all))], "#", fmt.Sprint(step)))
}
