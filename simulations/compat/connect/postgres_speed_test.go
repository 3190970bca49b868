package connect_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/postgres"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestPostgresBesideDebezium has both read the same changes and write them as JSON, and counts the processor time that each needs. It runs with -ask-debezium only.
func TestPostgresBesideDebezium(t *testing.T) {
	if !*askDebezium {
		t.Skip("Debezium is asked with -ask-debezium")
	}
	db, err := process.StartPostgres(testkit.Address(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Remove()
	java := startDebezium(t)
	defer java.stop()
	debeziumsPace := pace(t, db, "debezium", java, func() time.Duration { return process.CPU(java.cmd.Process.Pid) })
	own := pace(t, db, "ours", &ours{plugin: postgres.Plugin}, func() time.Duration {
		var u syscall.Rusage
		syscall.Getrusage(syscall.RUSAGE_SELF, &u)
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	})
	t.Logf("events per second of processor time: %.0f, Debezium %.0f: %.1f times", own, debeziumsPace, own/debeziumsPace)
	if own < 3*debeziumsPace {
		t.Error("less than 3 times Debezium's pace")
	}
}

// pace is how many changes a reader takes in a second of processor time, once it is warm.
func pace(t *testing.T, db *process.Postgres, name string, r reader, cpu func() time.Duration) float64 {
	const warm, changes = 100_000, 300_000
	s := script{name: name}
	if err := db.Exec("CREATE DATABASE " + name); err != nil {
		t.Fatal(err)
	}
	s.run(t, db, []string{`CREATE TABLE orders (id bigint PRIMARY KEY, customer bigint NOT NULL, status text NOT NULL, total numeric(10, 2), created timestamp NOT NULL, paid bool, note text, reference uuid)`})
	host, port, _ := strings.Cut(db.Addr, ":")
	r.begin(t, connect.Config{
		"topic.prefix": "t", "plugin.name": "pgoutput", "slot.name": name, "database.hostname": host, "database.port": port, "database.user": "postgres", "database.password": "postgres",
		"database.dbname": name, "recorder.quiet": "true",
	})
	defer r.end(t)
	awaitReader(t, db, name)
	insert := func(from, to string) {
		s.run(t, db, []string{`INSERT INTO orders SELECT g, g % 1000, 'shipped', g / 7.0, now(), true, NULL, gen_random_uuid() FROM generate_series(` + from + `, ` + to + `) g`})
	}
	insert("1", "100000")
	r.skip(t, warm)
	before := cpu()
	insert("100001", "400000")
	r.skip(t, changes)
	return changes / (cpu() - before).Seconds()
}
