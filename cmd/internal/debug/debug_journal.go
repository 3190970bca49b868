package debug

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage"
)

// journals has the flush journal of each log directory that a command has looked at. Until a clean stop, the newest
// records of a partition may be only there. A nil map reads none.
type journals map[string]*storage.JournalContent

// after returns the batches that follow the offset end in a segment, if that is the last one of a partition.
func (j journals) after(segment string, end int64) ([]record.Batch, error) {
	segment, err := filepath.Abs(segment)
	if err != nil {
		return nil, err
	}
	log := filepath.Dir(segment)
	dir := filepath.Dir(log)
	tp, isPartition := storage.ParseDirName(filepath.Base(log))
	if j == nil || !isPartition {
		return nil, nil
	}
	entries, err := os.ReadDir(log)
	later := func(e os.DirEntry) bool { return filepath.Ext(e.Name()) == ".log" && e.Name() > filepath.Base(segment) }
	if err != nil || slices.ContainsFunc(entries, later) {
		return nil, err
	}
	files, err := osenv.New().LookFS(dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = files.Close() }() // it was only read
	if j[dir] == nil {
		j[dir], err = storage.ReadJournal(files, storage.ClosedCleanly(files))
		if err != nil {
			return nil, fmt.Errorf("reading the flush journal in %s: %w", dir, err)
		}
	}
	return j[dir].Continuation(files, tp, end)
}
