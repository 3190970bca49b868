package replication

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication/window"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

// pipeline is a puller that follows tp0 in epoch 3 on node 2, over a long link.
type pipeline struct {
	t         *testing.T
	h         *actortest.Harness
	replica   actors.PID
	value     string                  // of the next record
	requests  []*protocol.PullRecords // without a response
	reports   []*protocol.ReplicaProgress
	delivered []int64 // offsets passed to the replica
}

func newPipeline(t *testing.T, c PullerConfig) *pipeline {
	c.Node = 1
	c.Reach = func(protocol.NodeID, string) actors.PID { return actors.NewPID("2", "feeder") }
	p := &pipeline{t: t, h: actortest.New(t, NewPuller(c).New()), replica: actors.NewPID("1", "replica")}
	p.follow(2, 3, 0)
	for range 20 {
		p.advance(40 * time.Millisecond)
		p.deliver(&protocol.RecordsPulled{Answer: protocol.Answer{ID: p.oldest().ID}, Held: 1})
	}
	if len(p.requests) < 8 {
		t.Fatalf("%d requests are outstanding", len(p.requests))
	}
	return p
}

func (p *pipeline) deliver(msg any)         { p.endTurn(p.h.Deliver(msg)) }
func (p *pipeline) advance(d time.Duration) { p.endTurn(p.h.Advance(d)) }

func (p *pipeline) endTurn(effects []actortest.Effect) {
	for _, msg := range actortest.Messages(append(effects, p.h.EndTurn()...)) {
		switch m := msg.(type) {
		case *protocol.PullRecords:
			p.requests = append(p.requests, m)
		case *protocol.ReplicaProgress:
			p.reports = append(p.reports, m)
		case *Pulled:
			p.delivered = append(p.delivered, m.From)
		}
	}
}

func (p *pipeline) follow(leader protocol.NodeID, epoch protocol.LeaderEpoch, end int64) {
	at := protocol.PullPosition{Partition: tp0, LeaderEpoch: epoch, End: end}
	p.deliver(&Follow{From: p.replica, Leader: leader, At: at})
}

func (p *pipeline) progress(end, settled int64) {
	at := protocol.ReplicaPosition{Partition: tp0, LeaderEpoch: 3, End: end, Flushed: settled}
	p.deliver(&Progress{From: p.replica, At: at, Settled: settled})
}

func (p *pipeline) oldest() *protocol.PullRecords {
	m := p.requests[0]
	p.requests = p.requests[1:]
	return m
}

func (p *pipeline) latest() *protocol.PullRecords { return p.requests[len(p.requests)-1] }

// response returns the next response of a leader that has received all requests so far.
func (p *pipeline) response(offset int64) *protocol.RecordsPulled {
	p.advance(40 * time.Millisecond)
	batch := batchOf(p.t, p.value)
	batch.SetBaseOffset(offset)
	request := p.oldest()
	return &protocol.RecordsPulled{
		Answer: protocol.Answer{ID: request.ID}, Held: 1, Waiting: len(p.requests),
		Partitions: []protocol.PulledPartition{{Partition: tp0, LeaderEpoch: 3, From: offset, Batches: batch}},
	}
}

func (p *pipeline) expectDelivered(offsets ...int64) {
	p.t.Helper()
	if !slices.Equal(p.delivered, offsets) {
		p.t.Fatalf("the replica got offsets %v, want %v", p.delivered, offsets)
	}
}

func TestANewSessionResumesBeforeAMissingResponse(t *testing.T) {
	for name, notice := range map[string]func(p *pipeline, id uint64){
		"dropped":   func(*pipeline, uint64) {},
		"timed out": func(p *pipeline, id uint64) { p.deliver(actors.RequestTimedOut{ID: id}) },
		"link closed": func(p *pipeline, id uint64) {
			_, refusal := (&protocol.PullRecords{Head: protocol.Head{ID: id}}).Refused(actors.RefusedLost)
			p.deliver(refusal)
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPipeline(t, PullerConfig{})
			first, missing, third := p.response(0), p.response(1), p.response(2)
			p.deliver(first)
			p.deliver(first)
			notice(p, missing.ID)
			p.deliver(third)
			p.deliver(missing)
			p.expectDelivered(0)
			if m := p.latest(); !m.Full || m.Partitions[0].End != 1 || m.Credit.Depth != 1 {
				t.Errorf("the next request is %+v", m)
			}
		})
	}
}

