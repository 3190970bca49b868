package refresh

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

const (
	lookupEvery   = 2 * time.Second
	lookupTimeout = 5 * time.Second
)

// lookup finds out which tables have copies. Only the first one of a task delays a poll.
type lookup struct {
	tooMany bool // the status has that warning
	began   time.Time
	idsDue  time.Time
	result  chan found // nil unless one is in flight
}

// found is the result of a lookup.
type found struct {
	copies map[string]connect.Copy // nil after a failure
	ids    map[string][16]byte
}

// Look follows the copies and their requests. Each poll calls it.
func (t *Tracker) Look(ctx context.Context) {
	l := &t.lookup
	first := l.began.IsZero()
	if t.off {
		return
	}
	if l.result == nil && time.Since(l.began) >= lookupEvery {
		t.beginLookup(context.WithoutCancel(ctx))
	}
	if !first && len(l.result) == 0 {
		return
	}
	result := <-l.result
	l.result = nil
	if result.copies == nil {
		return
	}
	for topic, tb := range t.tables {
		c, ok := result.copies[topic]
		if !ok {
			tb.copy = nil
			continue
		}
		tb.announce = tb.announce || tb.copy == nil && t.Tables[topic].Phase == copymark.Stale
		tb.copy = &c
		t.noteKey(tb)
		t.follow(topic, tb)
	}
	t.followTopicIDs(result.ids)
	t.warnOfTooManyTables(len(result.copies) > 0 && len(t.tables) > capturedMax)
}

var tooManyTables = fmt.Sprintf("the connector captures more than %d tables, so an Iceberg copy can differ unnoticed "+
	"after its topic is restored or created again, its table is included again, its key moves, or DDL runs while "+
	"the connector is stopped: use several connectors", capturedMax)

func (t *Tracker) warnOfTooManyTables(now bool) {
	was := t.lookup.tooMany
	t.lookup.tooMany = now
	if now && !was {
		connect.Warn(t.task.Log, "%s", tooManyTables)
	}
	if was && !now {
		connect.Resolve(t.task.Log, tooManyTables)
	}
}

func (t *Tracker) beginLookup(ctx context.Context) {
	l := &t.lookup
	result, topics := make(chan found, 1), slices.Collect(maps.Keys(t.tables))
	l.began, l.result = time.Now(), result
	var identified []string
	if !l.began.Before(l.idsDue) {
		identified, l.idsDue = topics, l.began.Add(time.Duration(len(topics))*topicPause)
	}
	go func() { result <- found{t.copies(ctx, topics), t.topicIDs(ctx, identified)} }()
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
			t.task.Log.Debug("cannot find the Iceberg tables of the topics", "error", err)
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
