package offsets

import (
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/group/step"
)

// Expiry is when the offsets of a group expire. Source: KIP-211, KIP-496; ClassicGroup.offsetExpirationCondition,
// ModernGroup.offsetExpirationCondition. A classic group that is neither empty, nor without protocol type, nor a stable one of consumers
// whose subscriptions are known, expires nothing: it must not be asked.
type Expiry struct {
	Retention time.Duration // offsets.retention.minutes
	// EmptySince: a classic group with a protocol type that is empty counts from when it became so. Zero: from each commit.
	EmptySince time.Time
	// LastUsed is when an empty consumer or streams group last had members; zero for any other group. Retention counts
	// from then or from a later commit. Kafka counts from the commit, even if the group has only just become empty.
	LastUsed time.Time
	// Subscribed topics do not expire; nil if there are none.
	Subscribed func(topic string) bool
}

// ExpireMax bounds the tombstones of one look for expired offsets; the rest goes with the next.
const ExpireMax = 10_000

// Expire removes the positions that have expired and have nothing pending. It reports whether none will be left, so that the group, if
// it has no members, can be deleted with them.
func (s *State) Expire(now step.Now, x Expiry, out *step.Out) (all bool) {
	if mutation.Is(mutation.ExpireNothing) {
		return false
	}
	wall, made, head := now.Wall.UnixMilli(), 0, s.head()
	all = !s.HasPending()
	for _, p := range s.committed.sorted() {
		if x.Subscribed != nil && x.Subscribed(p.topic) && !mutation.Is(mutation.ExpireSubscribed) {
			all = false
			continue
		}
		for _, e := range p.sorted() {
			if !x.expired(&e, wall) || s.unstable[place{p.topic, e.partition}] > 0 || made == ExpireMax {
				all = false
				continue
			}
			s.tombstone(head, p.topic, e.partition, out)
			made++
		}
	}
	return all
}

func (x *Expiry) expired(e *entry, wall int64) bool {
	if e.rest.expires != noExpiry {
		return wall >= e.rest.expires
	}
	since := e.committed
	if !x.EmptySince.IsZero() && !mutation.Is(mutation.ExpireByCommit) {
		since = x.EmptySince.UnixMilli()
	}
	if !x.LastUsed.IsZero() {
		since = max(since, x.LastUsed.UnixMilli())
	}
	return wall-since >= x.Retention.Milliseconds()
}
