package client

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// troubleWait is how long a request is retried before a warning, and the time between warnings.
const troubleWait = 30 * time.Second

const abandonedWarning = "a rebalance waits no longer for unacknowledged records; their next owner repeats them"

// trouble is a series of failures of one kind of request. The zero value is none.
type trouble struct{ warnAt time.Duration }

// persists counts a failure, and reports whether a warning is due.
func (t *trouble) persists(now time.Duration) bool {
	if now < t.warnAt {
		return false
	}
	began := t.warnAt != 0
	t.warnAt = now + troubleWait
	return began
}

// fetchFailed retries a fetch. One partition stands for all in the warning.
func (c *consumer) fetchFailed(ctx *actors.Context, o *owned, code protocol.Code) {
	now := ctx.Mono()
	if o.failing.persists(now) && now >= c.fetchWarnAt {
		c.fetchWarnAt = now + troubleWait
		ctx.Logger().Warn("cannot fetch a partition; retrying", "group", c.Group, "topic", o.topic,
			"partition", o.tp.Partition, "error", code.Name())
	}
	c.readLater(ctx, o)
}

// coordinatorFailed warns if requests to the coordinator keep failing. what completes "cannot".
func (c *consumer) coordinatorFailed(ctx *actors.Context, t *trouble, what string, code protocol.Code) {
	if t.persists(ctx.Mono()) {
		ctx.Logger().Warn("cannot "+what+"; retrying", "group", c.Group, "error", code.Name())
	}
}
