package rules

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// The Prove functions check a commit or a deletion again, from its result, and their callers assert that they succeed.
// They get only the version that the deciding code has seen, so no other writer or engine can make them fail.

// ProveChange fails unless a change continues the main branch of m, whose checkpoint is before, takes back neither an
// offset nor the floor, and expires only snapshots that may go.
func ProveChange(m *format.Metadata, before Checkpoint, change format.Change) error {
	if m.Forgotten != nil {
		return errNoHistory
	}
	if change.Schema != nil &&
		slices.ContainsFunc(m.Schemas, func(s format.Schema) bool { return s.ID == change.Schema.ID }) {
		return fmt.Errorf("schema ID %d is in use", change.Schema.ID)
	}
	s, text := change.Snapshot, change.Properties[CheckpointKey]
	if s == nil {
		if text != "" || len(change.Expired) > 0 {
			return errors.New("a checkpoint or an expiry needs a snapshot")
		}
		return nil
	}
	var after Checkpoint
	err := json.Unmarshal([]byte(text), &after)
	switch parent := cmp.Or(s.Parent, new(int64(-1))); {
	case *parent != m.SnapshotID || s.Sequence != m.LastSequence+1:
		return fmt.Errorf("the snapshot does not follow snapshot %d", m.SnapshotID)
	case err != nil, after.Snapshot != s.ID, after.Sequence != s.Sequence,
		s.Summary[CheckpointKey] != text && s.Summary[CheckpointKey] != InManifestList:
		return errors.New("the checkpoint is not that of the snapshot")
	case after.Floor < before.Floor:
		return fmt.Errorf("the floor falls from %d to %d", before.Floor, after.Floor)
	}
	for partition, was := range before.Offsets {
		if now := after.Offsets[partition]; now.Next < was.Next {
			return fmt.Errorf("partition %d goes back from offset %d to %d", partition, was.Next, now.Next)
		}
	}
	return proveExpired(m, change.Expired, after.Floor)
}

func proveExpired(m *format.Metadata, expired []int64, floor int64) error {
	if len(expired) == 0 {
		return nil
	}
	if !MayDelete(m) {
		return errGCDisabled
	}
	mayGo := map[int64]bool{}
	for _, s := range m.Snapshots {
		if s.Sequence < floor {
			mayGo[s.ID] = true
		}
	}
	for _, ref := range m.Refs {
		delete(mayGo, ref.SnapshotID)
	}
	for _, id := range expired {
		if !mayGo[id] {
			return fmt.Errorf("snapshot %d has a reference, or is not below the floor %d", id, floor)
		}
	}
	return nil
}

var (
	errGCDisabled = errors.New("the table has gc.enabled=false")
	errNoHistory  = errors.New("the metadata lacks its earlier snapshots")
)

// Floor is a promise of the table with a UUID: see BelowFloor.
type Floor struct {
	UUID     string
	Sequence int64
}

// ProveOrphans fails if a commit can still add one of some files, if one is the manifest list of a snapshot, or if the
// current snapshot has one. current has the files of that snapshot by the path of their manifest. other may be zero.
func ProveOrphans(m *format.Metadata, current map[string][]format.File, other Floor, files []string) error {
	if len(files) == 0 {
		return nil
	}
	if !MayDelete(m) {
		return errGCDisabled
	} else if m.Forgotten != nil {
		return errNoHistory
	}
	var committed Checkpoint
	if err := json.Unmarshal([]byte(m.Properties[CheckpointKey]), &committed); err != nil {
		return err
	}
	doomed := make(map[string]bool, len(files))
	for _, file := range files {
		belowOther := other.UUID != "" && BelowFloor(file, other.UUID, other.Sequence)
		if !belowOther && committed.CheckFloor(m, file) == nil {
			return fmt.Errorf("a commit can still add %s", file)
		}
		doomed[path.Base(file)] = true
	}
	for _, s := range m.Snapshots {
		if doomed[path.Base(s.ManifestList)] {
			return fmt.Errorf("snapshot %d needs %s", s.ID, s.ManifestList)
		}
	}
	for manifest, listed := range current {
		if doomed[path.Base(manifest)] ||
			slices.ContainsFunc(listed, func(f format.File) bool { return doomed[path.Base(f.Path)] }) {
			return fmt.Errorf("the current snapshot needs %s and its files", manifest)
		}
	}
	return nil
}
