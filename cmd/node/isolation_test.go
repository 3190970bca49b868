package node

import (
	"net/netip"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// exchange sends a request of a version without tagged fields on a new connection, and reports whether the broker
// closes the connection after its response.
func (c *copies) exchange(s *ship, req kmsg.Request) (resp kmsg.Response, closed bool) {
	address := netip.MustParseAddrPort("10.0.0.9:5555")
	session := s.node.NewSession(api.Peer{Listener: "PLAINTEXT", Local: address, Remote: address}, func() {})
	defer session.Close()
	frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]
	buf := wire.NewMemory(1 << 20).Buffer(len(frame))
	if err := session.Handle(wire.Frame{Data: buf.Bytes()[:copy(buf.Bytes(), frame)], Buf: buf}); err != nil {
		c.t.Fatal(err)
	}
	var out wire.Out
	c.until("a response", func() bool { return session.Drain(&out) != nil || out.Len() > 0 })
	b, err := out.AppendTo(nil)
	if resp = req.ResponseKind(); err != nil || len(b) < 8 || resp.ReadFrom(b[8:]) != nil {
		c.t.Fatalf("response %x: %v", b, err)
	}
	c.world.RunFor(200 * time.Millisecond)
	return resp, session.Drain(&out) != nil
}

// expectRedirect checks how the leader of partition 0, which has one record, responds to a consumer.
func (c *copies) expectRedirect(s *ship, want bool) {
	c.t.Helper()
	if row := c.answer(c.fetch(s, 0, 0, "", 0)); len(row.RecordBatches) == 0 {
		c.t.Errorf("a committed record is not served: %+v", row)
	}
	if row := c.answer(c.fetch(s, 0, 1, "", 0)); (row.ErrorCode != 0) != want {
		c.t.Errorf("at the end of the log: %+v", row)
	}
	resp, closed := c.exchange(s, &kmsg.MetadataRequest{Version: 7})
	if leader := resp.(*kmsg.MetadataResponse).Topics[0].Partitions[0].Leader; leader < 0 != want || closed != want {
		c.t.Errorf("Metadata names leader %d; connection closed: %v", leader, closed)
	}
}

func TestAnIsolatedLeaderRedirectsClients(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(1)
	c.world.RunFor(2 * time.Second) // all three vote
	leader := c.leader(0)
	split := func(cut bool) {
		for _, s := range c.ships {
			c.world.Wire(leader.Host, s.Host).Cut, c.world.Wire(s.Host, leader.Host).Cut = cut, cut
		}
	}
	split(true)
	for _, want := range []protocol.Code{protocol.RequestTimedOut, protocol.NotLeaderOrFollower} {
		_, batch := c.next(0)
		topics := []kmsg.ProduceRequestTopic{
			{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
		}
		resp, _ := c.exchange(leader, &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 1e6, Topics: topics})
		if got := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode; got != int16(want) {
			t.Errorf("Produce: error code %d, want %v", got, want)
		}
	}
	c.expectRedirect(leader, true)
	c.world.RunFor(redirectFor)
	c.answer(c.fetch(leader, 0, 1, "", 3*time.Second))
	c.expectRedirect(leader, false) // the client has found no other leader
	c.world.RunFor(redirectEvery)
	c.expectRedirect(leader, false) // it reads to the end and does not wait there
	c.answer(c.fetch(leader, 0, 1, "", 3*time.Second))
	c.expectRedirect(leader, true)
	if resp, closed := c.exchange(leader, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}); !closed {
		t.Errorf("the connection stays open after %+v", resp)
	}
	for _, s := range c.ships {
		if err := s.node.checkIsolation(); (err != nil) != (s == leader) {
			t.Errorf("readiness of %s: %v", s.Name, err)
		}
	}
	split(false)
	c.until("ready again", func() bool { return leader.node.checkIsolation() == nil })
}

func TestTheLastNodeRedirectsNoClient(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(1)
	c.world.RunFor(2 * time.Second)
	leader, one, another := c.roles(0)
	one.Process().Kill()
	another.Process().Kill()
	c.world.RunFor(20 * time.Second)
	c.answer(c.fetch(leader, 0, 1, "", 3*time.Second))
	c.expectRedirect(leader, false)
	if err := leader.node.checkIsolation(); err != nil {
		t.Error(err)
	}
}
