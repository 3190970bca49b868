package native

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
)

// Applications have the quotas of their principal as a client without a client.id. A link carries the heartbeats of many members beside records, so it is
// not muted as a connection of Kafka's would be. Instead a batch or a fetch of who has used too much is refused, THROTTLING_QUOTA_EXCEEDED, and that answer
// waits until there is room again or its time is over: the client comes back then, and meanwhile none of its records is held here.

const (
	// holdMax bounds how long such a refusal waits, and a fetch whose answer is to be counted.
	holdMax = 10 * time.Second
	// readGrace is how much later than its deadline the reader may answer that fetch.
	readGrace = 10 * time.Second
)

type (
	// held is an answer whose wait is over.
	held struct {
		to     actors.PID
		answer any
	}
	// counted is a fetch whose answer comes by the router.
	counted struct {
		*protocol.FetchRecords
		by *caller
	}
)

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
	of, bounded := by.limit(protocol.QuotaFetch)
	switch {
	case code != protocol.None:
		ctx.Send(m.ReplyTo, m.Failed(code))
	case !bounded:
		ctx.Send(reader, m)
	case !by.hold(ctx, protocol.QuotaFetch, m, m.Deadline):
		room, _ := by.Usage.Room(protocol.QuotaFetch, of, ctx.Mono())
		own := *m
		own.MaxBytes, own.Deadline = int32(min(float64(m.MaxBytes), room)), min(m.Deadline, ctx.Mono()+holdMax)
		r.counted[ctx.Request(reader, &own, holdMax+readGrace)] = counted{m, by}
	}
}

// fetched counts the answer to a fetch and passes it on; nil if there was none in time.
func (r *router) fetched(ctx *actors.Context, id uint64, m *protocol.RecordsFetched) {
	f, ok := r.counted[id]
	delete(r.counted, id)
	switch {
	case !ok:
	case m == nil:
		ctx.Send(f.Refused(actors.RefusedLost))
	default:
		f.by.use(ctx, protocol.QuotaFetch, float64(len(m.Batches)))
		m.ID = f.ID
		ctx.Send(f.ReplyTo, m)
	}
}
