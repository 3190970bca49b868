package worker

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Keys of config.storage.topic. Other keys there are of no use here: session keys of workers in Java, levels of their loggers.
// Source: KafkaConfigBackingStore.
const (
	connectorKey = "connector-"         // NAME: {"properties": {…}}; null: deleted
	taskKey      = "task-"              // NAME-N: {"properties": {…}}, which counts when a commit follows
	commitKey    = "commit-"            // NAME: {"tasks": N}
	targetKey    = "target-state-"      // NAME: {"state": "STARTED" or "PAUSED", "state.v2": the same or "STOPPED"}
	restartKey   = "restart-connector-" // NAME: {"include-tasks": …, "only-failed": …}
	fencingKey   = "tasks-fencing-"     // NAME: {"task-count": N}: tasks that ran before the last commit are shut out
)

// Keys of status.storage.topic. Source: KafkaStatusBackingStore.
const (
	connectorStatusKey = "status-connector-" // NAME
	taskStatusKey      = "status-task-"      // NAME-N
	topicStatusKey     = "status-topic-"     // TOPIC:connector-NAME
	topicStatusMiddle  = ":connector-"
)

// record is one of either topic. A nil value deletes.
type record struct {
	key   string
	value []byte
}

type (
	properties struct {
		Properties connect.Config `json:"properties"`
	}
	commitment struct {
		Tasks int `json:"tasks"`
	}
	targetState struct {
		State   string `json:"state"`
		StateV2 string `json:"state.v2,omitempty"`
	}
	restartRequest struct {
		IncludeTasks bool `json:"include-tasks"`
		OnlyFailed   bool `json:"only-failed"`
	}
	fencing struct {
		TaskCount int `json:"task-count"`
	}
	status struct {
		State      State   `json:"state"`
		Trace      *string `json:"trace"`
		WorkerID   string  `json:"worker_id"`
		Generation int32   `json:"generation"`
		Version    string  `json:"version,omitempty"`
		Warning    string  `json:"warning,omitempty"`
	}
	topicStatus struct {
		Topic topicUse `json:"topic"`
	}
	topicUse struct {
		Name       string `json:"name"`
		Connector  string `json:"connector"`
		Task       int    `json:"task"`
		Discovered int64  `json:"discoverTimestamp"` // milliseconds since 1970
	}
)

func encode(key string, value any) record {
	b, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("worker: the types of this file can be written: %v", err))
	}
	return record{key, b}
}

func connectorRecord(name string, config connect.Config) record {
	return encode(connectorKey+name, properties{config})
}

// taskRecords give a connector its tasks, all at once.
func taskRecords(name string, tasks []connect.Config) (out []record) {
	for i, config := range tasks {
		out = append(out, encode(taskKey+TaskID{name, i}.String(), properties{config}))
	}
	return append(out, encode(commitKey+name, commitment{len(tasks)}))
}

// targetRecord is read by workers from before KIP-875 too, to which stopped is paused.
func targetRecord(name string, state State) record {
	t := targetState{"STARTED", "STARTED"}
	switch state {
	case StatePaused:
		t = targetState{"PAUSED", "PAUSED"}
	case StateStopped:
		t = targetState{"PAUSED", "STOPPED"}
	}
	return encode(targetKey+name, t)
}

func (t targetState) target() (State, error) {
	state := t.State
	if t.StateV2 != "" {
		state = t.StateV2
	}
	switch state {
	case "STARTED":
		return StateRunning, nil
	case "PAUSED":
		return StatePaused, nil
	case "STOPPED":
		return StateStopped, nil
	}
	return "", fmt.Errorf("unknown target state %q", state)
}

func fencingRecord(name string, tasks int) record { return encode(fencingKey+name, fencing{tasks}) }

// traceMax bounds what a status says of a failure, in bytes. An error may quote a value or an answer of any size, and a record that the brokers refuse would say nothing.
const traceMax = 32 << 10

// activityRecord is what a connector or a task does, for everybody to see. What is destroyed is forgotten.
func activityRecord(key string, a Activity, generation int32) record {
	if a.State == StateDestroyed {
		return record{key: key}
	}
	s := status{State: a.State, WorkerID: a.WorkerID, Generation: generation, Version: a.Version, Warning: a.Warning}
	if len(a.Trace) > traceMax { // the end says when it goes on
		a.Trace = a.Trace[:traceMax/2] + " … " + a.Trace[len(a.Trace)-traceMax/2:]
	}
	if a.Trace != "" {
		s.Trace = &a.Trace
	}
	return encode(key, s)
}

func (s status) activity() Activity {
	a := Activity{State: s.State, WorkerID: s.WorkerID, Version: s.Version, Warning: s.Warning}
	if s.Trace != nil {
		a.Trace = *s.Trace
	}
	return a
}

func topicRecord(use topicUse) record {
	return encode(topicStatusKey+use.Name+topicStatusMiddle+use.Connector, topicStatus{use})
}

// parseTask is the inverse of TaskID.String.
func parseTask(text string) (TaskID, error) {
	i := strings.LastIndexByte(text, '-')
	if i < 0 {
		return TaskID{}, fmt.Errorf("invalid task ID %q", text)
	}
	n, err := strconv.Atoi(text[i+1:])
	if err != nil || n < 0 {
		return TaskID{}, fmt.Errorf("invalid task ID %q", text)
	}
	return TaskID{text[:i], n}, nil
}
