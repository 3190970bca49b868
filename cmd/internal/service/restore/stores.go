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
	byURL  map[string]env.ObjectStore
	opened []*objectstore.Store
	closed bool
}

// NewStores opens none yet. own stands in for remote.storage.url and open for other URLs; either may be nil.
func NewStores(
	s *config.Broker, img func() *image.Image, own env.ObjectStore, open func(string) (env.ObjectStore, error),
) *Stores {
	stores := &Stores{settings: s, image: img, open: open, byURL: map[string]env.ObjectStore{}}
	stores.locations = config.StoreLocations(s.Values().Static)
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

func (s *Stores) openOwn() (env.ObjectStore, error) {
	return s.Open(s.settings.String(config.RemoteURL))
}

func (s *Stores) openPrevious() (env.ObjectStore, error) {
	return s.Open(s.settings.String(config.PreviousRemoteURL))
}
