package offsets

import (
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// Expiry is when the offsets of a group expire. An offset is retained from its commit or from the end of the last
// subscription to its topic, whichever is later. Kafka counts from only one of them, and so removes offsets that were
// in use a moment ago.
//
// A classic group expires nothing, and must not call Expire, unless it is empty, has no protocol type, or is a stable
// group of consumers.
//
// Source: KIP-211, KIP-496; ClassicGroup.offsetExpirationCondition, ModernGroup.offsetExpirationCondition.
type Expiry struct {
	Retention time.Duration // offsets.retention.minutes
	// EmptySince is when a classic group with a protocol type became empty; zero for any other group.
	EmptySince time.Time
	// MembersChanged is the time of the last change to the members or their subscriptions; zero if there was none.
	MembersChanged time.Time
	// Subscribed topics do not expire; nil if there are none.
	Subscribed func(topic string) bool
}

// ExpireMax bounds the tombstones of one look for expired offsets; the rest goes with the next.
const ExpireMax = 10_000

// Expire removes the positions that have expired and have nothing pending. It reports whether none will be left, so
// that the group, if it has no members, can be deleted with them.
//
// The first call that finds a topic without a subscriber takes x.MembersChanged as the end of its subscription, so that
// later rebalances do not extend the retention. That time is not persisted. A new coordinator may find a later one,
// but never an earlier one.
func (s *State) Expire(now step.Now, x Expiry, out *step.Out) (all bool) {
	if mutation.Is(mutation.ExpireNothing) {
		return false
	}
	wall, made, head := now.Wall.UnixMilli(), 0, s.head()
	all = !s.HasPending()
	for _, p := range s.committed.sorted() {
		if x.Subscribed != nil && x.Subscribed(p.topic) && !mutation.Is(mutation.ExpireSubscribed) {
			p.unsubscribed = 0
			all = false
			continue
		}
		if p.unsubscribed == 0 && !x.MembersChanged.IsZero() {
			p.unsubscribed = x.MembersChanged.UnixMilli()
		}
		for _, e := range p.sorted() {
			if !x.expired(p, &e, wall) || s.unstable[place{p.topic, e.partition}] > 0 || made == ExpireMax {
				all = false
				continue
			}
			s.tombstone(head, p.topic, e.partition, out)
			made++
		}
	}
	return all
}

// Resubscribed resets the retention of the topics that have a subscriber again. Call it after each change of members,
// because a subscription may begin and end between two calls of Expire.
func (s *State) Resubscribed(subscribed func(topic string) bool) {
	for _, p := range s.committed.topics { // in any order: each topic is changed by itself
		if p.unsubscribed != 0 && subscribed(p.topic) {
			p.unsubscribed = 0
		}
	}
}

func (x *Expiry) expired(p *parts, e *entry, wall int64) bool {
	if e.rest.expires != noExpiry {
		return wall >= e.rest.expires
	}
	since := max(e.committed, p.unsubscribed)
	if !x.EmptySince.IsZero() {
		since = max(since, x.EmptySince.UnixMilli())
	}
	if mutation.Is(mutation.ExpireByCommit) {
		since = e.committed
	}
	return wall-since >= x.Retention.Milliseconds()
}
