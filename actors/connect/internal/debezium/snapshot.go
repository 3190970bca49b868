package debezium

import (
	"github.com/troupe-broker/troupe/actors/connect"
)

// Marker has the events of a snapshot say which are the first and the last, of a table and of all. So one is held back.
type Marker struct {
	held      *connect.Record // the row that was read last
	heldFirst bool            // of its table
	any       bool            // a row was given away already
}

// Add takes the event of a row, and adds the one before it to out.
func (m *Marker) Add(out []connect.Record, row connect.Record) []connect.Record {
	held, first := m.held, m.heldFirst
	m.held, m.heldFirst = &row, held == nil || held.Topic != row.Topic
	switch {
	case held == nil:
		return out
	case !m.any:
		mark(held, firstOfAll)
	case m.heldFirst:
		mark(held, lastOfTable)
	case first:
		mark(held, firstOfTable)
	}
	m.any = true
	return append(out, *held)
}

// End adds the last row to out, if there was any.
func (m *Marker) End(out []connect.Record) []connect.Record {
	if m.held == nil {
		return out
	}
	mark(m.held, lastOfAll)
	return append(out, *m.held)
}

func mark(r *connect.Record, as string) {
	r.Value.Value.(*connect.Struct).Values[envelopeSource].(*connect.Struct).Values[sourceSnapshot] = as
}
