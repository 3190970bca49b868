package peer

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// answerMax is how long a router may take for an answer. Then the one who asked is told that none will come.
const answerMax = 10 * time.Minute

// session is the actor of a connection that another node made: it brings that node's messages to the routers, and their answers back.
type session struct {
	*Config
	line
	links    *Links
	hub      actors.PID
	from     netip.Addr
	greeting *greeting
	together bool               // the hub has admitted the other node
	asked    map[uint64]pending // by request

	tab     *tab          // nil: of a node
	sending int           // bytes of the tab, for answers that have left the queue and are not written
	stalled time.Duration // since an answer has left it, while there are some

	switched *Switched      // nil unless it came by a Kafka listener
	login    *Login         // the latest of such a client
	expiry   actors.TimerID // of checkExpiry
}

// pending is a command that a router has.
type pending struct {
	number uint64 // that the answer carries back
	cost   int
}

// Messages between a session and the hub.
type (
	// claim asks the hub to admit a node that has proved who it is.
	claim struct {
		by   actors.PID
		peer Identity
		lane Lane
	}
	admitted struct {
		err error
		tab *tab
	}
	// doubted tells a session that its node seems to have started anew: unless something is heard soon, it is over.
	doubted struct{}
	// crowdedOut ends a session that has not said whose it is, for another one.
	crowdedOut struct{}
	// turnedDown tells the hub of a connection that came to nothing.
	turnedDown struct {
		remote string
		why    *EndError
	}
)

func newSession(c *Config, links *Links, hub actors.PID, conn env.Conn) *session {
	return &session{
		Config: c, line: line{conn: conn, gauge: &gauges{}}, links: links, hub: hub,
		from: addressOf(conn.Remote()), asked: map[uint64]pending{},
	}
}

// Receive implements actors.Actor.
func (s *session) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		s.greeting = &greeting{self: &s.Self, secret: []byte(s.Secret), accepted: s.Accepted, nonce: nonce(ctx)}
		if s.switched != nil {
			s.beginSwitched()
		}
		s.open(ctx, s.conn, cmp.Or(s.requests, s.Table))
		ctx.After(tickInterval, tick{})
	case *arrived:
		if m.by == s.inlet {
			s.arrived(ctx, m)
		}
	case written:
		s.writing = false
		s.sent()
	case *ended:
		if m.by == s.inlet {
			s.end(ctx, s.because(m.err))
		}
	case admitted:
		s.admitted(m)
		s.watchExpiry(ctx)
	case authenticated:
		s.login = m.login
		s.watchExpiry(ctx)
	case checkExpiry:
		s.checkExpiry(ctx)
	case crowdedOut:
		s.end(ctx, errCrowded)
	case abandon:
		s.abandon(ctx)
	case doubted:
		s.doubt(ctx)
	case tick:
		s.countResponses()
		if s.tick(ctx, s.together) {
			s.end(ctx, errSilent)
		} else if s.stalls() {
			s.end(ctx, errUnread)
		}
		ctx.After(tickInterval, tick{})
	case actors.RequestTimedOut:
		s.answer(ctx, m.ID, nil)
	case actors.Reply:
		s.answer(ctx, m.CorrelationID(), m)
	case actors.Stopping:
		s.end(ctx, &EndError{EndedReplaced, "this node is shutting down, or the peer has reconnected"})
	}
}

// EndTurn implements actors.TurnEnder.
func (s *session) EndTurn(ctx *actors.Context) {
	s.flush(ctx, s.together, s.encode)
	switch s.sent(); {
	case s.parted():
		s.end(ctx, s.parting)
	case len(s.urgent) > urgentMax:
		s.end(ctx, errUnread)
	}
}

// end closes the connection and the session with it, once. Answers that still come are for nobody: the other node has told its own.
func (s *session) end(ctx *actors.Context, err error) {
	if s.conn == nil {
		return
	}
	why := endOf(err)
	switch {
	case s.switched != nil:
		s.switched.Ending(why)
	case !s.together && !s.greeting.seeking, why.End >= EndedForeign: // the latter: the dialer rejected this node
		ctx.Send(s.hub, turnedDown{s.conn.Remote(), why})
	}
	s.close()
	s.Metrics.ended[why.End].Add(1)
	ctx.StopSelf()
}

