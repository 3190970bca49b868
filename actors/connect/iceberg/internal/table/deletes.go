package table

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/columns"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// ErrEqualityDeletes means that it is unknown which rows are deleted.
var ErrEqualityDeletes = errors.New("another engine has added equality deletes: have it rewrite the table's data files")

// deletes are the delete files of a snapshot. The writer keeps one for each data file, and replaces it to delete more
// rows. Other engines may write one for several data files.
type deletes struct {
	byTarget  map[string][]format.File // by Target, which may be empty
	equality  []format.File
	positions map[string]map[string][]int64 // that have been read, by delete file and data file
}

func (d *deletes) reset(files []format.File) {
	read := d.positions
	*d = deletes{byTarget: map[string][]format.File{}, positions: map[string]map[string][]int64{}}
	for _, f := range files {
		if f.Content == format.EqualityDeletes {
			d.equality = append(d.equality, f)
			continue
		}
		d.byTarget[f.Target] = append(d.byTarget[f.Target], f)
		if read[f.Path] != nil {
			d.positions[f.Path] = read[f.Path]
		}
	}
}

func (d *deletes) count(data format.File) (rows int64) {
	for _, f := range d.byTarget[data.Path] {
		rows += f.Records
	}
	return min(rows, data.Records)
}

// with returns removed and the delete files whose data file is removed or already gone.
func (d *deletes) with(removed map[string]bool, data []format.File) map[string]bool {
	all, live := map[string]bool{}, map[string]bool{"": true}
	maps.Copy(all, removed)
	for _, f := range data {
		live[f.Path] = !removed[f.Path]
	}
	for target, files := range d.byTarget {
		for _, f := range files {
			if !live[target] {
				all[f.Path] = true
			}
		}
	}
	return all
}

// of returns the position delete files that may apply to a data file.
func (d *deletes) of(data format.File) ([]format.File, error) {
	if slices.ContainsFunc(d.equality, func(f format.File) bool { return f.Sequence > data.Sequence }) {
		return nil, ErrEqualityDeletes
	}
	return slices.DeleteFunc(slices.Concat(d.byTarget[data.Path], d.byTarget[""]), func(f format.File) bool {
		return f.Sequence < data.Sequence || f.Target == "" && f.PartitionKey() != data.PartitionKey()
	}), nil
}

// Deleted returns the positions of the deleted rows of a file in Data, in order.
func (t *Table) Deleted(ctx context.Context, data format.File) (positions []int64, _ error) {
	files, err := t.deletes.of(data)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if t.deletes.positions[f.Path] == nil {
			t.deletes.positions[f.Path], err = t.readDeletes(ctx, f)
			if err != nil {
				return nil, err
			}
		}
		positions = append(positions, t.deletes.positions[f.Path][data.Path]...)
	}
	slices.Sort(positions)
	return slices.Compact(positions), nil
}

func (t *Table) readDeletes(ctx context.Context, f format.File) (map[string][]int64, error) {
	var paths []string
	all := map[string][]int64{}
	ids := []int{format.DeletePathID, format.DeletePositionID}
	err := t.ReadColumns(ctx, f, ids, func(_ int, row int64, v any) error {
		switch v := v.(type) {
		case string:
			if row > 0 && paths[row-1] == v {
				v = paths[row-1] // shares the memory
			}
			paths = append(paths, v)
		case int64:
			all[paths[row]] = append(all[paths[row]], v)
		default:
			return errors.New("it is not a position delete file")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

var deleteSchema = columns.FileSchema([]format.Field{
	{ID: format.DeletePathID, Name: "file_path", Required: true, Type: format.Type{Kind: format.String}},
	{ID: format.DeletePositionID, Name: "pos", Required: true, Type: format.Type{Kind: format.Long}},
})

// Delete adds to an edit that exactly the rows at some positions of a data file are deleted. They are distinct, and
// include those of Deleted.
func (t *Table) Delete(e *Edit, data format.File, positions []int64) error {
	if int64(len(positions)) == data.Records {
		e.Removed[data.Path] = true
		e.Added = slices.DeleteFunc(e.Added, func(f *NewFile) bool { return f.Path == data.Path })
		return nil
	}
	for _, f := range t.deletes.byTarget[data.Path] {
		e.Removed[f.Path] = true
	}
	data.Content = format.PositionDeletes
	out, err := NewOutput(deleteSchema, data)
	slices.Sort(positions)
	var path any = data.Path
	for i := 0; i < len(positions) && err == nil; i++ {
		err = out.Write(&connect.Struct{Values: []any{path, positions[i]}})
	}
	if err != nil {
		return err
	}
	f, err := out.Finish(t, t)
	if err == nil {
		f.Metrics["referenced_data_file"] = data.Path
		e.Added = append(e.Added, f)
	}
	return err
}
