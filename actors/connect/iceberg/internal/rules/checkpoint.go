// Package rules decides what may be committed to a topic's table, and what may be removed from it. It is pure.
//
// Every commit is a compare-and-swap on the table's metadata, and carries a Checkpoint. Three invariants follow:
//
//   - The table has exactly the records before the checkpoint's offsets. A batch is admitted only if it begins at them,
//     so a repeated or stale commit is refused.
//   - A dead letter is committed with the offsets that pass it, as a pending file. It is added to the dead-letter table
//     before the next commit replaces the checkpoint, unless that table has it from before a rollback.
//   - No commit adds a file whose name has a sequence number below the checkpoint's floor. Such a file is therefore
//     an orphan for good once no snapshot refers to it, whatever clocks say and however long a writer pauses.
package rules

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// CheckpointKey names the checkpoint in the table's properties, which survive another engine's snapshot expiry, and in
// the snapshot's summary, which follows a rollback.
const CheckpointKey = "troupe.checkpoint"

// InManifestList, in a summary, says that the checkpoint is in the header of the snapshot's manifest list. Otherwise
// the metadata file would repeat all offsets for each snapshot. It is not JSON, so that a writer of an earlier release
// stops instead of using the checkpoint of an earlier snapshot.
const InManifestList = "manifest-list"

// Position is how far the table has a partition.
type Position struct {
	Next int64 `json:"next"`
	// Last identifies the last record before Next, so that a log with other records at the same offsets is noticed.
	Last *Fingerprint `json:"last,omitempty"`
}

// Fingerprint identifies a record.
type Fingerprint struct {
	Offset    int64  `json:"offset"`
	Timestamp int64  `json:"time"`
	CRC       uint32 `json:"crc,omitempty"` // of the value; 0 if a converter has decoded that
}

// Matches reports whether two fingerprints may be of the same record.
func (f Fingerprint) Matches(other Fingerprint) bool {
	if f.CRC == 0 || other.CRC == 0 {
		f.CRC = other.CRC
	}
	return f == other
}

// Checkpoint is the writer's state in a table.
type Checkpoint struct {
	Sequence int64              `json:"sequence"`                  // of the snapshot that has it; 0 in a new table
	Snapshot int64              `json:"snapshot,omitempty,string"` // its ID
	Rows     int64              `json:"rows,omitempty"`            // that are live in it
	Offsets  map[int32]Position `json:"offsets"`                   // a missing partition is at 0
	Floor    int64              `json:"floor"`
	Time     int64              `json:"time,omitempty"`    // of the last commit of offsets, in Unix milliseconds
	Skipped  int64              `json:"skipped,omitempty"` // offsets that were deleted before they were read
	Warnings []string           `json:"warnings,omitempty"`
	// DeadLetters are the latest dead letters.
	DeadLetters *DeadLetters `json:"dead-letters,omitempty"`
	// Delivered has the IDs of the last DeadLetters that a dead-letter table got. Its Offsets are past all its rows.
	Delivered []string `json:"delivered,omitempty"`
	// Copy is nil unless the table may be a copy of a database table. It is never modified.
	Copy *Copy `json:"copy,omitempty"`
}

// DeadLetters are the files of one commit for the dead-letter table.
type DeadLetters struct {
	ID    string           `json:"id"` // random, because a catalog that loses a commit repeats its sequence number
	To    string           `json:"to"` // the UUID of the dead-letter table
	Files []DeadLetterFile `json:"files"`
}

// DeadLetterFile is an unpartitioned data file.
type DeadLetterFile struct {
	Path    string `json:"path"`
	Records int64  `json:"records"`
	Size    int64  `json:"size"`
}

// PendingFor reports whether d has yet to be added to the dead-letter table with a UUID and a checkpoint. That holds
// only if the topic's table still has d after c was read, since c forgets old IDs.
func (d *DeadLetters) PendingFor(uuid string, c Checkpoint) bool {
	return d != nil && d.To == uuid && !slices.Contains(c.Delivered, d.ID) // the files go with a table that is dropped
}

// deliveredMax lets a catalog lose several commits before earlier dead letters look pending again.
const deliveredMax = 16

// Deliver returns the checkpoint of a dead-letter table once it has d, with its own copy of the offsets.
func (c Checkpoint) Deliver(d *DeadLetters) Checkpoint {
	offsets := map[int32]Position{}
	maps.Copy(offsets, c.Offsets)
	c.Offsets, c.Delivered = offsets, append(slices.Clip(c.Delivered), d.ID)
	c.Delivered = c.Delivered[max(0, len(c.Delivered)-deliveredMax):]
	return c
}

