package pipelines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/sql"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

const smallTable = "CREATE TABLE a (id int PRIMARY KEY, n int); INSERT INTO a VALUES (1, 1), (2, 2), (3, 3), (4, 4)"

func TestARepeatedSnapshotDeletesWhatTheEarlierOneDelivered(t *testing.T) {
	eachServer(t, allServers, func(t *testing.T, s *server) {
		source := s.create(t, smallTable).capture(connect.Config{"max.batch.size": "2"})
		must(t, source.poll(true))
		source.crash()
		source.run("DELETE FROM a WHERE id = 1", "UPDATE a SET id = 9 WHERE id = 2")
		target := s.create(t)
		source.copies(target, nil)
		source.crash()
		source.config["snapshot.mode"] = "always"
		source.run("DELETE FROM a WHERE id = 3")
		source.copies(target, nil)
	})
}

func TestARecreatedSlotIsNoticedAndAnIdleOneIsNot(t *testing.T) {
	eachServer(t, postgresServers, func(t *testing.T, s *server) {
		source := s.create(t, smallTable).capture(nil)
		must(t, source.drain())
		target := s.create(t, "CREATE TABLE other AS SELECT generate_series(1, 1000)")
		advanced := fmt.Sprintf("SELECT confirmed_flush_lsn >= '%s' AS ok FROM pg_replication_slots",
			source.rows("SELECT pg_current_wal_flush_lsn() AS n")[2:])
		testkit.Eventually(t, func() error {
			must(t, source.poll(true))
			if source.rows(advanced) != "ok=true" {
				return fmt.Errorf("the idle slot does not advance")
			}
			return nil
		})
		source.crash()
		must(t, source.drain())
		source.crash()
		testkit.Eventually(t, func() error { return s.Exec("SELECT pg_drop_replication_slot('" + source.id + "')") })
		source.run("INSERT INTO a VALUES (5)", "SELECT pg_create_logical_replication_slot('"+source.id+"', 'pgoutput')")
		says(t, source.drain(), "recreated", "when_needed")
		source.config["snapshot.mode"] = "when_needed"
		must(t, source.drain())
		source.copies(target, nil)
		says(t, &source.warnings, "deleted before the new snapshot")
		source.crash()
		source.offset["system_id"], source.config["snapshot.mode"] = "1", "initial"
		says(t, source.drain(), "system id")
	})
}

func TestAFailoverIsRefusedOnlyIfTheStandbyWasBehind(t *testing.T) {
	s := serverOf(t, "postgres18")
	source := s.create(t, smallTable).capture(connect.Config{"slot.failover": "true"})
	data := filepath.Join(filepath.Dir(s.databaseProcess.(*process.Postgres).Log), "data")
	promote := func(script string) { // the stopped server's directory plays the standby
		source.crash()
		s.Stop()
		must(t, exec.Command("sh", "-c", script, data).Run())
		must(t, os.WriteFile(filepath.Join(data, "standby.signal"), nil, 0o666))
		must(t, s.Start())
		must(t, s.Exec("SELECT pg_promote()"))
		source.reconnect()
	}
	must(t, source.drain())
	says(t, source.rows("SELECT failover FROM pg_replication_slots"), "true")
	promote("true")
	source.run("INSERT INTO a VALUES (5)")
	source.copies(s.create(t), nil)
	source.crash()
	s.Stop()
	must(t, exec.Command("cp", "-a", data, data+".old").Run())
	must(t, s.Start())
	source.reconnect()
	must(t, source.drain())
	promote(`rm -r "$0" && mv "$0.old" "$0"`)
	source.run("INSERT INTO a SELECT generate_series(10, 5000)") // the new WAL passes the old offset
	says(t, source.drain(), "timeline", "synchronized_standby_slots")
}

