package restore

import (
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Stores are the object stores of a node. Any goroutine may use them.
type Stores struct {
	settings  *config.Broker
	locations protocol.StoreLocations
	image     func() *image.Image
	open      func(url string) (env.ObjectStore, error)

	mu     sync.Mutex
	byURL  map[storeKey]env.ObjectStore
	opened []*objectstore.Store
	closed bool
}

// NewStores opens none yet. own stands in for remote.storage.url and open for other URLs; either may be nil.
func NewStores(
	s *config.Broker, img func() *image.Image, own env.ObjectStore, open func(string) (env.ObjectStore, error),
) *Stores {
	stores := &Stores{settings: s, image: img, open: open, byURL: map[storeKey]env.ObjectStore{}}
	stores.locations = config.StoreLocations(s.Values().Static)
	if own != nil {
		stores.byURL[storeKey{config.TieredConnection, s.String(config.RemoteURL)}] = own
		stores.byURL[storeKey{config.BackupConnection, s.String(config.RemoteURL)}] = own
	}
	return stores
}

// storeKey has the family of settings, because one URL can name buckets on two servers.
type storeKey struct{ family, url string }

// Open returns the store of a backup's URL.
func (s *Stores) Open(url string) (env.ObjectStore, error) {
	return s.openWith(config.BackupConnection, BackupStoreConfig(s.settings, url))
}

func (s *Stores) openWith(family string, c objectstore.Config) (store env.ObjectStore, err error) {
	key := storeKey{family, c.URL}
	s.mu.Lock()
	defer s.mu.Unlock()
	store = s.byURL[key]
	switch {
	case store != nil:
		return store, nil
	case s.closed:
		return nil, objectstore.ErrClosed
	case s.open != nil:
		store, err = s.open(c.URL)
	default:
		var opened *objectstore.Store
		if opened, err = objectstore.Open(c); err == nil {
			store = opened
			s.opened = append(s.opened, opened)
		}
	}
	if err == nil {
		s.byURL[key] = store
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

func (s *Stores) openOwn() (env.ObjectStore, error) {
	return s.openWith(config.TieredConnection, StoreConfig(s.settings, s.settings.String(config.RemoteURL)))
}

func (s *Stores) openPrevious() (env.ObjectStore, error) {
	url := s.settings.String(config.PreviousRemoteURL)
	return s.openWith(config.PreviousConnection, PreviousStoreConfig(s.settings, url))
}
