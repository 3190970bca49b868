package worker

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func never(connect.Config) bool { return false }

// golden folds what a worker of Kafka Connect 4.4 has left in its topics: offset, key and value of each record.
func golden(t *testing.T) *ledger {
	t.Helper()
	l := &ledger{}
	each := func(file string, take func(offset int64, key string, value []byte) error) {
		b, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(b)) {
			parts := strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 3)
			offset, _ := strconv.ParseInt(parts[0], 10, 64)
			if err := take(offset, parts[1], []byte(parts[2])); err != nil {
				t.Error(err)
			}
		}
	}
	each("configs.txt", func(offset int64, key string, value []byte) error {
		_, err := l.configure(offset, key, value)
		return err
	})
	each("statuses.txt", func(_ int64, key string, value []byte) error { return l.tell(key, value) })
	return l
}

func TestWhatWorkersInJavaLeftIsUnderstood(t *testing.T) {
	l := golden(t)
	if got, want := l.names(), []string{"bad", "halted", "lines", "out"}; !slices.Equal(got, want) {
		t.Fatalf("connectors %v, want %v", got, want)
	}
	if got := fmt.Sprint(l.wanted(never)); got != "[bad-0 lines-0 out-0 out-1]" {
		t.Errorf("wanted: %s", got)
	}
	for name, goal := range map[string]State{"lines": StateRunning, "out": StatePaused, "halted": StateStopped} {
		if got := l.connectors[name].goal(); got != goal {
			t.Errorf("%s should be %s, not %s", name, goal, got)
		}
	}
	if e := l.connectors["lines"]; e.unfenced() || e.count != 1 || e.config["file"] != "/data/in.txt" || !slices.Equal(e.used(), []string{"lines"}) {
		t.Errorf("lines: %+v", e)
	}
	view := l.connectors["bad"].view("bad", "sink")
	if a := view.Tasks[0]; view.Connector.State != StateRunning || a.State != StateFailed || a.WorkerID != "10.0.0.1:8083" || !strings.Contains(a.Trace, "Couldn't find or create file") {
		t.Errorf("status of bad: %+v", view)
	}
}

// TestWorkersInJavaUnderstandWhatIsWritten compares records of ours with those that they wrote themselves.
func TestWorkersInJavaUnderstandWhatIsWritten(t *testing.T) {
	l := golden(t)
	written := map[string]string{}
	for _, file := range []string{"configs.txt", "statuses.txt"} {
		b, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(b)) {
			parts := strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 3)
			written[parts[1]] = parts[2]
		}
	}
	out := l.connectors["out"]
	ours := append(taskRecords("out", out.tasks), connectorRecord("out", out.config), targetRecord("out", StatePaused), targetRecord("halted", StateStopped),
		fencingRecord("lines", 1), encode(restartKey+"lines", restartRequest{true, false}), activityRecord(taskStatusKey+"out-0", out.statuses[0], 5))
	for _, r := range ours {
		var got, want any
		if read(r.value, &got) != nil || read([]byte(written[r.key]), &want) != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\nours %s\nJava %s", r.key, r.value, written[r.key])
		}
	}
}

