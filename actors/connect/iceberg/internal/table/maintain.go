package table

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/invariant"
)

// Compact rewrites small files, and files with many deleted rows, in one bounded commit. idle says that the table gets
// no records.
func (t *Table) Compact(ctx context.Context, idle bool) error {
	if err := t.recall(ctx); err != nil {
		return err
	}
	// The files of other engines have the size and the order that their operator wants.
	candidates := t.candidates(func(f format.File) bool { return rules.IsOwn(f.Path) || t.deletes.count(f) > 0 })
	_, err := t.replace(ctx, rules.PlanCompaction(candidates, t.config.Target, t.LastSequence, idle))
	return err
}

func (t *Table) candidates(wanted func(format.File) bool) (all []rules.Candidate) {
	for _, f := range t.Data {
		if f.Format == parquetFormat && wanted(f) {
			all = append(all, rules.Candidate{
				Path: f.Path, Partition: f.PartitionKey(), Size: t.fullness(f.Size, f.Records), Records: f.Records,
				Deleted: t.deletes.count(f), Sequence: f.Sequence,
			})
		}
	}
	return all
}

// fullness is the size of a file, but at least the same share of the target as its rows are of RowsMax.
func (t *Table) fullness(size, rows int64) int64 {
	if t.RowsMax == 0 {
		return size
	}
	return max(size, rows*t.config.Target/t.RowsMax)
}

// replace rewrites each group of files, and reports whether it has committed that.
func (t *Table) replace(ctx context.Context, groups [][]rules.Candidate) (done bool, _ error) {
	if groups == nil {
		return false, nil
	}
	end := t.config.Maintenance.beginRewrite(ctx, t.rewriteMemory(groups))
	if end == nil {
		return false, nil
	}
	defer end()
	byPath := map[string]format.File{}
	for _, f := range t.Data {
		byPath[f.Path] = f
	}
	edit, deleted := &Edit{Rewrite: true, Removed: map[string]bool{}}, map[string][]int64{}
	for _, group := range groups {
		var inputs []format.File
		for _, c := range group {
			inputs, edit.Removed[c.Path] = append(inputs, byPath[c.Path]), true
		}
		files, err := t.rewrite(ctx, inputs, deleted)
		if err != nil {
			return false, err
		}
		edit.Added = append(edit.Added, files...)
	}
	schemaID, id := t.SchemaID, NewSnapshotID()
	err := t.Commit(ctx, id, func() (*Edit, error) {
		if same, err := t.unchanged(ctx, deleted); !same || t.SchemaID != schemaID {
			return nil, err // the next compaction starts over
		}
		edit.Checkpoint = t.Checkpoint
		return edit, nil
	})
	return t.Snapshot(id) != nil, err
}

// rewriteMemory estimates the bytes that replace takes: an output and its copy, an input, and the pages of both.
func (t *Table) rewriteMemory(groups [][]rules.Candidate) int64 {
	var size int64
	for _, c := range slices.Concat(groups...) {
		size += c.Size
	}
	return 1<<20 + 2*min(size, t.config.Target) + min(8*size, 2*inputBufferMax)
}

// rewrite copies the live rows of files of one partition, and notes which it has left out. A file that is far above the
// target becomes several, each of which is stored before the next begins.
func (t *Table) rewrite(ctx context.Context, inputs []format.File, deleted map[string][]int64,
) (files []*NewFile, _ error) {
	layout, err := t.Layout()
	if err != nil {
		return nil, err
	}
	var out *Output
	finish := func() error {
		f, err := out.Finish(t, t)
		if err != nil {
			return err
		}
		out, files = nil, append(files, f)
		return t.Upload(ctx, files)
	}
	split := t.fullness(inputs[0].Size, inputs[0].Records) > t.config.Target/4*5
	write := func(row *connect.Struct) (err error) {
		if out == nil {
			if out, err = NewOutput(layout.Row, inputs[0]); err != nil {
				return err
			}
		}
		if err := out.Write(row); err != nil {
			return err
		} else if split && t.fullness(out.Size(), out.file.Records) >= t.config.Target {
			return finish()
		}
		return nil
	}
	for _, f := range inputs {
		deleted[f.Path], err = t.Deleted(ctx, f)
		if err != nil {
			return nil, err
		} else if err := t.eachRow(ctx, f, layout, deleted[f.Path], write); err != nil {
			return nil, err
		}
	}
	if out != nil {
		err = finish()
	}
	return files, err
}

