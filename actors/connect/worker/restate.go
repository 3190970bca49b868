package worker

import (
	"context"
	"sync"
	"time"
)

// restateInterval is how often a worker looks for its statuses that another one has overwritten.
const restateInterval = time.Second

// ownStatus is the last status that a running connector or task has published.
type ownStatus struct {
	mu       sync.Mutex // held while it is published, so that the topic has the statuses in order
	activity Activity
}

// publish writes the status of a connector or task that this worker runs.
func (w *Worker) publish(own *ownStatus, key string, a Activity) {
	own.mu.Lock()
	defer own.mu.Unlock()
	own.activity = a
	w.say(key, a)
}

// restate publishes statuses again after a former owner's record has arrived late. Nothing orders the writes of two
// workers, and compaction keeps only the last record, so readers cannot tell which one is stale.
func (w *Worker) restate(ctx context.Context) {
	for pause(ctx, restateInterval); ctx.Err() == nil; pause(ctx, restateInterval) {
		for key, own := range w.ownStatuses() {
			own.mu.Lock()
			if own.activity.State != "" && w.notes.reclaim(key, w.name) {
				w.say(key, own.activity)
			}
			own.mu.Unlock()
		}
	}
}

func (w *Worker) ownStatuses() map[string]*ownStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	statuses := map[string]*ownStatus{}
	for name, u := range w.connectors {
		if w.leads() {
			statuses[connectorStatusKey+name] = &u.status
		}
	}
	for l, u := range w.tasks {
		if w.leases[l] {
			statuses[taskStatusKey+l.String()] = &u.status
		}
	}
	return statuses
}

// noteWriter remembers which worker has written the last record of a key. Called with mu held.
func (n *notes) noteWriter(key string, value []byte) {
	if a, _, err := activity(value); err == nil && a.WorkerID != "" {
		n.writers[key] = a.WorkerID
	} else {
		delete(n.writers, key)
	}
}

// reclaim reports whether another worker has written the last record of a key, once for each such record.
func (n *notes) reclaim(key, worker string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	writer, written := n.writers[key]
	if !written || writer == worker {
		return false
	}
	delete(n.writers, key)
	return true
}