// take folds records as they would be written one after the other, from an offset on.
func (l *ledger) take(t *testing.T, from int64, records ...record) {
	t.Helper()
	for i, r := range records {
		if _, err := l.configure(from+int64(i), r.key, r.value); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTasksCountFromTheirCommitOn(t *testing.T) {
	l := &ledger{}
	one, two := connect.Config{"v": "1"}, connect.Config{"v": "2"}
	l.take(t, 0, connectorRecord("a", one))
	l.take(t, 1, taskRecords("a", []connect.Config{one, one})...)
	before := l.wanted(never)
	l.take(t, 10, connectorRecord("a", two), taskRecords("a", []connect.Config{one, two})[0])
	if got := l.wanted(never); !slices.Equal(got, before) || len(got) != 2 || l.at(got[0]).applied["v"] != "1" {
		t.Errorf("tasks are %v, and were %v: nothing was committed", got, before)
	}
	l.take(t, 20, taskRecords("a", []connect.Config{one, two})...)
	if got := l.wanted(never); len(got) != 2 || got[0] == before[0] || got[1] == before[1] {
		t.Errorf("tasks are %v, and were %v: the connector's configuration is another", got, before)
	}
}

func TestOnlyTasksThatChangedAreOthers(t *testing.T) {
	l := &ledger{}
	one, two := connect.Config{"v": "1"}, connect.Config{"v": "2"}
	l.take(t, 0, connectorRecord("a", one))
	l.take(t, 1, taskRecords("a", []connect.Config{one, one})...)
	before := l.wanted(never)
	l.take(t, 10, taskRecords("a", []connect.Config{one, two})...)
	if got := l.wanted(never); got[0] != before[0] || got[1] == before[1] {
		t.Errorf("tasks are %v, and were %v", got, before)
	}
	always := func(connect.Config) bool { return true }
	if got := l.wanted(always); got[0] == before[0] {
		t.Errorf("%v goes on, and would be shut out with all that run exactly once", got[0])
	}
}

// TestCompactionLeavesNoHalfTasks has what is left when only the newest record of each key remains, and what is left of a connector that was deleted.
func TestCompactionLeavesNoHalfTasks(t *testing.T) {
	l := &ledger{}
	config := connect.Config{"v": "1"}
	tasks := taskRecords("a", []connect.Config{config, config})
	l.take(t, 0, connectorRecord("a", config), tasks[0], tasks[2]) // task-a-1 was written again, behind the commit
	l.take(t, 5, tasks[1])
	l.take(t, 6, taskRecords("gone", []connect.Config{config})...)
	if got := l.wanted(never); len(got) != 0 {
		t.Errorf("tasks %v can run", got)
	}
	l.take(t, 10, connectorRecord("gone", config))
	if got := l.wanted(never); len(got) != 0 {
		t.Errorf("tasks %v of an earlier connector can run", got)
	}
}

func TestWhoSaysLateThatATaskHasStoppedHidesNoSuccessor(t *testing.T) {
	l := &ledger{}
	for i, step := range []struct {
		worker     string
		generation int32
		said, want State
	}{
		{"two", 5, StateRunning, StateRunning},
		{"one", 4, StateUnassigned, StateRunning},
		{"two", 5, StateUnassigned, StateUnassigned},
		{"two", 6, StateRunning, StateRunning},
		{"one", 7, StateUnassigned, StateUnassigned},
		{"two", 8, StatePaused, StatePaused},
		{"one", 7, StateUnassigned, StatePaused},
		{"one", 1, StateRunning, StateRunning}, // the group has begun anew
	} {
		r := activityRecord(taskStatusKey+"a-0", Activity{State: step.said, WorkerID: step.worker}, step.generation)
		if err := l.tell(r.key, r.value); err != nil || l.entry("a").statuses[0].State != step.want {
			t.Errorf("step %d: %+v, %v", i, l.entry("a").statuses[0], err)
		}
	}
}

func TestDeletedConnectorsAreForgotten(t *testing.T) {
	l := golden(t)
	for _, r := range l.connectors["lines"].forgotten("lines") {
		if err := l.tell(r.key, r.value); err != nil {
			t.Fatal(err)
		}
	}
	l.take(t, 100, record{key: connectorKey + "lines"}, record{key: targetKey + "lines"})
	if e := l.connectors["lines"]; l.find("lines") != nil || len(e.statuses)+len(e.topics) > 0 || e.status.State != "" {
		t.Errorf("left of it: %+v", e)
	}
}

func TestNonsenseInTopicsChangesNothing(t *testing.T) {
	l := golden(t)
	before := fmt.Sprintf("%+v", l.connectors["lines"])
	for _, key := range []string{"connector-lines", "task-lines-0", "commit-lines", "target-state-lines", "tasks-fencing-lines", "restart-connector-lines", "status-task-lines-x", "status-task-lines-0", "status-topic-lines"} {
		for _, value := range []string{"", "{", "[]", `"x"`, `{"state":"x"}`, `{"properties":5}`} {
			var err error
			if strings.HasPrefix(key, "status-") {
				err = l.tell(key, []byte(value))
			} else {
				_, err = l.configure(1000, key, []byte(value))
			}
			if now := fmt.Sprintf("%+v", l.connectors["lines"]); err != nil && now != before {
				t.Fatalf("%s: %q is an error (%v), and changed\n%s\ninto\n%s", key, value, err, before, now)
			}
			before = fmt.Sprintf("%+v", l.connectors["lines"])
		}
	}
}

func TestAFailureOfAnyLengthFitsIntoARecord(t *testing.T) {
	r := activityRecord("k", Activity{State: StateFailed, Trace: "why" + strings.Repeat("\x00", 2<<20) + "when"}, 1)
	if a, _, err := activity(r.value); len(r.value) > 1<<18 || !strings.HasPrefix(a.Trace, "why") || !strings.HasSuffix(a.Trace, "when") {
		t.Errorf("%d bytes, %v", len(r.value), err)
	}
}
