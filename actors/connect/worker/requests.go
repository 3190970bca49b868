package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

// leaderWait is for how long a request waits for the group to agree who leads.
const leaderWait = 5 * time.Second

// leading is the leader's office, or a refusal that names the leader.
func (w *Worker) leading(ctx context.Context) (*office, error) {
	for began := time.Now(); ; pause(ctx, leaderWait/100) {
		w.mu.Lock()
		o, leads, other, url := w.office, w.leads(), w.leader != w.member, ""
		for _, p := range w.peers {
			if p.ID == w.leader {
				url = p.URL
			}
		}
		w.mu.Unlock()
		switch {
		case leads:
			return o, nil
		case other:
			r := refuse(http.StatusConflict, "Only the leader can do this.")
			r.Leader = url
			return nil, r
		case ctx.Err() != nil || time.Since(began) > leaderWait:
			return nil, refuse(http.StatusConflict, "Cannot complete request momentarily: the workers have not elected a leader yet. Try again.")
		}
	}
}

// decide writes what follows from what is known, and returns when this worker has read it. Nothing else is decided meanwhile.
func (w *Worker) decide(ctx context.Context, records func(*ledger) ([]record, error)) error {
	o, err := w.leading(ctx)
	if err != nil {
		return err
	}
	err = w.decideIn(ctx, o, records)
	if err == nil || !o.expired.Load() {
		return err
	}
	// Nothing was written. The rebalance gives the leader a new producer.
	expired := o
	for began := time.Now(); o == expired && ctx.Err() == nil && time.Since(began) < leaderWait; {
		pause(ctx, leaderWait/100)
		o, err = w.leading(ctx)
		if err != nil {
			return err
		}
	}
	return w.decideIn(ctx, o, records)
}

func (w *Worker) decideIn(ctx context.Context, o *office, records func(*ledger) ([]record, error)) (err error) {
	if err := w.alone(ctx); err != nil {
		return err
	}
	defer func() { <-w.deciding }()
	var out []record
	look(w.notes, func(known *ledger) any { out, err = records(known); return nil })
	if err != nil || len(out) == 0 {
		return err
	}
	if err := o.write(ctx, out...); err != nil {
		w.group.rejoin() // which tells who leads
		if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
			return err // no refusal, which would be tried again
		}
		if errors.Is(err, errOver) { // nothing was sent; clients retry this status
			return refuse(http.StatusConflict, "Cannot complete request momentarily: the workers are rebalancing.")
		}
		return refuse(http.StatusInternalServerError, "Failed to write to config topic; this may be due to a transient error and the request can be safely retried: %v", err)
	}
	w.unread = true
	return w.readBack(ctx)
}

// readBack returns when the ledger has what was decided last. Called by who is alone.
func (w *Worker) readBack(ctx context.Context) (err error) {
	if w.unread {
		err = w.notes.readBack(ctx)
		w.unread = err != nil
	}
	return err
}

