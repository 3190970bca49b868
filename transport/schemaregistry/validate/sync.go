package validate

import (
	"errors"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

const (
	// syncWait is the age of a sync after which requests stop waiting for it, since they hold up their connections.
	syncWait = 2 * time.Second
	// retriesMax bounds the batches that poll remembers. A forgotten batch needs one more retry.
	retriesMax = 4096
)

var errSyncing = errors.New("the broker is waiting for the latest schemas from the leader of _schemas")

// syncer shares syncs among requests: however many unknown IDs arrive, one sync runs and at most one is queued.
type syncer struct {
	source source

	mu              sync.Mutex
	running, queued *round
	deadline        time.Time // for waiting on running or queued
	retries         map[batchKey]*round
}

// round is one sync. err is set before done is closed.
type round struct {
	done chan struct{}
	err  error
}

// batchKey recognises a retried batch: the header has its producer, sequence, timestamps and checksum.
type batchKey struct {
	topic  string
	header [record.HeaderSize]byte
}

// wait returns the outcome of a sync that starts after the call.
func (s *syncer) wait() error {
	s.mu.Lock()
	r := s.join()
	deadline := s.deadline
	s.mu.Unlock()
	select {
	case <-r.done:
		return r.err
	case <-time.After(time.Until(deadline)):
		return errSyncing
	}
}

// poll returns, without blocking, the outcome of a sync that started after the first call for this batch.
func (s *syncer) poll(batch batchKey) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, retried := s.retries[batch]
	if !retried {
		if len(s.retries) == retriesMax {
			clear(s.retries)
		}
		s.retries[batch] = s.join()
		return errSyncing
	}
	select {
	case <-r.done:
		delete(s.retries, batch)
		return r.err
	default:
		return errSyncing
	}
}

// join returns a round that had not started before the call. The caller holds mu.
func (s *syncer) join() *round {
	if s.queued == nil {
		s.queued = &round{done: make(chan struct{})}
	}
	r := s.queued
	if s.running == nil {
		s.advance()
	}
	return r
}

// advance starts the queued round, if there is one. The caller holds mu.
func (s *syncer) advance() {
	r := s.queued
	s.running, s.queued = r, nil
	if r == nil {
		return
	}
	s.deadline = time.Now().Add(syncWait)
	go s.source.SyncAsync(func(_ store.Machine, err error) { // which may call back at once, while mu is held
		s.mu.Lock()
		defer s.mu.Unlock()
		r.err = err
		close(r.done)
		s.advance()
	})
}
