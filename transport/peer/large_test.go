package peer

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

func describeBriefly(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.DescribeGroup); ok {
		ctx.Send(m.ReplyTo, &protocol.GroupDescribed{Answer: protocol.Answer{ID: m.ID}})
	}
}

// What is sent in parts has left the queue, and no size was known of it there: raft sends a snapshot again and again to a member behind a slow link.
func TestLargeMessagesDoNotPileUp(t *testing.T) {
	w, a, b := linked(t)
	w.Wire(a.Host, b.Host).Bandwidth, b.route = 8<<20, describeBriefly
	const size = 8 << 20
	large := strings.Repeat("x", size)
	var answers []*[]any
	for range 2 * actors.MailboxBytes / size {
		answers = append(answers, a.ask(&b.self, &protocol.DescribeGroup{GroupID: large}))
	}
	w.RunFor(time.Second / 2)
	waiting := 0
	for _, got := range answers {
		if len(*got) == 0 {
			waiting++
		}
	}
	if waiting == 0 || waiting > actors.MailboxBytes/size+1 {
		t.Errorf("%d of %d wait", waiting, len(answers))
	}
	w.RunFor(time.Minute)
	for i, got := range answers {
		if len(*got) != 1 {
			t.Errorf("message %d was answered %d times", i, len(*got))
		}
	}
}

// Heartbeats of raft share their lane with its snapshots.
func TestASmallMessagePassesALargeOneThatHasBegun(t *testing.T) {
	w, a, b := linked(t)
	w.Wire(a.Host, b.Host).Bandwidth, b.route = 4<<20, describeBriefly
	large := a.ask(&b.self, &protocol.DescribeGroup{GroupID: strings.Repeat("x", 32<<20)})
	for i := range 10 {
		small := a.ask(&b.self, &protocol.DescribeGroup{GroupID: "small"})
		if w.RunFor(time.Second / 2); len(*small) != 1 || len(*large) != 0 {
			t.Fatalf("after %d halves of a second: %d answers to the small one, %d to the large", i+1, len(*small), len(*large))
		}
	}
	if w.RunFor(10 * time.Second); codeOf(t, large) != protocol.None {
		t.Errorf("the large one is answered %v", codeOf(t, large))
	}
}
