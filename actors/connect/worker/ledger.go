package worker

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/mutation"
)

// ledger is what the topics of a group of workers say, folded record by record. It decides nothing and touches nothing but itself.
//
// Tasks count from the commit on that follows them, and go by the configuration that their connector had then: a newer one is nothing to them until the next
// commit. So a configuration and tasks that were made of another never meet. Source: KafkaConfigBackingStore, KafkaStatusBackingStore.
type ledger struct{ connectors map[string]*entry }

// entry is what is known of one connector, also of one that was deleted, while something remains of it.
type entry struct {
	config     connect.Config // nil: there is no such connector
	configured int64          // offset of its record
	target     State          // "": running, as long as nobody has said otherwise

	applied   connect.Config // what the tasks were made of; nil: there are none that could run
	tasks     []connect.Config
	versions  []string               // of applied and of each task
	committed int64                  // offset of the commit, -1: none
	written   map[int]connect.Config // tasks that no commit follows yet
	// fenced is the offset of the record that says that nothing of before committed can write any more, and count how many tasks there were then; -1: none.
	fenced int64
	count  int

	status      Activity
	statuses    map[int]Activity
	generations map[int]int32 // of the group, in which statuses were said
	topics      map[string]bool
	topicResets uint64 // how many topics have been removed from topics
}

func (l *ledger) entry(name string) *entry {
	e := l.connectors[name]
	if e == nil {
		e = &entry{committed: -1, fenced: -1, written: map[int]connect.Config{}, statuses: map[int]Activity{}, generations: map[int]int32{}, topics: map[string]bool{}}
		if l.connectors == nil {
			l.connectors = map[string]*entry{}
		}
		l.connectors[name] = e
	}
	return e
}

// find is a connector that exists, nil otherwise.
func (l *ledger) find(name string) *entry {
	if e := l.connectors[name]; e != nil && e.config != nil {
		return e
	}
	return nil
}

// names are those of all connectors, sorted.
func (l *ledger) names() []string {
	return slices.Sorted(func(yield func(string) bool) {
		for name, e := range l.connectors {
			if e.config != nil && !yield(name) {
				return
			}
		}
	})
}

// wish is somebody's, that a connector be started anew.
type wish struct {
	connector string
	restartRequest
}

// configure takes a record of config.storage.topic. What it cannot read is an error, and changes nothing. A wish counts for who hears it, not for who reads of it later.
func (l *ledger) configure(offset int64, key string, value []byte) (*wish, error) {
	if value == nil {
		value = []byte("null")
	}
	for prefix, take := range map[string]func(string, int64, []byte) error{
		connectorKey: l.takeConnector, taskKey: l.takeTask, commitKey: l.takeCommit, targetKey: l.takeTarget, fencingKey: l.takeFencing,
	} {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			if err := take(name, offset, value); err != nil {
				return nil, fmt.Errorf("record %s: %w", key, err)
			}
			return nil, nil
		}
	}
	if name, ok := strings.CutPrefix(key, restartKey); ok {
		w := &wish{connector: name}
		if err := read(value, &w.restartRequest); err != nil {
			return nil, fmt.Errorf("record %s: %w", key, err)
		}
		return w, nil
	}
	return nil, nil
}

var errNull = errors.New("the value is null")

func read(value []byte, into any) error {
	if string(value) == "null" {
		return errNull
	}
	return json.Unmarshal(value, into)
}

func (l *ledger) takeConnector(name string, offset int64, value []byte) error {
	var p properties
	err := read(value, &p)
	if errors.Is(err, errNull) { // what other topics say of it, other records take back
		e := l.entry(name)
		e.config, e.target, e.applied, e.tasks, e.versions, e.committed = nil, "", nil, nil, nil, -1
		clear(e.written)
		return nil
	}
	if err == nil && p.Properties == nil {
		err = errors.New("missing properties")
	}
	if err != nil {
		return err
	}
	e := l.entry(name)
	e.config, e.configured = p.Properties, offset
	return nil
}

func (l *ledger) takeTask(id string, _ int64, value []byte) error {
	task, err := parseTask(id)
	if err != nil {
		return err
	}
	var p properties
	if err := read(value, &p); err != nil {
		return err
	}
	l.entry(task.Connector).written[task.Task] = p.Properties
	return nil
}

// takeCommit has the tasks count that were written. Compaction may have left only some of them, or nothing of the connector that they belonged to: then there are
// none until the leader makes them again.
func (l *ledger) takeCommit(name string, offset int64, value []byte) error {
	var c commitment
	if err := read(value, &c); err != nil {
		return err
	}
	e := l.entry(name)
	written := e.written
	e.written, e.applied, e.tasks, e.versions, e.committed = map[int]connect.Config{}, nil, nil, nil, offset
	if e.config == nil {
		return nil
	}
	tasks := make([]connect.Config, 0, len(written))
	for i := range c.Tasks {
		config, ok := written[i]
		if !ok {
			return nil
		}
		tasks = append(tasks, config)
	}
	e.applied, e.tasks = e.config, tasks
	for _, config := range tasks {
		e.versions = append(e.versions, version(e.applied, config))
	}
	return nil
}