func TestResponsesFromBeforeANewPositionAreDropped(t *testing.T) {
	for name, refuses := range map[string]bool{"truncation": false, "refused batch": true} {
		t.Run(name, func(t *testing.T) {
			p := newPipeline(t, PullerConfig{})
			p.deliver(p.response(0))
			second, third := p.response(1), p.response(2)
			if refuses {
				p.deliver(&Pause{From: p.replica, TP: tp0})
			} else {
				p.follow(2, 3, 0)
			}
			p.deliver(second)
			p.follow(2, 3, 0)
			p.deliver(third)
			p.deliver(p.response(0)) // to a request from before the position, but sent after it
			p.expectDelivered(0, 0)
		})
	}
}

func TestResponsesOfAFormerLeaderAreDropped(t *testing.T) {
	for _, leader := range []protocol.NodeID{2, 3, protocol.NoNode} {
		p := newPipeline(t, PullerConfig{})
		inFlight := p.response(0)
		p.follow(leader, 4, 0)
		p.deliver(inFlight)
		p.expectDelivered()
	}
}

func TestAResponseToAnEarlierRequestDoesNotConfirmADeparture(t *testing.T) {
	p := newPipeline(t, PullerConfig{})
	inFlight := p.response(0)
	p.follow(protocol.NoNode, 4, 0)
	p.deliver(inFlight)
	p.deliver(actors.RequestTimedOut{ID: p.oldest().ID})
	if m := p.latest(); !m.Full || !m.Partitions[0].Gone {
		t.Errorf("the next request is %+v", m)
	}
}

// The leader shrinks and expands the ISR by these reports, so no state of the window may delay them.
func TestProgressLeavesInTheSameTurn(t *testing.T) {
	p := newPipeline(t, PullerConfig{})
	p.deliver(p.response(0))
	p.progress(1, 1)
	if len(p.latest().Progress) != 1 || len(p.reports) != 0 {
		t.Fatalf("with a request due: %+v and %d reports", p.latest(), len(p.reports))
	}

	p.value = strings.Repeat("v", window.UnsettledBytesMax)
	p.deliver(p.response(1))
	last := p.latest()
	p.progress(2, 1)
	if len(p.reports) != 1 {
		t.Fatalf("with a full window: %d reports", len(p.reports))
	}
	p.advance(confirmPause)
	if len(p.reports) != 2 || p.latest() != last {
		t.Fatalf("want the report again and no request: %d reports, %+v", len(p.reports), p.latest())
	}
}

func TestAThrottleIsAnnouncedWhileRequestsAreOutstanding(t *testing.T) {
	table := view.NewTable()
	table.Put(view.NewHandle(tp0, "t", actors.PID{}, &view.View{Config: &protocol.LogConfig{FollowerThrottled: "*"}}))
	p := newPipeline(t, PullerConfig{Table: table, Rate: func() int64 { return 1000 }})
	p.value = strings.Repeat("v", 2000)
	p.deliver(p.response(0))
	if !p.latest().Throttled {
		t.Error("the leader is not told to stop")
	}
	p.advance(3 * time.Second)
	if p.latest().Throttled {
		t.Error("the leader is not told to resume")
	}
}

func TestAThrottleLimitsTheWindowOfLaggingReplicas(t *testing.T) {
	for rate, limited := range map[int64]bool{1000: true, math.MaxInt64: false} {
		p := newPipeline(t, PullerConfig{Table: view.NewTable(), Rate: func() int64 { return rate }})
		p.value = strings.Repeat("v", window.ResponseBytesMax)
		p.deliver(p.response(0))
		if got := p.latest().MaxBytes; (got == behindBytesMax) != limited {
			t.Errorf("at %d bytes/s: %d bytes", rate, got)
		}
	}
}

func TestFetchedRecordsFitIntoLittleMemory(t *testing.T) {
	const share = 8 << 20
	p := newPipeline(t, PullerConfig{MemoryBytes: memorySharesMin * share})
	p.value = strings.Repeat("v", share-1<<20)
	p.deliver(p.response(0))
	if credit := p.latest().Credit.Bytes; credit > 1<<20 {
		t.Errorf("a credit of %d bytes with 1 MiB left", credit)
	}
	last := p.latest()
	p.deliver(p.response(1))
	if p.latest() != last {
		t.Error("a request was sent although the memory is full")
	}
	p.progress(2, 2)
	if p.latest() == last {
		t.Error("no request was sent after the flush")
	}
}
