package native

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
)

// Applications have the quotas of their principal and client ID. A link also carries heartbeats, so it is not muted as
// a Kafka connection would be. Instead a produce or fetch request over the quota gets THROTTLING_QUOTA_EXCEEDED once
// the throttle time or its deadline has passed. The client then retries, and the broker holds no records meanwhile.

// holdMax bounds how long such a refusal waits.
const holdMax = 10 * time.Second

// held is an answer whose wait is over.
type held struct {
	to     actors.PID
	answer any
}

// use counts what was used.
func (c *caller) use(ctx *actors.Context, key protocol.QuotaKey, amount float64) {
	if of, ok := c.limit(key); ok && amount > 0 {
		c.Usage.Add(key, of, ctx.Mono(), amount)
	}
}

// hold refuses a message, late, if the caller has used more than a quota gives.
func (c *caller) hold(ctx *actors.Context, key protocol.QuotaKey, m actors.Refusable, deadline time.Duration) bool {
	of, ok := c.limit(key)
	if !ok {
		return false
	}
	_, wait := c.Usage.Room(key, of, ctx.Mono())
	if wait <= 0 {
		return false
	}
	wait = max(0, min(wait, holdMax, deadline-ctx.Mono()))
	c.Throttled(key, wait)
	c.happened(ctx, incident.Incident{Case: incident.Case{Kind: incident.Throttled, What: key.String()}, Detail: of.String(), Waited: wait})
	if to, answer := m.Refused(actors.RefusedOverload); !to.IsZero() { // their number is bounded by the link, if they want an answer
		ctx.After(wait, held{to, answer})
	}
	return true
}

// fetch passes a fetch on to the reader. Who has a quota gets no more than there is room for, but for one batch.
func (r *router) fetch(ctx *actors.Context, m *protocol.FetchRecords, by *caller) {
	reader, code := r.routes.Reader(m.Partition, m.Follower)
	switch {
	case code != protocol.None:
		ctx.Send(m.ReplyTo, m.Failed(code))
	case !by.hold(ctx, protocol.QuotaFetch, m, m.Deadline):
		m.MaxBytes = int32(by.fetchRoom(ctx, int(m.MaxBytes)))
		m.Reader = m.ReplyTo.ID()
		r.relay(ctx, reader, m, &m.Head, by)
	}
}

// fetchRoom returns how many of the wanted bytes the caller's fetch quota allows now.
func (c *caller) fetchRoom(ctx *actors.Context, wanted int) int {
	if c != nil && c.Traffic != nil {
		wanted = min(wanted, c.Traffic.FetchMax())
	}
	of, bounded := c.limit(protocol.QuotaFetch)
	if !bounded {
		return wanted
	}
	room, _ := c.Usage.Room(protocol.QuotaFetch, of, ctx.Mono())
	return int(min(float64(wanted), room))
}

func (c *caller) overFetchQuota(ctx *actors.Context) bool {
	of, bounded := c.limit(protocol.QuotaFetch)
	if !bounded {
		return false
	}
	_, wait := c.Usage.Room(protocol.QuotaFetch, of, ctx.Mono())
	return wait > 0
}