// version tells configurations apart.
func version(configs ...connect.Config) string {
	b, err := json.Marshal(configs) // the keys are sorted
	if err != nil {
		panic(fmt.Sprintf("worker: texts can be written: %v", err))
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8])
}

func (l *ledger) takeTarget(name string, _ int64, value []byte) error {
	var t targetState
	err := read(value, &t)
	if errors.Is(err, errNull) {
		l.entry(name).target = ""
		return nil
	}
	if err != nil {
		return err
	}
	state, err := t.target()
	if err == nil {
		l.entry(name).target = state
	}
	return err
}

func (l *ledger) takeFencing(name string, offset int64, value []byte) error {
	var f fencing
	if err := read(value, &f); err != nil {
		return err
	}
	e := l.entry(name)
	e.fenced, e.count = offset, f.TaskCount
	return nil
}

// tell takes a record of status.storage.topic.
func (l *ledger) tell(key string, value []byte) error {
	var err error
	if rest, ok := strings.CutPrefix(key, topicStatusKey); ok {
		if topic, name, ok := strings.Cut(rest, topicStatusMiddle); !ok {
			err = errors.New("missing connector name")
		} else if l.entry(name).topics[topic] = true; value == nil {
			delete(l.entry(name).topics, topic)
			l.entry(name).topicResets++
		}
	} else if name, ok := strings.CutPrefix(key, connectorStatusKey); ok {
		l.entry(name).status, _, err = activity(value)
	} else if id, ok := strings.CutPrefix(key, taskStatusKey); ok {
		var task TaskID
		var a Activity
		var generation int32
		if task, err = parseTask(id); err == nil {
			a, generation, err = activity(value)
		}
		if err == nil {
			l.entry(task.Connector).hear(task.Task, a, generation)
		}
		if err == nil && value == nil {
			delete(l.entry(task.Connector).statuses, task.Task)
			delete(l.entry(task.Connector).generations, task.Task)
		}
	}
	if err != nil {
		return fmt.Errorf("record %s: %w", key, err)
	}
	return nil
}

func activity(value []byte) (a Activity, generation int32, err error) {
	var s status
	if value == nil {
		return Activity{}, 0, nil
	}
	err = json.Unmarshal(value, &s)
	return s.activity(), s.Generation, err
}

// hear takes the status of a task, unless a worker says that it has stopped what a later one has by now. Source: KafkaStatusBackingStore.readTaskStatus.
func (e *entry) hear(task int, a Activity, generation int32) {
	if has, ok := e.statuses[task]; ok && a.State == StateUnassigned && a.WorkerID != has.WorkerID && generation <= e.generations[task] {
		return
	}
	e.statuses[task], e.generations[task] = a, generation
}

// goal is what a connector should be doing.
func (e *entry) goal() State {
	if e.target == "" {
		return StateRunning
	}
	return e.target
}

// lease is that of a task as it is configured now. Tasks that run exactly once have another one after each commit, the others only when their configuration changed.
func (e *entry) lease(task TaskID, once bool) lease {
	v := e.versions[task.Task]
	if mutation.Is(mutation.LeaseOfAnyConfiguration) {
		v = ""
	}
	if once {
		v = fmt.Sprintf("%s@%d", v, e.committed)
	}
	return lease{task, v}
}

// wanted are the leases that workers should have, sorted.
func (l *ledger) wanted(once func(connect.Config) bool) (out []lease) {
	for _, name := range l.names() {
		e := l.connectors[name]
		for i := range e.tasks {
			if e.goal() != StateStopped { // a worker in Java may have left some
				out = append(out, e.lease(TaskID{name, i}, once(e.applied)))
			}
		}
	}
	return out
}

// at is a connector as it is when a lease is for a task as it is now, nil otherwise. The caller may keep it.
func (l *ledger) at(has lease) *entry {
	e := l.find(has.Connector)
	if e == nil || has.Task < 0 || has.Task >= len(e.tasks) || e.lease(has.TaskID, false) != has && e.lease(has.TaskID, true) != has {
		return nil
	}
	kept := *e
	return &kept
}

// forgotten takes back what status.storage.topic says of a connector.
func (e *entry) forgotten(name string) []record {
	out := []record{{key: connectorStatusKey + name}}
	for i := range e.statuses {
		out = append(out, record{key: taskStatusKey + TaskID{name, i}.String()})
	}
	for topic := range e.topics {
		out = append(out, record{key: topicStatusKey + topic + topicStatusMiddle + name})
	}
	return out
}

// unfenced reports whether tasks from before the last commit may still write somewhere, unseen.
func (e *entry) unfenced() bool { return e.fenced < e.committed }

// view is the status of a connector as people see it.
func (e *entry) view(name, kind string) Status {
	s := Status{Name: name, Type: kind, Connector: e.status}
	if s.Connector.State == "" {
		s.Connector.State = StateUnassigned
	}
	for i := range e.tasks {
		a := e.statuses[i]
		if a.State == "" {
			a.State = StateUnassigned
		}
		s.Tasks = append(s.Tasks, TaskActivity{i, a})
	}
	return s
}

// used are the topics of a connector, sorted.
func (e *entry) used() []string { return slices.Sorted(maps.Keys(e.topics)) }
