package partition

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/storage"
)

// timestampSearch looks for a record below the offset end with a timestamp of at least oldest, outside the turn. It is
// also the message with its result.
type timestampSearch struct {
	log         *storage.View
	end, oldest int64
	begun, done bool // these belong to the actor

	// found is also set after an error, because records are kept when in doubt.
	found bool
}

// answers reports whether the result holds for a log and these bounds. A record that was found may expire at any time,
// so that result is repeated after ageRetry.
func (s *timestampSearch) answers(log *storage.View, end, oldest int64) bool {
	if !s.log.SameLog(log) {
		return false
	}
	if s.found {
		return s.end <= end && oldest <= s.oldest+ageRetry.Milliseconds()
	}
	return s.end >= end && oldest >= s.oldest
}

// expiresBelow reports whether the topic's retention gives up the local records that are below a head. Otherwise a
// backup has brought back what the head's former owner has deleted. If the log must be read first, it returns false and
// enters the state awaitingTimestamps.
func (a *replicaActor) expiresBelow(h *tiering.Head) bool {
	c, end := a.config, min(h.Start, a.log.EndOffset())
	switch {
	case end <= max(a.log.StartOffset(), a.heard), c.Delete && c.RetentionBytes >= 0 && h.Bytes() >= c.RetentionBytes:
		return true
	case !c.Delete || c.RetentionTime < 0:
		return false
	}
	log, oldest := a.log.View(), a.system.Clock().Now().Add(-c.RetentionTime).UnixMilli()
	switch s := a.search; {
	case s != nil && !s.done:
	case s != nil && s.answers(log, end, oldest):
		return !s.found
	default:
		a.search = &timestampSearch{log: log, end: end, oldest: oldest}
	}
	a.electionState = awaitingTimestamps
	return false
}

// searchIfDue begins the search that expiresBelow has asked for.
func (a *replicaActor) searchIfDue(ctx *actors.Context) {
	s := a.search
	if s == nil || s.begun {
		return
	}
	s.begun = true
	ctx.OffloadTo(a.threads, func() any {
		_, _, found, err := s.log.OffsetForTimestamp(record.Unpacking{}, s.oldest, s.end)
		s.found = found || err != nil
		return s
	})
}

func (a *replicaActor) searched(ctx *actors.Context, s *timestampSearch) {
	s.done = true
	a.write(ctx)
	a.reconsider(ctx)
}