// alone waits until nobody else decides, and all that was decided is read. Whoever it lets in takes one from w.deciding at the end.
func (w *Worker) alone(ctx context.Context) error {
	select {
	case w.deciding <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	err := w.readBack(ctx)
	if err != nil {
		<-w.deciding
	}
	return err
}

// Create implements Herder.
func (w *Worker) Create(ctx context.Context, name string, config connect.Config, state State) (Info, error) {
	config, err := w.checked(ctx, name, config)
	if err == nil {
		err = w.decide(ctx, func(known *ledger) ([]record, error) {
			if known.find(name) != nil {
				return nil, refuse(http.StatusConflict, "Connector %s already exists", name)
			}
			if state == "" || state == StateRunning {
				return []record{connectorRecord(name, config)}, nil
			}
			return []record{targetRecord(name, state), connectorRecord(name, config)}, nil
		})
	}
	if err != nil {
		return Info{}, err
	}
	return w.createdInfo(name)
}

// createdInfo describes a connector as it was created: without tasks, as in Kafka Connect, even if it has some by now.
func (w *Worker) createdInfo(name string) (Info, error) {
	info, err := w.Info(name)
	if err != nil {
		return Info{}, err
	}
	info.Tasks = []TaskID{}
	return info, nil
}

// Configure implements Herder.
func (w *Worker) Configure(ctx context.Context, name string, config connect.Config) (info Info, created bool, err error) {
	if config, err = w.checked(ctx, name, config); err == nil {
		err = w.decide(ctx, func(known *ledger) ([]record, error) {
			created = known.find(name) == nil
			return []record{connectorRecord(name, config)}, nil
		})
	}
	if err != nil {
		return Info{}, false, err
	}
	if created {
		info, err = w.createdInfo(name)
	} else {
		info, err = w.Info(name)
	}
	return info, created, err
}

// Patch implements Herder.
func (w *Worker) Patch(ctx context.Context, name string, changes map[string]*string) (Info, error) {
	if _, err := w.leading(ctx); err != nil {
		return Info{}, err
	}
	info, err := w.Info(name)
	if err != nil {
		return Info{}, err
	}
	config := maps.Clone(info.Config)
	for key, value := range changes {
		if delete(config, key); value != nil {
			config[key] = *value
		}
	}
	info, _, err = w.Configure(ctx, name, config)
	return info, err
}

// checked is a configuration as it is kept, if nothing is wrong with it.
func (w *Worker) checked(ctx context.Context, name string, config connect.Config) (connect.Config, error) {
	if _, err := w.leading(ctx); err != nil {
		return nil, err
	}
	config = maps.Clone(config)
	if config == nil {
		config = connect.Config{}
	}
	config["name"] = name
	v, err := w.Validate(ctx, config["connector.class"], config)
	if err != nil || v.Errors == 0 {
		return config, err
	}
	text := fmt.Sprintf("Connector configuration is invalid and contains the following %d error(s):", v.Errors)
	for _, s := range v.Settings {
		for _, wrong := range s.Errors {
			text += "\n" + wrong
		}
	}
	return nil, refuse(http.StatusBadRequest, "%s\nYou can also find the above list of errors at the endpoint `/connector-plugins/{connectorType}/config/validate`", text)
}

// Delete implements Herder. Offsets stay, as in Kafka Connect: a connector of the same name goes on there.
func (w *Worker) Delete(ctx context.Context, name string) error {
	var forget []record
	err := w.decide(ctx, func(known *ledger) ([]record, error) {
		e := known.find(name)
		if e == nil {
			return nil, refuse(http.StatusNotFound, "Connector %s not found", name)
		}
		forget = e.forgotten(name)
		return []record{{key: connectorKey + name}, {key: targetKey + name}}, nil
	})
	if err != nil {
		return err // it may still be there
	}
	for _, r := range forget {
		w.notes.tell(r)
	}
	return nil
}

// Turn implements Herder.
func (w *Worker) Turn(ctx context.Context, name string, to State) error {
	return w.decide(ctx, func(known *ledger) ([]record, error) {
		e := known.find(name)
		if e == nil {
			return nil, refuse(http.StatusNotFound, "Unknown connector %s", name)
		}
		out := []record{targetRecord(name, to)}
		if to == StateStopped && len(e.tasks) > 0 {
			out = append(out, taskRecords(name, nil)...)
		}
		return out, nil
	})
}

// Restart implements Herder.
func (w *Worker) Restart(ctx context.Context, name string, tasks, onlyFailed bool) (Status, error) {
	if _, err := w.leading(ctx); err != nil {
		return Status{}, err
	}
	status, err := w.Status(name)
	if err != nil {
		return Status{}, err
	}
	restarting := func(key string, a *Activity) {
		if a.State == StateFailed || !onlyFailed {
			a.State, a.Trace = StateRestarting, ""
			w.notes.tell(activityRecord(key, *a, 0))
		}
	}
	restarting(connectorStatusKey+name, &status.Connector)
	for i := range status.Tasks {
		if tasks {
			restarting(taskStatusKey+TaskID{name, i}.String(), &status.Tasks[i].Activity)
		}
	}
	if err := w.notes.client.Flush(ctx); err != nil { // before those who hear of the wish say what came of it
		return Status{}, err
	}
	return status, w.decide(ctx, func(*ledger) ([]record, error) {
		return []record{encode(restartKey+name, restartRequest{tasks, onlyFailed})}, nil
	})
}

// RestartTask implements Herder. It is for the worker that has the task.
func (w *Worker) RestartTask(_ context.Context, id TaskID) error {
	status, err := w.Status(id.Connector)
	if err != nil {
		return err
	}
	if id.Task < 0 || id.Task >= len(status.Tasks) {
		return refuse(http.StatusNotFound, "Unknown task: %s", id)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for l, u := range w.tasks {
		if l.TaskID == id && w.leases[l] {
			u.restart()
			return nil
		}
	}
	r := refuse(http.StatusConflict, "Cannot restart task since it is not assigned to this member")
	for _, p := range w.peers {
		if p.ID != w.member && hostOf(p.URL) == status.Tasks[id.Task].WorkerID {
			r.Leader = p.URL
		}
	}
	return r
}

// ForgetTopics implements Herder.
func (w *Worker) ForgetTopics(_ context.Context, name string) error {
	topics, err := w.Topics(name)
	for _, topic := range topics {
		w.notes.tell(record{key: topicStatusKey + topic + topicStatusMiddle + name})
	}
	return err
}

// Offsets implements Herder.
func (w *Worker) Offsets(ctx context.Context, name string) ([]connect.SourceOffset, error) {
	info, err := w.Info(name)
	if err != nil {
		return nil, err
	}
	s, _, err := w.spec(name, info.Config)
	if err != nil {
		return nil, err
	}
	offsets, err := task.ReadOffsets(ctx, s)
	if err != nil {
		return nil, refuse(http.StatusInternalServerError, "Failed to read offsets for connector %s: %s", name, s.Hide(err.Error()))
	}
	return offsets, nil
}

// AlterOffsets implements Herder.
func (w *Worker) AlterOffsets(ctx context.Context, name string, offsets []connect.SourceOffset) (string, error) {
	err := w.moving(ctx, name, func(s task.Spec) error { return task.AlterOffsets(ctx, s, offsets) })
	return "The offsets for this connector have been altered successfully", err
}

// ResetOffsets implements Herder.
func (w *Worker) ResetOffsets(ctx context.Context, name string) (string, error) {
	err := w.moving(ctx, name, func(s task.Spec) error { return task.ResetOffsets(ctx, s) })
	return "The offsets for this connector have been reset successfully", err
}

// endWait is how long who changes offsets waits for tasks that were told to stop just before.
const endWait = 5 * time.Second

// ended waits until nothing runs any more of a connector that was stopped.
func (w *Worker) ended(ctx context.Context, name string) {
	for began := time.Now(); time.Since(began) < endWait && ctx.Err() == nil; pause(ctx, endWait/500) {
		if e, err := w.known(name); err != nil || e.goal() != StateStopped || !w.busy(name) {
			return
		}
	}
}

// moving has offsets changed of a connector of which nothing runs, nor could begin meanwhile.
func (w *Worker) moving(ctx context.Context, name string, change func(task.Spec) error) error {
	if _, err := w.leading(ctx); err != nil {
		return err
	}
	w.ended(ctx, name)
	if err := w.alone(ctx); err != nil {
		return err
	}
	defer func() { <-w.deciding }()
	e := look(w.notes, func(known *ledger) entry {
		if e := known.find(name); e != nil {
			return *e
		}
		return entry{}
	})
	if e.config == nil {
		return refuse(http.StatusNotFound, "Connector %s not found", name)
	}
	if e.goal() != StateStopped || len(e.tasks) > 0 || w.busy(name) {
		return refuse(http.StatusBadRequest, "Connectors must be in the STOPPED state before their offsets can be modified. This can be done for the specified connector by issuing a 'PUT' request to the '/connectors/%s/stop' endpoint", name)
	}
	s, hide, err := w.spec(name, e.config)
	if err == nil && w.once(e.config) && e.count > 0 {
		err = task.Fence(ctx, s, e.count)
	}
	if err == nil {
		err = change(s)
	}
	var refusal *Refusal
	if invalid := task.InvalidOffset(""); errors.As(err, &invalid) {
		return refuse(http.StatusBadRequest, "%v", invalid)
	}
	if err != nil && !errors.As(err, &refusal) {
		return refuse(http.StatusInternalServerError, "Failed to modify offsets for connector %s: %s", name, secret.Masked(hide.Replace(err.Error())))
	}
	return err
}