func TestASnapshotFollowsThePublication(t *testing.T) {
	eachServer(t, postgresServers, func(t *testing.T, s *server) {
		source := s.create(t, `CREATE TABLE a (id int PRIMARY KEY, secret text) PARTITION BY RANGE (id);
			CREATE TABLE part PARTITION OF a DEFAULT; INSERT INTO a VALUES (1, 'x'), (2, 'x'); CREATE TABLE b ()`,
		).capture(connect.Config{"table.whitelist": "public.(a|b|zz)"})
		source.run(`CREATE PUBLICATION dbz_publication FOR TABLE zz, a (id) WHERE (id > 1)
			WITH (publish_via_partition_root)`)
		says(t, source.drain(), "public.b gets no changes")
		source.run("DROP TABLE b", "CREATE ROLE reader LOGIN REPLICATION PASSWORD 'postgres'",
			"GRANT SELECT ON a, zz TO reader", "ALTER TABLE a ENABLE ROW LEVEL SECURITY")
		source.config["database.user"] = "reader"
		says(t, source.drain(), "public.a", "BYPASSRLS")
		source.run("ALTER ROLE reader BYPASSRLS", "ALTER ROLE reader SET idle_session_timeout = 1000")
		must(t, source.drain())
		source.run("INSERT INTO a VALUES (0, 'x'), (3, 'x')")
		must(t, source.drain())
		target := s.create(t)
		must(t, target.write(source.byTable()["a"], nil))
		if got := target.rows("TABLE a"); got != "id=2; id=3" {
			t.Error(got)
		}
	})
}

func TestPostgresRefusesEventsThatWouldMergeRows(t *testing.T) {
	for want, statements := range map[string]string{
		"deferrable key": `CREATE TABLE a (id int PRIMARY KEY DEFERRABLE); ALTER TABLE a REPLICA IDENTITY FULL;
			INSERT INTO a VALUES (1), (2); COMMIT; UPDATE a SET id = id + 1`,
		"share the topic": `CREATE TABLE "ä" AS SELECT 1; CREATE TABLE "ö" AS SELECT 1`,
		"get one name":    `CREATE TABLE a AS SELECT 1 AS "a b", 2 AS a_b`,
		"REPLICA IDENTITY FULL": `CREATE TABLE k (id int PRIMARY KEY, k_1 int NOT NULL); INSERT INTO k VALUES (1, 1);
			DELETE FROM k`,
		"column n of public.a": `CREATE TABLE a (n numeric NOT NULL); INSERT INTO a VALUES ('NaN')`,
	} {
		t.Run(want, func(t *testing.T) {
			source := serverOf(t, "postgres").create(t).capture(connect.Config{
				"field.name.adjustment.mode": "avro", "message.key.columns": "public.k:k_.*",
			})
			must(t, source.drain())
			source.run(statements)
			says(t, source.drain(), want)
		})
	}
}

func TestAnUnchangedToastValueStaysWhenItIsMasked(t *testing.T) {
	s := serverOf(t, "postgres")
	for _, config := range []connect.Config{
		{"column.truncate.to.5.chars": "public.a.body"}, {"column.mask.hash.SHA-256.with.salt.s": "public.a.body"},
		{"unavailable.value.placeholder": "?"}, {"replica.identity.autoset.values": "public.a:FULL"},
	} {
		source := s.create(t, `CREATE TABLE a (id int PRIMARY KEY, n int, body text);
			INSERT INTO a SELECT 1, 0, string_agg(md5(g::text), '') FROM generate_series(1, 500) g`).capture(config)
		target, seen := s.create(t), map[string]bool{}
		for range 2 {
			must(t, source.drain())
			must(t, target.write(source.byTable()["a"], nil))
			seen[target.rows("SELECT md5(body) FROM a")] = true
			source.run("UPDATE a SET n = n + 1")
		}
		source.run("UPDATE a SET id = 2")
		must(t, source.drain())
		err := target.write(source.byTable()["a"], nil)
		if full := config["replica.identity.autoset.values"] != ""; len(seen) != 1 || full != (err == nil) {
			t.Errorf("%v: the values %v, and after a change of the key: %v", config, seen, err)
		}
	}
}

