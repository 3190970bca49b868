package osenv

import (
	"os"
	"path/filepath"
)

// RepairFailedWrites implements env.FS.
func (r *rooted) RepairFailedWrites(name string, from int64) (int64, error) {
	open := func(flag int) (*os.File, error) { return r.root.OpenFile(filepath.FromSlash(name), flag, 0) }
	return repairFailedWrites(open, from)
}

// RepairFailedWrites is env.FS.RepairFailedWrites for a whole file outside the node's directories.
func RepairFailedWrites(path string) (int64, error) {
	open := func(flag int) (*os.File, error) { return os.OpenFile(path, flag, 0) }
	return repairFailedWrites(open, 0)
}
