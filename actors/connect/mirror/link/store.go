package link

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/record"
)

// Keys of the state topic, and prefixes of keys.
const (
	keyHeader   = "link"
	keyLock     = "lock/"     // PROCESS: its ticket
	keyForeign  = "foreign/"  // TOPIC: it was on the target before the link
	keyTopic    = "topic/"    // TOPIC: Transfer
	keyVerified = "verified/" // TOPIC: verified
	keyLost     = "lost/"     // TOPIC/PARTITION: loss
	keyPosition = "position/" // TOPIC/GROUP: positionRecord
	keyMoved    = "moved/"    // GROUP: it was cut over
	keyOwned    = "owned/"    // KIND/NAME: the values written
	keyNeeded   = "needed/"   // KIND/NAME: the source's value
	keyRollback = "rollback/" // TOPIC/PARTITION: replay
)

const (
	stateVersion    = 1
	storeBatchBytes = 256 << 10
	// tombstoneAge is delete.retention.ms of the state topic. A reader that pauses for half of it reads all again.
	tombstoneAge = 24 * time.Hour
)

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
type Store struct {
	cluster  *cluster
	topic    string
	optional bool
	process  string
	turn     chan struct{} // held with the lease
	opened   int64         // the end offset when the store was opened

	io  sync.Mutex // serializes requests, and guards the next three fields
	log *log       // nil until the topic is known to exist
	// Invariant: entries has the effect of every record before this offset.
	next     int64
	readTime time.Time

	mu      sync.Mutex
	entries map[string]entry
	now     int64 // the broker's time of the last record, in milliseconds
	// denied is why the state is only in memory. Invariant: only an optional store has it, and never loses it.
	denied error
}

type entry struct {
	value        []byte
	offset, time int64
	read         time.Time
}

// OpenStore reads the state of the link with this alias. See Config.OptionalStore for optional. Close the store.
func OpenStore(ctx context.Context, target *kgo.Client, alias string, optional bool) (*Store, error) {
	// Its own connections keep lease renewals from queueing behind copied records.
	cl, err := kgo.NewClient(append(slices.Clone(target.Opts()), kgo.RequiredAcks(kgo.AllISRAcks()))...)
	if err != nil {
		return nil, err
	}
	s := &Store{cluster: newCluster("target", cl), topic: StateTopic(alias), optional: optional,
		process: rand.Text(), turn: make(chan struct{}, 1), entries: map[string]entry{}}
	var h header
	if err = s.Refresh(ctx); err == nil && s.Get(keyHeader, &h) && h.Version > stateVersion {
		err = fmt.Errorf("topic %s was written by a newer release of troupe", s.topic)
	}
	if err != nil {
		cl.Close()
		return nil, err
	}
	s.opened = s.next
	return s, nil
}

// Close closes the store's connections.
func (s *Store) Close() { s.cluster.Close() }

// Volatile returns why an optional store keeps its state only in memory, or nil.
func (s *Store) Volatile() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.denied
}

// SourceID is the cluster ID that the link is bound to, or "".
func (s *Store) SourceID() string {
	var h header
	s.Get(keyHeader, &h)
	return h.Source
}

// Get decodes the value of a key as of the last Refresh or Put, and reports whether there is one.
func (s *Store) Get(key string, into any) bool {
	e := s.entry(key)
	return e.value != nil && json.Unmarshal(e.value, into) == nil
}

// Fresh reports whether a key was written after the store was opened.
func (s *Store) Fresh(key string) bool { return s.has(key) && s.entry(key).offset >= s.opened }

// Age returns how long ago a key was written. For a key that is not fresh, it relies on the broker's clock.
func (s *Store) Age(key string) time.Duration {
	if s.Fresh(key) {
		return time.Since(s.entry(key).read)
	}
	return time.Since(time.UnixMilli(s.entry(key).time))
}

func (s *Store) has(key string) bool { return s.entry(key).value != nil }

func (s *Store) entry(key string) entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries[key]
}

