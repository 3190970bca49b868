package rules

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

// Copy is what an upsert table knows of how it relates to the database table whose events it has. Package copymark
// explains epochs and generations.
//
// Invariant: a table without Faults, and with all records of its topic, equals its source as far as events and marks
// can tell. A fault goes only when a sweep of a later generation is committed, when its key gets a whole row, or when
// an operator accepts it.
type Copy struct {
	// Version counts the commits that changed the rest. They need not move an offset, so offsets cannot fence them.
	Version int64 `json:"version"`
	// Database says that a record was a change event. Without one, the faults mean nothing.
	Database bool `json:"database,omitempty"`
	// Exact says that a column is replaced when its type changes. It is set by the first sign of DDL or of a refresh.
	Exact bool `json:"exact,omitempty"`
	// Clean says that no fault has occurred since the last sweep, so that no row has a value in a former column.
	Clean bool `json:"clean,omitempty"`

	Epoch   int64             `json:"epoch,omitempty"`  // the highest so far
	Oldest  *int64            `json:"oldest,omitempty"` // no row has a lower epoch; nil if there never was a row
	Sources map[string]Source `json:"sources,omitempty"`
	Faults  []Fault           `json:"faults,omitempty"`
	// Repaired are the reasons of the faults that the last sweep has removed.
	Repaired []string `json:"repaired,omitempty"`

	Columns Columns `json:"columns,omitzero"`
	// Streamed is the timestamp of the earliest event without a mark that was not of a snapshot, or 0.
	Streamed int64 `json:"streamed,omitempty"`
}

// Source has the generations of one database table.
type Source struct {
	Opened int64 `json:"opened,omitempty"`
	Ended  int64 `json:"ended,omitempty"`
	Swept  int64 `json:"swept,omitempty"`
	// Files up to the sequence number Before have only rows from before Opened.
	Before int64 `json:"before,omitempty"`
	// Connector is the topic.prefix of the connector, if it routes no other table to the topic.
	Connector string `json:"connector,omitempty"`
	// These are of the mark with the highest epoch.
	Keeps   bool `json:"keeps,omitempty"`
	Filters bool `json:"filters,omitempty"`
	Merges  bool `json:"merges,omitempty"`
}

// Fault is a reason why the table may differ from its source.
type Fault struct {
	Reason string `json:"reason"`
	Epoch  int64  `json:"epoch"` // a sweep of a higher generation repairs it
	Time   int64  `json:"time"`  // Unix milliseconds
	Source string `json:"source,omitempty"`
	Key    string `json:"key,omitempty"` // a hash, if only the row of one key is affected
	// Manual says that a refresh is not requested, because it would end with the same fault.
	Manual bool `json:"manual,omitempty"`
}

// The reasons that the rules refer to.
const (
	ReasonStale = "rows of the source table have changed without events, or are being read again"
	ReasonGap   = "the topic no longer had all records that the table needs"
	reasonLate  = "an event from before the last refresh arrived after it"
	reasonMany  = "many changes are dead letters or could not be followed"
)

const (
	faultsMax  = 16
	sourcesMax = 1000
)

// Clone returns a copy that may be modified. c may be nil.
func (c *Copy) Clone() *Copy {
	var n Copy
	if c != nil {
		n = *c
	}
	n.Faults, n.Sources = slices.Clone(n.Faults), maps.Clone(n.Sources)
	if n.Sources == nil {
		n.Sources = map[string]Source{}
	}
	return &n
}

// Current returns the version. c may be nil.
func (c *Copy) Current() int64 {
	if c == nil {
		return 0
	}
	return c.Version
}

// Incomplete reports whether the table may differ from its source. c may be nil.
func (c *Copy) Incomplete() bool { return c != nil && c.Database && len(c.Faults) > 0 }

// KeepsDeleted reports whether the connector of a source drops its deletes.
func (c *Copy) KeepsDeleted() bool { return c.HasSource(func(s Source) bool { return s.Keeps }) }

// HasSource reports whether any source matches.
func (c *Copy) HasSource(matches func(Source) bool) bool {
	for _, s := range c.Sources {
		if matches(s) {
			return true
		}
	}
	return false
}

// Request returns the lowest generation that would repair the table, or 0 if it needs none. c may be nil.
func (c *Copy) Request() (generation int64) {
	if c == nil {
		return 0
	}
	for _, f := range c.Faults {
		if !f.Manual {
			generation = max(generation, f.Epoch+1)
		}
	}
	return generation
}

// Add notes a fault.
func (c *Copy) Add(f Fault) {
	c.Clean = false
	same := func(o Fault) bool {
		return o.Source == f.Source && o.Key == f.Key && (f.Key != "" || o.Reason == f.Reason)
	}
	if !slices.ContainsFunc(c.Faults, same) && len(c.Faults) >= faultsMax && f.Reason != ReasonStale {
		f.Reason, f.Source, f.Key = reasonMany, "", ""
	}
	i := slices.IndexFunc(c.Faults, same)
	if i < 0 {
		c.Faults = append(c.Faults, f)
		return
	}
	was := c.Faults[i]
	f.Epoch = max(f.Epoch, was.Epoch)
	f.Manual = f.Manual && (was.Manual || f.Key != "")
	c.Faults[i] = f
}

