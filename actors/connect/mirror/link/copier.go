package link

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
)

// Loss is offsets that the source deleted before they were copied.
type Loss struct {
	Partition // on the source
	CopyID    kadm.TopicID
	From, To  int64 // To is exclusive
}

// loss is the stored form of a partition's latest Loss.
type loss struct {
	TopicID string `json:"topic_id"`
	From    int64  `json:"from"`
	To      int64  `json:"to"`
}

// CopyOptions configure a Copier. The zero value copies everything at full speed.
type CopyOptions struct {
	// Only, unless nil, selects partitions of the source.
	Only func(Partition) bool
	// BytesPerSecond limits the rate if it is positive.
	BytesPerSecond int64
	// OnLoss replaces the link's own record of losses. It runs before the copy skips the offsets, possibly more than
	// once. Its error ends the round.
	OnLoss func(context.Context, Loss) error
}

// Copier copies batches to the topics that Sync has created, in rounds. It needs no lease. Run one round at a time.
type Copier struct {
	CopyOptions
	route
	pairs  func(context.Context) ([]*pair, error)
	copied atomic.Int64

	// matched is the partitions whose logs agreed at matchedTime. Under the same leader they still do.
	matched     map[Partition]leader
	matchedTime time.Time

	mu  sync.Mutex
	due time.Time // when the rate limit allows the next fetch
}

// Copier returns a new copier.
func (l *Link) Copier(opts CopyOptions) *Copier {
	if opts.OnLoss == nil {
		opts.OnLoss = func(ctx context.Context, one Loss) error {
			return l.store.Put(ctx, map[string]any{
				partitionKey(keyLost, one.Partition): loss{idText(one.CopyID), one.From, one.To},
			})
		}
	}
	return &Copier{CopyOptions: opts, route: l.route, pairs: func(ctx context.Context) ([]*pair, error) {
		v, err := l.survey(ctx, Scope{}, false)
		if err != nil {
			return nil, err
		}
		return v.in(following), nil
	}}
}

func partitionKey(prefix string, p Partition) string {
	return fmt.Sprint(prefix, p.Topic, "/", p.Partition)
}

// Bytes returns how many bytes the copier has written.
func (c *Copier) Bytes() int64 { return c.copied.Load() }

// Follow copies for about d, and returns the partitions that failed. It returns earlier if there is nothing to follow,
// or if new metadata may help a partition. New topics, partitions and log start offsets are found by the next round.
func (c *Copier) Follow(ctx context.Context, d time.Duration) (Items, error) {
	return c.round(ctx, d, true)
}

// CatchUp copies up to the source's current end offsets, for at most about d, and returns the partitions that failed.
func (c *Copier) CatchUp(ctx context.Context, d time.Duration) (Items, error) {
	return c.round(ctx, d, false)
}

