package peer

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
)

// Re-authentication leaves the connections of a link open, so no request in flight is lost:
//
//  1. Before its Login expires, the session of the control lane sends kindReauthenticate.
//  2. The client seeks the node once more, which is a new connection that authenticates in full.
//  3. The hub gives that Login to the sessions that have the same client, listener and principal.
//
// The request is repeated after two thirds of the remaining time. A session whose Login expires ends.

// reauthenticationPauseMin bounds the rate of those requests.
const reauthenticationPauseMin = 100 * time.Millisecond

var errExpired = &EndError{EndedSecret, "the session expired and the client did not re-authenticate"}

type (
	// authenticated goes from a new session to the hub, and from there to the client's other sessions.
	authenticated struct {
		unasked
		client Identity
		login  *Login
	}
	checkExpiry struct{}
)

func (h *hub) authenticated(ctx *actors.Context, m authenticated) {
	for _, g := range h.sessionsOf(&m.client, m.login) {
		ctx.Send(g.pid, m)
	}
}

func (s *session) expired(ctx *actors.Context) bool {
	return s.login != nil && s.login.Expires > 0 && ctx.Mono() >= s.login.Expires
}

// watchExpiry schedules the next checkExpiry.
func (s *session) watchExpiry(ctx *actors.Context) {
	if s.login == nil || s.login.Expires == 0 {
		return
	}
	left := max(0, s.login.Expires-ctx.Mono())
	ctx.Cancel(s.expiry)
	s.expiry = ctx.After(min(left, max(left/3*2, reauthenticationPauseMin)), checkExpiry{})
}

func (s *session) checkExpiry(ctx *actors.Context) {
	if s.expired(ctx) {
		s.end(ctx, errExpired)
		return
	}
	if s.lane == Control && s.together {
		s.urgent = numbered(s.urgent, kindReauthenticate, 0)
	}
	s.watchExpiry(ctx)
}
