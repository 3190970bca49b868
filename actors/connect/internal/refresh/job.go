package refresh

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// Job asks a connector for the next rows of a table, in the order of its key.
type Job struct {
	Name
	After []string // the key before the first row; nil is none
	// Probe asks for any one row, also of a table without a key. Its event carries a mark.
	Probe bool

	topic   string
	touched bool // the table has had an event since the job began
}

// Chunk is the result of a Job. The connector holds it until it has sent every change that its query could see.
type Chunk struct {
	Shape *debezium.Table // nil if the table is gone
	// Rows are the events of the rows. One that a later change has outdated has no topic.
	Rows []connect.Record
	Last []string // the key of the last row, if more may follow
	// Unreadable says why the database will not return the rows.
	Unreadable error
	// Excluded says that the settings forbid events of a table that exists.
	Excluded bool
}

// ErrNoKey is a cause for Chunk.Unreadable.
var ErrNoKey = errors.New("it has no primary key")

const (
	// A table may be refreshed burst times in a row, and then once per refill. Each time it rests for as long as the
	// last refresh took, up to restMax.
	burst   = 30
	refill  = time.Minute
	restMax = 10 * time.Minute
	// keylessGrace lets a primary key be replaced in two statements before an event without a key is sent.
	keylessGrace = 5 * time.Second
	retryPause   = time.Second
	blockedPause = time.Minute
)

// pacing bounds the load that the refreshes of a table put on the database.
type pacing struct {
	began, restsUntil time.Time
	spentUntil        time.Time // when the table has its whole burst again
	blockedUntil      time.Time // after it could not be read
	failedAt          time.Time // when that began; zero after a success
}

func (p *pacing) mayBegin(now time.Time) bool {
	return !now.Before(p.restsUntil) && p.spentUntil.Sub(now) < burst*refill
}

func (p *pacing) begin(now time.Time) {
	if p.spentUntil.Before(now) {
		p.spentUntil = now
	}
	p.began, p.spentUntil = now, p.spentUntil.Add(refill)
}

func (t *Tracker) cancel(topic string) {
	if t.job != nil && t.job.topic == topic {
		t.job = nil
	}
}

// readsRows reports whether the settings let the connector send all rows of a table.
func (t *Tracker) readsRows(name Name) bool {
	c := t.task.Config
	only, _ := debezium.PatternOf(c, "snapshot.include.collection.list") // it was validated
	mode := debezium.SnapshotMode(c)
	return mode != "no_data" && mode != "never" && (only == nil || debezium.Matches(only, name.String())) &&
		c.Text("snapshot.select.statement.overrides."+name.String()) == ""
}

// Next returns what to read, or nil. It replaces the job before.
func (t *Tracker) Next() *Job {
	t.job = nil
	if !t.Marking {
		return nil
	}
	now := time.Now()
	var jobs []*Job
	for topic, tb := range t.tables {
		if job := t.jobOf(topic, tb, now); job != nil {
			jobs = append(jobs, job)
		}
	}
	if jobs == nil {
		return nil
	}
	t.job = slices.MinFunc(jobs, func(a, b *Job) int { // no copy waits for the refresh of another to hear of its own
		if urgent := t.tables[a.topic].announce; urgent != t.tables[b.topic].announce {
			return map[bool]int{true: -1, false: 1}[urgent]
		}
		return cmp.Compare(t.Tables[a.topic].Generation, t.Tables[b.topic].Generation)
	})
	return t.job
}

func (t *Tracker) jobOf(topic string, tb *table, now time.Time) *Job {
	e := t.Tables[topic]
	open := e.Phase != "" && e.Phase != copymark.Ended
	if tb.copy == nil || !open && !tb.announce {
		return nil
	}
	allowed := open && tb.captured && t.task.Config.Text(debezium.RefreshMode) != "never" && t.readsRows(tb.name)
	blocked := now.Before(tb.blockedUntil)
	switch {
	case allowed && !blocked && (e.Phase == copymark.Reading || tb.mayBegin(now)):
		return &Job{Name: tb.name, After: e.After, topic: topic}
	case tb.announce && (!blocked || now.Sub(tb.failedAt) >= keylessGrace):
		return &Job{Name: tb.name, Probe: true, topic: topic}
	}
	return nil
}