// eachRow visits the rows of a file, apart from those at some sorted positions.
func (t *Table) eachRow(ctx context.Context, f format.File, l *Layout, skipped []int64,
	visit func(*connect.Struct) error,
) error {
	in, err := t.NewInput(ctx, f.Path, l)
	if err != nil {
		return err
	}
	for position := range f.Records {
		if _, gone := slices.BinarySearch(skipped, position); gone {
			continue
		}
		row, err := in.Read(position)
		if err != nil {
			return err
		} else if err := visit(row); err != nil {
			return err
		}
	}
	return nil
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
	return t.commitEmpty(ctx, map[string]string{rules.ExpiryKey: "true"}, func(now int64) bool {
		return rules.NeedsIdleExpiry(t.Metadata, t.Checkpoint.Floor, t.config.Retention, now)
	})
}

// commitEmpty adds a snapshot with the same files, if the latest version needs one.
func (t *Table) commitEmpty(ctx context.Context, summary map[string]string, needs func(now int64) bool) error {
	if err := t.recall(ctx); err != nil {
		return err
	}
	needed := func() bool { return needs(t.now()) }
	if !needed() {
		return nil
	}
	return t.Commit(ctx, NewSnapshotID(), func() (*Edit, error) {
		if !needed() {
			return nil, nil
		}
		return &Edit{Checkpoint: t.Checkpoint, Rewrite: true, Summary: summary}, nil
	})
}

// Floor returns the table's own.
func (t *Table) Floor() rules.Floor { return rules.Floor{UUID: t.UUID, Sequence: t.Checkpoint.Floor} }

// sweepState changes whenever files may have become orphans.
type sweepState struct {
	floors int64
	kept   int // snapshots below the floor
}

// Sweep deletes the files below the table's floor that no snapshot refers to. It does the same for another floor, if
// the table had all the files that it will ever get under that before the last Refresh.
func (t *Table) Sweep(ctx context.Context, other rules.Floor) error {
	if err := t.recall(ctx); err != nil {
		return err
	}
	now, state := t.now(), sweepState{floors: t.Checkpoint.Floor + other.Sequence}
	for _, s := range t.Snapshots {
		if s.Sequence < t.Checkpoint.Floor {
			state.kept++
		}
	}
	if state == t.sweptAt || now-t.sweptTime < t.config.Retention.Idle() || !rules.MayDelete(t.Metadata) {
		return nil
	}
	end := t.config.Maintenance.beginSweep(len(t.Snapshots))
	if end == nil {
		t.sweepPutOff = cmp.Or(t.sweepPutOff, now)
		return nil
	}
	defer end()
	t.sweepPutOff = 0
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
	t.sweptAt, t.sweptTime = state, now
	return nil
}

// referenced returns the names, without their directories, of the files of all snapshots.
func (t *Table) referenced(ctx context.Context) (map[string]bool, error) {
	names := map[string]bool{}
	read := map[string]bool{} // manifests, by path
	for snapshots := range slices.Chunk(t.Snapshots, requestsMax) {
		lists, err := t.readLists(ctx, snapshots)
		if err != nil {
			return nil, err
		}
		var manifests []format.Manifest
		for i, list := range lists {
			names[path.Base(snapshots[i].ManifestList)] = true
			for _, m := range list {
				if !read[m.Path] {
					manifests, read[m.Path] = append(manifests, m), true
				}
			}
		}
		entries, err := t.readFiles(ctx, t.Metadata, manifests)
		if err != nil {
			return nil, err
		}
		for manifest, files := range entries {
			names[path.Base(manifest)] = true
			for _, f := range files {
				names[path.Base(f.Path)] = true
			}
		}
	}
	return names, nil
}

// readLists returns the manifests of each snapshot.
func (t *Table) readLists(ctx context.Context, snapshots []format.Snapshot) ([][]format.Manifest, error) {
	lists := make([][]format.Manifest, len(snapshots))
	samePath := func(a, b format.Manifest) bool { return a.Path == b.Path }
	var group errgroup.Group
	for i, s := range snapshots {
		group.Go(func() (err error) {
			lists[i], err = t.readList(ctx, s.ManifestList)
			if err == nil && s.ManifestList == t.list && !slices.EqualFunc(lists[i], t.manifests, samePath) {
				err = fmt.Errorf("the manifest list %s was overwritten", t.list)
			}
			return err
		})
	}
	return lists, group.Wait()
}
