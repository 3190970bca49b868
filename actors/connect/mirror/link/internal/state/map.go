// Package state keeps a map of JSON values in a compacted topic, and a lease that admits one process at a time. Package
// link defines the keys.
package state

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

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/record"
)

const (
	storeBatchBytes = 256 << 10
	// tombstoneAge is delete.retention.ms of the state topic. A reader that pauses for half of it reads all again.
	tombstoneAge = 24 * time.Hour
)

// Map is a map of JSON values in a compacted topic of any Kafka. The first write creates the topic.
type Map struct {
	cluster  *clusterapi.Cluster
	topic    string
	optional bool
	process  string
	turn     chan struct{} // held with the lease
	opened   int64         // the end offset when the store was opened

	io  sync.Mutex      // serializes requests, and guards the next three fields
	log *clusterapi.Log // nil until the topic is known to exist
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

// Open reads a state topic. An optional map stays in memory if the cluster denies access. Close the map.
func Open(ctx context.Context, target *kgo.Client, name string, optional bool) (*Map, error) {
	// Its own connections keep lease renewals from queueing behind copied records.
	cl, err := kgo.NewClient(append(slices.Clone(target.Opts()), kgo.RequiredAcks(kgo.AllISRAcks()))...)
	if err != nil {
		return nil, err
	}
	s := &Map{cluster: clusterapi.New("target", cl), topic: name, optional: optional,
		process: rand.Text(), turn: make(chan struct{}, 1), entries: map[string]entry{}}
	if err := s.Refresh(ctx); err != nil {
		cl.Close()
		return nil, err
	}
	s.opened = s.next
	return s, nil
}

// Close closes the store's connections.
func (s *Map) Close() { s.cluster.Close() }

// Volatile returns why an optional store keeps its state only in memory, or nil.
func (s *Map) Volatile() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.denied
}

// Get decodes the value of a key as of the last Refresh or Put, and reports whether there is one.
func (s *Map) Get(key string, into any) bool {
	e := s.entry(key)
	return e.value != nil && json.Unmarshal(e.value, into) == nil
}

// Fresh reports whether a key was written after the store was opened.
func (s *Map) Fresh(key string) bool { return s.Has(key) && s.entry(key).offset >= s.opened }

// Age returns how long ago a key was written. For a key that is not fresh, it relies on the broker's clock.
func (s *Map) Age(key string) time.Duration {
	if s.Fresh(key) {
		return time.Since(s.entry(key).read)
	}
	return time.Since(time.UnixMilli(s.entry(key).time))
}

// ReplacedBy reports whether the topic that was read has been recreated with this ID.
func (s *Map) ReplacedBy(id kadm.TopicID) bool { return s.log != nil && s.log.Topic.ID != id }

func (s *Map) Has(key string) bool { return s.entry(key).value != nil }

func (s *Map) entry(key string) entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries[key]
}

// Names returns the keys that have a prefix, without it, sorted.
func (s *Map) Names(prefix string) (out []string) {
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
func (s *Map) Refresh(ctx context.Context) error {
	s.io.Lock()
	defer s.io.Unlock()
	if s.Volatile() != nil {
		return nil
	}
	return s.check(s.read(ctx))
}

// check makes an optional store volatile if err denies access, or the target refuses to create such a topic.
func (s *Map) check(err error) error {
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

func (s *Map) read(ctx context.Context) error {
	if s.log == nil {
		t, err := s.cluster.Topic(ctx, s.topic)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil
		} else if err != nil {
			return err
		}
		s.log = &clusterapi.Log{Cluster: s.cluster, Topic: t, Partition: 0}
	}
	var b clusterapi.Bounds // unlike Fetch, ListOffsets never returns the stale high watermark of a new leader
	err := s.log.OnLeader(ctx, func(int32) error {
		b = s.cluster.Bounds(ctx, []*clusterapi.Topic{s.log.Topic})[s.log.Key()]
		return b.Err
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
	err = s.log.ReadCommitted(from, b.End).Each(ctx, func(r record.Record) error {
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
		s.next, s.readTime = b.End, time.Now()
	}
	return err
}

func (s *Map) apply(changes map[string]entry) {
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
func (s *Map) Put(ctx context.Context, values map[string]any) error {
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

func (s *Map) write(ctx context.Context, changes map[string]entry) (err error) {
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

func (s *Map) append(ctx context.Context, changes map[string]entry) error {
	if s.log == nil {
		if err := s.create(ctx); err != nil {
			return err
		}
	}
	for keys := collect.SortedKeys(changes); len(keys) > 0; {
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
func (s *Map) appendBatch(ctx context.Context, batch record.Batch) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(leaseMargin/2, cancel) })()
	_, err := s.log.Append(extended, batch)
	return err
}

func (s *Map) create(ctx context.Context) error {
	m, err := s.cluster.Metadata(ctx, []string{})
	if err != nil {
		return err
	}
	_, err = s.cluster.Admin.CreateTopic(ctx, 1, int16(min(3, len(m.Brokers))), map[string]*string{
		"cleanup.policy": new("compact"), "message.timestamp.type": new("LogAppendTime"), "segment.ms": new("600000"),
		"max.message.bytes": new("8388608"), "delete.retention.ms": new(fmt.Sprint(tombstoneAge.Milliseconds())),
	}, s.topic)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return s.cluster.Wrap("creating it", err)
	}
	return clusterapi.Retry(ctx, func() error {
		t, err := s.cluster.Topic(ctx, s.topic)
		if err == nil {
			s.log = &clusterapi.Log{Cluster: s.cluster, Topic: t, Partition: 0}
		}
		return err
	})
}
