// Package workerhealth finds the conditions of connectors, and of the Connect worker that runs in a broker.
//
// Findings quote no errors or traces. Those can contain records and addresses, and the worker's REST API has other
// users than the broker.
package workerhealth

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
)

const (
	// retryingMax is how long a task may retry.
	retryingMax = 10 * time.Second
	// behindMax is the lag from which a task is behind.
	behindMax = 10 * time.Minute
	// skippedRecently is how long a skipped record is reported.
	skippedRecently = time.Hour
)

// Watcher follows a worker through its restarts. It is safe for concurrent use.
type Watcher struct {
	mu         sync.Mutex
	herder     worker.Herder // nil while the worker does not run
	failed     bool
	firstCheck time.Time
	awaits     string
}

// Awaits notes what can keep the worker from starting. Empty is nothing.
func (w *Watcher) Awaits(why string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.awaits = why
}

// Started notes that the worker runs.
func (w *Watcher) Started(h worker.Herder) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.herder, w.failed = h, false
}

// Failed notes that the worker has ended with an error, or could not start.
func (w *Watcher) Failed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.herder, w.failed = nil, true
}

// state returns the running worker, or why there is none. One that is starting counts, so that a rolling restart
// waits for it.
func (w *Watcher) state(now time.Time) (_ worker.Herder, fault string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.firstCheck.IsZero() {
		w.firstCheck = now
	}
	switch {
	case w.herder == nil && w.awaits != "" && (w.failed || now.Sub(w.firstCheck) > retryingMax):
		return nil, "is not running: " + w.awaits
	case w.failed:
		return nil, "has failed"
	case w.herder == nil:
		return nil, "has not finished starting"
	}
	return w.herder, ""
}

// Conditions returns what is wrong. All workers of a group report the same states, and the progress of their own tasks.
func (w *Watcher) Conditions(node int32, now time.Time) (out []condition.Found) {
	h, fault := w.state(now)
	if h != nil && h.Ready() != nil {
		fault = "is not a member of its group"
	}
	if fault != "" {
		detail := fmt.Sprintf("the Connect worker of node %d %s", node, fault)
		out = append(out, condition.WorkerDown.OnNode(node, detail))
	}
	if h == nil {
		return out
	}
	counters := h.Counters()
	for _, name := range h.Connectors() {
		status, err := h.Status(name)
		if err != nil { // it was deleted meanwhile
			continue
		}
		topics, _ := h.Topics(name) // likewise
		info, _ := h.Info(name)
		found := append(OfStates(status), ofProgress(status, counters, now)...)
		out = append(out, Relate(found, status, info.Config, topics)...)
	}
	return out
}

// Relate adds to the findings of a connector the topics that it has used or is set to use, and its consumer group.
func Relate(found []condition.Found, s worker.Status, config connect.Config, used []string) (out []condition.Found) {
	for _, f := range found {
		f.Next = strings.ReplaceAll(f.Next, "NAME", diagnose.ShellWord(s.Name, "NAME"))
		f = f.Affecting(condition.Topic, used...).Affecting(condition.Topic, configuredTopics(config)...)
		if s.Type == "sink" {
			f = f.Affecting(condition.Group, diagnose.SinkGroup(s.Name, config))
		}
		out = append(out, f)
	}
	return out
}

// configuredTopics returns the topics that a connector's settings name. A connector that has failed before its first
// record has not used them yet.
func configuredTopics(config connect.Config) (out []string) {
	for _, key := range []string{"topic", "topics", "kafka.topic"} {
		for name := range strings.SplitSeq(config[key], ",") {
			out = append(out, strings.Fields(name)...)
		}
	}
	if prefix := config["topic.prefix"]; prefix != "" {
		for table := range strings.SplitSeq(config["table.include.list"], ",") {
			for _, name := range strings.Fields(table) {
				out = append(out, prefix+"."+strings.ReplaceAll(name, `\.`, "."))
			}
		}
	}
	return out
}

// OfStates returns the conditions that the states of a connector and its tasks show.
func OfStates(s worker.Status) []condition.Found {
	one := func(c *condition.Condition, text string) []condition.Found {
		return []condition.Found{c.On(s.Name, "connector "+s.Name+" "+text)}
	}
	tasks, warns := map[worker.State]int{}, false
	for _, t := range s.Tasks {
		tasks[t.State]++
		warns = warns || t.Warning != ""
	}
	switch {
	case s.Connector.State == worker.StateFailed:
		return one(condition.ConnectorFailed, "has failed")
	case tasks[worker.StateFailed] > 0:
		return one(condition.ConnectorFailed,
			fmt.Sprintf("has failed in %d of %d tasks, which move no records", tasks[worker.StateFailed], len(s.Tasks)))
	case s.Connector.State != worker.StateRunning:
		return one(condition.ConnectorIdle, "is "+strings.ToLower(string(s.Connector.State)))
	case len(s.Tasks) == 0 || tasks[worker.StateRunning] < len(s.Tasks):
		return one(condition.ConnectorIdle,
			fmt.Sprintf("runs %d of %d tasks", tasks[worker.StateRunning], len(s.Tasks)))
	case warns:
		return one(condition.ConnectorDegraded, "warns that its data may be incomplete")
	}
	return nil
}

func ofProgress(s worker.Status, counters map[worker.TaskID]*task.Counters, now time.Time) (out []condition.Found) {
	for _, t := range s.Tasks {
		c := counters[worker.TaskID{Connector: s.Name, Task: t.ID}]
		if c == nil || t.State != worker.StateRunning {
			continue
		}
		report := func(what *condition.Condition, text string) {
			out = append(out, what.On(s.Name, fmt.Sprintf("task %d of connector %s %s", t.ID, s.Name, text)))
		}
		retrying, skipped, snapshot := c.Retrying.Load(), c.LastSkipped.Load(), c.Snapshot.Load()
		stalled := c.Stalled(now).Round(time.Second)
		switch {
		case retrying != nil && now.Sub(retrying.At) >= retryingMax:
			report(condition.ConnectorRetrying,
				"has been retrying for "+now.Sub(retrying.At).Round(time.Second).String())
		case stalled > 0:
			report(condition.ConnectorStalled, "has waited "+stalled.String()+" for its external system")
		case skipped != nil && now.Sub(skipped.At) < skippedRecently:
			report(condition.ConnectorDegraded, "skips records (errors.tolerance=all)")
		case c.Behind() > behindMax && (snapshot == nil || snapshot.TablesLeft == 0):
			report(condition.ConnectorDegraded, "is behind by "+c.Behind().Round(time.Second).String())
		}
	}
	return out
}
