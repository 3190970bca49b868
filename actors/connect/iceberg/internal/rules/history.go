package rules

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// ErrLostCommit is an ErrFenced that no engine causes, not even by a rollback.
var ErrLostCommit = fmt.Errorf("%w: the catalog has lost a commit, because it was restored or does not commit "+
	"atomically", ErrFenced)

// CheckHistory returns ErrLostCommit unless commits can lead from one version of a table to a later one. After a lost
// commit, other writers give its sequence number and field IDs another meaning.
func CheckHistory(earlier, later *format.Metadata) error {
	known := make(map[int64]bool, len(earlier.Snapshots))
	for _, s := range earlier.Snapshots {
		known[s.ID] = true
	}
	for _, id := range earlier.Forgotten {
		known[id] = true
	}
	schema, spec := earlier.Schema(), earlier.Spec()
	otherSnapshot := func(s format.Snapshot) bool { return s.Sequence <= earlier.LastSequence && !known[s.ID] }
	otherSchema := func(s format.Schema) bool {
		return s.ID == schema.ID && !slices.EqualFunc(s.Fields, schema.Fields, sameField)
	}
	otherSpec := func(s format.Spec) bool { return s.ID == spec.ID && !slices.Equal(s.Fields, spec.Fields) }
	switch {
	case later.LastSequence < earlier.LastSequence, slices.ContainsFunc(later.Snapshots, otherSnapshot):
		return fmt.Errorf("%w: snapshot %d is gone", ErrLostCommit, earlier.SnapshotID)
	case later.LastColumnID < earlier.LastColumnID, slices.ContainsFunc(later.Schemas, otherSchema),
		later.NextSchemaID() <= schema.ID:
		return fmt.Errorf("%w: schema %d is gone", ErrLostCommit, schema.ID)
	case later.LastPartitionID < earlier.LastPartitionID, slices.ContainsFunc(later.Specs, otherSpec):
		return fmt.Errorf("%w: partition spec %d is gone", ErrLostCommit, spec.ID)
	}
	return nil
}

func sameField(a, b format.Field) bool {
	return a.ID == b.ID && a.Name == b.Name && a.Type.String() == b.Type.String() &&
		slices.EqualFunc(a.Type.Fields, b.Type.Fields, sameField)
}
