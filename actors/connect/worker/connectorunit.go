package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

// connectorUnit is what a connector does beside its tasks: it decides which there are, and watches its system. All of them are with the leader, who alone may write
// what comes of it.
type connectorUnit struct {
	unit
	configured int64 // offset of the configuration
	goal       State
	failed     bool // guarded by Worker.mu
}

// direct starts the unit of a connector. Called with mu held.
func (w *Worker) direct(name string, u *connectorUnit, e entry) {
	plugin, _ := w.Config.Plugins.Connector(e.config["connector.class"])
	warning := sync.OnceValue(func() string { return w.configWarnings(e.config) })
	say := func(state State, trace string) {
		a := Activity{State: state, Trace: trace, Version: plugin.Version, Warning: warning()}
		w.publish(&u.status, connectorStatusKey+name, a)
	}
	u.restarts = restartsOf(e.config, w.Settings)
	u.do = func(ctx context.Context) error {
		if u.goal != StateRunning {
			say(u.goal, "")
			<-ctx.Done()
			return nil
		}
		for line := range strings.Lines(warning()) {
			w.Log.Warn("a setting is ignored", "connector", name, "reason", strings.TrimSpace(line))
		}
		for {
			err := w.attend(ctx, name, e.config, func() {
				w.mu.Lock()
				u.failed = false
				w.mu.Unlock()
				say(StateRunning, "")
			})
			if refusal := (*Refusal)(nil); !errors.As(err, &refusal) || ctx.Err() != nil {
				return err
			}
			pause(ctx, rejoinPause) // this worker does not lead any more, or is about to do so again: that is no failure of the connector
		}
	}
	u.fail = func(trace string, again time.Duration) {
		w.mu.Lock()
		u.failed = true
		w.mu.Unlock()
		trace = secret.Masked(trace)
		w.Log.Error("connector failed", "connector", name, "again", again.String(), "error", trace)
		say(StateFailed, trace+promise(again))
	}
	u.start(func() {
		gone := look(w.notes, func(known *ledger) bool { return known.find(name) == nil })
		w.mu.Lock()
		delete(w.connectors, name)
		stopping := w.stopping
		w.mu.Unlock()
		if gone {
			say(StateDestroyed, "")
		} else if stopping {
			say(StateUnassigned, "")
		}
		w.stir()
	})
}

// attend gives a connector its tasks, and others when its system has changed.
func (w *Worker) attend(ctx context.Context, name string, config connect.Config, running func()) error {
	s, hide, err := w.spec(name, config)
	if err != nil {
		return err
	}
	ctx, end := context.WithCancelCause(ctx)
	changed := make(chan struct{}, 1)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer end(nil)
	if s.Plugin.Watch != nil {
		watching.Go(func() {
			err := guarded(ctx, func(ctx context.Context) error { return s.Plugin.Watch(ctx, s.Config, func() { signal(changed) }) })
			if err != nil {
				end(fmt.Errorf("watching for changes: %w", err))
			}
		})
	}
	for {
		tasks, err := tasksOf(ctx, s, config, hide)
		if err != nil {
			return errors.New(hide.Replace(err.Error()))
		}
		if err := w.retask(ctx, s, config, tasks); err != nil {
			return err
		}
		running()
		select {
		case <-changed:
		case <-ctx.Done():
			return errors.New(hide.Replace(context.Cause(ctx).Error()))
		}
	}
}

