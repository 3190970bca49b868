package connect_test

import (
	"cmp"
	"database/sql"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestTheWorkersOfNodesAreOneGroup has connect.enable on three nodes, and a task for each of six tables. CONNECT_NODE_KILLS times a node is killed, each in its turn, and with it a
// worker, leaders of partitions and coordinators. Its tasks run on the others, any of which can be asked and told; it gets its share when it is back. Each row is in its topic once.
func TestTheWorkersOfNodesAreOneGroup(t *testing.T) {
	const tasks = 6
	kills, _ := strconv.Atoi(cmp.Or(os.Getenv("CONNECT_NODE_KILLS"), "1"))
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	nodes, workers := process.Members(binary, 3, testkit.Ports(t, 9)), []string{testkit.Address(t), testkit.Address(t),
		testkit.Address(t)}
	for i := range nodes {
		nodes[i] = nodes[i].With(map[string]string{"connect.enable": "true", "connect.listeners": "http://" + workers[i]})
	}
	cluster, err := process.StartAll(nodes, t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Stop()
	defer func() {
		for i, b := range cluster.Brokers {
			if t.Failed() && b != nil {
				t.Logf("%s says %s\nand its log ends:\n%s", b.Name, states(workers[i]), b.Tail())
			}
		}
	}()
	// shared waits until the nodes that run say the same, and have as many tasks.
	shared := func(among ...string) {
		t.Helper()
		began := time.Now()
		testkit.Until(t, fmt.Sprint("the tasks run on ", among), func() bool {
			where, has := whereTasksRun(t, among[0]), map[string]int{}
			for _, at := range where {
				has[at]++
			}
			return !slices.ContainsFunc(among, func(w string) bool { return has[w] != tasks/len(among) || !maps.Equal(where, whereTasksRun(t, w)) })
		})
		t.Logf("the tasks ran on %v after %v", among, time.Since(began).Round(time.Millisecond))
	}
	listening := func(worker string) {
		testkit.Until(t, worker+" answers", func() bool { return strings.HasPrefix(states(worker), "{") })
	}

	file := filepath.Join(t.TempDir(), "db")
	db, err := sql.Open("sqlite", "file:"+file+"?_busy_timeout=10000")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	rows := 0
	insert := func() {
		rows++
		for i := range tasks {
			if _, err := db.Exec(fmt.Sprintf("CREATE TABLE IF NOT EXISTS t%[1]d (id INTEGER PRIMARY KEY); INSERT INTO t%[1]d VALUES (%d)", i, rows)); err != nil {
				t.Fatal(err)
			}
		}
	}
	insert()
	for _, w := range workers {
		listening(w)
	}
	config := map[string]string{
		"connector.class": "sql-source", "connection.url": "sqlite:" + file, "mode": "incrementing", "incrementing.column.name": "id", "topic.prefix": "db.", "poll.interval.ms": "100",
		"tasks.max": fmt.Sprint(tasks), "exactly.once.support": "required", "topic.creation.default.replication.factor": "3", "topic.creation.default.partitions": "1",
		"transforms": "id", "transforms.id.type": "ExtractField$Value", "transforms.id.field": "id", "value.converter": "StringConverter",
	}
	configure(t, workers[0], "db", config)
	shared(workers...)
	// read waits for all rows so far, by a node that runs.
	read := func(node int) {
		t.Helper()
		for i := range tasks {
			inOrder(t, cluster.Addrs()[node:node+1], fmt.Sprint("db.t", i), rows, func(value string) int { n, _ := strconv.Atoi(value); return n - 1 })
		}
	}
	for round := range kills {
		gone, others := round%3, []string{workers[(round+1)%3], workers[(round+2)%3]}
		for range 10 { // so that the kill finds transactions open
			insert()
			time.Sleep(20 * time.Millisecond)
		}
		cluster.Kill(gone)
		killed := time.Now()
		insert()
		shared(others...)
		for _, w := range others { // of which one at most leads
			configure(t, w, "db", config, map[string]string{"told": fmt.Sprint(w, round)})
		}
		insert()
		read((round + 1) % 3)
		t.Logf("all rows were read %v after the kill", time.Since(killed).Round(time.Millisecond))
		if err := cluster.Start(gone); err != nil {
			t.Fatal(err)
		}
		listening(workers[gone])
		shared(workers...)
	}
	insert()
	read(0)
}