// Done adds the events of a chunk to out, unless its job is obsolete.
func (t *Tracker) Done(out []connect.Record, job *Job, c Chunk) []connect.Record {
	if job != t.job {
		return out
	}
	t.job = nil
	tb := t.tables[job.topic]
	empty := len(c.Rows) == 0 && !job.touched
	rows := slices.DeleteFunc(c.Rows, func(r connect.Record) bool { return r.Topic == "" })
	switch {
	case c.Unreadable != nil:
		// No row can carry the mark. Should the delete hit one after all, the refresh that is due sends it again.
		if phase := t.Tables[job.topic].Phase; job.Probe && phase == copymark.Stale {
			if deletes := t.deleteOfNothing(tb); debezium.MakeUnlikely(deletes) {
				out = t.addVoid(out, deletes)
			}
		}
		t.unreadable(tb, job, c.Unreadable)
		return out
	case c.Shape == nil || c.Excluded:
		tb.blockedUntil = time.Now().Add(blockedPause)
		if c.Excluded {
			connect.Warn(t.task.Log, "%s is no longer captured, so its Iceberg table keeps old rows: include it "+
				"again, or turn the table off", tb.name)
		}
		if tb.announce && c.Shape == nil {
			out = t.addVoid(out, t.deleteOfNothing(tb))
		}
		t.dirty = t.dirty || tb.announce
		tb.announce = false
		return out
	case job.Probe:
		t.Stamp(rows)
		tb.announce = false
		if empty {
			return t.void(out, c.Shape)
		}
		return append(out, rows...)
	}
	tb.failedAt = time.Time{}
	if t.Tables[job.topic].Phase != copymark.Reading {
		// The generation begins only here, after the events of all that made the table stale.
		t.set(job.topic, entry{Phase: copymark.Reading, Generation: t.nextEpoch()})
		tb.begin(time.Now())
		t.task.Log.Info("reading a table again for its Iceberg copy", "table", tb.name.String())
		if job.touched { // those events are of an earlier epoch, and the chunk lacks their rows
			return out
		}
	}
	out = append(out, t.advance(job.topic, rows, c.Last)...)
	if empty && job.After == nil {
		tb.announce = false
		out = t.void(out, c.Shape)
	}
	if e := t.Tables[job.topic]; e.Again && e.Phase == copymark.Ended {
		t.stale(job.topic)
	}
	return out
}

// advance marks the rows of a chunk, and moves the refresh past them.
func (t *Tracker) advance(topic string, rows []connect.Record, last []string) []connect.Record {
	tb, e := t.tables[topic], t.Tables[topic]
	final := max(0, len(rows)-1)
	t.Stamp(rows[:final])
	e.After = last
	if last == nil {
		e.Phase, tb.announce = copymark.Ended, true
		if !tb.began.IsZero() {
			tb.restsUntil = time.Now().Add(min(time.Since(tb.began), restMax))
		}
		t.task.Log.Info("the table was read again", "table", tb.name.String())
	}
	t.set(topic, e)
	t.Stamp(rows[final:])
	tb.announce = tb.announce && len(rows) == 0
	return rows
}

func (t *Tracker) unreadable(tb *table, job *Job, cause error) {
	now := time.Now()
	if tb.failedAt.IsZero() {
		tb.failedAt = now
	}
	tb.blockedUntil = now.Add(retryPause)
	if now.Sub(tb.failedAt) >= keylessGrace {
		tb.blockedUntil = now.Add(blockedPause)
		connect.Warn(t.task.Log, "the Iceberg copy of %s is incomplete, and the table cannot be read again: %v",
			tb.name, cause)
	}
	if t.Tables[job.topic].Phase == unproven { // nothing will prove it
		blockedUntil := tb.blockedUntil
		t.stale(job.topic)
		tb.blockedUntil = blockedUntil
	}
	tb.announce = tb.announce && !job.Probe
}
