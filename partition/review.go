package partition

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/removal"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// A copy is compared again after reviewBackoff, doubling up to a bound that depends on whether it is reported.
	reviewBackoff            = 20 * time.Millisecond
	reviewBackoffMax         = time.Second
	reviewBackoffMaxReported = time.Minute
	reviewRequestTimeout     = 2 * time.Second
)

// anyEpoch is the SuspectEpoch if nothing is known about the elections.
const anyEpoch protocol.LeaderEpoch = math.MaxInt32

var errNotCompared = errors.New("the leader cannot be compared with now")

// Placement is what the metadata says about the partition of a set-aside copy.
type Placement struct {
	// MetadataOffset is that of the published metadata, which the host can be ahead of.
	MetadataOffset       int64
	TopicName            string // empty if the topic does not exist
	Exists, TopicDeleted bool
	// Leader is NoNode if there is none.
	Leader      protocol.NodeID
	LeaderEpoch protocol.LeaderEpoch
	Compacted   bool
	// See image.Partition.
	UncleanEpoch, PossibleLossEpoch, RestartEpoch protocol.LeaderEpoch
	// ForcedEpoch is image.Partition.ForcedEpoch of this node.
	ForcedEpoch protocol.LeaderEpoch
}

// suspectEpoch returns the last leader epoch whose leader may have lacked committed records of a copy.
func (p Placement) suspectEpoch(hold storage.Hold) protocol.LeaderEpoch {
	if hold == storage.HoldCorrupt { // the replica still took part in elections
		return max(p.UncleanEpoch, p.PossibleLossEpoch)
	}
	return max(p.UncleanEpoch, p.PossibleLossEpoch, p.RestartEpoch, p.ForcedEpoch)
}

// reviewer compares each held set-aside copy with the log of its partition's leader, and serves the operator's
// requests about those copies (review_requests.go). It does one thing at a time, so that none of them race.
type reviewer struct {
	config *HostConfig
	copies []*heldCopy
	stale  bool // the folders must be listed
	listed bool // they have been
	busy   bool
	timer  actors.TimerID

	current *review
	// unreachable says until when the copies of a leader are skipped, so that its timeouts do not delay the others.
	unreachable map[protocol.NodeID]time.Duration
	requests    []*SetAsideRequest
	unreadable  error // of the last listing
}

// heldCopy is a set-aside copy that log.set.aside.bytes does not apply to.
type heldCopy struct {
	storage.SetAsideCopy
	storage.SetAsideContent
	dir        Dir
	found, due time.Duration // monotonic
	backoff    time.Duration
	// movedIn is the suspect epoch when this process set the copy aside, or NoLeaderEpoch if an earlier one did.
	movedIn protocol.LeaderEpoch
	// metadataOffset is at or after the metadata change that caused the copy. Older metadata names a leader that may
	// be about to lose the same records, so a comparison with it proves nothing.
	metadataOffset int64
	retries        *retrySearch // nil until the copy is reported and read
}

// review is the comparison of one copy.
type review struct {
	*heldCopy
	at       Placement
	leader   *protocol.ReplicaLog
	last     storage.BatchID // of those that the leader has by its epochs
	evidence removal.Comparison

	searching bool // for retries
}

type (
	// setAsideChanged says that there may be a new copy.
	setAsideChanged struct{ control }
	reviewDue       struct{}
	// reviewStep continues on the reviewer's turn after offloaded work.
	reviewStep func(*actors.Context)
)

// Receive implements actors.Actor.
func (r *reviewer) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case setAsideChanged:
		r.stale = true
	case *SetAsideRequest:
		r.enqueue(ctx, m)
	case reviewStep:
		m(ctx)
	case *protocol.ReplicaLogsDescribed:
		r.described(ctx, m.Logs)
	case *protocol.IntactFetched:
		r.fetched(ctx, m)
	case actors.RequestTimedOut:
		r.unreachable[r.current.at.Leader] = ctx.Mono() + 2*reviewRequestTimeout
		r.end(ctx, errNotCompared)
	case actors.Stopping:
		for _, request := range r.requests {
			ctx.Send(request.Refused(actors.RefusedStopped))
		}
	}
}

// EndTurn begins the next piece of work.
func (r *reviewer) EndTurn(ctx *actors.Context) {
	for !r.busy {
		next := slices.IndexFunc(r.copies, func(c *heldCopy) bool { return c.due <= ctx.Mono() })
		switch {
		case r.stale:
			r.list(ctx)
		case len(r.requests) > 0:
			r.serve(ctx)
		case next >= 0:
			r.begin(ctx, r.copies[next])
		default:
			r.rest(ctx)
			return
		}
	}
}

func (r *reviewer) rest(ctx *actors.Context) {
	view.OfTable(r.config.Table).SetAside.Store(new(r.describe(ctx.Mono())))
	ctx.Cancel(r.timer)
	if len(r.copies) > 0 {
		first := slices.MinFunc(r.copies, func(a, b *heldCopy) int { return int(a.due - b.due) })
		r.timer = ctx.After(max(first.due-ctx.Mono(), reviewBackoff), reviewDue{})
	}
}

