package raft

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
)

// Contents says which files the directory of a member has, intact or not.
type Contents struct {
	Snapshot, Entries, QuorumState bool
}

// List looks at the directory of a member, which need not exist. Blocks.
func List(files env.FS, dir string) (c Contents, err error) {
	entries, err := files.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	for _, e := range entries {
		c.Snapshot = c.Snapshot || strings.HasSuffix(e.Name, snapshotSuffix)
		c.Entries = c.Entries || strings.HasSuffix(e.Name, ".log") && e.Size > 0
		c.QuorumState = c.QuorumState || e.Name == quorumStateName
	}
	return c, err
}

// Bootstrap creates a group of one voter with an empty state. Blocks.
func Bootstrap(files env.FS, dir string, voter uint64) error {
	if err := Found(files, dir, voter, 1, nil); err != nil {
		return err
	}
	return writeQuorumState(files, dir, quorumState{Term: 1, Member: voter})
}

// SetAside moves the files of a member, except those to keep, into a subdirectory. If they hold no metadata, it deletes
// them. The member's id must never be used again. Blocks.
func SetAside(files env.FS, dir, subdirectory string, keep ...string) error {
	if err := makeDir(files, dir); err != nil {
		return err
	}
	has, err := List(files, dir)
	if err != nil {
		return err
	}
	entries, err := files.ReadDir(dir)
	if err != nil {
		return err
	}
	to := dir
	if has.Snapshot || has.Entries {
		to += "/" + subdirectory
		if err := errors.Join(files.Mkdir(to), files.SyncDir(dir)); err != nil {
			return err
		}
	}
	for _, e := range entries {
		switch name := dir + "/" + e.Name; {
		case e.IsDir || slices.Contains(keep, e.Name):
		case to == dir || e.Size == 0:
			err = errors.Join(err, files.Remove(name))
		default:
			err = errors.Join(err, files.Rename(name, to+"/"+e.Name))
		}
	}
	return errors.Join(err, files.SyncDir(to), files.SyncDir(dir))
}