func TestMySQLReadsCompressedTransactionsAndMinimalMetadata(t *testing.T) {
	s := serverOf(t, "mysql")
	source := s.create(t, smallTable, "ALTER TABLE a ADD body longtext").capture(connect.Config{"max.batch.size": "1"})
	must(t, source.drain())
	source.run(`SET binlog_transaction_compression = ON; UPDATE a SET body = REPEAT('a', 3000000);
		UPDATE a SET body = REPEAT('b', 500), n = n + 1; DELETE FROM a WHERE id = 1`,
		"SET GLOBAL binlog_row_metadata = MINIMAL; UPDATE a SET n = 7 WHERE id = 2; "+
			"SET GLOBAL binlog_row_metadata = FULL")
	for len(source.byTable()["a"]) < 6 {
		must(t, source.poll(true))
	}
	source.crash()
	source.copies(s.create(t), nil)
	if len(source.byTable()["a"]) != 15 {
		t.Errorf("%d records", len(source.byTable()["a"]))
	}
	source.crash()
	source.offset["file_origin"], source.offset["gtids"] = "", "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5"
	says(t, source.drain(), "has not executed")
}

func TestSQLSourceHonoursZeroDateTimeBehaviorAndQualifiedColumns(t *testing.T) {
	d := serverOf(t, "mariadb").create(t, "CREATE TABLE a (id int, day date NOT NULL); INSERT INTO a VALUES (1, 0)")
	source := d.source(sql.Source, connect.Config{
		"connection.url": "jdbc:" + d.URL(d.id), "topic.prefix": "t.a", "mode": "incrementing",
		"query": "SELECT a.* FROM a JOIN a b USING (id)", "incrementing.column.name": "a.id",
	})
	says(t, source.poll(true), "column day", "zeroDateTimeBehavior")
	source.config["connection.zeroDateTimeBehavior"] = "CONVERT_TO_NULL"
	must(t, source.poll(true))
	if len(source.records) != 1 || rowOf(source.records[0]).Get("day") != nil {
		t.Error(source.records)
	}
}

func TestPostgresWarnsOfChangesWithoutEvents(t *testing.T) {
	for statement, want := range map[string]string{
		"TRUNCATE one":                                 "a partition was truncated",
		"ALTER TYPE e RENAME VALUE 'x' TO 'y'":         "DDL has changed",
		"ALTER TABLE b ALTER n TYPE int USING n * 2":   "DDL has changed",
		"ALTER PUBLICATION p DROP TABLE b":             "DDL has changed",
		"ALTER PUBLICATION p SET (publish = 'insert')": "DDL has changed",
		"UPDATE b SET n = 2":                           "leaves the old key",
		"ALTER TYPE e ADD VALUE 'z'":                   "",
		"ALTER TABLE b ALTER n SET DEFAULT 1":          "",
		"VACUUM FULL b":                                "",
	} {
		t.Run(statement, func(t *testing.T) {
			d := serverOf(t, "postgres").create(t, `CREATE TYPE e AS ENUM ('x');
				CREATE TABLE a (id int PRIMARY KEY, v e) PARTITION BY LIST (id);
				CREATE TABLE one PARTITION OF a DEFAULT; INSERT INTO a VALUES (1);
				CREATE TABLE b (id int PRIMARY KEY, n int); INSERT INTO b VALUES (1, 1)`)
			s := d.capture(connect.Config{
				"publish.via.partition.root": "true", "publication.autocreate.mode": "filtered",
				"publication.name": "p", "message.key.columns": "public.b:n",
			})
			must(t, s.drain())
			s.crash()
			d.run(statement)
			must(t, s.drain())
			if got := s.warnings.String(); !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("the warnings are: %s", got)
			}
		})
	}
}
