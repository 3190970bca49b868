package peer

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// BenchmarkControl is the round trip of a small request between two nodes over loopback: alone, and while records of another lane take all that
// the machine gives.
func BenchmarkControl(b *testing.B) {
	b.Run("alone", func(b *testing.B) { roundTrips(b, 0) })
	b.Run("beside bulk", func(b *testing.B) { roundTrips(b, 8) })
}

// roundTrips measures one request at a time while so many batches of 1 MiB are under way.
func roundTrips(b *testing.B, batches int) {
	up := make(chan Identity, 1)
	_, to := overTCP(b, 2, nil)
	sys, from := overTCP(b, 1, func(msg any) { up <- msg.(*Changed).Peer })
	from.Connect(2, to.Address())
	peer := <-up
	router := peer.Router("router")

	done := make(chan struct{})
	var sent func()
	var bytes atomic.Int64
	batch := make([]byte, 1<<20) // made once: who makes it where the answer is heard has the link wait for the collector
	sent = func() {
		sys.Ask(router, &protocol.Produce{Batch: batch}, 0, func(any, error) {
			select {
			case <-done:
			default:
				bytes.Add(1 << 20)
				sent()
			}
		})
	}
	for range batches {
		sent()
	}
	var took []time.Duration
	began := time.Now()
	for b.Loop() {
		start := time.Now()
		if _, err := sys.AskWait(context.Background(), router, &protocol.DescribeGroup{GroupID: "g"}); err != nil {
			b.Fatal(err)
		}
		took = append(took, time.Since(start))
	}
	close(done)
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds()), "p50-us")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-us")
	b.ReportMetric(float64(bytes.Load())/time.Since(began).Seconds()/1e6, "MB/s")
}

// overTCP is a node with real sockets and threads, whose router answers everything at once.
func overTCP(tb testing.TB, id protocol.NodeID, changed func(msg any)) (*actors.System, *Links) {
	self := Identity{Node: id, Directory: "of " + string(rune('0'+id)), Incarnation: [16]byte{byte(id)}}
	world := osenv.New()
	sys := actors.NewSystem(actors.Config{Address: self.Address(), Env: world})
	router, err := sys.Spawn(actors.Spec{Name: "router", New: func() actors.Actor { return answering{} }})
	if err != nil {
		tb.Fatal(err)
	}
	c := Config{
		Self: self, Address: "127.0.0.1:0", Net: world.Net, Table: protocol.Table(), Routers: map[string]actors.PID{"router": router}, Metrics: &Metrics{},
	}
	if changed != nil {
		c.Subscriber = sys.Edge("changed", changed)
	}
	links, err := Listen(sys, c)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := links.Close(); err != nil {
			tb.Error(err)
		}
		if err := sys.Shutdown(context.Background()); err != nil {
			tb.Error(err)
		}
	})
	return sys, links
}

type answering struct{}

// Receive implements actors.Actor.
func (answering) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.DescribeGroup:
		ctx.Send(m.ReplyTo, &protocol.GroupDescribed{Answer: protocol.Answer{ID: m.ID}, GroupID: m.GroupID})
	case *protocol.Produce:
		ctx.Send(m.ReplyTo, &protocol.Produced{Answer: protocol.Answer{ID: m.ID}, BaseOffset: int64(len(m.Batch))})
	}
}

// TestOverTCP: what the simulator shows also holds with sockets and threads; the race detector watches.
func TestOverTCP(t *testing.T) {
	up := make(chan Identity, 10)
	_, to := overTCP(t, 2, nil)
	sys, from := overTCP(t, 1, func(msg any) {
		if c := msg.(*Changed); c.Up {
			up <- c.Peer
		}
	})
	from.Connect(2, to.Address())
	peer := <-up
	for s := from.Stats(); len(s) <= int(Bulk) || !s[Bulk].Up; s = from.Stats() { // the lanes come up by themselves, each in its time
		time.Sleep(time.Millisecond)
	}
	answers := make(chan int64, 100)
	for i := range cap(answers) {
		size := int64(i * 10_000)
		sys.Ask(peer.Router("router"), &protocol.Produce{Batch: make([]byte, size)}, 0, func(reply any, _ error) {
			answers <- reply.(*protocol.Produced).BaseOffset - size
		})
	}
	for range cap(answers) {
		if difference := <-answers; difference != 0 {
			t.Errorf("an answer was off by %d", difference)
		}
	}
	if s := from.Stats(); len(s) != 2 || s[Bulk].BytesOut < 49_500_000 || s[Bulk].Unanswered != 0 || !s[Control].Up {
		t.Errorf("%+v", s)
	}
}
