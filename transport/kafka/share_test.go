package kafka

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// shareSessions has share sessions as the actor of a group does, as far as connections need to know.
type shareSessions map[string]bool

func (s shareSessions) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.ShareFetch:
		code := protocol.None
		switch {
		case m.Epoch == 0 && m.AcksOnly:
			code = protocol.InvalidShareSessionEpoch
		case m.Epoch == 0:
			s[m.MemberID] = true
		case m.Epoch < 0:
			delete(s, m.MemberID)
		}
		ctx.Send(m.ReplyTo, m.Failed(code))
	case *protocol.EndShareSession:
		delete(s, m.MemberID)
	}
}

// TestNoShareSessionOutlivesItsConnection has clients confuse the broker about what they have open: what stayed would be nobody's, and in the way of others
// (group.share.max.share.sessions) for as long as the node runs.
func TestNoShareSessionOutlivesItsConnection(t *testing.T) {
	open, end, odd := kmsg.NewPtrShareFetchRequest(), kmsg.NewPtrShareFetchRequest(), kmsg.NewPtrShareAcknowledgeRequest()
	open.GroupID, open.MemberID = kmsg.StringPtr("g"), kmsg.StringPtr("m")
	end.GroupID, end.MemberID, end.ShareSessionEpoch = open.GroupID, open.MemberID, -1
	odd.GroupID, odd.MemberID = open.GroupID, open.MemberID
	for name, requests := range map[string][]kmsg.Request{
		"a refused request":              {open, odd},
		"ended and opened in one breath": {open, end, open},
	} {
		w := newWorld(t)
		sessions := shareSessions{}
		w.server.Coordinators = &directory{pid: w.spawn("shares", sessions)}
		c := w.connect()
		for _, r := range requests {
			c.push(1, r)
		}
		w.run()
		c.drain()
		before := len(sessions)
		c.session.Close()
		w.run()
		if before != 1 || len(sessions) > 0 {
			t.Errorf("%s: %d sessions, and %d after the connection", name, before, len(sessions))
		}
	}
}

// sharedPartitions has the partitions of one share session.
type sharedPartitions map[protocol.TopicPartition]bool

func (s sharedPartitions) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.ShareFetch); ok {
		for _, tp := range m.Partitions {
			s[tp] = true
		}
		ctx.Send(m.ReplyTo, m.Failed(protocol.None))
	}
}

// TestAShareSessionKeepsAPartitionThatWasRefused has a client hear of a topic before its leader does. It does not name the partitions again.
func TestAShareSessionKeepsAPartitionThatWasRefused(t *testing.T) {
	w := newWorld(t)
	session, id := sharedPartitions{}, protocol.TopicID{0x77}
	w.server.Coordinators = &directory{pid: w.spawn("shares", session)}
	c := w.connect()
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID = kmsg.StringPtr("g"), kmsg.StringPtr("m")
	refused := func() (rows int) {
		for _, topic := range ask[*kmsg.ShareFetchResponse](c, 1, req).Topics {
			rows += len(topic.Partitions)
		}
		req.ShareSessionEpoch, req.Topics, req.ForgottenTopicsData = req.ShareSessionEpoch+1, nil, nil
		return rows
	}
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: 0}, {Partition: 1}}}}
	if first, second := refused(), refused(); first != 2 || second != 2 {
		t.Errorf("of two partitions %d are refused, and then %d", first, second)
	}
	req.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: id, Partitions: []int32{1}}}
	if rows := refused(); rows != 1 {
		t.Errorf("%d are refused when one is forgotten", rows)
	}
	w.apply(&image.TopicCreated{ID: id, Name: "late"},
		&image.PartitionAdded{Topic: id, Partition: 0, Replicas: []protocol.NodeID{1}, ISR: []protocol.NodeID{1}, Leader: 1},
		&image.PartitionAdded{Topic: id, Partition: 1, Replicas: []protocol.NodeID{1}, ISR: []protocol.NodeID{1}, Leader: 1})
	if rows := refused(); rows != 0 || len(session) != 1 || !session[protocol.TopicPartition{Topic: id}] {
		t.Errorf("with the topic %d are refused, and the session has %v", rows, session)
	}
}