// Encode returns the value of CheckpointKey.
func (c Checkpoint) Encode() string {
	b, _ := json.Marshal(c) // its types cannot fail
	return string(b)
}

// ErrPositionLost means that the table's rows are not those of any checkpoint that it has.
var ErrPositionLost = errors.New("the table was replaced, or rolled back to a snapshot whose offsets have expired or " +
	"that is from before a rebuild")

// CheckpointOf returns the checkpoint that describes the main branch. fromList returns CheckpointKey in the header of a
// manifest list, and is called only after a rollback.
func CheckpointOf(m *format.Metadata, fromList func(path string) (string, error)) (latest Checkpoint, err error) {
	if err := json.Unmarshal([]byte(m.Properties[CheckpointKey]), &latest); err != nil {
		return latest, fmt.Errorf("the table property %s is missing or invalid: %w", CheckpointKey, err)
	}
	ancestors := m.Ancestors(m.SnapshotID)
	for _, s := range ancestors {
		if text, ok := s.Summary[CheckpointKey]; ok {
			if text == InManifestList && s.ID == latest.Snapshot {
				return latest, nil
			} else if text == InManifestList {
				if text, err = fromList(s.ManifestList); err != nil {
					return latest, err
				}
			}
			var c Checkpoint
			if err := json.Unmarshal([]byte(text), &c); err != nil {
				return c, fmt.Errorf("snapshot %d has an invalid %s: %w", s.ID, CheckpointKey, err)
			}
			c.Floor, c.DeadLetters, c.Delivered = latest.Floor, latest.DeadLetters, latest.Delivered // never undone
			return c, nil
		}
	}
	if latest.Sequence == 0 {
		return latest, nil
	}
	// Only snapshots of other engines are left, which must descend from that of the latest checkpoint.
	if len(ancestors) == 0 {
		return latest, ErrPositionLost
	}
	oldest := ancestors[len(ancestors)-1]
	switch {
	case oldest.Parent != nil && *oldest.Parent == latest.Snapshot:
		return latest, nil
	case oldest.Parent == nil || oldest.Sequence <= latest.Sequence+1:
		return latest, ErrPositionLost
	}
	// The link between them has expired. Without it, a rollback looks like a DELETE.
	if records, err := strconv.ParseInt(oldest.Summary["total-records"], 10, 64); err == nil && records < latest.Rows {
		latest.Warnings = append(latest.Warnings, fmt.Sprintf("another engine has removed at least %d rows and "+
			"expired the snapshots that say how; if it was a rollback, they are not written again",
			latest.Rows-records))
	}
	return latest, nil
}

// Span is what a batch has of a partition.
type Span struct {
	From int64
	To   Position
}

// Batch is the records of one commit.
type Batch struct {
	Spans       map[int32]Span
	Skipped     int64
	Warnings    []string
	DeadLetters *DeadLetters
	Copy        *Copy // with the Version that it continues; nil leaves the table's as it is
}

// ErrFenced means that a commit can never succeed. Its writer must start again at the table's offsets.
var ErrFenced = errors.New("the commit is stale")

const warningsMax = 10

// Admit returns the checkpoint after a batch, or ErrFenced.
func (c Checkpoint) Admit(b Batch, now int64) (Checkpoint, error) {
	offsets := map[int32]Position{}
	maps.Copy(offsets, c.Offsets)
	for partition, span := range b.Spans {
		if at := c.Offsets[partition].Next; at != span.From {
			return c, fmt.Errorf("%w: it begins partition %d at offset %d, and the table is at %d",
				ErrFenced, partition, span.From, at)
		}
		offsets[partition] = span.To
	}
	if b.Copy != nil {
		if b.Copy.Version != c.Copy.Current() {
			return c, fmt.Errorf("%w: the table's state as a copy has changed", ErrFenced)
		}
		c.Copy = b.Copy.Clone()
		c.Copy.Version++
	}
	c.Offsets, c.Time, c.Skipped = offsets, now, c.Skipped+b.Skipped
	for _, w := range b.Warnings {
		if !slices.Contains(c.Warnings, w) {
			c.Warnings = append(slices.Clip(c.Warnings), w)
		}
	}
	c.Warnings = c.Warnings[max(0, len(c.Warnings)-warningsMax):]
	if b.DeadLetters != nil {
		c.DeadLetters = b.DeadLetters
	}
	return c, nil
}
