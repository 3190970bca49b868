package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition"
)

// handleSlots is how many readers can wait at a handle.
const handleSlots = 16

// fillHandle takes the free slots, so that further readers wait in the actor.
func (p *fakePartition) fillHandle() (taken []*partition.Waiter) {
	m := protocol.AwaitRecords{Offset: p.log.EndOffset()}
	m.ReplyTo = p.w.system.Edge("reader", func(any) {})
	for {
		waiter := p.handle.Await(p.w.system, m)
		if waiter == nil {
			return taken
		}
		taken = append(taken, waiter)
	}
}

// readers counts those that wait at the handle or in the actor.
func (p *fakePartition) readers() int {
	free := p.fillHandle()
	for _, waiter := range free {
		waiter.Cancel()
	}
	return handleSlots - len(free) + len(p.waits)
}

func TestOnlyFetchesBeyondTheHandlesSlotsWaitInTheActor(t *testing.T) {
	w := newWorld(t)
	parts := w.topic("events", 2)
	var clients []*client
	for range handleSlots + 2 {
		c := w.connect()
		c.send(11, fetchRequest("events", 0, 0))
		clients = append(clients, c)
	}
	if n := len(parts[1].got); n != 2 {
		t.Errorf("the actor got %d messages, want 2", n)
	}
	w.produce("events", 0, 1)
	for i, c := range clients {
		if c.reply() == nil {
			t.Errorf("client %d was not woken", i)
		}
	}
	if n := parts[1].readers(); n != 0 {
		t.Errorf("%d readers still wait", n)
	}
}

// BenchmarkWaitingFetch is a fetch without a session that waits for 64 idle partitions until its deadline.
func BenchmarkWaitingFetch(b *testing.B) {
	w := newWorld(b)
	parts := w.topic("events", 64)
	req := fetchRequest("events", make([]int64, len(parts))...)
	req.SetVersion(12)
	frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]
	c := w.connect()
	b.ReportAllocs()
	before := w.system.Stats().Processed
	for b.Loop() {
		_ = c.frame(frame)
		w.advance(time.Second)
		c.drain()
		if len(c.stream) == 0 {
			b.Fatal("no response")
		}
		c.stream = c.stream[:0]
		for _, p := range parts {
			p.got = p.got[:0]
		}
	}
	b.ReportMetric(float64(w.system.Stats().Processed-before)/float64(b.N), "messages/op")
}

func TestPartitionsThatWakeTogetherShareAResponse(t *testing.T) {
	w := newWorld(t)
	w.topic("events", 3)
	c := w.connect()
	open := fetchRequest("events", 0, 0, 0)
	open.SessionEpoch, open.MaxWaitMillis = 0, 0
	next := fetchRequest("events")
	next.SessionID = ask[*kmsg.FetchResponse](c, 13, open).SessionID
	next.SessionEpoch = 1
	c.send(13, next)
	for number := range 3 {
		w.produce("events", number, 1)
	}
	resp, _ := c.reply().(*kmsg.FetchResponse)
	if resp == nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 3 {
		t.Fatalf("want the records of three partitions: %+v", resp)
	}
}