func (s *session) arrived(ctx *actors.Context, m *arrived) {
	if s.take(m); s.tab != nil {
		s.tab.ahead.Add(-int64(len(m.frames)))
	}
	for _, f := range m.frames {
		switch {
		case s.parting != nil || s.serve(ctx, f):
		case s.expired(ctx):
			s.parting = errExpired
		case f.kind == kindGreeting:
			s.greet(ctx, f)
		case f.kind == kindMessage && s.together:
			s.deliver(ctx, f)
		default:
			s.parting = fmt.Errorf("%w: unexpected frame type %d on an inbound connection", codec.ErrMalformed, f.kind)
		}
	}
}

func (s *session) greet(ctx *actors.Context, f frame) {
	done, err := s.greeting.hear(f.msg, f.raw)
	s.speak()
	if err != nil {
		s.parting = err
		return
	}
	s.lane = s.greeting.lane
	if done && s.login != nil {
		ctx.Send(s.hub, authenticated{client: s.greeting.peer, login: s.login})
	}
	switch {
	case done && s.greeting.seeking:
		s.greeting.welcome()
		s.speak()
		ctx.Send(s.hub, found{connect{node: s.greeting.peer.Node, address: s.greeting.peer.Reached}})
	case done:
		ctx.Send(s.hub, claim{ctx.Self(), s.greeting.peer, s.lane})
	}
}

func (s *session) speak() { s.urgent, s.greeting.out = append(s.urgent, s.greeting.out...), nil }

func (s *session) admitted(m admitted) {
	if m.err != nil {
		s.parting = s.greeting.refuse(m.err)
	} else {
		s.tab = m.tab
		s.believe(s.tab)
		s.greeting.welcome()
		s.window = window[s.lane]
		if s.lane == Bulk && !s.greeting.peer.Client {
			s.window = nodeWindow
		}
		s.together, s.credit = true, s.window
	}
	s.speak()
}

// deliver gives a message to the router it is for, or to nobody, which refuses it. Who sent it is not asked: the answer comes here.
func (s *session) deliver(ctx *actors.Context, f frame) {
	to := s.Routers[f.to]
	if s.greeting.peer.Client {
		f.msg = s.applied(f)
		if to = s.applications; f.to != protocol.ClientsRouter {
			to = actors.PID{}
		}
	}
	command, ok := f.msg.(actors.Command)
	switch {
	case f.msg == nil:
		s.tab.give(f.cost)
		s.reply(ctx, f.number, nil)
	case len(s.asked) >= unansweredMax:
		s.parting = fmt.Errorf("%w: %d requests in flight", codec.ErrTooLarge, len(s.asked)+1)
	case ok && (f.number != 0 || f.cost > 0): // what an application says counts until it is done, whether it wants to hear of that or not
		s.asked[ctx.Request(to, command, answerMax)] = pending{f.number, f.cost}
	default:
		ctx.Send(to, f.msg)
	}
}

// answer takes the answer to a request; nil if there will be none.
func (s *session) answer(ctx *actors.Context, id uint64, msg any) {
	p := s.asked[id]
	delete(s.asked, id)
	s.tab.give(p.cost)
	s.reply(ctx, p.number, msg)
}

// reply queues an answer. Nobody waits for number 0. For a node the queue has no bound of its own: it holds answers to what that asked, of
// which its link bounds the number (unansweredMax).
func (s *session) reply(ctx *actors.Context, number uint64, msg any) {
	switch o := (outgoing{msg: msg, number: number}); {
	case number == 0:
	case s.tab != nil:
		s.afford(ctx, o)
	default:
		s.queue = append(s.queue, o)
	}
}

// encode appends the frame of an answer.
func (s *session) encode(ctx *actors.Context, dst []byte, o outgoing) []byte {
	if o.weight > 0 {
		s.sending, s.stalled = s.sending+o.weight, 0
	}
	if b, ok := o.msg.(encoded); ok {
		return append(dst, b...)
	}
	if o.msg == nil {
		return numbered(dst, kindUnanswered, o.number)
	}
	at := len(dst)
	b := binary.BigEndian.AppendUint64(begin(dst, kindReply), o.number)
	b, err := s.Table.Encode(b, o.msg, ctx.Mono())
	if lent, ok := o.msg.(protocol.Releaser); ok {
		lent.Release()
	}
	if err != nil || len(b)-at > messageMax {
		ctx.Logger().Error("cannot send a response to another node",
			"node", s.greeting.peer.Node, "answer", fmt.Sprintf("%T", o.msg), "bytes", len(b)-at, "error", err)
		return numbered(dst, kindUnanswered, o.number)
	}
	return finish(b, at)
}
