package group

import "github.com/troupe-broker/troupe/actors"

// tally is a parent's count of what it sent to a child, which may only go when it has seen as much.
type tally struct {
	sent uint64
	told uint64 // sent, as of the last recount
}

// recount tells a child how much was sent to it, this included. It comes behind all of that: what the child has not seen by then, its full mailbox has refused.
type recount struct {
	control
	sent uint64
}

// agrees reports whether a child that wants to go has seen all. If not it is told the count, and asks again; but not one that has only just started,
// whose first message is on its way.
func (t *tally) agrees(ctx *actors.Context, child actors.PID, seen uint64) bool {
	if seen == t.sent {
		return true
	}
	if seen > 0 && t.told != t.sent {
		t.sent++
		t.told = t.sent
		ctx.Send(child, &recount{sent: t.sent})
	}
	return false
}
