package node

import (
	"crypto/rand"
	"io"
	"sync"
	"testing"
)

// switchedRandom is crypto/rand.Reader in these tests. That variable is set only once, because the TLS connections of
// an earlier test still read it while they close.
type switchedRandom struct {
	mu     sync.Mutex
	source io.Reader
}

var processRandom = &switchedRandom{source: rand.Reader}

func init() { rand.Reader = processRandom }

func (r *switchedRandom) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.source.Read(b)
}

func (r *switchedRandom) swap(source io.Reader) io.Reader {
	r.mu.Lock()
	defer r.mu.Unlock()
	previous := r.source
	r.source = source
	return previous
}

// seedRandom makes Raft's election timeouts deterministic until the test ends.
func seedRandom(t *testing.T, source io.Reader) {
	t.Setenv("SEEDED_RANDOM", "1") // panics in a parallel test, which would share the source with the others
	previous := processRandom.swap(source)
	t.Cleanup(func() { processRandom.swap(previous) })
}
