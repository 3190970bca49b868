package delivery

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// lastAfter reports whether the delivery that follows count earlier ones is the last: the record is discarded if that
// fails.
func (c *Config) lastAfter(count int16) bool { return count >= c.DeliveriesMax-1 }

// lastDespiteRestarts reports whether a delivery that a leader change interrupted was the last. The member did not
// fail, so the record is delivered again, but not without end: it may be what stops the leader.
func (c *Config) lastDespiteRestarts(count int16) bool { return count >= 2*c.DeliveriesMax-1 }

// LastDeliveryNext reports whether the next record to be acquired is on its last delivery. Acquire gives that record
// only to a member that holds no other, and gives no later record before it.
func (p *Partition) LastDeliveryNext(c *Config) bool {
	i := p.firstFree(c)
	return i >= 0 && c.lastAfter(p.runs[i].count)
}

// Holds reports whether a member has a lock that lasts beyond now, and whether that is on a last delivery.
func (p *Partition) Holds(member string, now time.Duration) (holds, last bool) {
	for i := range p.runs {
		if r := &p.runs[i]; r.fate == acquired && r.member == member && r.until > now {
			return true, r.final // a last delivery is all that its member holds
		}
	}
	return false, false
}

// OverdueMembers lists the members from which Expire would take records.
func (p *Partition) OverdueMembers(now time.Duration) (members []string) {
	for i := range p.runs {
		if r := &p.runs[i]; r.fate == acquired && r.until <= now {
			members = append(members, r.member)
		}
	}
	slices.Sort(members)
	return slices.Compact(members)
}

// Discarded describes records that the delivery limit has discarded without a dead letter.
type Discarded struct {
	Records int64
	Offset  int64 // of the latest
}

// exhaust gives up on records whose last delivery has failed.
func (p *Partition) exhaust(c *Config, r *run) {
	if !c.DeadLetters {
		p.discarded = Discarded{Records: p.discarded.Records + r.records(), Offset: r.last}
	}
	c.giveUp(protocol.CauseExhausted)(r)
}

// TakeDiscarded returns what was discarded since the previous call, or since New.
func (p *Partition) TakeDiscarded() Discarded {
	d := p.discarded
	p.discarded = Discarded{}
	return d
}
