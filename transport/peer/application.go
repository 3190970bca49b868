package peer

import (
	"net/netip"

	"github.com/troupe-broker/troupe/actors"
)

// FromApplication is how the router of ServeSwitched gets what a client asks: with where it came from, which is not for the client to say. In mailboxes it weighs
// what its connection is charged for it.
type FromApplication struct {
	Question
	Address netip.Addr // zero if the network has no such addresses
	bytes   int

	ClientID string // as the client chose it; may be empty
	Login    *Login
}

// Question is all that a client can say. An answer of its making would pass every bound of a mailbox, and could be taken for that of an actor here.
type Question interface {
	actors.Command
	actors.Refusable
}

// Size implements actors.Sized.
func (m *FromApplication) Size() int { return m.bytes }

// applied is what is made of a message of a client; nil if it is no question.
func (s *session) applied(f frame) any {
	q, ok := f.msg.(Question)
	if !ok {
		return nil
	}
	q.SetHead(actors.PID{}, 0) // or it could have others here be told what they never asked for
	return &FromApplication{q, s.from, f.cost, s.greeting.peer.clientID(), s.login}
}
