package connect_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// TestTasksOfAKilledWorkerRunBeforeItsSessionEnds kills one of three workers after the other with signal 9, the leader
// among them, and starts it again.
func TestTasksOfAKilledWorkerRunBeforeItsSessionEnds(t *testing.T) {
	const tasks = 20
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	settings := map[string]string{"bootstrap.servers": strings.Join(troupetest.Start(t).Bootstrap(), ",")}
	settings["session.timeout.ms"] = fmt.Sprint(2 * testkit.Timeout.Milliseconds())
	dir := t.TempDir()
	workers := make([]*process.Broker, 3)
	port := testkit.Ports(t, len(workers))
	start := func(i int) {
		s := process.TroupeConnect(binary, testkit.Loopback(port+i))
		if workers[i], err = process.Start(s, filepath.Join(dir, fmt.Sprint(i)), settings); err != nil {
			t.Fatal(err)
		}
	}
	for i := range workers {
		start(i)
		defer func() {
			if workers[i].Stop(); t.Failed() {
				t.Logf("the log of worker %d ends:\n%s", i, workers[i].Tail())
			}
		}()
	}
	// run waits until every task runs, on another worker than the one that is gone.
	run := func(on, gone *process.Broker) time.Duration {
		began := time.Now()
		for running := 0; running < tasks; time.Sleep(5 * time.Millisecond) {
			if time.Since(began) > testkit.Timeout {
				t.Fatalf("%d of %d tasks run; the log of a worker ends:\n%s", running, tasks, on.Tail())
			}
			running = 0
			for _, at := range whereTasksRun(t, on.Addr) {
				if gone == nil || at != gone.Addr {
					running++
				}
			}
		}
		return time.Since(began)
	}
	for n := range tasks {
		makeHeartbeats(t, workers[n%3].Addr, fmt.Sprint("beat", n), settings["bootstrap.servers"])
	}
	run(workers[0], nil)
	for round := range 6 {
		gone, on := workers[round%3], workers[(round+1)%3]
		before := whereTasksRun(t, on.Addr)
		gone.Kill()
		took := run(on, gone)
		t.Logf("all tasks ran again after %v", took.Round(time.Millisecond))
		for task, at := range whereTasksRun(t, on.Addr) {
			if before[task] != gone.Addr && before[task] != at {
				t.Errorf("%s moved from %s to %s, and %s was killed", task, before[task], at, gone.Addr)
			}
		}
		start(round % 3)
		for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
			has, where := 0, whereTasksRun(t, on.Addr)
			for _, at := range where {
				if at == gone.Addr {
					has++
				}
			}
			if next := workers[(round+2)%3]; has >= tasks/3 && len(where) == tasks && maps.Equal(where, whereTasksRun(t, next.Addr)) { // which is asked in the next round
				break
			} else if time.Since(began) > testkit.Timeout {
				t.Fatalf("the worker that came back has %d tasks", has)
			}
		}
	}
}

// makeHeartbeats makes a connector that needs nothing but brokers.
func makeHeartbeats(t *testing.T, worker, name, brokers string) {
	t.Helper()
	makeConnector(t, worker, name, map[string]string{
		"connector.class": "MirrorHeartbeatConnector", "heartbeats.topic.replication.factor": "1",
		"source.cluster.alias": name, "source.cluster.bootstrap.servers": brokers, "target.cluster.alias": "here", "target.cluster.bootstrap.servers": brokers,
	})
}

// makeConnector configures one, as soon as the worker can.
func makeConnector(t *testing.T, worker, name string, settings map[string]string) {
	t.Helper()
	config, _ := json.Marshal(settings)
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+worker+"/connectors/"+name+"/config", strings.NewReader(string(config)))
		r.Header.Set("Content-Type", "application/json")
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode < 300 {
			return
		}
		if time.Since(began) > testkit.Timeout {
			t.Fatalf("making connector %s: %s", name, answer.Status)
		}
	}
}

// whereTasksRun has the worker of each running task, as a worker knows it.
func whereTasksRun(t *testing.T, worker string) map[string]string {
	t.Helper()
	answer, err := http.Get("http://" + worker + "/connectors?expand=status")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var all map[string]struct {
		Status struct {
			Tasks []struct {
				ID       int    `json:"id"`
				State    string `json:"state"`
				WorkerID string `json:"worker_id"`
			} `json:"tasks"`
		} `json:"status"`
	}
	if err := json.NewDecoder(answer.Body).Decode(&all); err != nil {
		return nil // it is still starting
	}
	out := map[string]string{}
	for name, c := range all {
		for _, task := range c.Status.Tasks {
			if task.State == "RUNNING" {
				out[fmt.Sprintf("%s-%d", name, task.ID)] = task.WorkerID
			}
		}
	}
	return out
}