// Remove removes the faults that match, and reports whether there were any.
func (c *Copy) Remove(matches func(Fault) bool) bool {
	before := len(c.Faults)
	c.Faults = slices.DeleteFunc(c.Faults, matches)
	return len(c.Faults) < before
}

// EpochOf returns the epoch of an event for faults. One without a mark counts as the latest.
func (c *Copy) EpochOf(m copymark.Mark) int64 {
	if m.Source == "" {
		return c.Epoch
	}
	return m.Epoch
}

// AddRow notes the epoch of a row, which is 0 without a mark.
func (c *Copy) AddRow(epoch int64) {
	if c.Oldest == nil || epoch < *c.Oldest {
		c.Oldest = new(epoch)
	}
}

// Observe takes the mark of a record that the batch has. sequence is the table's, and connector is as in Source.
func (c *Copy) Observe(m copymark.Mark, connector string, sequence, now int64) {
	s, known := c.Sources[m.Source]
	if !known && len(c.Sources) >= sourcesMax {
		if m.Phase != copymark.Steady {
			c.Add(Fault{Reason: reasonMany, Epoch: m.Epoch, Time: now, Manual: true})
		}
		return
	}
	if m.Epoch < s.Swept && !m.Void {
		c.Add(Fault{Reason: reasonLate, Epoch: s.Swept, Time: now, Source: m.Source})
	}
	if m.Phase != copymark.Steady && m.Generation > s.Opened {
		s.Opened, s.Before = m.Generation, 0
		if c.Epoch < m.Generation {
			s.Before = sequence
		}
		c.Add(Fault{Reason: ReasonStale, Epoch: m.Generation - 1, Time: now, Source: m.Source})
	}
	if m.Phase == copymark.Ended && m.Generation > s.Ended {
		s.Ended, s.Connector = m.Generation, connector
	}
	if m.Epoch >= c.Epoch {
		s.Keeps, s.Filters, s.Merges = m.Keeps, m.Filters, m.Merges
	}
	c.Sources[m.Source], c.Epoch = s, max(c.Epoch, m.Epoch)
}

// Sweep removes the rows of a source from before a generation.
type Sweep struct {
	Source     string
	Generation int64
	// Files up to the sequence number Before go without being read.
	Before int64
	// Idle says that no row can be that old.
	Idle bool

	keeps     bool // the source's deleted rows are meant to stay
	sole      bool // all rows are of the source
	connector string
}

// Sweeps returns those that are due once the table has all records up to their marks.
func (c *Copy) Sweeps(topic string) (sweeps []Sweep) {
	for _, id := range slices.Sorted(maps.Keys(c.Sources)) {
		source := c.Sources[id]
		if source.Ended <= source.Swept {
			continue
		}
		s := Sweep{Source: id, Generation: source.Ended, Idle: c.Oldest == nil || *c.Oldest >= source.Ended}
		if source.Keeps {
			s.Idle, s.keeps = true, true
		} else if len(c.Sources) == 1 {
			s.sole, s.connector = id == copymark.SourceOf(topic), source.Connector
		}
		if s.sole && source.Opened == source.Ended {
			s.Before = source.Before
		}
		sweeps = append(sweeps, s)
	}
	return sweeps
}

// Judge reports whether a row with a mark, which may be zero, is stale. A row is unknown if it may be of another table
// that is routed to the topic. connector is the topic.prefix in its headers.
func (s Sweep) Judge(m copymark.Mark, connector string) (stale, unknown bool) {
	if s.keeps {
		return false, false
	}
	if m.Source != "" {
		return m.Source == s.Source && m.Epoch < s.Generation, false
	}
	own := s.sole || s.connector != "" && s.connector == connector
	return own, !own
}

// Swept notes a sweep that is committed with c. unknown says that it has kept rows that it could not judge.
func (c *Copy) Swept(s Sweep, unknown bool, now int64) {
	source := c.Sources[s.Source]
	source.Swept = s.Generation
	c.Sources[s.Source], c.Repaired = source, nil
	c.Remove(func(f Fault) bool {
		repaired := f.Epoch < s.Generation && (f.Source == "" || f.Source == s.Source)
		if repaired && f.Key == "" && f.Reason != ReasonStale {
			c.Repaired = append(c.Repaired, f.Reason)
		}
		return repaired
	})
	if unknown {
		const reason = "several tables may be routed to the topic, and older rows do not say which one they are of"
		c.Add(Fault{Reason: reason, Epoch: s.Generation, Time: now, Source: s.Source, Manual: true})
	} else if len(c.Sources) == 1 && c.Oldest != nil && !s.keeps {
		c.Oldest = new(max(*c.Oldest, s.Generation))
	}
	c.Clean = len(c.Faults) == 0 && len(c.Sources) == 1 && !s.keeps
}

// ObserveSnapshot takes an event without a mark. first says that it begins a snapshot, and read that it is of one.
func (c *Copy) ObserveSnapshot(read, first bool, timestamp, now int64) {
	switch {
	case !read && (c.Streamed == 0 || timestamp < c.Streamed):
		c.Streamed = timestamp
	case first && c.Streamed != 0 && c.Streamed < timestamp:
		const reason = "the connector has taken a new snapshot, which cannot tell of the rows that were deleted before"
		c.Add(Fault{Reason: reason, Epoch: c.Epoch, Time: now})
	case first:
		c.Remove(func(f Fault) bool { return f.Reason == ReasonGap })
	}
}
