package testkit

import (
	"io/fs"
	"os"
	"path/filepath"
)

// ReadFiles returns the content of the files below the directories by path. It skips what it cannot read, because a
// running server can create and delete files meanwhile.
func ReadFiles(dirs ...string) map[string]string {
	all := map[string]string{}
	for _, dir := range dirs {
		_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
			if data, err := os.ReadFile(path); err == nil {
				all[path] = string(data)
			}
			return nil
		})
	}
	return all
}