// offload runs work outside the actor, and then next on its turn.
func (r *reviewer) offload(ctx *actors.Context, work func() error, next func(*actors.Context, error)) {
	r.busy = true
	ctx.Offload(func() any {
		err := work()
		return reviewStep(func(ctx *actors.Context) { next(ctx, err) })
	})
}

// list finds the held copies, and reads those that are new.
func (r *reviewer) list(ctx *actors.Context) {
	known := map[[2]string]*heldCopy{}
	for _, c := range r.copies {
		known[[2]string{c.dir.Name, c.Dir}] = c
	}
	var found []*heldCopy
	now := ctx.Mono()
	r.stale = false
	requests := slices.Clone(r.requests)
	r.offload(ctx, func() (failure error) {
		for _, d := range r.config.Dirs {
			for _, m := range requests {
				m.readTopicNames(d) // first, so that a log that moves meanwhile is among the copies
			}
			copies, err := storage.SetAsideCopies(d.FS)
			failure = errors.Join(failure, err)
			for _, c := range copies {
				held := known[[2]string{d.Name, c.Dir}]
				if held == nil && c.Held() {
					held = &heldCopy{SetAsideCopy: c, dir: d, found: now, movedIn: protocol.NoLeaderEpoch}
					held.metadataOffset = view.OfTable(r.config.Table).MetadataOffset.Load()
					held.SetAsideContent, err = c.Content(d.FS)
					if err != nil {
						failure, held = errors.Join(failure, err), nil
					}
				}
				if held != nil {
					found = append(found, held)
				}
			}
		}
		return failure
	}, func(ctx *actors.Context, err error) {
		if err != nil && r.unreadable == nil {
			ctx.Logger().Warn("cannot read the set-aside folder", "error", err)
		}
		if err != nil {
			ctx.After(reviewBackoffMaxReported, setAsideChanged{})
		}
		for _, c := range found {
			if r.listed && known[[2]string{c.dir.Name, c.Dir}] == nil {
				c.movedIn = r.placement(c.Partition).suspectEpoch(c.Hold)
			}
		}
		r.copies, r.unreadable, r.busy, r.listed = found, err, false, true
	})
}

func (r *reviewer) placement(tp protocol.TopicPartition) Placement {
	if r.config.Placement == nil {
		return Placement{MetadataOffset: math.MaxInt64, Exists: true, Leader: protocol.NoNode}
	}
	return r.config.Placement(tp)
}

func (r *reviewer) begin(ctx *actors.Context, c *heldCopy) {
	v := &review{heldCopy: c, at: r.placement(c.Partition)}
	v.evidence = removal.Comparison{
		Reported: c.Hold == storage.HoldMissing, Corrupt: c.Hold == storage.HoldCorrupt,
		End: c.Last.Next, Common: min(c.Start, c.Last.Next), SuspectEpoch: v.at.suspectEpoch(c.Hold),
	}
	r.current, r.busy = v, true
	switch leader := v.at.Leader; {
	case v.at.TopicDeleted:
		r.apply(ctx, removal.Decide(removal.Surplus{Held: true, TopicDeleted: true}))
	case v.at.MetadataOffset < c.metadataOffset:
		r.end(ctx, errNotCompared)
	case c.Last.Next == 0: // no intact batch
		v.evidence.Corrupt, v.evidence.Reported = c.Bytes > 0, false
		r.apply(ctx, removal.Decide(v.evidence))
	case !v.at.Exists:
		v.evidence.SuspectEpoch = anyEpoch
		r.apply(ctx, removal.Decide(v.evidence))
	case leader == r.config.Node:
		var logs []protocol.ReplicaLog
		if h := r.config.Table.Get(c.Partition); h != nil {
			logs = append(logs, replication.DescribeLog(c.Partition, h.View()))
		}
		r.described(ctx, logs)
	default:
		r.ask(ctx, protocol.ReplicasRouter, &protocol.DescribeReplicaLogs{
			Partitions: []protocol.TopicPartition{c.Partition},
		})
	}
}

func (r *reviewer) ask(ctx *actors.Context, router string, request actors.Command) {
	leader := r.current.at.Leader
	if r.config.Reach != nil && leader != protocol.NoNode && ctx.Mono() >= r.unreachable[leader] {
		if to := r.config.Reach(leader, router); !to.IsZero() {
			ctx.Request(to, request, reviewRequestTimeout)
			return
		}
	}
	r.end(ctx, errNotCompared)
}

