package table

import (
	"context"
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
)

// ErrEqualityDeletes means that it is unknown which rows are deleted.
var ErrEqualityDeletes = errors.New("another engine has added equality deletes: have it rewrite the table's data files")

// deletes are the delete files of a snapshot. The writer keeps the deleted rows of a data file in one delete file, and
// replaces that to delete more. It may share it among data files: see withDeleteFiles.
type deletes struct {
	byTarget  map[string][]format.File // by data file; those of other engines for several are under the empty string
	equality  []format.File
	shares    map[string]map[string]int64   // the rows of the writer's shared delete files, by delete and data file
	positions map[string]map[string][]int64 // that have been read, likewise
}

func isShared(f format.File) bool {
	return f.Content == format.PositionDeletes && f.Target == "" && rules.IsOwn(f.Path)
}

// readShares returns deletes.shares for the files of a snapshot.
func (t *Table) readShares(ctx context.Context, entries map[string][]format.File,
) (map[string]map[string]int64, error) {
	shares := map[string]map[string]int64{}
	for _, files := range entries {
		for _, f := range files {
			if known := t.deletes.shares[f.Path]; known != nil {
				shares[f.Path] = known
			} else if isShared(f) {
				positions, err := t.readDeletes(ctx, f)
				if err != nil {
					return nil, err
				}
				shares[f.Path] = map[string]int64{}
				for target := range positions {
					shares[f.Path][target] = int64(len(positions[target]))
				}
			}
		}
	}
	return shares, nil
}

func (d *deletes) reset(files []format.File, shares map[string]map[string]int64) {
	read := d.positions
	*d = deletes{byTarget: map[string][]format.File{}, shares: shares, positions: map[string]map[string][]int64{}}
	for _, f := range files {
		switch {
		case f.Content == format.EqualityDeletes:
			d.equality = append(d.equality, f)
		case isShared(f):
			for target := range shares[f.Path] {
				d.byTarget[target] = append(d.byTarget[target], f)
			}
		default:
			d.byTarget[f.Target] = append(d.byTarget[f.Target], f)
		}
		if read[f.Path] != nil {
			d.positions[f.Path] = read[f.Path]
		}
	}
}

func (d *deletes) count(data format.File) (rows int64) {
	for _, f := range d.byTarget[data.Path] {
		if f.Target == "" {
			rows += d.shares[f.Path][data.Path]
		} else {
			rows += f.Records
		}
	}
	return min(rows, data.Records)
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