func (c *Copier) round(ctx context.Context, d time.Duration, follow bool) (out Items, _ error) {
	began := time.Now()
	lanes, err := c.open(ctx)
	if err != nil {
		return nil, err
	}
	// With many partitions, a longer round keeps the share of the preparation small.
	r := &round{
		deadline: time.Now().Add(max(d, min(10*time.Since(began), leaderWait))),
		source:   c.source, target: c.target, follow: follow,
		bytesPerSecond: c.BytesPerSecond, pace: c.pace, copied: &c.copied,
	}
	r.run(ctx, logsOf(lanes))
	if follow {
		sleep.For(ctx, fetchWait-time.Since(began)) // the next round may end as quickly
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	c.trim(ctx, lanes)
	c.matched, c.matchedTime = map[Partition]leader{}, time.Now()
	for _, n := range lanes {
		if n.err == nil {
			c.matched[n.from.key()] = n.from.leader()
		} else if !errors.Is(n.err, errOvertaken) {
			out = append(out, n.problem(n.err))
		}
	}
	return out, nil
}

// open finds where each partition resumes.
func (c *Copier) open(ctx context.Context) ([]*lane, error) {
	if time.Since(c.matchedTime) > 2*time.Second {
		c.matched = nil
	}
	pairs, err := c.pairs(ctx)
	if err != nil {
		return nil, err
	}
	pairs = slices.DeleteFunc(slices.Clone(pairs), func(p *pair) bool { return !c.selects(p.source) })
	lanes := slices.DeleteFunc(c.lanes(ctx, pairs), func(n *lane) bool {
		return n.to.topic == nil || c.Only != nil && !c.Only(n.from.key())
	})
	for i, err := range parallel(lanes, func(n *lane) error {
		at, ok := c.matched[n.from.key()]
		if n.err != nil || ok && at == n.from.leader() && n.target.end <= n.source.end {
			return n.err
		}
		return n.divergence(ctx)
	}) {
		n := lanes[i]
		// What was deleted before anything was copied is no loss.
		n.err = err
		if err == nil && 0 < n.target.end && n.target.end < n.source.start {
			if err := c.OnLoss(ctx, Loss{n.from.key(), n.to.topic.id, n.target.end, n.source.start}); err != nil {
				return nil, err
			}
		}
	}
	return lanes, nil
}

func (c *Copier) selects(t *topic) bool {
	for p := range int32(len(t.leaders)) {
		if c.Only == nil || c.Only(Partition{t.name, p}) {
			return true
		}
	}
	return false
}

// ErrDiverged means that a copy has records that its source no longer has at those offsets.
var ErrDiverged = errors.New("data loss in an unclean leader election, or a different source topic; " +
	"delete the mirror topic to start over, or promote it")

// divergence compares the copy's last batch with the source. Leader epochs cannot tell, because a copy has its own.
func (n *logPair) divergence(ctx context.Context) error {
	if n.source.end < n.target.end {
		return fmt.Errorf("the source ends at offset %d, but the mirror topic at %d: %w",
			n.source.end, n.target.end, ErrDiverged)
	}
	last := n.target.end - 1
	if last < max(n.source.start, n.target.start) {
		return nil
	}
	var batches [2]record.Batch
	for i, side := range []log{n.to, n.from} {
		c := side.read(last, last+1)
		c.fetchBytes = 1
		var err error
		batches[i], err = c.next(ctx)
		if batches[i] == nil {
			return err
		}
	}
	if compareBatches(batches[0], batches[1]) == different {
		return fmt.Errorf("source and mirror topic diverge at offset %d: %w", last, ErrDiverged)
	}
	return nil
}

// trim deletes the records that the source has deleted.
func (c *Copier) trim(ctx context.Context, lanes []*lane) {
	topics := map[string]*topic{}
	lanes = slices.DeleteFunc(slices.Clone(lanes), func(n *lane) bool {
		return n.err != nil || min(n.source.start, n.target.end) <= n.target.start || !n.to.topic.deletes()
	})
	for _, n := range lanes {
		topics[n.to.topic.name] = &topic{}
	}
	err, starts := c.target.describe(ctx, topics, record.MirrorSource), kadm.Offsets{}
	for _, n := range lanes {
		if topics[n.to.topic.name].settings.value(record.MirrorSource) != "" { // not promoted meanwhile
			invariant.Check(n.pair.relation == following && n.source.err == nil && n.target.err == nil,
				"deleting records of %v, which is no copy or has unknown offsets", n.to.key())
			starts.AddOffset(n.to.topic.name, n.to.partition, min(n.source.start, n.target.end), -1)
		}
	}
	var results kadm.DeleteRecordsResponses
	if len(starts) > 0 {
		results, err = c.target.admin.DeleteRecords(ctx, starts)
	}
	for _, n := range lanes {
		r, ok := results.Lookup(n.to.topic.name, n.to.partition)
		if !ok {
			r.Err = err
		}
		if !errors.Is(r.Err, kerr.PolicyViolation) {
			n.err = c.target.wrap("deleting records that the source deleted (DELETE)", r.Err)
		}
	}
}

// pace waits until the rate limit allows so many more bytes.
func (c *Copier) pace(ctx context.Context, bytes int) {
	if c.BytesPerSecond <= 0 {
		return
	}
	c.mu.Lock()
	if oldest := time.Now().Add(-fetchWait); c.due.Before(oldest) {
		c.due = oldest
	}
	c.due = c.due.Add(time.Duration(float64(bytes) / float64(c.BytesPerSecond) * float64(time.Second)))
	wait := time.Until(c.due)
	c.mu.Unlock()
	sleep.For(ctx, wait)
}
