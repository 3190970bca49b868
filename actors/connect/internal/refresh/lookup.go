package refresh

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/debezium"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

const (
	lookupEvery   = 2 * time.Second
	lookupTimeout = 5 * time.Second
)

// lookup finds out which tables have copies. Only the first one of a task delays a poll.
type lookup struct {
	began  time.Time
	result chan map[string]connect.Copy // nil unless one is in flight; it gets nil after a failure
}

// Look follows the copies and their requests. Each poll calls it.
func (t *Tracker) Look(ctx context.Context) {
	l := &t.lookup
	first := l.began.IsZero()
	if t.off {
		return
	}
	if l.result == nil && time.Since(l.began) >= lookupEvery {
		result, topics := make(chan map[string]connect.Copy, 1), slices.Collect(maps.Keys(t.tables))
		l.began, l.result = time.Now(), result
		go func() { result <- t.copies(context.WithoutCancel(ctx), topics) }()
	}
	if !first && len(l.result) == 0 {
		return
	}
	copies := <-l.result
	l.result = nil
	if copies == nil {
		return
	}
	for topic, tb := range t.tables {
		c, ok := copies[topic]
		if !ok {
			tb.copy = nil
			continue
		}
		tb.announce = tb.announce || tb.copy == nil && t.Tables[topic].Phase == copymark.Stale
		tb.copy = &c
		t.noteKey(tb)
		t.follow(topic, tb)
	}
}

// copies runs beside the polls, and reads only what never changes.
func (t *Tracker) copies(ctx context.Context, topics []string) map[string]connect.Copy {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	all := map[string]connect.Copy{}
	always := t.task.Config.Text(debezium.RefreshMode) == "always"
	if t.task.Copies != nil {
		found, err := t.task.Copies(ctx, topics)
		if err != nil && !always {
			t.task.Log.Debug("cannot find the Iceberg tables of the topics", "err", err)
			return nil
		}
		maps.Copy(all, found)
	}
	for _, topic := range topics {
		if _, ok := all[topic]; always && !ok {
			all[topic] = connect.Copy{Exists: true, Unchanged: t.task.Config.Text("transforms") == ""}
		}
	}
	return all
}

// follow makes a table stale if its copy has requested a later refresh than the last. One that is in progress ends
// first, since it may be enough after all.
func (t *Tracker) follow(topic string, tb *table) {
	if tb.copy == nil {
		return
	}
	t.beginMarking()
	e, ok := t.Tables[topic]
	if !ok {
		e = entry{Phase: copymark.Ended, Generation: t.Snapshot}
	}
	const skewMax = 24 * time.Hour // a corrupt request must not use up the epochs
	if wanted := tb.copy.Refresh; wanted > t.Epoch && wanted < time.Now().Add(skewMax).UnixMilli() {
		t.Epoch, t.dirty = wanted, true
	}
	if e.Phase == copymark.Ended && e.Generation < tb.copy.Refresh && tb.copy.Refresh <= t.Epoch {
		t.stale(topic)
	}
}
