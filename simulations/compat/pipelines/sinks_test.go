package pipelines

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// fields makes a struct of names and values.
func fields(pairs ...any) connect.Data {
	s := &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct}}
	for i := 0; i < len(pairs); i += 2 {
		schema := &connect.Schema{Type: connect.TypeOf(pairs[i+1])}
		if _, ok := pairs[i+1].(time.Time); ok {
			schema = &connect.Schema{Type: connect.TypeInt64, Name: connect.TimestampName}
		}
		s.Schema.Fields = append(s.Schema.Fields, connect.Field{Name: pairs[i].(string), Schema: schema})
		s.Values = append(s.Values, pairs[i+1])
	}
	return connect.Data{Schema: s.Schema, Value: s}
}

// upsert is a record for the table a with the key k; without fields it deletes.
func upsert(key any, pairs ...any) connect.Record {
	r := connect.Record{Topic: "a", Key: fields("k", key)}
	if len(pairs) > 0 {
		r.Value = fields(pairs...)
	}
	return r
}

func TestTheSinkRefusesToChangeOtherRowsOrValues(t *testing.T) {
	one, noon := int32(1), time.Date(2024, 6, 1, 12, 0, 0, 5e8, time.UTC)
	eachServer(t, allServers, func(t *testing.T, s *server) {
		d := s.create(t, s.pick("CREATE EXTENSION citext", "DO 1"))
		caseless := "(k " + s.pick("citext", "varchar(9)") + " PRIMARY KEY, v int); INSERT INTO a VALUES ('a', 0)"
		composite := "(k int, v int, PRIMARY KEY (k, v)); INSERT INTO a VALUES (1, 1), (1, 2)"
		for _, c := range []struct {
			table  string
			record connect.Record
			want   string
		}{
			{composite, upsert(one), "several rows"},
			{composite, upsert(one, "v", int32(3)), "not a unique key"},
			{caseless, upsert("A", "v", one), "another row"},
			{caseless, upsert("A"), "another row"},
			{"(k int PRIMARY KEY, u int UNIQUE, v int); INSERT INTO a VALUES (2, 1, 0)",
				upsert(one, "u", one, "v", one), "unique"},
			{"(k int PRIMARY KEY); INSERT INTO a VALUES (2)", upsert(2.25), "round or truncate"},
			{"(k int PRIMARY KEY, v int)", upsert(one, "v", 2.75), "round or truncate"},
			{"(k int PRIMARY KEY, v numeric(5,1))", upsert(one, "v", "275e-2"), "round or truncate"},
			{"(k int PRIMARY KEY, v float4)", upsert(one, "v", 0.123456789), "round or truncate"},
			{"(k int PRIMARY KEY, v float8)", upsert(one, "v", int64(1<<53+1)), "round or truncate"},
			{"(k int PRIMARY KEY, v varchar(1))", upsert(one, "v", "a "), "round or truncate"},
			{"(k int PRIMARY KEY, v date)", upsert(one, "v", noon), "round or truncate"},
			{"(k int PRIMARY KEY, v timestamp(0))", upsert(one, "v", noon), "round or truncate"},
			{"(k int PRIMARY KEY, val numeric(1))", upsert(one, "val", int32(10)), s.pick(`"val"`, "'val'")},
			{"(k int PRIMARY KEY)", upsert(one, strings.Repeat("v", 65), one), "long"},
			{"(id int PRIMARY KEY)", upsert(one), "key field k"},
		} {
			d.run("DROP TABLE IF EXISTS a", "CREATE TABLE a "+c.table)
			before := d.rows("SELECT * FROM a")
			err := d.write([]connect.Record{c.record}, nil)
			says(t, err, c.want)
			if d.rows("SELECT * FROM a") != before || errors.Is(err, connect.ErrRetriable) {
				t.Errorf("%s has %s: %v", c.table, d.rows("SELECT * FROM a"), err)
			}
		}
		d.run("DROP TABLE a")
		var records []connect.Record
		for _, key := range []string{"a", "a ", "A"} {
			records = append(records, upsert(key, "v", noon, "ssn", key))
		}
		must(t, d.write(records, connect.Config{"db.timezone": "Asia/Shanghai", "field.exclude.list": "a:ssn"}))
		if got := d.rows("SELECT * FROM a"); strings.Count(got, "20:00:00.5") != 3 || strings.Contains(got, "ssn") {
			t.Error(got)
		}
	})
}

func TestDistinctNamesStayDistinct(t *testing.T) {
	s := serverOf(t, "postgres")
	source := s.create(t, smallTable, `ALTER TABLE a ADD "ID" int DEFAULT 7`).capture(nil)
	must(t, source.drain())
	source.run("DELETE FROM a WHERE id = 1")
	target := s.create(t)
	source.copies(target, connect.Config{"table.name.format": "${source.schema}.${source.table}"})
	records := []connect.Record{upsert("k", "v", "x"), upsert("k", "v", "y")}
	records[0].Topic, records[1].Topic = "x.y", "x_y"
	debezium := connect.Config{"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector"}
	says(t, target.write(records, debezium), "share the table")
}

func TestThroughPgBouncer(t *testing.T) {
	pooler := testkit.Address(t)
	need.Programs(t, "pgbouncer")
	s := serverOf(t, "postgres")
	samples := samplesOf(t, s)
	from, to := tablesFor(t, s, samples), tablesFor(t, s, samples)
	captured := captureSamples(from, samples, nil)[0]
	settings := filepath.Join(t.TempDir(), "pgbouncer.ini")
	must(t, os.WriteFile(settings, fmt.Appendf(nil, `[databases]
* = host=127.0.0.1 port=%s user=postgres password=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = transaction
server_reset_query_always = 1
`, s.port, testkit.PortOf(pooler)), 0o644))
	cmd := exec.Command("pgbouncer", settings)
	if os.Getuid() == 0 {
		cmd.Args = append(cmd.Args, "--user=nobody")
	}
	spawn(t, pooler, cmd)
	pooled := *s
	pooled.databaseProcess = &process.Postgres{Addr: pooler}
	from.server, to.server = &pooled, &pooled
	copySamples(t, captured, to, "Json", samples)
	copySamples(t, pollSamples(from, samples), to, "Json", samples)
}
