package kerberos

import (
	"crypto/sha256"
	"errors"
	"sync"
	"time"
)

// At these limits, authentication fails until entries expire. One principal cannot fill the cache for the others.
const (
	replaysMax          = 1 << 20
	replaysPerClientMax = 1 << 17
	replaysSweep        = 10 * time.Second
)

var (
	errReplay     = errors.New("the request is a replay")
	errReplayFull = errors.New("too many Kerberos authentications within the allowed clock skew: reuse connections")
)

// Replays remembers the authenticators that a broker has accepted, on any listener. The zero value is ready for use.
type Replays struct {
	mu      sync.Mutex
	clients map[string]map[[16]byte]int64 // by principal and digest, the Unix time after which the entry may go
	count   int
	swept   time.Time
}

// add fails if the authenticator was added before. After until, the clock skew check refuses it instead.
func (r *Replays) add(client string, authenticator []byte, now, until time.Time) error {
	sum := sha256.Sum256(authenticator)
	digest := [16]byte(sum[:])
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.swept).Abs() >= replaysSweep {
		r.sweep(now)
	}
	seen := r.clients[client]
	if _, ok := seen[digest]; ok {
		return errReplay
	}
	if r.count >= replaysMax || len(seen) >= replaysPerClientMax {
		return errReplayFull
	}
	if seen == nil {
		seen = map[[16]byte]int64{}
		r.clients[client] = seen
	}
	// The margin covers a request that passed the clock skew check just before another one swept.
	seen[digest] = until.Add(replaysSweep).Unix()
	r.count++
	return nil
}

func (r *Replays) sweep(now time.Time) {
	r.swept = now
	if r.clients == nil {
		r.clients = map[string]map[[16]byte]int64{}
	}
	for client, seen := range r.clients {
		for digest, until := range seen {
			if until < now.Unix() {
				delete(seen, digest)
				r.count--
			}
		}
		if len(seen) == 0 {
			delete(r.clients, client)
		}
	}
}