// manyRows answers with a row for each of so many partitions, as the actor of a group does for a session whose partitions others lead.
type manyRows int

func (n manyRows) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.ShareFetch); ok {
		ctx.Send(m.ReplyTo, &protocol.ShareFetched{Answer: protocol.Answer{ID: m.ID}, Rows: make([]protocol.ShareFetchedRow, n)})
	}
}

// A request of some bytes is answered for all partitions of its session, and later than the next is read.
func TestAnswersToShareFetchesThatWaitAreBounded(t *testing.T) {
	t.Parallel()
	const rows, rowBytes = 10_000, 100 // at least
	w := newWorld(t)
	w.topic("events", 1)
	w.server.Coordinators = &directory{pid: w.spawn("shares", manyRows(rows))}
	c := w.connect()
	first := fetchRequest("events", 0)
	first.MaxWaitMillis = 1<<31 - 1
	c.send(11, first) // all others wait behind it
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = kmsg.StringPtr("g"), kmsg.StringPtr("m"), 1
	taken := 0
	for c.session.Ready() {
		for ; c.session.Ready(); taken++ {
			c.push(1, req)
		}
		w.run()
		c.drain()
	}
	if held := taken * rows * rowBytes; held > pipelineBytesMax || held < pipelineBytesMax/4 {
		t.Errorf("%d answers wait, with %d MiB", taken, held>>20)
	}
}

func TestAConnectionHasFewShareSessions(t *testing.T) {
	w := newWorld(t)
	sessions := shareSessions{}
	w.server.Coordinators = &directory{pid: w.spawn("shares", sessions)}
	c := w.connect()
	for i := range 101 {
		open := kmsg.NewPtrShareFetchRequest()
		open.GroupID, open.MemberID = kmsg.StringPtr("g"), kmsg.StringPtr(fmt.Sprint(i))
		want := protocol.None
		if i == 100 {
			want = protocol.ShareSessionLimitReached
		}
		if got := protocol.Code(ask[*kmsg.ShareFetchResponse](c, 1, open).ErrorCode); got != want {
			t.Fatalf("session %d: %v", i, got)
		}
	}
}

// fullBroker refuses every share session, and notes how many records were wanted.
type fullBroker struct{ wanted int64 }

func (b *fullBroker) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.ShareFetch); ok {
		b.wanted = m.MaxRecords
		ctx.Send(m.ReplyTo, m.Failed(protocol.ShareSessionLimitReached))
	}
}

func TestAShareFetchWithoutBytesAcquiresNothing(t *testing.T) {
	w, b := newWorld(t), &fullBroker{wanted: -1}
	w.server.Coordinators = &directory{pid: w.spawn("shares", b)}
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.MaxRecords, req.MaxBytes = kmsg.StringPtr("g"), kmsg.StringPtr("m"), 10, 0
	if ask[*kmsg.ShareFetchResponse](w.connect(), 1, req); b.wanted != 0 {
		t.Errorf("%d records are wanted", b.wanted)
	}
}

// Clients open the session again as soon as they are refused.
func TestTheShareSessionLimitIsReportedAfterMaxWait(t *testing.T) {
	w := newWorld(t)
	w.server.Coordinators = &directory{pid: w.spawn("shares", &fullBroker{})}
	c, req := w.connect(), kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.MaxWaitMillis = kmsg.StringPtr("g"), kmsg.StringPtr("m"), 500
	c.send(1, req)
	w.advance(499 * time.Millisecond)
	if early := c.reply(); early != nil {
		t.Fatalf("answered early: %+v", early)
	}
	w.advance(time.Millisecond)
	got, ok := c.reply().(*kmsg.ShareFetchResponse)
	if !ok || protocol.Code(got.ErrorCode) != protocol.ShareSessionLimitReached {
		t.Errorf("got %+v", got)
	}
}
