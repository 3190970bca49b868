package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/task"
	"github.com/troupe-broker/troupe/actors/mutation"
)

// taskUnit runs a task for as long as this worker has the lease.
type taskUnit struct {
	unit
	pause    task.Pause
	counters task.Counters
	failed   atomic.Bool
	lost     atomic.Bool // the group has given the lease to somebody else already
	abandon  func()      // takes away the time that a task has to finish what it does
}

// begin starts a task, if the topics have it as the leader saw it; otherwise that comes soon. Called with mu held.
func (w *Worker) begin(l lease) {
	e := look(w.notes, func(known *ledger) *entry { return known.at(l) })
	if e == nil {
		return
	}
	lost, abandon := context.WithCancel(context.Background())
	u := &taskUnit{abandon: abandon}
	u.restarts = restartsOf(e.applied, w.Settings)
	plugin, _ := w.Config.Plugins.Connector(e.applied["connector.class"])
	var hide secret.Hider
	status := &taskStatus{publish: func(a Activity) { w.publish(&u.status, taskStatusKey+l.String(), a) }}
	u.do = func(ctx context.Context) error {
		s, h, err := w.spec(l.Connector, e.applied)
		if err != nil {
			return err
		}
		hide = h
		own, _, err := w.secrets.Resolve(e.tasks[l.Task])
		if err != nil {
			return err
		}
		s.Task = settingsOf(s.Plugin).Filled(s.Plugin.Keys.Rename(own))
		s.ID, s.Pause, s.Counters, s.Lost = l.Task, &u.pause, &u.counters, lost
		s.Log = slog.New(statusHandler{s.Log.Handler(), status, s.Hide}).With("task", l.Task)
		s.Used = func(topic string) { w.used(l.TaskID, topic) }
		s.Mine = func(ctx context.Context) error { return w.mine(ctx, l) }
		s.Copies = (&copyFinder{worker: w}).find
		s.ActiveTopics = func() ([]string, error) { return w.Topics(s.Connector) }
		s.TopicResets = func() uint64 { return w.topicResets(s.Connector) }
		s.Turned = func(paused bool) {
			u.failed.Store(false)
			state := StateRunning
			if paused {
				state = StatePaused
			}
			status.set(Activity{State: state, Version: plugin.Version})
		}
		defer w.renew(ctx, u, e.applied, s)()
		return task.Run(ctx, s)
	}
	u.fail = func(trace string, again time.Duration) {
		u.failed.Store(true)
		trace = secret.Masked(hide.Replace(trace))
		w.Log.Error("task failed", "connector", l.Connector, "task", l.Task, "again", again.String(), "error", trace)
		status.set(Activity{State: StateFailed, Version: plugin.Version, Trace: trace + promise(again)})
	}
	w.tasks[l] = u
	u.start(func() { w.finished(l, u, plugin.Version) })
}

// promise says in a status what happens next.
func promise(again time.Duration) string {
	if again < 0 {
		return "\nNo further automatic restarts: " + restartLimit + " is reached."
	}
	return fmt.Sprintf("\nRestarting in %v.", again)
}

// finished gives a lease back when nothing of the task is left, and everybody knows.
func (w *Worker) finished(l lease, u *taskUnit, version string) {
	if !u.lost.Load() {
		state := StateUnassigned
		if !look(w.notes, func(known *ledger) bool { e := known.find(l.Connector); return e != nil && l.Task < len(e.tasks) }) {
			state = StateDestroyed
		}
		w.publish(&u.status, taskStatusKey+l.String(), Activity{State: state, Version: version})
		ctx, cancel := context.WithTimeout(context.Background(), sayWait)
		defer cancel()
		_ = w.notes.client.Flush(ctx)
	}
	w.mu.Lock()
	delete(w.tasks, l)
	w.mu.Unlock()
	if !mutation.Is(mutation.StoppedUnsaid) {
		w.group.rejoin()
	}
	w.stir()
}

