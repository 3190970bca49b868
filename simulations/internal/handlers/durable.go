package handlers

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/ensemble"
)

// durable is an application of durable actors. Each lists its records in its state, and shows that in its output.
type durable struct {
	*program
	failedAt map[*record]time.Duration
}

func (p *program) perform() {
	d := &durable{program: p, failedAt: map[*record]time.Duration{}}
	keyed := ensemble.Keyed{
		Group: Group, Topic: InputTopic, Handle: d.round, Retry: p.Rules.Retry, DeadLetterTopic: DeadLetterTopic,
		OnFailure: func(f client.HandlerFailure) { p.trace("failure %+v", f) },
	}
	owner := p.cluster.System().Edge("owner", d.receive)
	spec, err := ensemble.PerformKeyed(keyed, streams.Bytes, ensemble.Config{
		Routes: p.cluster.Routes(), Owner: owner, ReplicationFactor: int16(len(p.peers)),
		CommitRecords: p.Rules.Credit, TransactionTimeout: patience,
	})
	p.must(err)
	instance := p.spawn(spec)
	if p.Faults {
		p.sometimes(6*time.Second, func() {
			p.cluster.System().Send(instance, &protocol.StopConsuming{Head: protocol.Head{ReplyTo: owner}})
		})
	}
}

func (d *durable) receive(message any) {
	switch m := message.(type) {
	case *ensemble.TaskFailed:
		d.must(m.Err)
	case *protocol.ConsumerEnded:
		d.must(client.ErrorOf(m.Fault))
		d.exit()
	}
}

// round leaves some calls undone, as one that runs out of time does. Offloaded work takes no virtual time, so a slow
// round pauses the process instead.
func (d *durable) round(first []*ensemble.Call) {
	if d.draw.Chance(0.1) {
		d.process.Pause()
		d.world.After(d.draw.Duration(0, 400*time.Millisecond), d.process.Resume)
	}
	for _, call := range first {
		for call == first[0] || call != nil && d.draw.Chance(0.9) {
			call = call.Finish(d.handle(call))
		}
	}
}

func (d *durable) handle(call *ensemble.Call) ensemble.Result {
	r := d.records[call.Input.Partition][call.Input.Offset]
	if call.Deliveries > 1 {
		d.checkBackoff(r, d.failedAt[r]+d.backoff(call.Deliveries-1))
	}
	a := &attempt{behavior: d.behaviorFor(r), records: []*received{{record: r}}}
	d.trace("call %d of %v: %s", call.Deliveries, r, a.behavior)
	r.attempts = append(r.attempts, a)
	r.handled = true // the model judges what is committed
	d.process.After(0, func() { d.failedAt[r] = d.now() })
	state, output := apply(call.Before, r)
	switch a.behavior {
	case succeeds, slow, late, delegates:
	case oversized:
		a.outcome.Blame, output = client.BlameFailed, make([]byte, MessageBytesMax)
	case unavailable:
		a.outcome = client.Outcome{Blame: client.BlameUnavailable, Cause: errScripted}
	case rejects:
		a.outcome = client.Outcome{Blame: client.BlameRejected, Cause: errScripted}
	default:
		a.outcome = client.Outcome{Blame: client.BlameFailed, Cause: errScripted}
	}
	return ensemble.Result{State: state, Failure: a.outcome, Output: []streams.Output{
		{Topic: OutputTopic, Timestamp: call.Input.Timestamp, Value: output, Partitioned: true, Partition: r.partition},
	}}
}

// apply is the function of a durable actor.
func apply(before []byte, r *record) (state, output []byte) {
	output = fmt.Appendf(nil, "%s+%v", before, r)
	if r.filtered {
		return nil, output
	}
	return output, output
}
