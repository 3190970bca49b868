// Package refresh keeps the Iceberg copies of database tables right when rows change without events, as they do by DDL
// and TRUNCATE. It decides when postgres-cdc and mysql-cdc read a table again, and gives their events the marks of
// package copymark. The connectors notice the changes and read the rows.
//
// A table is stale, then reading, then ended. Only tables with a copy are read again. The others stay stale, so that a
// copy that begins later knows it.
package refresh

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// Name identifies a table of a database.
type Name struct{ Schema, Table string }

func (n Name) String() string { return n.Schema + "." + n.Table }

// Tracker belongs to the goroutine that polls a source.
type Tracker struct {
	task connect.SourceTask
	run  *debezium.Run
	// off is set if skipped.operations drops changes of rows, so that no copy is meant to equal its table.
	off bool

	state
	saved string // the state in the last offset
	dirty bool   // it may have changed since

	tables   map[string]*table // by topic
	job      *Job              // in flight
	snapshot snapshot
	lookup   lookup
}

// table is what is known of a captured table, or of one that was captured, until the task stops.
type table struct {
	name     Name
	captured bool
	copy     *connect.Copy   // nil without one
	shape    *debezium.Table // the last one, for a void record; nil if none is known
	asked    bool            // Undescribed has returned it
	key      string          // see keys.go
	keyFrom  *debezium.Table
	// announce says that the copy must get an event that is newer than the table's phase and columns.
	announce bool
	pacing
}

// New continues from the task's offset, if it has one.
func New(task connect.SourceTask, run *debezium.Run) *Tracker {
	t := &Tracker{task: task, run: run, tables: map[string]*table{}}
	t.off = run.Skipped[debezium.OpCreate] || run.Skipped[debezium.OpUpdate] || run.Skipped[debezium.OpDelete]
	if task.Offset != nil {
		t.saved, _ = task.Offset(run.Partition)[offsetField].(string)
	}
	t.Rollback()
	t.loadKeys()
	run.Diverged, run.CopyOf = t.diverged, t.copyOf
	return t
}

// Save adds the state to the offset of the last record of a poll.
func (t *Tracker) Save(offset connect.Position) {
	if t.dirty {
		t.Keys = t.storedKeys()
		t.saved, t.dirty = t.encode(), false
	}
	if t.saved != "" {
		offset[offsetField] = t.saved
	}
}

// Unsaved reports whether a poll without records needs one for Save.
func (t *Tracker) Unsaved() bool { return t.dirty }

// Rollback returns to the last offset, after a poll has failed.
func (t *Tracker) Rollback() {
	t.state, t.job, t.snapshot = parseState(t.saved), nil, snapshot{}
	t.dirty = t.Epoch > 0
	for topic, tb := range t.tables {
		if !tb.captured && t.Tables[topic].Phase != copymark.Stale {
			t.stale(topic)
		}
		t.follow(topic, tb)
	}
}

func (t *Tracker) topicOf(name Name) string { return t.run.Topic(name.Schema, name.Table) }

func (t *Tracker) table(topic string) *table {
	if t.tables[topic] == nil {
		t.tables[topic] = &table{}
	}
	return t.tables[topic]
}

func (t *Tracker) set(topic string, e entry) {
	t.Tables[topic], t.dirty = e, true
}

// Capture takes the tables that the connector captures now.
func (t *Tracker) Capture(ctx context.Context, names []Name) {
	if t.off {
		t.followSettings()
		return
	}
	now := map[string]Name{}
	for _, name := range names {
		now[t.topicOf(name)] = name
	}
	for topic, tb := range t.tables {
		if _, ok := now[topic]; !ok && tb.captured {
			tb.captured = false
			t.stale(topic)
		}
		if !tb.captured && tb.copy == nil {
			delete(t.tables, topic)
		}
	}
	for topic, name := range now {
		if tb := t.table(topic); !tb.captured {
			tb.name, tb.captured, tb.blockedUntil = name, true, time.Time{}
		}
	}
	maps.DeleteFunc(t.Tables, func(topic string, _ entry) bool { return t.tables[topic] == nil })
	t.forgetIdentities()
	before := t.Captured
	for _, topic := range t.capture(slices.Sorted(maps.Keys(now))) {
		t.doubt(topic)
	}
	t.dirty = t.dirty || t.Captured != before
	t.Look(ctx)
	t.followSettings()
}

// Described takes the form that the events of a table have from now on.
func (t *Tracker) Described(name Name, shape *debezium.Table) {
	topic := t.topicOf(name)
	if tb := t.tables[topic]; tb != nil {
		tb.shape = shape
		t.noteKey(tb)
		t.followKey(topic, tb)
	}
}

// Undescribed returns the tables with a copy for which Described was not called, each once. Without that, nothing
// can tell the copy if its table is dropped.
func (t *Tracker) Undescribed() (names []Name) {
	for _, tb := range t.tables {
		if tb.captured && tb.copy != nil && tb.shape == nil && !tb.asked {
			tb.asked = true
			names = append(names, tb.name)
		}
	}
	return names
}

// HasCopy reports whether a table has a copy.
func (t *Tracker) HasCopy(name Name) bool { return t.copyOf(t.topicOf(name)) != nil }

// HasCopies reports whether any table has had one.
func (t *Tracker) HasCopies() bool { return t.Marking }

func (t *Tracker) copyOf(topic string) *connect.Copy {
	if tb := t.tables[topic]; tb != nil {
		return tb.copy
	}
	return nil
}

