package restore

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition/backup"
)

// prefix keeps the tiered storage of a restored cluster apart from that of its original, also under the same URL.
func (s *Stores) prefix() string {
	if r := s.image().ClusterRestore(); r != nil {
		return "restored/" + r.ID + "/"
	}
	return ""
}

func (s *Stores) usesPrevious() bool { return s.image().UsesPreviousStore(s.locations) }

// TieredURL returns where the cluster's tiered storage is.
func (s *Stores) TieredURL() string {
	url := s.settings.String(config.RemoteURL)
	if s.usesPrevious() {
		url = s.settings.String(config.PreviousRemoteURL)
	}
	if prefix := s.prefix(); prefix != "" {
		return strings.TrimSuffix(url, "/") + "/" + strings.TrimSuffix(prefix, "/")
	}
	return url
}

// Tiered is the active store of tiered storage. It also reads the objects that restores have borrowed from backups, and
// those that a move has yet to copy.
type Tiered struct {
	stores *Stores
	// Own and Previous are the cluster's parts of the two configured stores. Previous may be nil.
	Own, Previous env.ObjectStore
}

// Tiered returns the store of tiered storage.
func (s *Stores) Tiered() (*Tiered, error) {
	own, err := s.openOwn()
	t := &Tiered{stores: s, Own: prefixed{own, s.prefix}}
	if err != nil || s.locations.Previous == "" {
		return t, err
	}
	previous, err := s.openPrevious()
	t.Previous = prefixed{previous, s.prefix}
	return t, err
}

func (t *Tiered) active() env.ObjectStore {
	if t.stores.usesPrevious() {
		return t.Previous
	}
	return t.Own
}

// earlier returns the store that a move copies from, or nil. That is Own if the move is about to be reversed.
func (t *Tiered) earlier() env.ObjectStore {
	switch move := t.stores.image().ActiveStore().Move; {
	case !move.Copying():
		return nil
	case move.From == t.stores.locations.Own:
		return t.Own
	}
	return t.Previous
}

// Create implements env.ObjectStore.
func (t *Tiered) Create(key string, data []byte, done func(error)) {
	t.active().Create(key, data, done)
}

// Read implements env.ObjectStore. Only the catalog is read in this way, which is always in the active store.
func (t *Tiered) Read(key string, limit int64, done func([]byte, error)) {
	t.active().Read(key, limit, done)
}

// List implements env.ObjectStore.
func (t *Tiered) List(prefix, after string, limit int, done func([]env.Object, error)) {
	t.active().List(prefix, after, limit, done)
}

// Delete implements env.ObjectStore.
func (t *Tiered) Delete(keys []string, done func(error)) { t.active().Delete(keys, done) }

// ReadAt implements env.ObjectStore.
func (t *Tiered) ReadAt(key string, offset int64, into []byte, done func(error)) {
	if borrowed, ok := strings.CutPrefix(key, backup.BorrowedMark); ok {
		t.readBorrowed(borrowed, offset, into, done)
		return
	}
	active := t.active()
	earlier := t.earlier() // second, so that it is known if the store has just moved
	active.ReadAt(key, offset, into, func(err error) {
		if earlier == nil || !errors.Is(err, fs.ErrNotExist) {
			done(err)
			return
		}
		earlier.ReadAt(key, offset, into, done)
	})
}

func (t *Tiered) readBorrowed(key string, offset int64, into []byte, done func(error)) {
	id, key, _ := strings.Cut(key, "/")
	r := t.stores.image().Restore(id)
	if r == nil {
		done(fmt.Errorf("the metadata has no restore %s", id))
		return
	}
	store, err := t.stores.Open(r.URL)
	if err != nil {
		done(err)
		return
	}
	store.ReadAt(backup.SeriesPrefix(r.Series)+key, offset, into, done)
}

// prefixed is a part of a store.
type prefixed struct {
	store  env.ObjectStore
	prefix func() string
}

func (p prefixed) Create(key string, data []byte, done func(error)) {
	p.store.Create(p.prefix()+key, data, done)
}

func (p prefixed) Read(key string, limit int64, done func([]byte, error)) {
	p.store.Read(p.prefix()+key, limit, done)
}

func (p prefixed) ReadAt(key string, offset int64, into []byte, done func(error)) {
	p.store.ReadAt(p.prefix()+key, offset, into, done)
}

func (p prefixed) List(prefix, after string, limit int, done func([]env.Object, error)) {
	under := p.prefix()
	if after != "" {
		after = under + after
	}
	p.store.List(under+prefix, after, limit, func(objects []env.Object, err error) {
		for i := range objects {
			objects[i].Key = objects[i].Key[len(under):]
		}
		done(objects, err)
	})
}

func (p prefixed) Delete(keys []string, done func(error)) {
	under, paths := p.prefix(), make([]string, len(keys))
	for i, key := range keys {
		paths[i] = under + key
	}
	p.store.Delete(paths, done)
}
