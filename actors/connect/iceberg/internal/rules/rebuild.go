package rules

import (
	"encoding/json"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// The table properties of rebuilds.
const (
	RebuildKey   = "troupe.rebuild"          // the Rebuild in progress
	RebuiltKey   = "troupe.rebuilt.id"       // the ID of the last one; a change fences every writer
	RebuiltAtKey = "troupe.rebuilt.sequence" // of the snapshot that has published it
	// LettersKey has the Draft of the dead-letter table, or null, from the switch of the table until that one has it.
	LettersKey = "troupe.rebuilt.dead-letters"
)

// Rebuild is the state of a rebuild. Any value that a writer has saved is consistent, so it needs no atomic update.
type Rebuild struct {
	ID      int64  `json:"id"`
	TopicID string `json:"topic-id"`
	Began   int64  `json:"began"`  // Unix milliseconds
	Writer  string `json:"writer"` // random; it tells a writer that another has taken over
	// Rows and Letters are nil before the first record and the first dead letter.
	Rows    *Draft          `json:"rows,omitempty"`
	Letters *Draft          `json:"dead-letters,omitempty"`
	Starts  map[int32]int64 `json:"starts,omitempty"` // the first offsets of Rows
	// Diverged says that the log has another record at an offset than the old table.
	Diverged bool `json:"diverged,omitempty"`
}

// RebuildOf returns the rebuild in progress, which is zero if there is none or it cannot continue.
func RebuildOf(m *format.Metadata) (r Rebuild) {
	err := json.Unmarshal([]byte(m.Properties[RebuildKey]), &r)
	if err != nil || r.ID <= RebuiltBy(m) || r.Rows != nil && !r.Rows.Fits(m) {
		return Rebuild{}
	}
	return r
}

// RebuiltBy returns the ID of the last rebuild of a table, or 0.
func RebuiltBy(m *format.Metadata) int64 {
	id, _ := strconv.ParseInt(m.Properties[RebuiltKey], 10, 64) // 0 without the property
	return id
}

// LastCheckpoint returns the checkpoint of the last commit whatever has happened since, or zero if that is invalid.
func LastCheckpoint(m *format.Metadata) (c Checkpoint) {
	_ = json.Unmarshal([]byte(m.Properties[CheckpointKey]), &c)
	return c
}

// CheckRebuilt returns ErrPositionLost for a table that was rolled back to the rows before its rebuild. Its schema and
// properties are not theirs.
func (c Checkpoint) CheckRebuilt(m *format.Metadata) error {
	if at, _ := strconv.ParseInt(m.Properties[RebuiltAtKey], 10, 64); c.Sequence < at {
		return ErrPositionLost
	}
	return nil
}

// Copy returns the state of the new content as a copy. It is not nil.
func (r Rebuild) Copy() *Copy {
	if r.Rows == nil {
		return &Copy{}
	}
	return LastCheckpoint(r.Rows.Metadata).Copy.Clone()
}

// Request is Copy.Request for a rebuild in upsert mode, which also wants one refresh that begins after it.
func (r Rebuild) Request() int64 {
	c := r.Copy()
	if r.isRefreshed(c) {
		return c.Request()
	}
	return max(c.Request(), r.Began+1)
}

func (r Rebuild) isRefreshed(c *Copy) bool {
	for _, s := range c.Sources {
		if s.Swept > r.Began {
			return true
		}
	}
	return false
}

// RefreshPatience is how long a rebuild waits for the first sign of a connector that takes requests, in milliseconds.
// Debezium itself gives none.
const RefreshPatience = 90_000

// AwaitsRefresh reports whether a rebuild in upsert mode must wait for its refresh. old may be nil.
func (r Rebuild) AwaitsRefresh(old *Copy, now int64) bool {
	c, old := r.Copy(), old.Clone()
	marked := len(c.Sources)+len(old.Sources) > 0
	return (c.Database || old.Database) && !r.isRefreshed(c) && (marked || now < r.Began+RefreshPatience)
}

// Restores reports whether refreshes have given the new content all rows of the old table's sources. old may be nil.
func (r Rebuild) Restores(old *Copy) bool {
	c := r.Copy()
	for id := range old.Clone().Sources {
		if c.Sources[id].Swept <= r.Began {
			return false
		}
	}
	return r.isRefreshed(c) && !c.Incomplete() && !old.Clone().KeepsDeleted()
}
