package protoclient

import (
	"log/slog"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/client"
)

// Disconnected is published on the actor system's event stream when a client can reach no broker. It keeps trying.
type Disconnected struct {
	Client *Client
	Err    error
}

// Reconnected is published when a client has a broker again.
type Reconnected struct{ Client *Client }

// Retrying is published whenever a record has failed and waits for another delivery. So do the later records of its
// partition or key.
type Retrying struct {
	FailedRecord
	Delay time.Duration
}

// DeadLettered is published when a record was given up.
type DeadLettered struct{ FailedRecord }

// FailedRecord identifies a record, or the first of a batch, that a handler could not process.
type FailedRecord struct {
	Group, Topic string
	Partition    int32
	Offset       int64
	Key          []byte
	Deliveries   int
	Err          error
}

// connectionEvents returns a native.Config.OnConnection that also publishes events.
func (c *Client) connectionEvents(next func(error)) func(error) {
	return func(lost error) {
		switch {
		case c.disconnected.Load():
			return
		case lost != nil:
			c.system.Root.Send(c.publisher, &Disconnected{c, lost})
		default:
			c.system.Root.Send(c.publisher, &Reconnected{c})
		}
		if next != nil {
			next(lost)
		}
	}
}

func publish(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *Disconnected, *Reconnected:
		ctx.ActorSystem().EventStream.Publish(m)
	}
}

// A subscription logs at most warningsMax lines with the same message within warningsWindow.
const (
	warningsMax    = 10
	warningsWindow = 30 * time.Second
)

// reporter logs and publishes the failures of a subscription.
type reporter struct {
	logger *slog.Logger
	owner  *Client
	group  string

	warning sync.Mutex
	budgets map[string]warningBudget // by message
}

type warningBudget struct {
	until           time.Duration
	logged, omitted int
}

func newReporter(c *Client, group string) *reporter {
	return &reporter{
		logger: c.system.Logger().With("group", group), owner: c, group: group,
		budgets: map[string]warningBudget{},
	}
}

func (r *reporter) report(f client.HandlerFailure) {
	record := FailedRecord{r.group, f.Topic, f.Partition, f.Record.Offset, f.Record.Key, f.Deliveries, f.Cause}
	where := []any{"topic", f.Topic, "partition", f.Partition, "offset", f.Record.Offset, "deliveries", f.Deliveries}
	if f.DeadLettered {
		r.warn("troupe: a record was dead-lettered", append(where, "error", f.Cause)...)
		r.owner.system.EventStream.Publish(&DeadLettered{record})
		return
	}
	r.warn("troupe: a record failed; its partition or key waits for the retry",
		withCause(f.Cause, append(where, "delay", f.RetryIn)...)...)
	r.owner.system.EventStream.Publish(&Retrying{record, f.RetryIn})
}

// warn logs within the budget. It may be called from any goroutine.
func (r *reporter) warn(message string, args ...any) {
	r.warning.Lock()
	defer r.warning.Unlock()
	b := r.budgets[message]
	if now := r.owner.now(); now >= b.until {
		if b.omitted > 0 {
			args = append(args, "omitted_warnings", b.omitted)
		}
		b = warningBudget{until: now + warningsWindow}
	}
	if b.logged < warningsMax {
		b.logged++
		r.logger.Warn(message, args...)
	} else {
		b.omitted++
	}
	r.budgets[message] = b
}