// tasksOf asks the plugin to share the work. What it makes of secrets are references again.
func tasksOf(ctx context.Context, s task.Spec, config connect.Config, hide secret.Hider) ([]connect.Config, error) {
	limit := int(s.Config.Int("tasks.max"))
	if limit > task.TasksMax { // the topic of configurations may have what nobody has validated
		return nil, fmt.Errorf("tasks.max is %d: set it to %d or less", limit, task.TasksMax)
	}
	if s.Plugin.Tasks == nil && s.Plugin.Sink != nil {
		return slices.Repeat([]connect.Config{config}, limit), nil
	} else if s.Plugin.Tasks == nil {
		return []connect.Config{config}, nil
	}
	tasks, err := s.Plugin.Tasks(ctx, maps.Clone(s.Config), limit)
	if err != nil {
		return nil, fmt.Errorf("generating task configs: %w", err)
	}
	if len(tasks) > limit && s.Config.Bool("tasks.max.enforce") {
		return nil, fmt.Errorf("the connector generated %d tasks, but tasks.max is %d", len(tasks), limit)
	}
	out := make([]connect.Config, len(tasks))
	for i, t := range tasks {
		out[i] = connect.Config{}
		for key, value := range t {
			if given, ok := config[key]; ok && value == s.Config[key] {
				out[i][key] = given
			} else {
				out[i][key] = hide.Refer(value)
			}
		}
	}
	return out, nil
}

// retask writes the tasks of a connector unless they are as they were, and has those begin that run exactly once.
func (w *Worker) retask(ctx context.Context, s task.Spec, config connect.Config, tasks []connect.Config) error {
	once := w.once(config)
	err := w.decide(ctx, func(known *ledger) ([]record, error) {
		e := known.find(s.Connector)
		if e == nil || !maps.Equal(e.config, config) || e.goal() == StateStopped {
			return nil, nil // this unit ends soon
		}
		if e.applied != nil && maps.Equal(e.applied, config) && slices.EqualFunc(e.tasks, tasks, maps.Equal) {
			return nil, nil
		}
		out := taskRecords(s.Connector, tasks)
		if once && e.count == 0 {
			out = append(out, fencingRecord(s.Connector, len(tasks))) // nothing has run exactly once before
		}
		return out, nil
	})
	if err != nil || !once {
		return err
	}
	return w.fence(ctx, s)
}

// fence shuts out all tasks from before the last commit, when no member has one any more: who is left then only believes to be a member. Source: KIP-618.
func (w *Worker) fence(ctx context.Context, s task.Spec) error {
	committed := int64(-1)
	unfenced := func(known *ledger) int {
		if e := known.find(s.Connector); e != nil && e.unfenced() {
			committed = e.committed
			return e.count
		}
		return 0
	}
	before := look(w.notes, unfenced)
	for before > 0 && w.busy(s.Connector) {
		if pause(ctx, fencePause); ctx.Err() != nil {
			return nil
		}
	}
	if before > 0 {
		if err := task.Fence(ctx, s, before); err != nil {
			return fmt.Errorf("fencing tasks of the previous configuration: %w", err)
		}
	}
	return w.decide(ctx, func(known *ledger) ([]record, error) {
		e := known.find(s.Connector)
		if e == nil || !e.unfenced() || e.committed != committed { // for a later commit nobody was shut out
			return nil, nil
		}
		return []record{fencingRecord(s.Connector, len(e.tasks))}, nil
	})
}

// fencePause is between two looks at who has tasks of a connector.
const fencePause = 20 * time.Millisecond

// busy reports whether any worker had a task of a connector when the leader last decided, or was given one then.
func (w *Worker) busy(connector string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	of := func(l lease) bool { return l.Connector == connector }
	return slices.ContainsFunc(w.shared.members, func(m member) bool {
		return slices.ContainsFunc(m.Running, of) || slices.ContainsFunc(m.Ending, of) || slices.ContainsFunc(w.shared.given[m.ID], of)
	})
}

// wished starts anew here what somebody wants to be. Source: KIP-745.
func (w *Worker) wished(x wish) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if u := w.connectors[x.connector]; u != nil && (u.failed || !x.OnlyFailed) {
		u.restart()
	}
	for l, u := range w.tasks {
		if l.Connector == x.connector && x.IncludeTasks && (u.failed.Load() || !x.OnlyFailed) {
			u.restart()
		}
	}
}