// Changed says that rows of a table have changed without events. That may be ahead of the events so far.
func (t *Tracker) Changed(name Name) { t.stale(t.topicOf(name)) }

// Doubt is Changed for a change that probably had no effect on rows. Only a table with a copy is affected.
func (t *Tracker) Doubt(name Name) { t.doubt(t.topicOf(name)) }

// Suspect is Changed for a table with a copy, and Doubt for others.
func (t *Tracker) Suspect(name Name) {
	if t.HasCopy(name) {
		t.Changed(name)
	} else {
		t.Doubt(name)
	}
}

// Extended says that a table has a new column that is null in all rows.
func (t *Tracker) Extended(name Name) {
	topic := t.topicOf(name)
	if tb := t.tables[topic]; tb != nil {
		tb.announce = true
		t.cancel(topic)
	}
}

// diverged implements debezium.Run.Diverged. A snapshot follows the loss of all tables' deletes.
func (t *Tracker) diverged(topic string) {
	switch e := t.Tables[topic]; {
	case topic == "":
		t.beginMarking()
	case e.Phase == copymark.Reading:
		e.Again = true
		t.set(topic, e)
	case e.Phase != copymark.Stale:
		t.stale(topic)
	case t.job != nil && t.job.topic == topic:
		t.job.touched = true // its chunk may be older
	}
}

// Diverged is Changed for ordinary statements, which may be so frequent that a refresh that starts over never ends.
func (t *Tracker) Diverged(name Name) { t.diverged(t.topicOf(name)) }

// DivergedAll is Diverged for every captured table.
func (t *Tracker) DivergedAll() {
	for topic, tb := range t.tables {
		if tb.captured {
			t.diverged(topic)
		}
	}
}

func (t *Tracker) beginMarking() {
	if !t.Marking && !t.off {
		t.Marking, t.dirty = true, true
		t.nextEpoch()
	}
}

func (t *Tracker) stale(topic string) {
	if t.off {
		return
	}
	t.set(topic, entry{Phase: copymark.Stale, Generation: t.nextEpoch()})
	tb := t.table(topic)
	tb.announce, tb.blockedUntil = true, time.Time{}
	t.cancel(topic)
}

// doubt is stale for a table whose events are probably complete.
func (t *Tracker) doubt(topic string) {
	switch phase := t.Tables[topic].Phase; {
	case phase == copymark.Stale || phase == copymark.Reading:
		t.stale(topic)
	case !t.off:
		t.set(topic, entry{Phase: unproven, Generation: t.nextEpoch()})
		t.cancel(topic)
	}
}

// Truncated adds to out what empties the copy of a table. It precedes the truncate event, if there is one.
func (t *Tracker) Truncated(out []connect.Record, name Name) []connect.Record {
	topic := t.topicOf(name)
	switch {
	case t.off || t.snapshot.pending[topic]:
	case t.HasCopy(name):
		was := t.Tables[topic].Phase
		t.set(topic, entry{Phase: copymark.Ended, Generation: t.nextEpoch()})
		t.cancel(topic)
		out = t.void(out, t.tables[topic].shape)
		if was == copymark.Stale || was == unproven { // the cause may be later in the log
			t.stale(topic)
		}
	case t.Marking || t.run.Skipped[debezium.OpTruncate]:
		t.stale(topic)
	default:
		t.doubt(topic) // a transform may drop the event
	}
	return out
}

// Stamp marks events of tables, in the order in which they are sent.
func (t *Tracker) Stamp(records []connect.Record) {
	if t.off || !t.Marking && len(t.Tables) == 0 {
		return
	}
	var topic string
	var header []connect.Header
	for i := range records {
		r := &records[i]
		if r.Topic != topic {
			topic, header = r.Topic, t.header(r.Topic, false)
		}
		if header != nil {
			r.Headers = slices.Concat(r.Headers, header)
		}
		if t.job != nil && t.job.topic == topic {
			t.job.touched = true
		}
	}
}

func (t *Tracker) header(topic string, void bool) []connect.Header {
	m := copymark.Mark{Source: copymark.SourceOf(topic), Epoch: t.Epoch, Phase: copymark.Steady, Void: void}
	if e, ok := t.Tables[topic]; ok && e.Phase != unproven {
		m.Phase, m.Generation = e.Phase, e.Generation
	} else if !t.Marking {
		return nil
	} else if pending, ok := t.snapshot.pending[topic]; ok && t.snapshot.marked {
		m.Phase, m.Generation = copymark.Ended, t.Snapshot
		if pending {
			m.Phase = copymark.Reading
		}
	}
	if c := t.copyOf(topic); c != nil {
		m.Alone, m.Keeps, m.Filters = c.Alone, c.DropsDeletes, c.Filters
		shape := t.tables[topic].shape
		m.Merges = shape != nil && shape.MergesRows(c.KeyFields)
	}
	text := connect.Data{Schema: connect.StringSchema, Value: m.String()}
	return []connect.Header{{Key: copymark.Header, Value: text}}
}

// void adds records that only carry the mark of a table. The table must be empty or gone.
func (t *Tracker) void(out []connect.Record, shape *debezium.Table) []connect.Record {
	if shape == nil {
		return out
	}
	return t.addVoid(out, t.run.DeleteOfNothing(shape))
}

func (t *Tracker) addVoid(out, deletes []connect.Record) []connect.Record {
	for _, r := range deletes {
		r.Headers = slices.Concat(r.Headers, t.header(r.Topic, true))
		out = append(out, r)
	}
	return out
}
