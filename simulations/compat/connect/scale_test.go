package connect_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// sizeOf is how large a test is to be, which does not run unless the variable says it.
func sizeOf(t *testing.T, variable string) int {
	n, _ := strconv.Atoi(os.Getenv(variable))
	if n <= 0 {
		t.Skipf("%s is not set", variable)
	}
	return n
}

// workersOn starts a broker, and so many workers beside it.
func workersOn(t *testing.T, n int) (brokers string, workers []*process.Broker) {
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	port := testkit.Ports(t, 1+n)
	brokers, dir := fmt.Sprint("127.0.0.1:", port), t.TempDir()
	all := []*part{{subject: process.Troupe(binary, brokers, ""), settings: map[string]string{"log.retention.check.interval.ms": "1000"}}}
	for i := range n {
		all = append(all, &part{subject: process.TroupeConnect(binary, fmt.Sprint("127.0.0.1:", port+1+i)), settings: map[string]string{"bootstrap.servers": brokers}})
	}
	for i, p := range all {
		p.dir = filepath.Join(dir, fmt.Sprint(i))
		p.start(t)
		t.Cleanup(p.running.Kill)
		workers = append(workers, p.running)
	}
	return brokers, workers[1:]
}

// pulse has, by key, when the records of a topic came to a reader of what is committed.
type pulse struct {
	mu   sync.Mutex
	came map[string][]beat
}

type beat struct{ written, read time.Time }

func pulseOf(t *testing.T, brokers, topic string) *pulse {
	p := &pulse{came: map[string][]beat{}}
	reader := endAt(t, brokers, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	go func() {
		for {
			fetches := reader.cl.PollFetches(context.Background())
			if fetches.IsClientClosed() {
				return
			}
			p.mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) {
				p.came[string(r.Key)] = append(p.came[string(r.Key)], beat{r.Timestamp, time.Now()})
			})
			p.mu.Unlock()
		}
	}()
	return p
}

// since tells of the records of a key that were written after a moment: when the first was read, zero if none was, and the longest time in which none was written.
func (p *pulse) since(key string, moment time.Time) (first time.Time, gap time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := moment
	for _, b := range p.came[key] {
		if b.written.After(moment) {
			if first.IsZero() {
				first = b.read
			}
			gap, last = max(gap, b.written.Sub(last)), b.written
		}
	}
	return first, gap
}

// TestOneTaskAmongManyMovesAlone has CONNECT_TASKS tasks on three workers write a record a second each, exactly once. Two of one worker are deleted, so that it is given one of
// another; then a worker is killed. Tasks that do not move say nothing new of themselves, and miss no beat. Those of the killed one are read again within three seconds of when
// their next record is due.
func TestOneTaskAmongManyMovesAlone(t *testing.T) {
	const every, most = time.Second, 3 * time.Second
	tasks := sizeOf(t, "CONNECT_TASKS")/3*3 + 3 // so that all have as many
	brokers, workers := workersOn(t, 3)
	if _, err := endAt(t, brokers).CreateTopic(t.Context(), 8, 1, nil, "beats"); err != nil {
		t.Fatal(err)
	}
	for n := range tasks {
		configure(t, workers[0].Addr, fmt.Sprint("c", n), map[string]string{
			"connector.class": "generator", "topic": "beats", "key": fmt.Sprint("c", n, "-0"), "key.converter": "StringConverter", "value": "x", "rate": "1",
		})
	}
	beats, statuses := pulseOf(t, brokers, "beats"), pulseOf(t, brokers, "connect-status")
	// settled waits until so many tasks run, evenly on so many workers, and each has been read since.
	settled := func(tasks, among int) (where map[string]string) {
		testkit.Until(t, "the tasks are shared evenly", func() bool {
			time.Sleep(200 * time.Millisecond)
			has := map[string]int{}
			where = whereTasksRun(t, workers[1].Addr)
			for _, at := range where {
				has[at]++
			}
			maps.DeleteFunc(has, func(_ string, n int) bool { return n < tasks/among || n > (tasks+among-1)/among })
			return len(where) == tasks && len(has) == among
		})
		now := time.Now()
		for task := range where {
			testkit.Until(t, task+" is read", func() bool {
				first, _ := beats.since(task, now)
				return !first.IsZero()
			})
		}
		return where
	}
	// moved are the tasks that are elsewhere after something that happened at a moment, which was nothing to the others.
	moved := func(what string, moment time.Time, before, after map[string]string) (out []string) {
		var longest time.Duration
		for task, at := range after {
			if before[task] != at {
				out = append(out, task)
				continue
			}
			if said, _ := statuses.since("status-task-"+task, moment); !said.IsZero() {
				t.Errorf("%s: %s, which is where it was, has a new status", what, task)
			}
			_, gap := beats.since(task, moment)
			longest = max(longest, gap)
		}
		t.Logf("%s: %d of %d tasks have moved; the others wrote every %v at least", what, len(out), len(after), longest.Round(time.Millisecond))
		if longest >= 2*every {
			t.Errorf("%s: one has missed a beat", what)
		}
		return out
	}

	before, moment, deleted := settled(tasks, 3), time.Now(), 0
	for task, at := range before {
		if at == workers[2].Addr && deleted < 2 {
			deleted++
			r, _ := http.NewRequestWithContext(t.Context(), http.MethodDelete, "http://"+at+"/connectors/"+strings.TrimSuffix(task, "-0"), nil)
			answer, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			answer.Body.Close()
		}
	}
	after := settled(tasks-2, 3)
	if which := moved("two are deleted", moment, before, after); len(which) != 1 {
		t.Errorf("%v have moved", which)
	}

	workers[0].Kill() // the leader
	before, moment = after, time.Now()
	var runs, read time.Duration
	for _, task := range moved("a worker is killed", moment, before, settled(tasks-2, 2)) {
		if before[task] != workers[0].Addr {
			t.Errorf("%s was on %s", task, before[task])
		}
		said, _ := statuses.since("status-task-"+task, moment)
		first, _ := beats.since(task, moment)
		runs, read = max(runs, said.Sub(moment)), max(read, first.Sub(moment))
	}
	t.Logf("all of its tasks ran again after %v, and were read after %v", runs.Round(time.Millisecond), read.Round(time.Millisecond))
	if runs > most || read > most+every {
		t.Errorf("that is more than %v", most)
	}
}

