package rules

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// Draft is new content for a table, which readers do not see until one commit publishes it. It is a table of its own
// with the UUID and the directory of its base, and it never deletes a file.
//
// Invariant: the names of its files have the sequence number that the base had when the draft began. No writer deletes
// them while the base's floor is at most that number, and afterwards they are orphans like any other.
type Draft struct {
	Metadata *format.Metadata `json:"metadata"`
	// These were the base's when the draft began. The draft's own columns and specs follow them.
	Sequence     int64 `json:"sequence"`
	LastColumnID int   `json:"last-column-id"`
	LastSpecID   int   `json:"last-spec-id"`
}

// ownPrefix begins the table properties that describe the content, and that a draft therefore replaces.
const ownPrefix = "troupe."

func lastSpecID(m *format.Metadata) (id int) {
	for _, s := range m.Specs {
		id = max(id, s.ID)
	}
	return id
}

// NewDraft returns an empty, unpartitioned draft with some columns of its base.
func NewDraft(base *format.Metadata, kept []format.Field, properties map[string]string) *Draft {
	schema := format.Schema{Type: format.Struct, Fields: kept}
	m := format.NewMetadata(base.UUID, base.Location, schema, maps.Clone(properties), base.Updated)
	m.Properties["gc.enabled"] = "false"
	m.LastColumnID, m.LastPartitionID, m.Specs = base.LastColumnID, base.LastPartitionID, base.Specs
	spec, _ := m.SpecFor(nil) // only a term can fail
	d := Draft{Metadata: m, Sequence: base.LastSequence, LastColumnID: base.LastColumnID, LastSpecID: lastSpecID(base)}
	return d.After(format.Change{Spec: &spec}, base.Updated)
}

// After returns the draft after a commit. It has no history, so that it stays small.
func (d Draft) After(c format.Change, now int64) *Draft {
	m := d.Metadata.Apply(c, "", now)
	m.Schemas, m.SnapshotLog, m.MetadataLog = []format.Schema{*m.Schema()}, nil, nil
	if s := m.Current(); s != nil {
		m.Snapshots = []format.Snapshot{*s}
	}
	d.Metadata = m
	return &d
}

// Table returns the metadata for the draft's writer.
func (d *Draft) Table() *format.Metadata {
	m := *d.Metadata
	m.NameSequence = &d.Sequence
	return &m
}

// Fits reports whether the draft can still be published in a version of its base.
func (d *Draft) Fits(base *format.Metadata) bool {
	m := d.Metadata
	return m != nil && m.Schema() != nil && m.Spec() != nil && m.UUID == base.UUID && m.Location == base.Location &&
		LastCheckpoint(base).Floor <= d.Sequence && d.Sequence <= base.LastSequence &&
		base.LastColumnID == d.LastColumnID && lastSpecID(base) == d.LastSpecID
}

// Replacement returns the change that gives the base the draft's schema, specs and properties. It lacks the snapshot.
func (d *Draft) Replacement(base *format.Metadata) format.Change {
	m := d.Metadata
	schema := *m.Schema()
	schema.ID = base.NextSchemaID()
	if i := format.EqualSchema(base.Schemas, schema); i >= 0 {
		schema.ID = base.Schemas[i].ID
	}
	c := format.Change{Schema: &schema, Spec: m.Spec(), Properties: maps.Clone(m.Properties)}
	c.Specs = slices.DeleteFunc(slices.Clone(m.Specs), func(s format.Spec) bool { return s.ID <= d.LastSpecID })
	maps.DeleteFunc(c.Properties, func(key, _ string) bool { return !strings.HasPrefix(key, ownPrefix) })
	c.Properties[RebuiltAtKey] = strconv.FormatInt(base.LastSequence+1, 10)
	for _, key := range slices.Sorted(maps.Keys(base.Properties)) {
		if _, kept := c.Properties[key]; !kept && strings.HasPrefix(key, ownPrefix) {
			c.Removed = append(c.Removed, key)
		}
	}
	return c
}

// Published returns the checkpoint of a draft for the snapshot that publishes it. Its dead letters are delivered.
func (c Checkpoint) Published(base *format.Metadata, s *format.Snapshot) Checkpoint {
	before := LastCheckpoint(base)
	c.Sequence, c.Snapshot, c.Floor = s.Sequence, s.ID, before.Floor
	if c.DeadLetters != nil || before.DeadLetters != nil {
		c.DeadLetters = &DeadLetters{} // none is pending, but writers must open that table to maintain it
	}
	if c.Copy != nil {
		c.Copy = c.Copy.Clone()
		for id, source := range c.Copy.Sources {
			source.Before = 0 // it was a sequence number of the draft
			c.Copy.Sources[id] = source
		}
	}
	return c
}

// ProveReplacement fails unless a change continues the main branch of base with the content of a later rebuild, whose
// files cannot have been deleted, and removes no snapshot.
func ProveReplacement(base *format.Metadata, d *Draft, c format.Change) error {
	after := base.Apply(c, "", 0)
	switch was, now := LastCheckpoint(base), LastCheckpoint(after); {
	case base.Forgotten != nil:
		return errNoHistory
	case !d.Fits(base):
		return errors.New("the draft is not of this version of the table")
	case RebuiltBy(after) <= RebuiltBy(base):
		return errors.New("the table has this rebuild or a later one")
	case after.LastSequence != base.LastSequence+1 || now.Snapshot != after.SnapshotID || len(c.Expired) > 0:
		return errors.New("the checkpoint is not that of the next snapshot")
	case now.Floor != was.Floor:
		return errors.New("the floor moves")
	}
	return nil
}

// ProveNote fails if a change does more than to set properties other than the checkpoint.
func ProveNote(c format.Change) error {
	if c.Schema != nil || c.Spec != nil || c.Snapshot != nil || c.Expired != nil || c.Properties[CheckpointKey] != "" {
		return errors.New("the change affects the table's content")
	}
	return nil
}
