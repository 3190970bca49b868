package pipelines

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/sql"
)

// sample is one value in a table of its own, so that nothing that is said of another value can excuse it.
type sample struct {
	table, kind, value string
	inexact            bool
}

func number(variable string, otherwise uint64) uint64 {
	n, _ := strconv.ParseUint(os.Getenv(variable), 10, 64)
	return cmp.Or(n, otherwise)
}

func samplesOf(t *testing.T, s *server) (all []sample) {
	text, err := os.ReadFile(s.pick("testdata/postgres.txt", "testdata/mysql.txt"))
	must(t, err)
	draw := rand.New(rand.NewPCG(number("VALUE_SEED", 1), 0))
	text = regexp.MustCompile("@").ReplaceAllFunc(text, func([]byte) []byte { return []byte{byte('1' + draw.IntN(9))} })
	for line := range strings.Lines(string(text)) {
		parts := strings.Split(strings.TrimPrefix(strings.TrimSpace(line), s.name+": "), " | ")
		if strings.ContainsAny(parts[0], "#:") {
			continue
		}
		for _, value := range parts[1:] {
			value, inexact := strings.CutPrefix(value, "!")
			all = append(all, sample{fmt.Sprintf("t%03d", len(all)), parts[0], value, inexact})
		}
	}
	return all
}

// tablesFor creates a database with the empty tables of the samples.
func tablesFor(t *testing.T, s *server, samples []sample) *database {
	d := s.create(t)
	if s.postgres {
		d.run(`CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION ltree;
			CREATE TYPE mood AS ENUM ('ok', 'so, so'); CREATE TYPE pair AS (a int, b text);
			CREATE DOMAIN positive AS numeric(5,2) CHECK (VALUE > 0)`)
	}
	if s.name == "postgres18" {
		d.run("CREATE EXTENSION vector")
	}
	for _, v := range samples {
		d.run(fmt.Sprintf("CREATE TABLE %s (id int PRIMARY KEY, val %s)", v.table, v.kind))
	}
	return d
}

// captureSamples returns sources that have each value twice: from the snapshot and from the log.
func captureSamples(d *database, samples []sample, configs ...connect.Config) (sources []*source) {
	for i, config := range configs {
		own := connect.Config{"slot.name": fmt.Sprint(d.id, "_", i), "database.server.id": fmt.Sprint(100 + i)}
		sources = append(sources, d.capture(with(own, config)))
		sources[i].marks = int32(100 * i)
	}
	for id := range 2 {
		for _, v := range samples {
			d.run(fmt.Sprintf("INSERT INTO %s VALUES (%d, %s)", v.table, id, v.value))
		}
		for _, s := range sources {
			must(d.t, s.drain())
		}
	}
	return sources
}

// warned reports whether the source has named the column of a sample.
func (s *source) warned(v sample) bool {
	return regexp.MustCompile(`column val of \w+\.` + v.table + `|` + v.table + `: the column val`).
		MatchString(s.warnings.String())
}

var namesColumn = regexp.MustCompile(`\bval\b`)

// Every value goes through each source and converter into a table of the same type, and the database prints both.
func TestValuesArriveEqualOrTheTaskNamesTheColumn(t *testing.T) {
	eachServer(t, allServers, func(t *testing.T, s *server) {
		samples := samplesOf(t, s)
		from, to := tablesFor(t, s, samples), tablesFor(t, s, samples)
		sources := captureSamples(from, samples, nil, connect.Config{
			"decimal.handling.mode": "string", "interval.handling.mode": "string", "hstore.handling.mode": "map",
			"time.precision.mode": "connect", "include.unknown.datatypes": "true",
			"bigint.unsigned.handling.mode": "precise",
		})
		for i, source := range append(sources, pollSamples(from, samples)) {
			for _, class := range []string{"Json", "Avro"} {
				t.Run(fmt.Sprint(source.plugin.Class, i, class), func(t *testing.T) {
					copySamples(t, source, to, class, samples)
				})
			}
		}
		other := serverOf(t, s.pick("mariadb", "postgres")).create(t)
		for _, url := range []string{other.URL(other.id), "sqlite:" + filepath.Join(t.TempDir(), "db")} {
			createAndVerify(t, sources[0], url, samples)
		}
	})
}

// pollSamples reads each table with sql-source. The error of a table counts as a warning.
func pollSamples(d *database, samples []sample) *source {
	s := d.source(sql.Source, connect.Config{"connection.url": d.URL(d.id), "mode": "bulk", "topic.prefix": "t."})
	for _, v := range samples {
		s.config["tables"] = d.pick("public", d.id) + "." + v.table
		if err := s.poll(true); err != nil {
			fmt.Fprintln(&s.warnings, err)
		}
		s.crash()
	}
	return s
}

var byValue = connect.Config{"pk.mode": "record_value", "pk.fields": "id", "delete.enabled": "false"}

func copySamples(t *testing.T, from *source, to *database, class string, samples []sample) {
	convert, records := converter(t, class), from.byTable()
	sink := startSink(t, sql.Sink, sinkConfig(to.URL(to.id), byValue))
	for _, v := range samples {
		to.run("DELETE FROM " + v.table)
		converted, err := convert(records[v.table])
		if err == nil {
			err = sink.Put(t.Context(), converted)
		}
		printed := to.pick("val::text", "val")
		if !to.postgres && strings.HasPrefix(v.kind, "float") {
			printed = "val * 1e0"
		}
		query := "SELECT id, " + printed + " AS val FROM " + v.table
		got, want := to.rows(query), from.rows(query)
		if got != want && (!v.inexact || !from.warned(v) && !namesColumn.MatchString(fmt.Sprint(err))) {
			t.Errorf("%s %s: got %.150q, want %.150q: %v", v.kind, v.value, got, want, err)
		}
	}
}

// createAndVerify has the sink create its tables in another kind of database, which may refuse a value by its column.
func createAndVerify(t *testing.T, from *source, url string, samples []sample) {
	config := sinkConfig(url, nil)
	sink, records := startSink(t, sql.Sink, config), from.byTable()
	capture, err := from.plugin.Capture(t.Context(), from.config)
	must(t, err)
	written := map[string]sample{}
	v := connect.Verification{Capture: capture, Limit: 1, Report: func(r connect.TableReport) {
		if r.Done && (r.Error != "" || len(r.Differences) > 0 || r.Rows != 2) {
			t.Errorf("%.6s %v: %+v", url, written[r.Target], r)
		}
	}}
	v.CatchUp = func(context.Context, func(context.Context) (map[connect.Partition]int64, error)) error { return nil }
	v.Tables = nil
	for i, s := range samples {
		if err := sink.Put(t.Context(), records[s.table]); err != nil && !namesColumn.MatchString(err.Error()) {
			t.Errorf("%.6s %v: %v", url, s, err)
		} else if err == nil && !from.warned(s) {
			capture.Tables[i].Topic, written[s.table] = s.table, s
			v.Tables = append(v.Tables, capture.Tables[i])
		}
	}
	must(t, sql.Sink.Verify(t.Context(), config, v))
	if len(written) < len(samples)*2/3 {
		t.Errorf("%.6s took only %d of %d values", url, len(written), len(samples))
	}
}
