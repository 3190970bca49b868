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

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/copying"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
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
	matched     map[Partition]clusterapi.Leader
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
	r := &copying.Round{
		Deadline: time.Now().Add(max(d, min(10*time.Since(began), clusterapi.LeaderWait))),
		Source:   c.source, Target: c.target, Follow: follow,
		BytesPerSecond: c.BytesPerSecond, Pace: c.pace, Copied: &c.copied,
	}
	r.Run(ctx, logsOf(lanes))
	if follow {
		sleep.For(ctx, clusterapi.FetchWait-time.Since(began)) // the next round may end as quickly
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	c.trim(ctx, lanes)
	c.matched, c.matchedTime = map[Partition]clusterapi.Leader{}, time.Now()
	for _, n := range lanes {
		if n.Err == nil {
			c.matched[n.SourceLog.Key()] = n.SourceLog.Leader()
		} else if !errors.Is(n.Err, copying.ErrOvertaken) {
			out = append(out, n.problem(n.Err))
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
		return n.TargetLog.Topic == nil || c.Only != nil && !c.Only(n.SourceLog.Key())
	})
	for i, err := range collect.Parallel(lanes, func(n *lane) error {
		at, ok := c.matched[n.SourceLog.Key()]
		if n.Err != nil || ok && at == n.SourceLog.Leader() && n.Target.End <= n.Source.End {
			return n.Err
		}
		return n.Divergence(ctx)
	}) {
		n := lanes[i]
		// What was deleted before anything was copied is no loss.
		n.Err = err
		if err == nil && 0 < n.Target.End && n.Target.End < n.Source.Start {
			lost := Loss{n.SourceLog.Key(), n.TargetLog.Topic.ID, n.Target.End, n.Source.Start}
			if err := c.OnLoss(ctx, lost); err != nil {
				return nil, err
			}
		}
	}
	return lanes, nil
}

func (c *Copier) selects(t *clusterapi.Topic) bool {
	for p := range int32(len(t.Leaders)) {
		if c.Only == nil || c.Only(Partition{Topic: t.Name, Partition: p}) {
			return true
		}
	}
	return false
}

// ErrDiverged means that a copy has records that its source no longer has at those offsets.
var ErrDiverged = logpair.ErrDiverged

// trim deletes the records that the source has deleted.
func (c *Copier) trim(ctx context.Context, lanes []*lane) {
	topics := map[string]*clusterapi.Topic{}
	lanes = slices.DeleteFunc(slices.Clone(lanes), func(n *lane) bool {
		return n.Err != nil || min(n.Source.Start, n.Target.End) <= n.Target.Start || !n.TargetLog.Topic.Deletes()
	})
	for _, n := range lanes {
		topics[n.TargetLog.Topic.Name] = &clusterapi.Topic{}
	}
	err, starts := c.target.Describe(ctx, topics, record.MirrorSource), kadm.Offsets{}
	for _, n := range lanes {
		if topics[n.TargetLog.Topic.Name].Settings.Value(record.MirrorSource) != "" { // not promoted meanwhile
			invariant.Check(n.pair.relation == following && n.Source.Err == nil && n.Target.Err == nil,
				"deleting records of %v, which is no copy or has unknown offsets", n.TargetLog.Key())
			starts.AddOffset(n.TargetLog.Topic.Name, n.TargetLog.Partition, min(n.Source.Start, n.Target.End), -1)
		}
	}
	var results kadm.DeleteRecordsResponses
	if len(starts) > 0 {
		results, err = c.target.Admin.DeleteRecords(ctx, starts)
	}
	for _, n := range lanes {
		r, ok := results.Lookup(n.TargetLog.Topic.Name, n.TargetLog.Partition)
		if !ok {
			r.Err = err
		}
		if !errors.Is(r.Err, kerr.PolicyViolation) {
			n.Err = c.target.Wrap("deleting records that the source deleted (DELETE)", r.Err)
		}
	}
}

// pace waits until the rate limit allows so many more bytes.
func (c *Copier) pace(ctx context.Context, bytes int) {
	if c.BytesPerSecond <= 0 {
		return
	}
	c.mu.Lock()
	if oldest := time.Now().Add(-clusterapi.FetchWait); c.due.Before(oldest) {
		c.due = oldest
	}
	c.due = c.due.Add(time.Duration(float64(bytes) / float64(c.BytesPerSecond) * float64(time.Second)))
	wait := time.Until(c.due)
	c.mu.Unlock()
	sleep.For(ctx, wait)
}
