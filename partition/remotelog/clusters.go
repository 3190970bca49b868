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

// ErrSeveralClusters is in the error of Open for a store in which a restored cluster may have replaced another one.
var ErrSeveralClusters = errors.New("the store has the tiered storage of several clusters")

// Cluster is one that has a catalog in a store.
type Cluster struct {
	Name string
	// Latest is when its catalog was last written.
	Latest time.Time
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
		_, written, err := listCatalog(storeOf(store, name))
		if err == nil {
			all = append(all, Cluster{name, written})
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

// current returns the only cluster, apart from branches and from those that the original has outlasted.
func current(store Store, all []Cluster) (string, error) {
	if len(all) == 0 {
		return "", ErrNoCatalog
	} else if len(all) == 1 {
		return all[0].Name, nil
	}
	candidates := slices.DeleteFunc(slices.Clone(all), func(c Cluster) bool {
		outlasted := all[0].Name == Original && all[0].Latest.After(c.Latest)
		return c.Name != Original && (outlasted || isBranch(store, c.Name))
	})
	if len(candidates) != 1 {
		return "", fmt.Errorf("%w: %v", ErrSeveralClusters, all)
	}
	return candidates[0].Name, nil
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
