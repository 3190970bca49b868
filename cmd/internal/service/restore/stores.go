package restore

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition/backup"
)

// Stores are the object stores of a node. Any goroutine may use them.
type Stores struct {
	settings *config.Broker
	image    func() *image.Image
	open     func(url string) (env.ObjectStore, error)

	mu     sync.Mutex
	byURL  map[string]env.ObjectStore
	opened []*objectstore.Store
	closed bool
}

// NewStores opens none yet. own stands in for remote.storage.url and open for other URLs; either may be nil.
func NewStores(
	s *config.Broker, img func() *image.Image, own env.ObjectStore, open func(string) (env.ObjectStore, error),
) *Stores {
	stores := &Stores{settings: s, image: img, open: open, byURL: map[string]env.ObjectStore{}}
	if own != nil {
		stores.byURL[s.String(config.RemoteURL)] = own
	}
	return stores
}

// Open returns the store of a URL.
func (s *Stores) Open(url string) (store env.ObjectStore, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	store = s.byURL[url]
	switch {
	case store != nil:
		return store, nil
	case s.closed:
		return nil, objectstore.ErrClosed
	case s.open != nil:
		store, err = s.open(url)
	default:
		var opened *objectstore.Store
		if opened, err = OpenStore(s.settings, url); err == nil {
			store = opened
			s.opened = append(s.opened, opened)
		}
	}
	if err == nil {
		s.byURL[url] = store
	}
	return store, err
}

// Overdue returns the age of the oldest request that a store should have responded to by now, or zero.
func (s *Stores) Overdue() (age time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, store := range s.opened {
		age = max(age, store.Overdue())
	}
	return age
}

// Close cancels the requests in flight.
func (s *Stores) Close() {
	s.mu.Lock()
	opened := s.opened
	s.opened = nil
	s.closed = true
	s.mu.Unlock()
	for _, store := range opened {
		store.Close()
	}
}

// prefix keeps the tiered storage of a restored cluster apart from that of its original, also under the same URL.
func (s *Stores) prefix() string {
	if r := s.image().ClusterRestore(); r != nil {
		return "restored/" + r.ID + "/"
	}
	return ""
}

// TieredURL returns where the cluster's tiered storage is.
func (s *Stores) TieredURL() string {
	url := s.settings.String(config.RemoteURL)
	if prefix := s.prefix(); prefix != "" {
		return strings.TrimSuffix(url, "/") + "/" + strings.TrimSuffix(prefix, "/")
	}
	return url
}

// Tiered returns the store of tiered storage. It also reads the objects that restores have borrowed from backups.
func (s *Stores) Tiered() (env.ObjectStore, error) {
	own, err := s.Open(s.settings.String(config.RemoteURL))
	return tiered{s, own}, err
}

type tiered struct {
	*Stores
	own env.ObjectStore
}

func (t tiered) Create(key string, data []byte, done func(error)) {
	t.own.Create(t.prefix()+key, data, done)
}

func (t tiered) Read(key string, limit int64, done func([]byte, error)) {
	t.own.Read(t.prefix()+key, limit, done)
}

func (t tiered) ReadAt(key string, offset int64, into []byte, done func(error)) {
	borrowed, ok := strings.CutPrefix(key, backup.BorrowedMark)
	if !ok {
		t.own.ReadAt(t.prefix()+key, offset, into, done)
		return
	}
	id, key, _ := strings.Cut(borrowed, "/")
	r := t.image().Restore(id)
	if r == nil {
		done(fmt.Errorf("the metadata has no restore %s", id))
		return
	}
	store, err := t.Open(r.URL)
	if err != nil {
		done(err)
		return
	}
	store.ReadAt(backup.SeriesPrefix(r.Series)+key, offset, into, done)
}

func (t tiered) List(prefix, after string, limit int, done func([]env.Object, error)) {
	under := t.prefix()
	if after != "" {
		after = under + after
	}
	t.own.List(under+prefix, after, limit, func(objects []env.Object, err error) {
		for i := range objects {
			objects[i].Key = objects[i].Key[len(under):]
		}
		done(objects, err)
	})
}

func (t tiered) Delete(keys []string, done func(error)) {
	under, paths := t.prefix(), make([]string, len(keys))
	for i, key := range keys {
		paths[i] = under + key
	}
	t.own.Delete(paths, done)
}