// spec has what all tasks of a connector have in common. hide makes references of its secrets again.
func (w *Worker) spec(name string, config connect.Config) (s task.Spec, hide secret.Hider, err error) {
	plugin, ok := w.Config.Plugins.Connector(config["connector.class"])
	if !ok {
		return s, hide, fmt.Errorf("unknown connector class %q; available: %s", config["connector.class"], strings.Join(w.classes(), ", "))
	}
	s = task.Spec{
		Connector: name, Plugin: plugin, Plugins: w.Config.Plugins, Worker: w.Settings, Client: w.client(), Login: w.Login, Offsets: w.offsets, Log: w.Log.With("connector", name),
	}
	resolved, hide, err := w.secrets.Resolve(config)
	if err != nil {
		return s, hide, err
	}
	for _, f := range w.review(plugin, resolved) {
		if f.Stops {
			return s, hide, errors.New(f.Message)
		}
	}
	d := discreet{s.Log.Handler(), hide}
	resolved = plugin.Keys.Rename(resolved)
	s.Config, s.Log, s.Hide = settingsOf(plugin).Filled(resolved), slog.New(d), d.text
	return s, hide, nil
}

// renew has a task begin anew that tries again and again, when its references have come to stand for something else than they did in s: it would show a database the password
// from before for ever. One that works is left alone.
func (w *Worker) renew(ctx context.Context, u *taskUnit, config connect.Config, s task.Spec) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var looking sync.WaitGroup
	if slices.ContainsFunc(slices.Collect(maps.Values(config)), secret.Refers) {
		looking.Go(func() {
			for ; ctx.Err() == nil; pause(ctx, max(u.first, renewPauseMin)) {
				if u.counters.Retrying.Load() == nil {
					continue
				}
				if now, _, err := w.spec(s.Connector, config); err == nil && !maps.Equal(now.Config, s.Config) {
					s.Log.Info("a secret changed; restarting the task")
					u.restart()
					return
				}
			}
		})
	}
	return func() { cancel(); looking.Wait() }
}

// renewPauseMin is between two looks at secrets, if errors.restart.delay.ms is less.
const renewPauseMin = 100 * time.Millisecond

// classes are those of all connectors.
func (w *Worker) classes() (out []string) {
	for _, p := range w.Config.Plugins.Connectors {
		out = append(out, p.Class)
	}
	return out
}

// settingsOf are those that a connector can be told: its own, and those of every one of its kind, unless it has one of that name with another default.
func settingsOf(p connect.Plugin) connect.Settings {
	common := task.SinkSettings
	if p.Source != nil {
		common = task.SourceSettings
	}
	others := slices.DeleteFunc(slices.Concat(common, restartSettings), func(s connect.Setting) bool {
		return slices.ContainsFunc(p.Settings, func(own connect.Setting) bool { return own.Name == s.Name })
	})
	return append(others, p.Settings...)
}

// once reports whether a connector writes each record once.
func (w *Worker) once(config connect.Config) bool {
	plugin, _ := w.Config.Plugins.Connector(config["connector.class"])
	return plugin.Source != nil && task.ExactlyOnce(&task.Spec{Worker: w.Settings, Config: config, Plugin: plugin})
}

// mine is asked by a task that has just shut out whoever had it before.
func (w *Worker) mine(ctx context.Context, l lease) error {
	if err := w.group.confirm(ctx); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.leases[l] {
		return fmt.Errorf("task %s is assigned to another worker", l)
	}
	return nil
}

// say has everybody know what a connector or a task does here.
func (w *Worker) say(key string, a Activity) {
	a.WorkerID = w.name
	_, generation := w.group.now()
	w.notes.tell(activityRecord(key, a, generation))
}

// used remembers that a connector has a topic. Source: KIP-558.
func (w *Worker) used(by TaskID, topic string) {
	missing := look(w.notes, func(known *ledger) bool {
		e := known.find(by.Connector) // nil while the tasks of a deleted connector stop
		return e != nil && !e.topics[topic]
	})
	if missing {
		w.notes.tell(topicRecord(topicUse{topic, by.Connector, by.Task, time.Now().UnixMilli()}))
	}
}

// topicResets implements task.Spec.TopicResets.
func (w *Worker) topicResets(connector string) uint64 {
	return look(w.notes, func(known *ledger) uint64 {
		if e := known.find(connector); e != nil {
			return e.topicResets
		}
		return 0
	})
}
