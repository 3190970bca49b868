package objectstore

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
)

func (d *directory) list(ctx context.Context, prefix, after string, limit int) ([]env.Object, error) {
	l := listing{prefix: prefix, after: after, limit: limit}
	err := d.in(ctx, "listing", prefix, os.OpenRoot, func(root *os.Root) error {
		dir, _ := path.Split(prefix)
		return l.walk(ctx, root, dir)
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // without a root, nothing was ever written
		return nil, err
	}
	return l.objects, nil
}

// listing is one call of list.
type listing struct {
	prefix, after string
	limit         int
	objects       []env.Object
}

// walk adds the objects below dir, which is empty or ends in a slash. Files that are deleted meanwhile are skipped.
func (l *listing) walk(ctx context.Context, root *os.Root, dir string) error {
	names, err := l.candidates(root, dir)
	if absent(err) {
		return nil
	} else if err != nil {
		return err
	}
	for _, name := range names {
		if err := context.Cause(ctx); err != nil || len(l.objects) == l.limit {
			return err
		}
		if strings.HasSuffix(name, "/") {
			if err := l.walk(ctx, root, name); err != nil {
				return err
			}
		} else if info, err := root.Lstat(name); err == nil && info.Mode().IsRegular() {
			l.objects = append(l.objects, env.Object{Key: name, Size: info.Size(), Modified: info.ModTime()})
		} else if err != nil && !absent(err) {
			return err
		}
	}
	return nil
}

// candidates returns the paths of the entries in dir that match or can contain a match. Directories end in a slash,
// which sorts them where their keys belong: "a-b" < "a/b" < "a0".
func (l *listing) candidates(root *os.Root, dir string) ([]string, error) {
	file, err := root.Open(dir + ".")
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	entries, err := file.ReadDir(-1)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, entry := range entries {
		name := dir + entry.Name()
		if checkKeys(name) != nil {
			continue
		}
		if entry.IsDir() {
			name += "/"
		}
		if strings.HasPrefix(name, l.prefix) && (name > l.after || entry.IsDir() && strings.HasPrefix(l.after, name)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}
