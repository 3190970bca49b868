package table

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/invariant"
)

// Compact rewrites small files, and files with many deleted rows, in one bounded commit. idle says that the table gets
// no records.
func (t *Table) Compact(ctx context.Context, idle bool) error {
	byPath := map[string]format.File{}
	var candidates []rules.Candidate
	for _, f := range t.Data {
		// The files of other engines have the size and the order that their operator wants.
		if deleted := t.deletes.count(f); f.Format == parquetFormat && (deleted > 0 || rules.IsOwn(f.Path)) {
			byPath[f.Path] = f
			candidates = append(candidates, rules.Candidate{
				Path: f.Path, Partition: f.PartitionKey(), Size: f.Size, Records: f.Records, Deleted: deleted,
				Sequence: f.Sequence,
			})
		}
	}
	edit, deleted := &Edit{Rewrite: true, Removed: map[string]bool{}}, map[string][]int64{}
	for _, group := range rules.PlanCompaction(candidates, t.config.Target, t.LastSequence, idle) {
		var inputs []format.File
		for _, c := range group {
			inputs, edit.Removed[c.Path] = append(inputs, byPath[c.Path]), true
		}
		f, err := t.rewrite(ctx, inputs, deleted)
		if err != nil {
			return err
		} else if f.Records > 0 {
			edit.Added = append(edit.Added, f)
		}
	}
	if len(edit.Removed) == 0 {
		return nil
	}
	schemaID := t.SchemaID
	return t.Commit(ctx, NewSnapshotID(), func() (*Edit, error) {
		if same, err := t.unchanged(ctx, deleted); !same || t.SchemaID != schemaID {
			return nil, err // the next compaction starts over
		}
		edit.Checkpoint = t.Checkpoint
		return edit, nil
	})
}

// rewrite copies the live rows of files of one partition, and notes which it has left out.
func (t *Table) rewrite(ctx context.Context, inputs []format.File, deleted map[string][]int64) (*NewFile, error) {
	layout, err := t.Layout()
	if err != nil {
		return nil, err
	}
	out, err := NewOutput(layout.Row, inputs[0])
	if err != nil {
		return nil, err
	}
	for _, f := range inputs {
		deleted[f.Path], err = t.Deleted(ctx, f)
		if err != nil {
			return nil, err
		}
		in, err := t.NewInput(ctx, f.Path, layout)
		if err != nil {
			return nil, err
		}
		for position := range f.Records {
			if _, gone := slices.BinarySearch(deleted[f.Path], position); gone {
				continue
			}
			row, err := in.Read(position)
			if err == nil {
				err = out.Write(row)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return out.Finish(t, t)
}

// unchanged reports whether the table still has these data files, with exactly these deleted rows.
func (t *Table) unchanged(ctx context.Context, deleted map[string][]int64) (bool, error) {
	found := 0
	for _, f := range t.Data {
		if before, ok := deleted[f.Path]; ok {
			if now, err := t.Deleted(ctx, f); err != nil || !slices.Equal(now, before) {
				return false, err
			}
			found++
		}
	}
	return found == len(deleted), nil
}

// Expire removes old snapshots of a table that has no other commits, each of which does so.
func (t *Table) Expire(ctx context.Context) error {
	needed := func() bool { return rules.NeedsExpiry(t.Metadata, t.config.Retention, time.Now().UnixMilli()) }
	if !needed() {
		return nil
	}
	return t.Commit(ctx, NewSnapshotID(), func() (*Edit, error) {
		if !needed() {
			return nil, nil
		}
		return &Edit{Checkpoint: t.Checkpoint, Rewrite: true, Summary: map[string]string{rules.ExpiryKey: "true"}}, nil
	})
}

// Floor returns the table's own.
func (t *Table) Floor() rules.Floor { return rules.Floor{UUID: t.UUID, Sequence: t.Checkpoint.Floor} }

// sweepsPerRetention bounds how often the table's directories are listed.
const sweepsPerRetention = 4

// Sweep deletes the files below the table's floor that no snapshot refers to. It does the same for another floor, if
// the table had all the files that it will ever get under that before the last Refresh.
func (t *Table) Sweep(ctx context.Context, other rules.Floor) error {
	now, floors := time.Now().UnixMilli(), t.Checkpoint.Floor+other.Sequence
	if floors == t.sweptAt || now-t.sweptTime < t.config.Retention.Age/sweepsPerRetention ||
		!rules.MayDelete(t.Metadata) {
		return nil
	}
	referenced, err := t.referenced(ctx)
	if err != nil {
		return fmt.Errorf("finding orphans: %w", err)
	}
	for _, directory := range []string{t.directory(dataDirectory), t.directory(metadataDirectory)} {
		names, err := t.config.Files.List(ctx, directory, "")
		if err != nil {
			return err
		}
		orphans := slices.DeleteFunc(names, func(name string) bool {
			return referenced[path.Base(name)] || !rules.BelowFloor(name, t.UUID, t.Checkpoint.Floor) &&
				(other.UUID == "" || !rules.BelowFloor(name, other.UUID, other.Sequence))
		})
		proof := rules.ProveOrphans(t.Metadata, t.entries, other, orphans)
		invariant.Check(proof == nil, "deleting files of the table %s: %v", t.config.Name, proof)
		if err := t.config.Files.Delete(ctx, directory, orphans); err != nil {
			return err
		}
	}
	t.sweptAt, t.sweptTime = floors, now
	return nil
}

// referenced returns the names, without their directories, of the files of all snapshots.
func (t *Table) referenced(ctx context.Context) (map[string]bool, error) {
	names := map[string]bool{}
	read := map[string]bool{} // manifests, by path
	samePath := func(a, b format.Manifest) bool { return a.Path == b.Path }
	for _, s := range t.Snapshots {
		manifests, err := t.readList(ctx, s.ManifestList)
		if err != nil {
			return nil, err
		}
		if s.ManifestList == t.list && !slices.EqualFunc(manifests, t.manifests, samePath) {
			return nil, fmt.Errorf("the manifest list %s was overwritten", t.list)
		}
		manifests = slices.DeleteFunc(manifests, func(m format.Manifest) bool { return read[m.Path] })
		entries, err := t.readFiles(ctx, t.Metadata, manifests)
		if err != nil {
			return nil, err
		}
		names[path.Base(s.ManifestList)] = true
		for manifest, files := range entries {
			read[manifest] = true
			names[path.Base(manifest)] = true
			for _, f := range files {
				names[path.Base(f.Path)] = true
			}
		}
	}
	return names, nil
}
