package client

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// This file enforces DeliveryTimeout. The deadlines in a queue ascend, so no request or backoff may outlast the first.

// timeLeft is the time until the first record of a queue, which must have one, expires.
func (q *queue) timeLeft(now time.Duration) time.Duration {
	return max(0, q.records[0].of.deadline-now)
}

// retryAfter is the backoff of a batch. There is no attempt just before the deadline: it would time out, which hides
// the cause and leaves it unknown whether the batch was appended.
func retryAfter(left time.Duration) time.Duration {
	if left < 3*retryWait {
		return left
	}
	return retryWait
}

// untilExpiry shortens a wait that concerns all queues.
func (p *producer) untilExpiry(now, wait time.Duration) time.Duration {
	if len(p.early) > 0 {
		wait = min(wait, p.early[0].deadline-now)
	}
	for _, q := range p.queues { // in no order: only the least counts
		if len(q.records) > 0 {
			wait = min(wait, q.timeLeft(now))
		}
	}
	return max(min(wait, p.DeliveryTimeout), time.Millisecond)
}

// expire fails the batch that is being retried, or else the records that have expired before their first attempt.
func (p *producer) expire(ctx *actors.Context, q *queue) {
	cause := cmp.Or(q.cause, protocol.Fault{Code: protocol.RequestTimedOut, Reason: "the records were still queued"})
	if q.sent > 0 {
		p.failed(ctx, q, cause, q.unsent)
		return
	}
	for q.sent < len(q.records) && q.records[q.sent].of.deadline <= ctx.Mono() {
		q.sent++
	}
	p.settle(ctx, q, p.expired(cause), -1)
}

// expired is the fault for records whose time is over, given the last error.
func (p *producer) expired(cause protocol.Fault) protocol.Fault {
	why := cmp.Or(cause.Reason, cause.Code.Text())
	if _, route := topicExplainer(p.Routes); route.Code == protocol.BrokerNotAvailable {
		why = route.Reason
	}
	cause.Reason = fmt.Sprintf("not acknowledged within the delivery timeout of %v: %s", p.DeliveryTimeout, why)
	return cause
}

// topicGone reports whether a queue's topic has been missing from the routes for topicWait.
func (p *producer) topicGone(now time.Duration, q *queue) bool {
	if _, known := p.Routes.TopicByID(q.tp.Topic); known {
		q.goneAt = 0
		return false
	}
	q.goneAt = cmp.Or(q.goneAt, now+topicWait)
	return q.goneAt <= now
}
