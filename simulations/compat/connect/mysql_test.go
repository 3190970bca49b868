package connect_test

import (
	"database/sql"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/connect/mysql"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// mysqlDir is debeziumDir for MySQL and MariaDB, with an answer of each. They are written anew by
//
//	MYSQLD=… go test ./simulations/compat/connect -run TestMySQL/./events -ask-debezium -timeout 20m
const mysqlDir = "testdata/mysql"

// mysqlServer is MariaDB or MySQL.
type mysqlServer struct {
	*process.MariaDB
	flavor string
}

// eachMySQL runs a test with MariaDB and with MySQL.
func eachMySQL(t *testing.T, test func(*testing.T, mysqlServer)) {
	addr := testkit.Address(t)
	settings := map[string]string{"binlog-row-metadata": "FULL", "character-set-server": "utf8mb4", "sql-mode": "", "max-allowed-packet": "256M", "innodb-flush-log-at-trx-commit": "2"}
	run := func(flavor string, start func(*testing.T) (*process.MariaDB, error)) {
		t.Run(flavor, func(t *testing.T) {
			if flavor == "mariadb" {
				need.MariaDB(t)
			}
			db, err := start(t)
			if err != nil {
				t.Fatal(err)
			}
			defer db.Remove()
			test(t, mysqlServer{db, flavor})
		})
	}
	run("mariadb", func(*testing.T) (*process.MariaDB, error) { return process.StartMariaDB(addr, settings) })
	settings["gtid-mode"], settings["enforce-gtid-consistency"] = "ON", "ON"
	run("mysql", func(t *testing.T) (*process.MariaDB, error) { return process.StartMySQL(need.MySQL(t), addr, settings) })
}

// database makes one, and has a session in it and a configuration that reads it, as a user who may do no more than is needed.
func (m mysqlServer) database(t *testing.T, name string, more connect.Config) (func(statements string), connect.Config) {
	err := m.Exec("CREATE DATABASE "+name, "CREATE USER IF NOT EXISTS cdc IDENTIFIED BY 'right'", "GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc")
	if err != nil {
		t.Fatal(err)
	}
	db, _ := sql.Open("mysql", "root@tcp("+m.Addr+")/"+name+"?multiStatements=true&time_zone=%27%2B00%3A00%27")
	t.Cleanup(func() { db.Close() })
	host, port, _ := strings.Cut(m.Addr, ":")
	config := connect.Config{
		"topic.prefix": "t", "database.hostname": host, "database.port": port, "database.user": "cdc", "database.password": "right", "database.include.list": name, "poll.interval.ms": "20",
	}
	maps.Copy(config, more)
	return func(statements string) {
		t.Helper()
		if _, err := db.Exec(statements); err != nil {
			t.Fatalf("%.300s: %v", statements, err)
		}
	}, config
}

// TestMySQL has one server for all, since that takes longer to make than any of them.
func TestMySQL(t *testing.T) {
	eachMySQL(t, func(t *testing.T, m mysqlServer) {
		t.Run("events are Debezium's", func(t *testing.T) { eventsOfMySQL(t, m) })
		t.Run("values are the same by snapshot and log", func(t *testing.T) { sameBothWays(t, m) })
		t.Run("a hash of a short column", func(t *testing.T) { hashFitsBothWays(t, m) })
		t.Run("it goes on anywhere", func(t *testing.T) { goesOnAnywhere(t, m) })
		t.Run("a snapshot among writers", func(t *testing.T) { snapshotAmongWriters(t, m) })
		t.Run("a snapshot that is interrupted", func(t *testing.T) { snapshotInterrupted(t, m) })
		t.Run("it says how far it is", func(t *testing.T) { saysHowFar(t, m) })
		t.Run("a row of 100 MB, and a password that changes", func(t *testing.T) { largeRowAndOtherPassword(t, m) })
		t.Run("a snapshot of a server that limits answers", func(t *testing.T) { snapshotLimited(t, m) })
		t.Run("a snapshot of a table that is replaced", func(t *testing.T) { snapshotReplaced(t, m) })
		t.Run("a snapshot lacks what is prepared", func(t *testing.T) { preparedBefore(t, m) })
		t.Run("a snapshot lacks what is forbidden", func(t *testing.T) { forbiddenTable(t, m) })
		t.Run("a connection that falls silent", func(t *testing.T) { fallenSilent(t, m) })
		if m.flavor == "mariadb" { // MySQL refuses such transactions where it has GTIDs
			t.Run("what was rolled back", func(t *testing.T) { rolledBack(t, m) })
		}
		t.Run("a server that is set otherwise", func(t *testing.T) { setOtherwise(t, m) })
		t.Run("a log that is torn", func(t *testing.T) { tornLog(t, m) })
		t.Run("a log that is lost", func(t *testing.T) { lostLog(t, m) })
	})
}

// mysqlDifferences are differences for mysqlDir.
var mysqlDifferences = map[string]map[string]string{
	"ddl":   {copyHeader: copyHeaderReason},
	"times": {"ts6": "a snapshot has as many digits as a change, so that it is the same key; Debezium leaves out zeros at the end there"},
}

func eventsOfMySQL(t *testing.T, m mysqlServer) {
	var r reader = &ours{plugin: mysql.Plugin}
	if *askDebezium {
		java := startDebezium(t)
		defer java.stop()
		r = java
	}
	for _, s := range scripts(t, mysqlDir) {
		t.Run(s.name, func(t *testing.T) {
			run, config := m.database(t, s.name, s.settings)
			maps.Copy(config, connect.Config{
				"connector.class": map[string]string{"mysql": mysql.Plugin.Aliases[0], "mariadb": mysql.Plugin.Aliases[1]}[m.flavor], "database.server.id": "7",
				"include.schema.changes": "false", "schema.history.internal": "io.debezium.relational.history.MemorySchemaHistory", "schema.history.internal.store.only.captured.databases.ddl": "true",
			})
			var records []string
			known := map[string]string{}
			until := func(table string) { // which is the last by its name, and so in a snapshot
				for line := r.next(t); !strings.HasPrefix(line, `{"topic":"t.`+s.name+"."+table+`"`); line = r.next(t) {
					records = append(records, normal(t, line, known))
				}
			}
			run(strings.Join(s.snapshot, "\n") + "CREATE TABLE zz (n int); CREATE TABLE zzz (n int); INSERT INTO zz VALUES (0)")
			r.begin(t, config)
			defer r.end(t)
			until("zz")
			run(strings.Join(s.stream, "\n") + "INSERT INTO zzz VALUES (0)")
			until("zzz")
			asRecorded(t, records, mysqlDir+"/"+s.name+"."+m.flavor+".json", mysqlDifferences[s.name])
		})
	}
}

// hardValues are types, and for each a value and its text in events. Those behind a flavor are of that server alone.
var hardValues = [][3]string{
	{"year", "0", "0"},
	{"tinyint unsigned", "255", "255"},
	{"bigint unsigned", "18446744073709551615", "-1"},
	{"int(5) unsigned zerofill", "42", "42"},
	{"decimal(6,2) zerofill", "1.5", "1.50"},
	{"bool", "true", "1"},
	{"float", "1.2345678", "1.2345678"},
	{"float(7,2)", "1.1", "1.1"},
	{"double", "1.7976931348623157e308", "1.7976931348623157E308"},
	{"time(2)", "'-00:00:00.01'", "-10000"},
	{"date NOT NULL", "'2024-00-00'", "0"},
	{"datetime", "'0001-01-01'", "-62135596800000"},
	{"timestamp(6) NULL", "'2024-02-29 13:14:15.1234'", "2024-02-29T13:14:15.123400Z"},
	{"timestamp NULL", "0", "null"},
	{"mysql vector(2)", "STRING_TO_VECTOR('[1.5, -2]')", "[1.5, -2.0]"},
	{"polygon", "NULL", "null"},
	{"geometrycollection", "NULL", "null"},
	{"char(255)", "'ä'", "ä"},
	{"varchar(9) CHARACTER SET latin1", "x'81e9'", "\u0081é"},
	{"char(9) CHARACTER SET utf16", "'😀 '", "😀"},
	{"text CHARACTER SET utf32", "'😀'", "😀"},
	{"text CHARACTER SET cp1251", "'да'", "да"},
	{"mediumtext CHARACTER SET sjis", "'日本'", "日本"},
	{"tinytext CHARACTER SET gbk", "'中'", "中"},
	{`enum('it''s','a\\b','é') CHARACTER SET latin1`, "'é'", "é"},
	{"enum('a')", "'none'", ""},
	{"set('a','b') CHARACTER SET ucs2", "'b,a'", "a,b"},
	{"int AS (id * 0 + 1) VIRTUAL", "DEFAULT", "1"},
	{"int AS (id * 0 + 2) STORED", "DEFAULT", "2"},
	{"int INVISIBLE", "3", "3"},
	{"longblob", "REPEAT('b', 17 << 20)", strings.Repeat("b", 17<<20)}, // more than a packet
	{"mysql json", "JSON_OBJECT('a', JSON_ARRAY(1.5, 2e0, 18446744073709551615, NULL), 'b', 'ä')", `{"a":[1.5,2.0,18446744073709551615,null],"b":"ä"}`},
	{"mariadb text UNIQUE", "NULL", "null"},
	{"mariadb uuid", "'123e4567-e89b-12d3-a456-426655440000'", "123e4567-e89b-12d3-a456-426655440000"},
	{"mariadb inet6", "'2001:db8::'", "2001:db8::"},
	{"mariadb inet4", "'10.1.0.0'", "10.1.0.0"},
}

func after(r connect.Record) *connect.Struct {
	return r.Value.Value.(*connect.Struct).Get("after").(*connect.Struct)
}

// hashFitsBothWays: the log has the lengths of columns in bytes.
func hashFitsBothWays(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "hashed", connect.Config{"column.mask.hash.v2.MD5.with.salt.salt": "hashed.a.*"})
	const insert = "INSERT INTO a VALUES ('x', 'x', 'x', 'x', 'x')"
	run("CREATE TABLE a (a varchar(5), b char(3) CHARACTER SET latin1, c char(4) CHARACTER SET utf8mb3, d char(65), e text); " + insert)
	s := connecttest.StartSource(t, mysql.Plugin, config)
	run(insert)
	for _, r := range s.Read(2) {
		if got := connect.TextOf(after(r)); got != "Struct{a=e52cf,b=e52,c=e52c,d=e52cf713193460fea2740c8638c0770c,e=e52cf713193460fea2740c8638c0770c}" {
			t.Error(got)
		}
	}
}

