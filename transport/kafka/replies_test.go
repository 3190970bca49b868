package kafka

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// Clients that ask for much and do not read hold no more than there is room for, and go when others wait.
func TestClientsThatDoNotReadGoWhenOthersWait(t *testing.T) {
	t.Parallel()
	w := newLiveWorld(t, quiet())
	w.topic("wide", 2000)
	replies := NewReplies(512 << 10)
	l := listen(t, w, ListenerConfig{Replies: replies, SendBuffer: 8 << 10})
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 1
	ask := bytes.Repeat(kmsg.NewRequestFormatter().AppendRequest(nil, req, 5), 20)
	for range 30 {
		if _, err := dial(t, l).Write(ask); err != nil {
			t.Fatal(err)
		}
	}
	nc := dial(t, l)
	_ = nc.SetDeadline(time.Now().Add(time.Minute))
	for range 3 {
		resp := exchange(t, nc, 1, kmsg.NewPtrMetadataRequest()).(*kmsg.MetadataResponse)
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 2000 {
			t.Fatal("an answer is cut short")
		}
	}
	one := int64(256 << 10) // more than an answer
	if got := replies.memory.InUse(); got > 512<<10+repliesAtOnce*one {
		t.Errorf("answers hold %d bytes", got)
	}
}

// Many connections of one address ask before one of another does, and before one of their own that has had no turn yet.
func TestTurnsGoRoundByAddress(t *testing.T) {
	r := NewReplies(0)
	crowd, other := &account{}, &account{}
	wait := func(a *account, had int64) *turn {
		w := &turn{gate: &replyGate{all: r, conn: &conn{account: a}, turns: had}, given: make(chan struct{})}
		r.waiting = append(r.waiting, w)
		return w
	}
	next := func(want string, w *turn) {
		t.Helper()
		r.making = repliesAtOnce - 1
		r.give()
		select {
		case <-w.given:
		default:
			t.Fatalf("the turn did not go to %s", want)
		}
	}
	first := wait(crowd, 0)
	next("the only one", first)
	for range 100 {
		wait(crowd, 1)
	}
	fresh, one, two := wait(crowd, 0), wait(other, 0), wait(other, 0)
	next("the other address", one)
	next("the connection without a turn so far", fresh)
	next("the other address again", two)

	full := wait(other, 0)
	full.gate.held = repliesHeld
	r.making = repliesAtOnce - 1
	r.give()
	if slices.Index(r.waiting, full) < 0 {
		t.Error("who does not take its answers got a turn")
	}
	left := len(r.waiting)
	r.withdraw(full)
	if len(r.waiting) != left-1 || r.making != repliesAtOnce {
		t.Errorf("after one gave up %d wait and %d have their turn", len(r.waiting), r.making)
	}
}

// Who asks for the few partitions it uses does not wait behind those who ask for everything.
func TestSmallAnswersNeedNoTurn(t *testing.T) {
	t.Parallel()
	w := newLiveWorld(t, quiet())
	w.topic("events", 4)
	w.topic("wide", 2000)
	replies := NewReplies(0)
	replies.making = repliesAtOnce // and none of them ends
	l := listen(t, w, ListenerConfig{Replies: replies})
	nc := dial(t, l)
	_ = nc.SetDeadline(time.Now().Add(time.Minute))
	of := func(topics ...string) *kmsg.MetadataRequest {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{}
		for _, name := range topics {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		return req
	}
	for _, topics := range [][]string{{"events"}, {}, {"events", "nowhere"}} {
		if got := exchange(t, nc, 4, of(topics...)).(*kmsg.MetadataResponse); len(got.Topics) != len(topics) {
			t.Errorf("%v: %d topics", topics, len(got.Topics))
		}
	}
	for i, large := range []*kmsg.MetadataRequest{kmsg.NewPtrMetadataRequest(), of("events", "wide")} {
		large.Version = 4
		if _, err := dial(t, l).Write(kmsg.NewRequestFormatter().AppendRequest(nil, large, 5)); err != nil {
			t.Fatal(err)
		}
		for waiting := 0; waiting <= i; time.Sleep(time.Millisecond) {
			replies.mu.Lock()
			waiting = len(replies.waiting)
			replies.mu.Unlock()
		}
	}
}

// An answer that is taken slowly arrives whole, and gives back what it held.
func TestLargeAnswersGiveBackWhatTheyHeld(t *testing.T) {
	t.Parallel()
	w := newLiveWorld(t, quiet())
	w.topic("wide", 2000)
	replies := NewReplies(0)
	l := listen(t, w, ListenerConfig{Replies: replies})
	for range 3 {
		nc := dial(t, l)
		for range 3 {
			exchange(t, nc, 1, kmsg.NewPtrMetadataRequest())
		}
		req := kmsg.NewPtrMetadataRequest()
		req.Version = 1
		if _, err := nc.Write(bytes.Repeat(kmsg.NewRequestFormatter().AppendRequest(nil, req, 5), 5)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.CopyN(io.Discard, nc, 1000); err != nil {
			t.Fatal(err)
		}
		_ = nc.Close() // in the middle of an answer
	}
	testkit.Eventually(t, func() error {
		replies.mu.Lock()
		defer replies.mu.Unlock()
		bytes, holders := replies.memory.InUse(), len(replies.holders)
		return testkit.Expect(bytes == 0 && holders == 0, "%d bytes are held by %d closed connections", bytes, holders)
	})
}

// The same resource many times is one answer.
func TestDescribeConfigsAnswersEachResourceOnce(t *testing.T) {
	w := newWorld(t)
	w.topic("events", 1)
	req := kmsg.NewPtrDescribeConfigsRequest()
	for i := range 2000 {
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, "events"
		if i%2 == 0 {
			r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeBroker, fmt.Sprint(w.server.NodeID)
		}
		req.Resources = append(req.Resources, r)
	}
	if resp := ask[*kmsg.DescribeConfigsResponse](w.connect(), 4, req); len(resp.Resources) != 2 {
		t.Errorf("%d resources", len(resp.Resources))
	}
}

// The turn of a request ends when it has asked the coordinators, and its answer counts only when it is made.
func TestFewLargeAnswersOfAConnectionAreWaitedFor(t *testing.T) {
	w := newWorld(t)
	w.shards(1).answers(func(any) any { return &protocol.GroupsListed{} })
	c := w.connect()
	c.session.gate = &replyGate{all: NewReplies(0), conn: &conn{account: &account{}}}
	for range 2 {
		n := 0
		for ; c.session.Ready(); n++ {
			c.push(4, kmsg.NewPtrListGroupsRequest())
		}
		if n != 4 {
			t.Errorf("%d lists are being made", n)
		}
		w.run()
		c.drain()
	}
}
