package placement

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/partition/space"
)

// Rates in percent of the mean of the live brokers. The gaps between them are the hysteresis.
const (
	startPercent  = 118 // a Balancer begins to move load
	excessPercent = 108 // a plan takes load off a broker
	targetPercent = 103 // until it is down to this
	gapPercent    = 5   // a destination stays this far below the rate that the source had
	gainPercent   = 2   // moves that relieve a broker by less are not worth a leader change
)

const (
	// throughputMovesMax bounds the leader changes of one plan.
	throughputMovesMax = 200
	// exchangesMax bounds the partitions of a broker for which an exchange is tried.
	exchangesMax = 8
	// growthSeconds of a partition's traffic must fit on the disk that it moves to.
	growthSeconds = 120
)

// leveller balances the client traffic of leaders. Each accepted step lowers the highest rate among the brokers that
// it involves, so with steady rates the steps end.
type leveller struct {
	*planner
	mean     int64
	led      map[*host][]*Partition // the movable ones with traffic, busiest first
	details  map[*host]string       // of the moves off each broker
	withData bool                   // replicas may move too
}

func (p *planner) balanceThroughput() {
	l := &leveller{planner: p, mean: meanRate(p.live), led: map[*host][]*Partition{}, details: map[*host]string{}}
	for _, h := range p.live {
		l.details[h] = fmt.Sprintf("node %d frees capacity for busier partitions", h.ID)
		if ratio := float64(h.rate) / float64(l.mean); h.rate > l.share(excessPercent) {
			l.details[h] = fmt.Sprintf("node %d has %.2f x the mean client traffic", h.ID, ratio)
		}
		for _, part := range h.partitions {
			worthwhile := part.Rate > 0 && (!part.Coordinator || part.Rate >= l.share(gapPercent))
			if part.Leader == h.ID && worthwhile && p.movable(part) {
				l.led[h] = append(l.led[h], part)
			}
		}
		slices.SortStableFunc(l.led[h], func(a, b *Partition) int { return cmp.Compare(b.Rate, a.Rate) })
	}
	l.level()
	l.withData = true // for what leadership could not do
	l.level()
}

func meanRate(hosts []*host) (mean int64) {
	for _, h := range hosts {
		mean += h.rate / int64(len(hosts))
	}
	return mean
}

func (l *leveller) share(percent int64) int64 { return l.mean * percent / 100 }

func byRate(a, b *host) int { return cmp.Compare(a.rate, b.rate) }

// level relieves the brokers with an excess, the busiest first.
func (l *leveller) level() {
	for rest := slices.Clone(l.live); len(rest) > 0 && l.mean > 0; {
		from := slices.MaxFunc(rest, byRate)
		if from.rate <= max(l.share(excessPercent), l.RateMin) {
			return
		}
		planned, before := len(l.Moves), from.rate
		if l.Overloaded == nil || slices.Contains(l.Overloaded, from.ID) || planned > 0 {
			l.shed(from)
			if from.rate > l.share(excessPercent) {
				l.exchange(from)
			}
		}
		if before-from.rate <= l.share(gainPercent) {
			l.rollBack(planned)
			rest = slices.DeleteFunc(rest, func(h *host) bool { return h == from })
		}
	}
}

// shed moves partitions off a broker, the busiest first: those that overload no other broker, and then any that lower
// the higher of the two rates.
func (l *leveller) shed(from *host) {
	for _, ceiling := range []int64{l.share(excessPercent), from.rate} {
		for _, part := range l.led[from] {
			if from.rate <= l.share(targetPercent) {
				return
			}
			to, gap := l.receiver(part, from), max(l.share(gapPercent), part.Rate/4) // noise grows with the rate
			if to != nil && to.rate+part.Rate < min(ceiling, from.rate-gap) {
				l.move(part, from, to, ForThroughput, l.details[from])
			}
		}
	}
}

// exchange moves a partition that is too busy for any other broker, if the receiver can pass on enough of its own.
func (l *leveller) exchange(from *host) {
	planned, ceiling := len(l.Moves), from.rate-l.share(gapPercent)
	for _, part := range slices.Backward(l.led[from][:min(exchangesMax, len(l.led[from]))]) {
		to := l.receiver(part, from)
		if to == nil {
			continue
		}
		l.move(part, from, to, ForThroughput, l.details[from])
		l.shed(to)
		if len(l.Moves) > planned+1 && !slices.ContainsFunc(l.Moves[planned:], func(m Move) bool {
			return max(l.host(m.From).rate, l.host(m.To).rate) >= ceiling
		}) {
			return
		}
		l.rollBack(planned)
	}
}

// receiver returns the least busy broker that could lead a partition, or nil.
func (l *leveller) receiver(part *Partition, from *host) (best *host) {
	if len(l.Moves) >= throughputMovesMax || l.moved[part] {
		return nil
	}
	eligible := func(h *host) bool { return h.State == Live && (l.Ceded == nil || !l.Ceded(part.ID, h.ID)) }
	for _, id := range part.ISR {
		if h := l.host(id); h != from && eligible(h) && (best == nil || h.rate < best.rate) {
			best = h
		}
	}
	if !l.withData || !part.measured || part.Rate < l.share(1) || l.copies >= l.CopiesMax {
		return best
	}
	bytes := part.SizeMax + part.Rate*growthSeconds
	return cmp.Or(l.destination(part, func(h *host) bool {
		room := h.fits(bytes, l.DiskPercent-2*space.Margin) || h.ample(bytes) && h.Free >= from.Free/10*9
		better := best == nil || h.rate < best.rate-l.share(gapPercent)
		return better && room && l.holds(h, part, 0) && eligible(h) && l.harmless(part, from, h)
	}, byRate), best)
}
