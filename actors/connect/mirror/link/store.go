package link

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/state"
)

// Keys of the state topic, and prefixes of keys. The lease has the prefix lock/.
const (
	keyHeader   = "link"
	keyForeign  = "foreign/"  // TOPIC: it was on the target before the link
	keyTopic    = "topic/"    // TOPIC: Transfer
	keyVerified = "verified/" // TOPIC: verified
	keyLost     = "lost/"     // TOPIC/PARTITION: loss
	keyPosition = "position/" // TOPIC/GROUP: groupoffsets.Record
	keyMoved    = "moved/"    // GROUP: it was cut over
	keyOwned    = "owned/"    // KIND/NAME: the values written
	keyNeeded   = "needed/"   // KIND/NAME: the source's value
	keyRollback = "rollback/" // TOPIC/PARTITION: replay
)

const stateVersion = 1

type header struct {
	Version int    `json:"version"`
	Source  string `json:"source"` // cluster ID
	// TopicIDs are those of some topics that the source had at first.
	TopicIDs []string `json:"topic_ids"`
}

// StateTopic is the name of a link's state topic. MirrorMaker 2 treats the name as internal.
func StateTopic(alias string) string { return "mm2-link." + alias + ".internal" }

// AliasOf is the inverse of StateTopic.
func AliasOf(topic string) (alias string, ok bool) {
	alias = strings.TrimSuffix(strings.TrimPrefix(topic, "mm2-link."), ".internal")
	return alias, StateTopic(alias) == topic
}

// Store is a map of JSON values in a compacted topic of any Kafka. The first write creates the topic.
type Store struct{ values *state.Map }

// OpenStore reads the state of the link with this alias. See Config.OptionalStore for optional. Close the store.
func OpenStore(ctx context.Context, target *kgo.Client, alias string, optional bool) (*Store, error) {
	values, err := state.Open(ctx, target, StateTopic(alias), optional)
	if err != nil {
		return nil, err
	}
	var h header
	if values.Get(keyHeader, &h) && h.Version > stateVersion {
		values.Close()
		return nil, fmt.Errorf("topic %s was written by a newer release of troupe", StateTopic(alias))
	}
	return &Store{values}, nil
}

// Close closes the store's connections.
func (s *Store) Close() { s.values.Close() }

// Volatile returns why an optional store keeps its state only in memory, or nil.
func (s *Store) Volatile() error { return s.values.Volatile() }

// Get decodes the value of a key as of the last Refresh or Put, and reports whether there is one.
func (s *Store) Get(key string, into any) bool { return s.values.Get(key, into) }

// Fresh reports whether a key was written after the store was opened.
func (s *Store) Fresh(key string) bool { return s.values.Fresh(key) }

// Age returns how long ago a key was written. For a key that is not fresh, it relies on the broker's clock.
func (s *Store) Age(key string) time.Duration { return s.values.Age(key) }

// Names returns the keys that have a prefix, without it, sorted.
func (s *Store) Names(prefix string) (out []string) { return s.values.Names(prefix) }

// Refresh reads what other processes have written.
func (s *Store) Refresh(ctx context.Context) error { return s.values.Refresh(ctx) }

// Put stores the values that differ from the current ones; nil deletes a key. A failure can leave some stored.
func (s *Store) Put(ctx context.Context, values map[string]any) error {
	return s.values.Put(ctx, values)
}

// Lock waits for the link's lease. The returned context ends if the lease is lost, and Lock returns at once for it.
func (s *Store) Lock(ctx context.Context) (_ context.Context, unlock func(), _ error) {
	return s.values.Lock(ctx)
}

func (s *Store) has(key string) bool { return s.values.Has(key) }

// RequireLease asserts that ctx comes from Lock. A lost lease is no violation: it cancels ctx.
func (s *Store) requireLease(ctx context.Context, step string) { s.values.RequireLease(ctx, step) }

// SourceID is the cluster ID that the link is bound to, or "".
func (s *Store) SourceID() string {
	var h header
	s.Get(keyHeader, &h)
	return h.Source
}

// commit is Put for the state that only the holder of the lease may change.
func (s *Store) commit(ctx context.Context, values map[string]any) error {
	s.requireLease(ctx, "committing state")
	return s.Put(ctx, values)
}
