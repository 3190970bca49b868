package remotelog

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Original names the cluster that uses the top of a store. A restored one is named by the ID of its restore.
const Original = "original"

const restoredPrefix = "restored/"

// Cluster is one that has a catalog in a store.
type Cluster struct {
	Name string
	// Latest is when its catalog was last written.
	Latest time.Time
	// earliest is when the oldest entry was written that the catalog still has.
	earliest time.Time
}

func (c Cluster) String() string {
	name := c.Name
	if name != Original {
		name += " in " + restoredPrefix + name
	}
	return fmt.Sprintf("%s (last written %s)", name, c.Latest.UTC().Format(time.RFC3339))
}

// Clusters lists those of a store, the original first.
func Clusters(store Store) (all []Cluster, _ error) {
	for name, after := Original, ""; ; {
		_, found, err := listCatalog(storeOf(store, name))
		if err == nil {
			found.Name = name
			all = append(all, found)
		} else if !errors.Is(err, ErrNoCatalog) {
			return nil, err
		}
		next, err := store.List(restoredPrefix, after, 1)
		if err != nil || len(next) == 0 {
			return all, err
		}
		name, _, _ = strings.Cut(strings.TrimPrefix(next[0].Key, restoredPrefix), "/")
		after = max(next[0].Key, restoredPrefix+name+"/~")
	}
}

// Current returns the one of some Clusters that has replaced the others: it is no branch, and the cluster before it had
// stopped writing when it began.
func Current(store Store, all []Cluster) (string, error) {
	if len(all) == 0 {
		return "", ErrNoCatalog
	}
	current := all[0]
	byStart := func(a, b Cluster) int { return a.earliest.Compare(b.earliest) }
	if current.Name != Original {
		current = slices.MinFunc(all, byStart)
	}
	for _, c := range slices.SortedFunc(slices.Values(all), byStart) {
		if c.earliest.After(current.Latest) && !isBranch(store, c.Name) {
			current = c
		}
	}
	return current.Name, nil
}

func isBranch(store Store, name string) bool {
	r, err := OpenCluster(store, name)
	return err == nil && slices.ContainsFunc(r.catalog.Heads(), func(h *tiering.Head) bool { return h.Restored.Branch })
}

func storeOf(store Store, cluster string) Store {
	if cluster == Original {
		return store
	}
	return prefixed{store, restoredPrefix + cluster + "/"}
}

// prefixed is the part of a store under a prefix.
type prefixed struct {
	store  Store
	prefix string
}

func (p prefixed) Read(key string, limit int64) ([]byte, error) {
	return p.store.Read(p.prefix+key, limit)
}

func (p prefixed) ReadAt(key string, offset int64, into []byte) error {
	return p.store.ReadAt(p.prefix+key, offset, into)
}

func (p prefixed) List(prefix, after string, limit int) ([]env.Object, error) {
	if after != "" {
		after = p.prefix + after
	}
	objects, err := p.store.List(p.prefix+prefix, after, limit)
	for i := range objects {
		objects[i].Key = strings.TrimPrefix(objects[i].Key, p.prefix)
	}
	return objects, err
}
