package scenarios

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/partition/storage"
)

// diskFiles is a copy of files, by their paths from the root of a disk.
type diskFiles map[string][]byte

func anyFile(name string) string { return name }

func wholeDisk(string) string { return "." }

func logDirectory(name string) string { return strings.Split(name, "/")[0] }

func isMetadata(name string) bool { return strings.Contains(name, "__cluster_metadata") }

func segmentFile(name string) string {
	parts := strings.Split(name, "/")
	if _, isLog := storage.ParseDirName(parts[1]); isLog && path.Ext(name) == ".log" {
		return name
	}
	return ""
}

func (o *operator) must(err error) {
	if err != nil {
		o.fail("the scenario failed: %v", err)
	}
}

// files copies the files of a node for which target is not empty.
func (o *operator) files(n *node, target func(string) string) diskFiles {
	disk, out := n.host.Disk.Inspect("."), diskFiles{}
	for dirs := []string{"."}; len(dirs) > 0; dirs = dirs[1:] {
		entries, err := disk.ReadDir(dirs[0])
		o.must(err)
		for _, e := range entries {
			if name := path.Join(dirs[0], e.Name); e.IsDir {
				dirs = append(dirs, name)
			} else if target(name) != "" {
				out[name], err = storage.ReadFile(disk, name)
				o.must(err)
			}
		}
	}
	return out
}

// restore durably replaces a file or directory by what from has under that path, which may be nothing.
func (o *operator) restore(n *node, root string, from diskFiles) {
	disk := n.host.Disk
	if root == "." {
		disk.Replace()
	} else {
		o.must(disk.Inspect(".").RemoveAll(root))
	}
	for _, name := range slices.Sorted(maps.Keys(from)) {
		if strings.HasSuffix(name, "/") {
			disk.Inspect(name) // creates the directory
		} else if root == "." || strings.HasPrefix(name+"/", root+"/") {
			o.must(storage.ReplaceFile(disk.Inspect(path.Dir(name)), ".", path.Base(name), from[name]))
		}
	}
	o.must(disk.Inspect(".").SyncAll())
}

// forgetMissingDirectory removes the directory that a refusal names from every directories-checkpoint.
func (o *operator) forgetMissingDirectory(n *node, refusal error) {
	for dir := range strings.SplitSeq(o.plan.LogDirs, ",") {
		files := n.host.Disk.Inspect(dir)
		all, err := storage.ReadSiblings(files)
		o.must(err)
		if len(all) > 0 {
			named := func(s storage.Sibling) bool { return strings.Contains(refusal.Error(), "="+s.ID+")") }
			o.must(storage.WriteSiblings(files, slices.DeleteFunc(all, named)))
		}
	}
}

func (o *operator) withTopicNames(name string) string {
	for _, t := range o.topics {
		name = strings.Replace(name, storage.DirName(t.key), t.name, 1)
	}
	return name
}

func (o *operator) restoreInEachDirectory(n *node, file string, from diskFiles) {
	for dir := range strings.SplitSeq(o.plan.LogDirs, ",") {
		o.restore(n, path.Join(dir[1:], file), from)
	}
}
