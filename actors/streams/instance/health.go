package instance

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/sticky"
)

// Status is the overall condition of an instance. Source: KafkaStreams.State.
type Status string

const (
	// Running says that all tasks of the instance process records. It may have none.
	Running Status = "running"
	// Restoring says that a task reads its changelogs, or that the global tables are being read.
	Restoring Status = "restoring"
	// Rebalancing says that the instance is joining its group, or that tasks are moving.
	Rebalancing Status = "rebalancing"
	// Blocked says that a problem with the brokers, the topics or the group keeps it from work. It keeps trying.
	Blocked Status = "blocked"
	// Failed says that a task has failed. The others continue.
	Failed Status = "failed"
	// Stopped says that it has stopped.
	Stopped Status = "stopped"
)

// bySeverity are the statuses from the best to the worst. An instance has the worst of its workers and tasks.
var bySeverity = []Status{Running, Restoring, Rebalancing, Blocked, Failed, Stopped}

const (
	// unreachableMost is for how long the group coordinator may be unreachable before the instance counts as blocked.
	unreachableMost = 5 * time.Second
	// statusRest is how often the status is checked for Config.OnStatus.
	statusRest = 50 * time.Millisecond
)

// Health is the status of an instance, and why it is not healthy.
type Health struct {
	Status  Status `json:"status"`
	Healthy bool   `json:"healthy"` // it is running, restoring or rebalancing
	Reason  string `json:"reason,omitempty"`
}

func (h *Health) worsen(to Status, reason string) {
	if slices.Index(bySeverity, to) > slices.Index(bySeverity, h.Status) {
		h.Status, h.Reason, h.Healthy = to, reason, to == Restoring || to == Rebalancing
	}
}

// Status is Health().Status.
func (i *Instance) Status() Status { return i.Health().Status }

// Health reports the condition of the instance. It does not wait for the workers or the brokers.
func (i *Instance) Health() Health {
	h := Health{Status: Running, Healthy: true}
	select {
	case <-i.done:
		return Health{Status: Stopped, Reason: errEnded.Error()}
	default:
	}
	if trouble := i.globals.trouble.Load(); trouble != nil {
		h.worsen(Blocked, *trouble)
	}
	select {
	case <-i.globals.whole:
	default: // the workers join the group afterwards
		h.worsen(Restoring, "")
		return h
	}
	for _, d := range i.doors {
		d.health(&h, i.patience)
	}
	return h
}

// failing is the last of repeated errors of a worker.
type failing struct {
	reason string
	until  time.Time
}

func (d *door) health(h *Health, commitMost time.Duration) {
	w := or(d.state.Load(), &WorkerState{})
	if w.Trouble != "" {
		h.worsen(Blocked, w.Trouble)
	}
	if f := d.failing.Load(); f != nil && time.Now().Before(f.until) {
		h.worsen(Blocked, f.reason)
	}
	if c := d.coordinator.Load(); c != nil {
		if since := c.lost.Load(); since != nil && time.Since(*since) > unreachableMost {
			h.worsen(Blocked, "the group coordinator is unreachable")
		}
	}
	if since := d.committing.Load(); since != nil && time.Since(*since) > commitMost {
		h.worsen(Blocked, fmt.Sprintf("a commit has been waiting for the brokers for more than %v", commitMost))
	}
	if !w.assigned {
		h.worsen(Rebalancing, "")
	}
	for _, t := range w.Tasks {
		switch reason := fmt.Sprintf("task %s: %s", t.Task, t.Trouble); {
		case t.Role != sticky.Active.String():
		case t.Phase == "failed":
			h.worsen(Failed, reason)
		case t.Trouble != "":
			h.worsen(Blocked, reason)
		case t.Phase == "restoring":
			h.worsen(Restoring, "")
		}
	}
}

func (i *Instance) serveHealth(w http.ResponseWriter, _ *http.Request) {
	h := i.Health()
	w.Header().Set("Content-Type", "application/json")
	if !h.Healthy {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	serveJSON(w, h)
}

func (i *Instance) watchStatus(changed func(from, to Status)) {
	for was := Status(""); was != Stopped; {
		if now := i.Status(); now != was {
			changed(was, now)
			was = now
		}
		select {
		case <-i.done:
		case <-time.After(statusRest):
		}
	}
}
