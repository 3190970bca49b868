package table

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

const (
	// separateMax is how many data files of a partition get a delete file each in one commit. More share theirs, or the
	// objects of a commit would grow with the table.
	separateMax = 4
	// sharedRowsMax bounds a shared delete file, all of which is written again when one of its data files changes.
	sharedRowsMax = 500_000
)

// deletion is all deleted rows of a data file.
type deletion struct {
	data      format.File
	positions []int64
}

// Delete adds to an edit that exactly the rows at some positions of a data file are deleted. They are distinct, and
// include those of Deleted.
func (t *Table) Delete(e *Edit, data format.File, positions []int64) error {
	if int64(len(positions)) == data.Records {
		e.Removed[data.Path] = true
		e.Added = slices.DeleteFunc(e.Added, func(f *NewFile) bool { return f.Path == data.Path })
		return nil
	}
	if e.deletions == nil {
		e.deletions = map[string]deletion{}
	}
	slices.Sort(positions)
	e.deletions[data.Path] = deletion{data, positions}
	return nil
}

// withDeleteFiles returns an edit that also adds the delete files of e, and removes those that are then outdated.
func (t *Table) withDeleteFiles(ctx context.Context, e Edit) (*Edit, error) {
	e.Added, e.Removed = slices.Clone(e.Added), t.outdated(&e)
	partitions := map[string][]deletion{}
	add := func(d deletion) {
		if key := d.data.PartitionKey(); !e.Removed[d.data.Path] {
			partitions[key] = append(partitions[key], d)
		}
	}
	for _, d := range e.deletions {
		add(d)
	}
	for _, data := range t.Data { // those that lose a shared delete file
		files := t.deletes.byTarget[data.Path]
		if _, changed := e.deletions[data.Path]; changed || e.Removed[data.Path] ||
			!slices.ContainsFunc(files, func(f format.File) bool { return e.Removed[f.Path] }) {
			continue
		}
		positions, err := t.Deleted(ctx, data)
		if err != nil {
			return nil, err
		}
		add(deletion{data, positions})
		for _, f := range files {
			e.Removed[f.Path] = e.Removed[f.Path] || f.Target != ""
		}
	}
	for _, all := range partitions {
		for _, group := range groupDeletions(all) {
			f, err := t.encodeDeletes(group)
			if err != nil {
				return nil, err
			}
			e.Added = append(e.Added, f)
		}
	}
	return &e, nil
}

// outdated returns the files that an edit removes, and the delete files of data files that it changes or that are gone.
func (t *Table) outdated(e *Edit) map[string]bool {
	removed, unchanged := map[string]bool{}, map[string]bool{"": true}
	maps.Copy(removed, e.Removed)
	for _, f := range t.Data {
		_, changed := e.deletions[f.Path]
		unchanged[f.Path] = !changed && !removed[f.Path]
	}
	for target, files := range t.deletes.byTarget {
		for _, f := range files {
			if !unchanged[target] {
				removed[f.Path] = true
			}
		}
	}
	return removed
}

// groupDeletions divides those of one partition into files, in the order that Iceberg requires.
func groupDeletions(all []deletion) (groups [][]deletion) {
	slices.SortFunc(all, func(a, b deletion) int { return cmp.Compare(a.data.Path, b.data.Path) })
	rows := 0
	for i, d := range all {
		if i == 0 || len(all) <= separateMax || rows+len(d.positions) > sharedRowsMax {
			groups, rows = append(groups, nil), 0
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], d)
		rows += len(d.positions)
	}
	return groups
}

var deleteSchema = columns.FileSchema([]format.Field{
	{ID: format.DeletePathID, Name: "file_path", Required: true, Type: format.Type{Kind: format.String}},
	{ID: format.DeletePositionID, Name: "pos", Required: true, Type: format.Type{Kind: format.Long}},
})

func (t *Table) encodeDeletes(group []deletion) (*NewFile, error) {
	like := group[0].data
	like.Content = format.PositionDeletes
	out, err := NewOutput(deleteSchema, like)
	if err != nil {
		return nil, err
	}
	since, shares := t.now(), map[string]int64{}
	for _, d := range group {
		if t.deletes.count(d.data) > 0 {
			since = min(since, t.deletedSince(d.data))
		}
		shares[d.data.Path] = int64(len(d.positions))
		row := &connect.Struct{Values: []any{d.data.Path, nil}}
		for _, position := range d.positions {
			row.Values[1] = position
			if err := out.Write(row); err != nil {
				return nil, err
			}
		}
	}
	f, err := out.finish(t, t, since)
	switch {
	case err != nil:
	case len(group) == 1:
		f.Metrics["referenced_data_file"] = like.Path
	case t.deletes.shares != nil:
		t.deletes.shares[f.Path] = shares // so that it need not be read
	}
	return f, err
}
