package refresh

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

// snapshot is the connector's own snapshot, which is a refresh of all its tables. It is not in the offset, because an
// interrupted one starts over.
type snapshot struct {
	pending map[string]bool // by topic: more rows may follow
	// begun is set with the first row. marked says that all rows have marks, and state.Snapshot is their generation.
	begun, marked bool
}

// BeginSnapshot says that all rows of some tables follow.
func (t *Tracker) BeginSnapshot(names []Name) {
	t.snapshot = snapshot{pending: map[string]bool{}}
	for _, name := range names {
		if t.readsRows(name) {
			t.snapshot.pending[t.topicOf(name)] = true
		}
	}
}

// StampSnapshot is Stamp for rows of the snapshot. next is the topic of the row after them, and empty at its end.
func (t *Tracker) StampSnapshot(rows []connect.Record, next string) []connect.Record {
	s := &t.snapshot
	if !s.begun {
		t.beginSnapshotRows()
	}
	from := 0
	for i, r := range rows {
		following := next
		if i+1 < len(rows) {
			following = rows[i+1].Topic
		}
		if following != r.Topic && s.pending[r.Topic] {
			t.Stamp(rows[from:i])
			s.pending[r.Topic], from = false, i
		}
	}
	t.Stamp(rows[from:])
	if next != "" {
		return rows
	}
	for _, topic := range slices.Sorted(maps.Keys(s.pending)) {
		empty, tb := s.pending[topic], t.tables[topic]
		s.pending[topic] = false
		if empty && s.marked && tb != nil && tb.copy != nil && tb.copy.Exists {
			rows = t.void(rows, tb.shape)
		}
	}
	return rows
}

func (t *Tracker) beginSnapshotRows() {
	s := &t.snapshot
	s.begun, s.marked = true, t.Marking
	if s.marked {
		t.Snapshot, t.dirty = t.nextEpoch(), true
	}
	for topic := range s.pending {
		if e, ok := t.Tables[topic]; ok && (s.marked || e.Phase == unproven) {
			delete(t.Tables, topic)
			t.table(topic).announce, t.dirty = false, true
		}
	}
}
