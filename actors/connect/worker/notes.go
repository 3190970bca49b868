package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/internal/statetopic"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

const (
	// quiet is for how long nothing may come before the broker is asked whether there is anything before the end of a topic: compaction may leave a batch without records there.
	quiet = 3 * time.Second
	// fetchWait is well below that: a partition whose start the client learns late is read only when the fetch for the others has come back.
	fetchWait = quiet / 6
)

// notes are the topics by which workers know of each other, read into a ledger as they are written.
type notes struct {
	configs, statuses string
	client            *kgo.Client
	log               *slog.Logger
	wished            func(wish)    // hears of wishes that came while somebody listened
	configured        chan struct{} // has one when configurations were read that nobody has looked at
	ended             chan struct{} // closed when nothing is read any more

	mu      sync.RWMutex
	ledger  ledger
	next    map[place]int64   // offset behind what was read
	writers map[string]string // the worker that has written the last record of each status key
	live    bool              // the past is read
	changed chan struct{}     // closed, and replaced, whenever something was read
}

type place struct {
	topic     string
	partition int32
}

// openNotes reads everything that there is, and goes on with what comes until close.
func openNotes(ctx context.Context, c *Config, wished func(wish)) (*notes, error) {
	n := &notes{
		configs: c.Settings["config.storage.topic"], statuses: c.Settings["status.storage.topic"], log: c.Log, wished: wished,
		writers: map[string]string{},
		next:    map[place]int64{}, changed: make(chan struct{}), configured: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	if err := prepare(ctx, c); err != nil {
		return nil, err
	}
	var err error
	n.client, err = kgo.NewClient(c.client(
		kgo.ConsumeTopics(n.configs, n.statuses), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(fetchWait), kgo.KeepControlRecords(), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)),
	)...)
	if err != nil {
		return nil, err
	}
	go n.follow()
	if err := errors.Join(n.catchUp(ctx, n.configs), n.catchUp(ctx, n.statuses)); err != nil {
		n.close()
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.live = true
	return n, nil
}

// close returns when nothing is read any more.
func (n *notes) close() {
	n.client.Close()
	<-n.ended
}

// follow ends when the client is closed.
func (n *notes) follow() {
	defer close(n.ended)
	for {
		fetches := n.client.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		fetches.EachError(func(topic string, p int32, err error) {
			n.log.Warn("cannot read the config or status topic", "topic", topic, "partition", p, "error", err)
		})
		for _, w := range n.take(fetches) {
			n.wished(w)
		}
	}
}

func (n *notes) take(fetches kgo.Fetches) (wishes []wish) {
	n.mu.Lock()
	defer n.mu.Unlock()
	fetches.EachRecord(func(r *kgo.Record) {
		n.next[place{r.Topic, r.Partition}] = r.Offset + 1
		if r.Attrs.IsControl() {
			return
		}
		var w *wish
		var err error
		if r.Topic == n.configs {
			w, err = n.ledger.configure(r.Offset, string(r.Key), r.Value)
			signal(n.configured) // whoever hears it waits for mu
		} else {
			err = n.ledger.tell(string(r.Key), r.Value)
			n.noteWriter(string(r.Key), r.Value)
		}
		if err != nil {
			n.log.Warn("skipping an unrecognised record", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "error", err)
		}
		if w != nil && n.live {
			wishes = append(wishes, *w)
		}
	})
	close(n.changed)
	n.changed = make(chan struct{})
	return wishes
}

// catchUp returns when everything is in the ledger that was in a topic when it was called. A transaction that was committed may be readable only a moment later,
// and that is waited for too.
func (n *notes) catchUp(ctx context.Context, topic string) error {
	return n.readToEnd(ctx, topic, quiet)
}

// readBack is catchUp for who has just written configurations. The last record is there for certain, so silence means a slow broker and never the end.
func (n *notes) readBack(ctx context.Context) error {
	return n.readToEnd(ctx, n.configs, math.MaxInt64)
}

func (n *notes) readToEnd(ctx context.Context, topic string, silence time.Duration) error {
	adm := kadm.NewClient(n.client)
	starts, err := listed(ctx, topic, adm.ListStartOffsets)
	if err != nil {
		return fmt.Errorf("listing start offsets of topic %s: %w", topic, err)
	}
	ends, err := listed(ctx, topic, adm.ListEndOffsets)
	if err != nil {
		return fmt.Errorf("listing end offsets of topic %s: %w", topic, err)
	}
	behind := map[place]int64{} // partitions that are not read to their ends, and from where
	seen := func() bool {
		clear(behind)
		ends.Each(func(end kadm.ListedOffset) {
			start, _ := starts.Lookup(topic, end.Partition)
			if p := (place{topic, end.Partition}); max(start.Offset, n.next[p]) < end.Offset {
				behind[p] = max(start.Offset, n.next[p])
			}
		})
		return len(behind) == 0
	}
	err = n.until(ctx, gapPause, seen)
	n.skipGaps(ctx, topic, behind, ends)
	for more := true; more && err == nil; {
		more, err = false, n.until(ctx, silence, seen)
		for p, from := range behind {
			if !more && err == nil {
				more, err = task.Unread(ctx, n.client, p.topic, p.partition, from)
			}
		}
	}
	return err
}

// listed asks again while brokers do not know a topic that was made a moment ago.
func listed(ctx context.Context, topic string, ask func(context.Context, ...string) (kadm.ListedOffsets, error)) (kadm.ListedOffsets, error) {
	var offsets kadm.ListedOffsets
	err := statetopic.Retry(ctx, func() (err error) {
		offsets, err = ask(ctx, topic)
		return cmp.Or(err, offsets.Error())
	})
	return offsets, err
}

// until waits for something to be read. It gives up when nothing has come for silence, which is no error.
func (n *notes) until(ctx context.Context, silence time.Duration, seen func() bool) error {
	for {
		n.mu.RLock()
		done, changed := seen(), n.changed
		n.mu.RUnlock()
		if done {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(silence):
			return nil
		case <-n.ended:
			return errors.New("cannot read the config and status topics: this worker has stopped")
		case <-ctx.Done():
			return fmt.Errorf("cannot read the config and status topics: %w", context.Cause(ctx))
		}
	}
}

// tell writes to status.storage.topic. It does not wait; whoever has to calls flush.
func (n *notes) tell(r record) {
	n.client.Produce(context.Background(), &kgo.Record{Topic: n.statuses, Key: []byte(r.key), Value: r.value}, func(_ *kgo.Record, err error) {
		if err != nil && !errors.Is(err, kgo.ErrClientClosed) {
			n.log.Warn("cannot write connector status", "topic", n.statuses, "key", r.key, "error", err)
		}
	})
}

// look reads the ledger. What it has of configurations is never changed, and may be kept.
func look[T any](n *notes, see func(*ledger) T) T {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return see(&n.ledger)
}
