package worker

import (
	"fmt"
	"net/http"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

// Server implements Herder.
func (w *Worker) Server() Server { return Server{w.Version, w.Commit, w.cluster} }

// Ready implements Herder.
func (w *Worker) Ready() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.member == "" {
		return fmt.Errorf("this worker is not a member of group %s and is trying to join: the brokers are unreachable or reject it", w.Settings["group.id"])
	}
	return nil
}

// Plugins implements Herder.
func (w *Worker) Plugins() connect.Plugins { return w.Config.Plugins }

// Counters implements Herder.
func (w *Worker) Counters() map[TaskID]*task.Counters {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[TaskID]*task.Counters{}
	for l, u := range w.tasks {
		out[l.TaskID] = &u.counters
	}
	return out
}

// Connectors implements Herder.
func (w *Worker) Connectors() []string { return look(w.notes, (*ledger).names) }

// known is a connector as it is, or a refusal.
func (w *Worker) known(name string) (entry, error) {
	e := look(w.notes, func(known *ledger) *entry {
		e := known.find(name)
		if e == nil {
			return nil
		}
		kept := *e
		return &kept
	})
	if e == nil {
		return entry{}, refuse(http.StatusNotFound, "Connector %s not found", name)
	}
	return *e, nil
}

// kind is source, sink, or unknown for a class that is not here.
func (w *Worker) kind(config connect.Config) string {
	switch plugin, ok := w.Config.Plugins.Connector(config["connector.class"]); {
	case !ok:
		return "unknown"
	case plugin.Source != nil:
		return "source"
	}
	return "sink"
}

// Info implements Herder.
func (w *Worker) Info(name string) (Info, error) {
	e, err := w.known(name)
	if err != nil {
		return Info{}, err
	}
	info := Info{Name: name, Config: e.config, Type: w.kind(e.config), Tasks: []TaskID{}}
	for i := range e.tasks {
		info.Tasks = append(info.Tasks, TaskID{name, i})
	}
	return info, nil
}

// Status implements Herder.
func (w *Worker) Status(name string) (Status, error) {
	if _, err := w.known(name); err != nil {
		return Status{}, refuse(http.StatusNotFound, "No status found for connector %s", name)
	}
	return look(w.notes, func(known *ledger) Status {
		e := known.entry(name)
		return e.view(name, w.kind(e.config))
	}), nil
}

// Wanted is the state that a connector shall be in; Status tells the one that it was last seen in.
func (w *Worker) Wanted(name string) (State, error) {
	e, err := w.known(name)
	return e.target, err
}

// Tasks implements Herder.
func (w *Worker) Tasks(name string) ([]TaskInfo, error) {
	e, err := w.known(name)
	tasks := []TaskInfo{}
	for i, config := range e.tasks {
		tasks = append(tasks, TaskInfo{TaskID{name, i}, config})
	}
	return tasks, err
}

// Topics implements Herder.
func (w *Worker) Topics(name string) ([]string, error) {
	if _, err := w.known(name); err != nil {
		return nil, err
	}
	return look(w.notes, func(known *ledger) []string { return known.entry(name).used() }), nil
}