// TestASnapshotNeedsLittleMemory has a worker with every setting at its default write SNAPSHOT_ROWS rows to a topic, of which the broker keeps the end.
func TestASnapshotNeedsLittleMemory(t *testing.T) {
	pgPort := testkit.PortText(t)
	const most = 200_000_000 // bytes
	rows := int64(sizeOf(t, "SNAPSHOT_ROWS"))
	pg, err := process.StartPostgres("127.0.0.1:"+pgPort, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer pg.Remove()
	if err := pg.Exec("CREATE TABLE orders (id bigint PRIMARY KEY, customer bigint NOT NULL, status text NOT NULL, total numeric(10, 2), created timestamp NOT NULL, reference uuid)"); err != nil {
		t.Fatal(err)
	}
	for from := int64(1); from <= rows; from += 100_000 {
		if err := pg.Exec(fmt.Sprintf("INSERT INTO orders SELECT g, g %% 1000, 'shipped', g / 7.0, now(), md5(g::text)::uuid FROM generate_series(%d, %d) g", from, min(rows, from+99_999))); err != nil {
			t.Fatal(err)
		}
	}
	if err := pg.Exec("ANALYZE orders"); err != nil {
		t.Fatal(err)
	}
	brokers, workers := workersOn(t, 1)
	w, size := workers[0], "134217728"
	if _, err := endAt(t, brokers).CreateTopic(t.Context(), 1, 1, map[string]*string{"retention.bytes": &size, "segment.bytes": &size, "file.delete.delay.ms": new("0")}, "shop.public.orders"); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	configure(t, w.Addr, "shop", map[string]string{
		"connector.class": "postgres-cdc", "database.hostname": "127.0.0.1", "database.port": pgPort,
		"database.user": "postgres", "database.password": "postgres", "database.dbname": "postgres",
		"topic.prefix": "shop",
	})
	var now rest.TaskProgress
	var told rest.Snapshot
	written := func() bool {
		answer, err := http.Get("http://" + w.Addr + "/connectors/shop/progress")
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		var all rest.Progress
		_ = json.NewDecoder(answer.Body).Decode(&all) // there may be no task yet
		if now = all[0]; now.Snapshot != nil {
			told = *now.Snapshot
		}
		return now.Records >= rows && now.Snapshot == nil && now.LagSeconds == 0
	}
	limit := time.Minute + time.Duration(rows)*200*time.Microsecond
	err = testkit.Poll(limit, func() error { return testkit.Expect(written(), "rows are missing") })
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d rows in %v and %v of the worker's processor time, with %d MB at most", now.Records, time.Since(began).Round(time.Second), w.CPU(), w.PeakRSS()/1_000_000)
	if now.Records != rows || w.PeakRSS() > most {
		t.Errorf("there are %d rows, and %d MB for them", rows, most/1_000_000)
	}
	if told.TablesLeft != 1 || told.Rows == 0 || told.RowsExpected < rows*9/10 || told.RowsExpected > rows*11/10 {
		t.Errorf("the last that it told of its snapshot: %+v", told)
	}
}