// described finds where the copy leaves the leader's log.
func (r *reviewer) described(ctx *actors.Context, logs []protocol.ReplicaLog) {
	v := r.current
	if len(logs) != 1 || logs[0].Offline || logs[0].LeaderEpoch != v.at.LeaderEpoch {
		r.end(ctx, errNotCompared)
		return
	}
	l := &logs[0]
	if len(l.Epochs) > 0 && l.Epochs[0].Epoch == protocol.NoLeaderEpoch && l.Epochs[0].Offset < l.Start {
		r.end(ctx, errNotCompared) // the leader has yet to read the epochs of its remote records
		return
	}
	v.leader, v.last, v.evidence.HighWatermark = l, v.Last, l.HighWatermark
	has := func(b storage.BatchID) bool {
		return b.Next <= l.Start || b.Next <= l.End && l.EpochBefore(b.Next) == protocol.LeaderEpoch(b.Epoch)
	}
	var next storage.BatchID
	r.offload(ctx, func() (err error) {
		if !has(v.last) {
			v.last, next, err = v.Split(v.dir.FS, has)
		}
		return err
	}, func(ctx *actors.Context, err error) {
		v.evidence.Common = v.evidence.End
		if next.Next != 0 {
			v.evidence.Common, v.evidence.TailEpoch = next.Offset, protocol.LeaderEpoch(next.Epoch)
		}
		switch {
		case err != nil:
			r.end(ctx, err)
		case v.last.Next <= l.Start:
			r.apply(ctx, removal.Decide(v.evidence))
		default:
			r.fetch(ctx, v.last.Next-1) // the last batch that both logs should have
		}
	})
}

// fetch reads from the leader's log.
func (r *reviewer) fetch(ctx *actors.Context, offset int64) {
	v := r.current
	request := &protocol.FetchIntact{Partition: v.Partition, Offset: offset}
	h := r.config.Table.Get(v.Partition)
	if v.at.Leader != r.config.Node || h == nil {
		r.ask(ctx, protocol.PartitionsRouter, request)
		return
	}
	ctx.Offload(func() any { return readIntact(h, request) })
}

func (r *reviewer) fetched(ctx *actors.Context, m *protocol.IntactFetched) {
	v := r.current
	_, err := record.Peek(m.Batches)
	switch {
	case !m.Available:
		r.end(ctx, errNotCompared)
		return
	case v.searching:
		r.retriesFetched(ctx, m)
		return
	case err == nil && storage.IDOf(m.Batches) == v.last:
		v.evidence.Match = removal.Same
	case m.LogStartOffset >= v.last.Next:
	case v.at.Compacted && v.evidence.SuspectEpoch != anyEpoch: // compaction explains it, so the epochs decide
	case err != nil && !v.at.Compacted: // the leader's batch is corrupt
		r.end(ctx, errNotCompared)
		return
	default:
		v.evidence.Match, v.evidence.Common = removal.Different, v.Start
	}
	r.apply(ctx, removal.Decide(v.evidence))
}

func (r *reviewer) apply(ctx *actors.Context, verdict removal.Verdict) {
	v := r.current
	c, from := v.SetAsideCopy, v.evidence.Common
	invariant.Sometimes("partition: a set-aside copy is deleted with proof", verdict == removal.Delete)
	invariant.Sometimes("partition: a former replica has records that the leader lacks",
		verdict == removal.Report && !v.evidence.Reported)
	var change func() error
	switch verdict {
	case removal.Delete:
		change = func() error { return c.Remove(v.dir.FS) }
	case removal.Spare:
		change = func() error {
			if v.Hold != storage.HoldCorrupt { // that one is a source for repairs
				if err := c.Trim(v.dir.FS, from); err != nil {
					return err
				}
			}
			return c.Rehold(v.dir.FS, storage.NotHeld, 0)
		}
	case removal.Report:
		if !v.evidence.Reported {
			reportSetAside(ctx, r.topicName(v.heldCopy), c.Partition, from, v.Last.Next)
			change = func() error { return c.Rehold(v.dir.FS, storage.HoldMissing, from) }
		}
	}
	if verdict == removal.Report && v.evidence.Reported && v.leader != nil {
		r.searchRetries(ctx)
		return
	}
	if change == nil {
		r.end(ctx, nil)
		return
	}
	r.offload(ctx, change, func(ctx *actors.Context, err error) {
		if err == nil && verdict != removal.Report {
			r.copies = slices.DeleteFunc(r.copies, func(c *heldCopy) bool { return c == v.heldCopy })
		} else {
			r.stale = true
		}
		r.end(ctx, err)
	})
}

func reportSetAside(ctx *actors.Context, topic string, tp protocol.TopicPartition, from, end int64) {
	ctx.Logger().Error("possible data loss: the partition lacks records that may have been acknowledged",
		"topic", topic, "partition", tp.Partition, "from", from, "to", end-1, "next", "run troupe cluster set-aside")
}

// end finishes a review, and plans the next one in case the copy is still held.
func (r *reviewer) end(ctx *actors.Context, err error) {
	c, limit := r.current.heldCopy, reviewBackoffMax
	if failed := err != nil && !errors.Is(err, errNotCompared); failed || c.Hold == storage.HoldMissing {
		limit = reviewBackoffMaxReported
		if failed {
			ctx.Logger().Warn("cannot review a set-aside copy", "dir", c.dir.Name, "copy", c.Dir, "error", err)
		}
	}
	c.backoff = min(max(2*c.backoff, reviewBackoff), limit)
	c.due, r.current, r.busy = ctx.Mono()+c.backoff, nil, false
}