func sameBothWays(t *testing.T, m mysqlServer) {
	run, config := m.database(t, "ways", connect.Config{"event.converting.failure.handling.mode": "fail", "column.propagate.source.type": "ways.a.c[0-9]"})
	var columns, names, values, want []string
	for i, x := range hardValues {
		if x[0] == "mysql vector(2)" && m.Exec("DO STRING_TO_VECTOR('[1]')") != nil {
			continue // the type exists since MySQL 9.0
		}
		if kind := strings.TrimPrefix(x[0], m.flavor+" "); !strings.HasPrefix(kind, "mysql ") && !strings.HasPrefix(kind, "mariadb ") {
			columns, names, values, want = append(columns, fmt.Sprintf("c%d %s", i, kind)), append(names, fmt.Sprint("c", i)), append(values, x[1]), append(want, x[2])
		}
	}
	insert := "INSERT INTO a (id, " + strings.Join(names, ", ") + ") VALUES (?, " + strings.Join(values, ", ") + ")"
	run("CREATE TABLE a (id int PRIMARY KEY, " + strings.Join(columns, ", ") + "); " + strings.Replace(insert, "?", "1", 1))
	if m.flavor == "mysql" {
		run("CREATE INDEX computed ON a ((id + 1))")
	}
	s := connecttest.StartSource(t, mysql.Plugin, config)
	run(strings.Replace(insert, "?", "2", 1))
	both := s.Read(2)
	for way, r := range both {
		for i, name := range names {
			got := connect.TextOf(after(r).Get(name))
			if strings.HasSuffix(columns[i], "json") {
				got = strings.ReplaceAll(got, " ", "")
			}
			if got != want[i] {
				t.Errorf("%s by %s: %.50q, want %.50q", columns[i], []string{"the snapshot", "the log"}[way], got, want[i])
			}
		}
	}
	if a, b := after(both[0]).Schema.Fields, after(both[1]).Schema.Fields; len(a) != len(b) {
		t.Errorf("%d fields by the snapshot, %d by the log", len(a), len(b))
	} else {
		for i := range a {
			if !reflect.DeepEqual(a[i], b[i]) {
				t.Errorf("%s is %+v by the snapshot, %+v by the log", a[i].Name, *a[i].Schema, *b[i].Schema)
			}
		}
	}
}
