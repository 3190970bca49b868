package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// newerSuffix makes of the directory name of a log the name of an empty file beside it. That says: if another log directory has this partition, too, it is from
// before the replica left the node and came back. There it could not be seen or deleted then.
const newerSuffix = ".newer"

// MarkNewer says so, durably, of logs that are about to be created. Blocks.
func MarkNewer(fsys env.FS, logs []protocol.TopicPartition) error {
	for _, tp := range logs {
		f, err := fsys.Create(DirName(tp) + newerSuffix)
		if err == nil {
			err = f.Close()
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("marking %q: %w", DirName(tp), err)
		}
	}
	return fsys.SyncDir(".")
}

// ParseNewer is the directory name of the log that a file of MarkNewer is about.
func ParseNewer(name string) (dir string, ok bool) {
	dir, marks := strings.CutSuffix(name, newerSuffix)
	_, ours := ParseDirName(dir)
	return dir, marks && ours
}
