package kafka

import (
	"errors"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// hungWorld has a healthy topic, and one whose partition blocks in its first append until resume is called.
func hungWorld(t *testing.T) (w *world, l *Listener, hung *fakePartition, resume func()) {
	w = newLiveWorld(t, quiet())
	large := func(c *protocol.LogConfig) { c.MaxMessageBytes, c.SegmentBytes = 2<<20, 1<<30 }
	w.topic("healthy", 1, large)
	hung = w.topic("hung", 1, large)[0]
	hung.blocked = make(chan struct{})
	l = listen(t, w, ListenerConfig{})
	resume = sync.OnceFunc(func() { close(hung.blocked) })
	t.Cleanup(resume)
	return w, l, hung, resume
}

// flood sends a request n times on each of several connections, for as long as the broker reads.
func flood(t *testing.T, l *Listener, req *kmsg.ProduceRequest, connections, n int) (all []net.Conn) {
	req.SetVersion(9)
	frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 0)
	for range connections {
		nc := dial(t, l)
		_ = nc.SetDeadline(time.Now().Add(time.Minute))
		all = append(all, nc)
		go func() {
			for range n {
				if _, err := nc.Write(frame); err != nil {
					return
				}
			}
		}()
	}
	return all
}

func TestAHungPartitionLeavesMemoryForTheOthers(t *testing.T) {
	t.Parallel()
	w, l, _, _ := hungWorld(t)
	value := strings.Repeat("v", 900<<10)
	req := produceRequest(1, "hung", batch(1, value))
	req.TimeoutMillis = 1
	const connections, requests = 8, 40
	rejected := 0
	for _, nc := range flood(t, l, req, connections, requests) {
		for range requests {
			p := receive(t, nc, req).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
			switch protocol.Code(p.ErrorCode) {
			case protocol.NotEnoughReplicas:
				rejected++
			case protocol.RequestTimedOut:
			default:
				t.Fatalf("a hung partition responded with %+v", p)
			}
		}
	}
	if used := w.memory.InUse(); used > 2*actors.MailboxBytes || rejected == 0 {
		t.Errorf("the partition holds %d MiB, and %d batches were rejected", used>>20, rejected)
	}
	resp := exchange(t, dial(t, l), 9, produceRequest(1, "healthy", batch(1, value))).(*kmsg.ProduceResponse)
	if p := resp.Topics[0].Partitions[0]; p.ErrorCode != 0 {
		t.Errorf("the healthy partition responded with %+v", p)
	}
}

func TestProducersWaitForAPartitionThatPauses(t *testing.T) {
	t.Parallel()
	for name, load := range map[string]struct {
		acks                         int16
		connections, requests, bytes int
	}{
		"many bytes, acks=0": {0, 4, 30, 900 << 10},
		"many bytes, acks=1": {1, 4, 30, 900 << 10},
		"many batches":       {0, 20, pipelineRequestsMax, 1},
	} {
		t.Run(name, func(t *testing.T) {
			_, l, hung, resume := hungWorld(t)
			req := produceRequest(load.acks, "hung", batch(1, strings.Repeat("v", load.bytes)))
			req.TimeoutMillis = 30_000
			flood(t, l, req, load.connections, load.requests)

			testkit.Until(t, "a full backlog", hung.handle.Backlog.Full)
			time.Sleep(50 * time.Millisecond) // for the connections to start waiting
			resume()
			want := int64(load.connections * load.requests)
			testkit.Until(t, "all batches", func() bool { return hung.handle.View().LogEndOffset == want })
			if hung.handle.Backlog.Full() {
				t.Error("the backlog is still full")
			}
		})
	}
}

// The client of a request with acks=0 has no timeout. Closing its connection would lose what the broker has not read.
func TestARequestWithoutAcksDoesNotTimeOut(t *testing.T) {
	w := newWorld(t)
	p := w.topic("events", 1)[0]
	p.keep = true
	c := w.connect()
	c.send(9, produceRequest(0, "events", batch(1)))
	w.advance(5 * time.Minute)
	c.send(9, produceRequest(0, "events", batch(1)))
	if c.err != nil || len(p.got) != 2 {
		t.Errorf("the partition got %d batches, and the connection ended with: %v", len(p.got), c.err)
	}
}

func TestAStalledPartitionRejectsBatchesWithoutAcksOnlyForMemory(t *testing.T) {
	t.Parallel()
	w, l, hung, _ := hungWorld(t)
	hung.handle.Backlog.Add(actors.MailboxBytes)
	hung.handle.Backlog.Stalled(w.server.Clock.Mono() - time.Hour)
	nc := flood(t, l, produceRequest(0, "hung", batch(1)), 1, 1)[0]
	_ = nc.SetReadDeadline(time.Now().Add(300 * time.Millisecond))
	if _, err := nc.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("with memory to spare, the connection ended with: %v", err)
	}
	_ = nc.SetReadDeadline(time.Now().Add(time.Minute))
	const all = 1 << 30
	w.memory.Take(all)
	defer w.memory.Give(all)
	gone(t, nc)
}
