package placement

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Times of a Balancer, in report intervals.
const (
	lagIntervals    = 2   // until reports show the effect of a move
	waitIntervals   = 3   // that a paused copy waits, for example for a move to another log directory
	staleIntervals  = 12  // after which a report neither causes nor prevents moves
	pauseIntervals  = 12  // the first backoff
	calmIntervals   = 120 // without a throughput round, after which the backoff is reset
	memoryIntervals = 720 // the longest backoff, and how long a replica stays away from a broker that it left
)

// freeRounds throughput rounds may follow each other. After that the pause doubles with each round, so that load or
// gossip that never stops changing cannot keep the cluster moving.
const freeRounds = 4

// Settings configure a Balancer.
type Settings struct {
	Interval time.Duration // between the reports of a broker
	// Balance enables the rack, disk and throughput goals. The last also needs MoveLeaders.
	Balance, MoveLeaders bool
	RepairAfter          time.Duration // negative: never
	DiskPercent          int
	RateMin              int64
	CopiesMax            int
}

// Balancer decides when to plan, and from which view of the load. It belongs to one term of the active controller, so
// a new controller waits for fresh reports and restarts the repair timers.
//
// Call Observe regularly. If the Round is due, run its Plan on any thread, and call Applied before the next Observe.
type Balancer struct {
	histories    map[protocol.NodeID]history
	offlineSince map[protocol.NodeID]time.Duration
	waitingSince map[protocol.NodeID]time.Duration // see Report.Waiting
	stalledSince map[protocol.NodeID]time.Duration
	left         map[replica]time.Duration
	copies       []copying
	receiving    map[protocol.NodeID]bool // at the last plan
	settledAt    time.Duration            // earlier reports may predate a move
	rounds       int                      // of throughput moves since the last calm period
	resumeAt     time.Duration            // the end of their backoff
	// ceded has the leaderships given up during a backoff. They do not return until overload has ended, so wrong
	// reports can cause only finitely many moves.
	ceded        map[replica]bool
	overloadedAt time.Duration
}

type replica struct {
	partition protocol.TopicPartition
	broker    protocol.NodeID
}

// copying is a move that the reported free space may not reflect yet.
type copying struct {
	Move
	seen time.Duration // when it was last in progress
}

// NewBalancer returns a Balancer that has seen no report.
func NewBalancer() *Balancer {
	return &Balancer{left: map[replica]time.Duration{}, ceded: map[replica]bool{}}
}

// Round is the view of the cluster at one time.
type Round struct {
	// Full and Busy are the brokers that new replicas and new leaders avoid.
	Full, Busy []protocol.NodeID
	// Dead are the brokers whose repair is due.
	Dead []protocol.NodeID
	// Due is set if a plan may have moves although the metadata has not changed since the last one.
	Due bool

	brokers []Broker
	reports map[protocol.NodeID]Report
	options Options
}

// Plan plans the moves of the round. It may be called once.
func (r *Round) Plan(partitions []Partition) Result {
	c := &Cluster{Brokers: r.brokers, Partitions: partitions}
	c.Estimate(r.reports)
	return Plan(c, r.options)
}

// Observation is the input of a round.
type Observation struct {
	Now      time.Duration // monotonic
	Settings Settings
	Brokers  []Broker // with ID, Rack and a State other than Dead
	Reports  map[protocol.NodeID]Report
	Moving   func(protocol.TopicPartition) bool // whether a reassignment is in progress
}

func (o *Observation) ago(intervals time.Duration) time.Duration {
	return o.Now - intervals*o.Settings.Interval
}

// Observe records the latest reports. Its time does not depend on the number of partitions.
func (b *Balancer) Observe(o Observation) *Round {
	s := o.Settings
	r := &Round{brokers: slices.Clone(o.Brokers), options: Options{
		Racks: s.Balance, DiskPercent: s.DiskPercent, RateMin: s.RateMin, CopiesMax: s.CopiesMax,
		Left: func(tp protocol.TopicPartition, id protocol.NodeID) bool {
			_, left := b.left[replica{tp, id}]
			return left
		},
		Ceded: func(tp protocol.TopicPartition, id protocol.NodeID) bool { return b.ceded[replica{tp, id}] },
	}}
	b.record(&o)
	r.reports = b.view(&o)
	b.markShortages(&o, r)
	for i := range r.brokers {
		broker := &r.brokers[i]
		broker.setDisk(r.reports[broker.ID])
		if since, offline := b.offlineSince[broker.ID]; offline && s.RepairAfter >= 0 && o.Now-since >= s.RepairAfter {
			broker.State, r.Dead, r.Due = Dead, append(r.Dead, broker.ID), true
		}
	}
	if !s.Balance {
		return r
	}
	c := Cluster{Brokers: r.brokers}
	for _, broker := range r.brokers {
		if c.Full(&broker, s.DiskPercent) {
			r.Full = append(r.Full, broker.ID)
		}
	}
	r.Busy = b.overloaded(&o)
	if len(r.Busy) > 0 {
		b.overloadedAt = o.Now
	} else if b.overloadedAt < o.ago(calmIntervals) {
		clear(b.ceded)
	}
	r.options.Disks, r.options.Overloaded = len(r.Full) > 0, r.Busy
	r.options.Throughput = s.MoveLeaders && len(r.Busy) > 0 && o.Now >= b.resumeAt
	r.Due = r.Due || r.options.Disks || r.options.Throughput
	return r
}