// Names returns the keys that have a prefix, without it, sorted.
func (s *Store) Names(prefix string) (out []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.entries {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// Refresh reads what other processes have written.
func (s *Store) Refresh(ctx context.Context) error {
	s.io.Lock()
	defer s.io.Unlock()
	if s.Volatile() != nil {
		return nil
	}
	return s.check(s.read(ctx))
}

// check makes an optional store volatile if err denies access, or the target refuses to create such a topic.
func (s *Store) check(err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("state topic %s: %w", s.topic, err)
	denied := errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
	uncreatable := s.log == nil && (errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidConfig))
	if !s.optional || !denied && !uncreatable {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.denied = err
	return nil
}

func (s *Store) read(ctx context.Context) error {
	if s.log == nil {
		t, err := s.cluster.topic(ctx, s.topic)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil
		} else if err != nil {
			return err
		}
		s.log = &log{s.cluster, t, 0}
	}
	var b bounds // unlike Fetch, ListOffsets never returns the stale high watermark of a new leader
	err := s.log.onLeader(ctx, func(int32) error {
		b = s.cluster.bounds(ctx, []*topic{s.log.topic})[s.log.key()]
		return b.err
	})
	if err != nil {
		return err
	}
	from, changes := s.next, map[string]entry{}
	if time.Since(s.readTime.Round(0)) > tombstoneAge/2 {
		from = 0
		for _, key := range s.Names("") {
			changes[key] = entry{}
		}
	}
	err = s.log.readCommitted(from, b.end).each(ctx, func(r record.Record) error {
		changes[string(r.Key)] = entry{bytes.Clone(r.Value), r.Offset, r.Timestamp, time.Now()}
		return nil
	})
	for key, e := range changes {
		if e.value != nil && !json.Valid(e.value) {
			return fmt.Errorf("the value of key %q at offset %d is not JSON", key, e.offset)
		}
	}
	if err == nil {
		s.apply(changes)
		s.next, s.readTime = b.end, time.Now()
	}
	return err
}

func (s *Store) apply(changes map[string]entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, e := range changes {
		s.entries[key], s.now = e, max(s.now, e.time)
		if e.value == nil {
			delete(s.entries, key)
		}
	}
}

// Put stores the values that differ from the current ones; nil deletes a key. A failure can leave some stored.
func (s *Store) Put(ctx context.Context, values map[string]any) error {
	changes := map[string]entry{}
	for key, value := range values {
		var e entry
		if value != nil {
			var err error
			e.value, err = json.Marshal(value)
			if err != nil {
				return err
			}
		}
		if !bytes.Equal(e.value, s.entry(key).value) {
			changes[key] = e
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return s.write(ctx, changes)
}

// commit is Put for the state that only the holder of the lease may change.
func (s *Store) commit(ctx context.Context, values map[string]any) error {
	s.requireLease(ctx, "committing state")
	return s.Put(ctx, values)
}

func (s *Store) write(ctx context.Context, changes map[string]entry) (err error) {
	s.io.Lock()
	defer s.io.Unlock()
	if s.Volatile() == nil {
		err = s.check(s.append(ctx, changes))
	}
	if s.Volatile() != nil {
		s.apply(changes)
	}
	return err
}

func (s *Store) append(ctx context.Context, changes map[string]entry) error {
	if s.log == nil {
		if err := s.create(ctx); err != nil {
			return err
		}
	}
	for keys := sortedKeys(changes); len(keys) > 0; {
		b := record.NewBuilder(record.Options{})
		for ; len(keys) > 0 && b.Size() < storeBatchBytes; keys = keys[1:] {
			b.Append(time.Now().UnixMilli(), []byte(keys[0]), changes[keys[0]].value, nil)
		}
		batch, err := b.Build()
		if err == nil {
			err = s.appendBatch(ctx, batch)
		}
		if err != nil {
			return err
		}
	}
	return s.read(ctx)
}

// appendBatch waits a little for the response after ctx has ended. An abandoned write could take effect after the lease
// is released, and change the state under the next holder.
func (s *Store) appendBatch(ctx context.Context, batch record.Batch) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(leaseMargin/2, cancel) })()
	_, err := s.log.append(extended, batch)
	return err
}

func (s *Store) create(ctx context.Context) error {
	m, err := s.cluster.metadata(ctx, []string{})
	if err != nil {
		return err
	}
	_, err = s.cluster.admin.CreateTopic(ctx, 1, int16(min(3, len(m.brokers))), map[string]*string{
		"cleanup.policy": new("compact"), "message.timestamp.type": new("LogAppendTime"), "segment.ms": new("600000"),
		"max.message.bytes": new("8388608"), "delete.retention.ms": new(fmt.Sprint(tombstoneAge.Milliseconds())),
	}, s.topic)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return s.cluster.wrap("creating it", err)
	}
	return retry(ctx, func() error {
		t, err := s.cluster.topic(ctx, s.topic)
		if err == nil {
			s.log = &log{s.cluster, t, 0}
		}
		return err
	})
}