// markShortages sets Waiting and Stalled for the brokers that have reported so for long enough.
func (b *Balancer) markShortages(o *Observation, r *Round) {
	s := o.Settings
	waiting, stalled := map[protocol.NodeID]time.Duration{}, map[protocol.NodeID]time.Duration{}
	lasted := func(id protocol.NodeID, before, after map[protocol.NodeID]time.Duration) time.Duration {
		since, ok := before[id]
		if !ok {
			since = o.Now
		}
		after[id] = since
		return o.Now - since
	}
	for i := range r.brokers {
		broker := &r.brokers[i]
		report := r.reports[broker.ID]
		if report.Waiting || report.Stalled { // a full disk stops copies too
			broker.Waiting = lasted(broker.ID, b.waitingSince, waiting) >= waitIntervals*s.Interval
		}
		if report.Stalled && s.RepairAfter >= 0 {
			broker.Stalled = lasted(broker.ID, b.stalledSince, stalled) >= max(s.RepairAfter, waitIntervals*s.Interval)
		}
		r.Due = r.Due || broker.Waiting || broker.Stalled
	}
	b.waitingSince, b.stalledSince = waiting, stalled
}

// record adds the reports to the histories, and forgets what has expired.
func (b *Balancer) record(o *Observation) {
	histories, offlineSince := map[protocol.NodeID]history{}, map[protocol.NodeID]time.Duration{}
	for _, broker := range o.Brokers {
		h := b.histories[broker.ID]
		if r, ok := o.Reports[broker.ID]; ok {
			h = h.add(o.Now, r)
		}
		if len(h) > 0 {
			histories[broker.ID] = h
		}
		if broker.State == Offline {
			offlineSince[broker.ID] = o.Now
			if since, ok := b.offlineSince[broker.ID]; ok {
				offlineSince[broker.ID] = since
			}
		}
	}
	b.histories, b.offlineSince = histories, offlineSince
	for i, c := range b.copies {
		if o.Moving(c.Partition) {
			b.copies[i].seen = o.Now
			b.settledAt = o.ago(-lagIntervals)
		}
	}
	b.copies = slices.DeleteFunc(b.copies, func(c copying) bool { return c.seen < o.ago(lagIntervals) })
	maps.DeleteFunc(b.left, func(_ replica, at time.Duration) bool { return at < o.ago(memoryIntervals) })
	if max(b.resumeAt, b.settledAt) < o.ago(calmIntervals) {
		b.rounds = 0
	}
}

// view returns smoothed reports, whose free space allows for growth and for the moves that have just ended.
func (b *Balancer) view(o *Observation) map[protocol.NodeID]Report {
	added, receiving := map[protocol.NodeID]int64{}, map[protocol.NodeID]bool{}
	for _, c := range b.copies {
		receiving[c.To] = true
		if c.seen < o.Now { // Plan accounts for those in progress
			added[c.To] += c.Bytes
			added[c.From] -= c.Bytes
		}
	}
	out := map[protocol.NodeID]Report{}
	for id, h := range b.histories {
		r := h.smoothed()
		r.Free -= added[id]
		if !receiving[id] && !b.receiving[id] { // a copy is no lasting growth
			r.Free -= h.forecast()
		}
		r.Roomiest.Free = clamp(r.Roomiest.Free, diskMax) - max(0, h.last().Free-r.Free)
		if h.last().at < o.ago(staleIntervals) {
			r = Report{}
		}
		out[id] = r
	}
	return out
}

// overloaded returns the live brokers that are above startPercent of the mean in all recent reports; none unless every
// live broker has reported enough since the last move.
func (b *Balancer) overloaded(o *Observation) (out []protocol.NodeID) {
	var total, first int64
	for _, broker := range o.Brokers {
		if h := b.histories[broker.ID]; broker.State == Live {
			if !h.completeSince(max(b.settledAt, o.ago(staleIntervals))) {
				return nil
			}
			_, mean := h.rates()
			out, total, first = append(out, broker.ID), total+mean, first+h[0].rate()
		}
	}
	total = max(total, first) // when load ends, the broker that reports it last is not overloaded
	limit := max(o.Settings.RateMin, total*startPercent/100/int64(max(1, len(out))))
	return slices.DeleteFunc(out, func(id protocol.NodeID) bool {
		lowest, _ := b.histories[id].rates()
		return lowest <= limit
	})
}

// Applied records the outcome of a round: r, with only the moves that were proposed.
func (b *Balancer) Applied(now time.Duration, s Settings, r Result) {
	b.receiving = r.Receiving
	if r.Moving+len(r.Moves) > 0 {
		b.settledAt = now + lagIntervals*s.Interval
	}
	for _, m := range r.Moves {
		if !m.LeaderOnly {
			b.copies = append(b.copies, copying{m, now})
			if m.Reason != ForRepair {
				b.left[replica{m.Partition, m.From}] = now
			}
		}
	}
	if len(r.Moves) > 0 && r.Moves[0].Reason == ForThroughput {
		b.resumeAt = now
		b.rounds++
		if b.rounds >= freeRounds {
			pause := pauseIntervals << min(b.rounds-freeRounds, 10)
			b.resumeAt += time.Duration(min(pause, memoryIntervals)) * s.Interval
			for _, m := range r.Moves {
				b.ceded[replica{m.Partition, m.From}] = true
			}
		}
	}
}
