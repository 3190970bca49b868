package peer

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// Between attempts to connect: doubled after each that failed, and up to half less by chance.
	redialMin = 50 * time.Millisecond
	redialMax = time.Second
	// redialSoon is the pause that doubling begins with after the end of a link that had lasted: the port of a process that ends may take one more
	// connection, and only refuse the next.
	redialSoon = time.Millisecond
	// lasted is how long a link must have been up for the first attempt after its end to come at once: if the process at the other end is no more, its port
	// refuses it, and others can do its work that much sooner. A node that ends every link it is offered is not dialed without a pause.
	lasted = redialMax
	// dialMax is how long one attempt may take.
	dialMax = 2 * time.Second
	// unansweredMax bounds the commands that were sent and not answered. At the bound the next is refused.
	unansweredMax = 64 << 10
)

// Changed tells the subscriber that the control lane to a node came up, or ended, or cannot be had, each once until something else is true.
// A link that ended with EndedReset or EndedClosed and then is EndedGone was that of a process that is no more.
type Changed struct {
	unasked
	Node protocol.NodeID
	Up   bool
	Peer Identity // of the node that is up
	End  End      // why it is not up
	Why  string   // the same, for people
}

// Sought tells the subscriber what is at an address that is sought (Links.Seek), each once until something else is true.
type Sought struct {
	unasked
	Address string
	Node    protocol.NodeID // NoNode: none is found
	End     End             // why not
	Why     string          // the same, for people
	// Features are those of the node that is found.
	Features []string
}

// link is the actor of one lane to one node: it dials, and carries this node's messages there and the answers back.
type link struct {
	*Config
	line
	node    protocol.NodeID // NoNode: whoever is at the address; then the hub is told, and the link ends
	address string
	hub     actors.PID
	once    bool // such a link ends with the first attempt

	attempted string // the address of the latest attempt

	phase    phase
	greeting *greeting
	peer     string        // address in PIDs of the node at the other end
	pause    time.Duration // before the next attempt
	since    time.Duration // on the monotonic clock: when the nodes were together last
	told     *Changed      // last

	asked  map[uint64]unanswered // by number
	number uint64                // of the last command
}

func newLink(c *Config, node protocol.NodeID, address string, lane Lane, g *gauges) *link {
	return &link{Config: c, line: line{lane: lane, gauge: g}, node: node, address: address, asked: map[uint64]unanswered{}}
}

// phase is how far a link has come.
type phase uint8

const (
	apart    phase = iota // until the next attempt: messages are refused
	dialing               // messages wait
	meeting               // connected; messages wait
	together              // messages go out
)

// unanswered is what a requester is told if its answer does not come.
type unanswered struct {
	to   actors.PID
	lost actors.Reply
}

// send takes a message to the node of this link, or answers for it.
func (l *link) send(ctx *actors.Context, p *actors.Parcel) {
	switch {
	case l.phase == apart:
		l.refuse(ctx, p, actors.RefusedUnknown)
	case !l.push(outgoing{msg: p.Msg, to: p.To, weight: p.Size()}):
		l.refuse(ctx, p, actors.RefusedOverload)
	}
}

func (l *link) refuse(ctx *actors.Context, p *actors.Parcel, why actors.Refusal) {
	if to, answer := p.Refused(why); !to.IsZero() {
		ctx.Send(to, answer)
	}
}

// encode appends the frame of a message: from now on its fate is unknown until it is answered. The refusal that would say so is made now,
// which also gives back what the message borrowed (protocol.Produce).
func (l *link) encode(ctx *actors.Context, dst []byte, o outgoing) []byte {
	p, name := &actors.Parcel{To: o.to, Msg: o.msg}, o.to.ID()
	switch {
	case o.to.Address() != l.peer, len(name) > 255: // an earlier life of the node, or no router
		l.refuse(ctx, p, actors.RefusedUnknown)
		return dst
	case len(l.asked) >= unansweredMax:
		l.refuse(ctx, p, actors.RefusedOverload)
		return dst
	}
	at := len(dst)
	b := binary.BigEndian.AppendUint64(begin(dst, kindMessage), 0)
	b = append(append(b, byte(len(name))), name...)
	b, err := l.Table.Encode(b, o.msg, ctx.Mono())
	if err == nil && len(b)-at > messageMax {
		err = fmt.Errorf("%w: %T of %d bytes", codec.ErrTooLarge, o.msg, len(b)-at)
	}
	if err != nil {
		ctx.Logger().Error("cannot send a message to another node", "node", l.node, "to", name, "error", err)
		l.refuse(ctx, p, actors.RefusedUnknown)
		return dst
	}
	if _, ok := o.msg.(actors.Command); ok {
		to, answer := p.Refused(actors.RefusedLost)
		if lost, ok := answer.(actors.Reply); ok && !to.IsZero() {
			l.number++
			l.asked[l.number] = unanswered{to, lost}
			binary.BigEndian.PutUint64(b[at+headSize:], l.number)
			l.gauge.unanswered.Store(int64(len(l.asked)))
		}
	}
	return finish(b, at)
}

// answered gives an answer to who asked.
func (l *link) answered(ctx *actors.Context, f frame) {
	u, ok := l.asked[f.number]
	if !ok {
		return
	}
	delete(l.asked, f.number)
	l.gauge.unanswered.Store(int64(len(l.asked)))
	reply, ok := f.msg.(interface{ SetCorrelationID(id uint64) })
	if !ok {
		ctx.Send(u.to, u.lost)
		return
	}
	reply.SetCorrelationID(u.lost.CorrelationID())
	ctx.Send(u.to, reply)
}

// end ends the connection, or an attempt to have one. What was written and not answered is lost, what was not written is not done, and nothing
// is sent again: who asked decides.
func (l *link) end(ctx *actors.Context, err error) {
	why := endOf(err)
	l.close()
	l.Metrics.ended[why.End].Add(1)
	l.gauge.up.Store(false)
	atOnce := l.phase == together && ctx.Mono()-l.since >= lasted
	if l.phase == together {
		l.Metrics.Lost.Add(1)
	} else if why.End != EndedStopping {
		l.dialed(ctx, l.node, err)
	}
	l.phase = apart
	for _, n := range slices.Sorted(maps.Keys(l.asked)) {
		ctx.Send(l.asked[n].to, l.asked[n].lost)
	}
	clear(l.asked)
	l.gauge.unanswered.Store(0)
	for len(l.queue) > 0 {
		o := l.pop(0)
		l.refuse(ctx, &actors.Parcel{To: o.to, Msg: o.msg}, actors.RefusedUnknown)
	}
	if l.node == protocol.NoNode && (l.once || why.End == EndedSelf || why.End == EndedStopping) {
		if why.End == EndedSelf {
			l.sought(ctx, Sought{Address: l.address, Node: l.Self.Node})
		}
		ctx.StopSelf()
		return
	}
	l.tell(ctx, Changed{Node: l.node, End: why.End, Why: why.Reason})
	if l.node == protocol.NoNode && why.End == EndedCluster && l.Self.ofRestore() {
		ctx.StopSelf() // it may be the original, which would log every attempt
		return
	}
	if l.node != protocol.NoNode && why.End != EndedStopping {
		ctx.Send(l.hub, linkFailed{l.node, l.address})
	}
	if atOnce {
		l.pause = redialSoon
		ctx.Send(ctx.Self(), redial{})
		return
	}
	l.pause = min(2*l.pause, l.pauseMax(why.End))
	if l.pause == 0 {
		l.pause = redialMin
	}
	ctx.After(l.pause/2+time.Duration(ctx.Rand()%uint64(l.pause/2)), redial{})
}

// tell logs and announces what is new.
func (l *link) tell(ctx *actors.Context, c Changed) {
	if l.told != nil && l.told.Up == c.Up && l.told.End == c.End && l.told.Peer.Incarnation == c.Peer.Incarnation {
		return
	}
	l.told = &c
	log := ctx.Logger().With("node", c.Node, "address", l.address, "lane", l.lane.String())
	switch {
	case l.lane != Control || l.node == protocol.NoNode, // the control lane speaks for both
		l.Self.Client: // its subscriber warns
		log.Debug("peer connection state changed", "up", c.Up, "end", c.End.String(), "reason", c.Why)
	case c.Up:
		log.Info("connected to another node")
	case c.End == EndedStopping:
		log.Info("disconnected from another node")
	default:
		log.Warn("no connection to another node", "end", c.End.String(), "reason", c.Why)
	}
	switch {
	case l.node == protocol.NoNode:
		l.sought(ctx, Sought{Address: l.address, Node: protocol.NoNode, End: c.End, Why: c.Why})
	case l.lane == Control && !l.Subscriber.IsZero():
		ctx.Send(l.Subscriber, &c)
	}
}

func (l *link) sought(ctx *actors.Context, s Sought) {
	if !l.Subscriber.IsZero() {
		ctx.Send(l.Subscriber, &s)
	}
}

// Messages of a link to itself, and of the hub to it.
type (
	redial struct{}
	tick   struct{}
	moved  struct {
		unasked
		address string
	}
	// opened is a connection that was dialed or accepted.
	opened struct {
		unasked
		conn env.Conn
		err  error

		switched *Switched // nil unless conn came by a Kafka listener
	}
)

// Refused implements actors.Refusable: nobody wants the connection any more.
func (o *opened) Refused(actors.Refusal) (actors.PID, any) {
	if o.conn != nil {
		o.conn.Close()
	}
	return actors.PID{}, nil
}

// Receive implements actors.Actor.
func (l *link) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		l.dial(ctx)
		ctx.After(tickInterval, tick{})
	case *actors.Parcel:
		l.send(ctx, m)
	case *opened:
		l.opened(ctx, m)
	case *arrived:
		if m.by == l.inlet {
			l.arrived(ctx, m)
		}
	case written:
		if m.by == l.inlet {
			l.writing = false
		}
	case *ended:
		if m.by == l.inlet {
			l.end(ctx, l.unmet(l.because(m.err)))
		}
	case redial:
		if l.phase == apart {
			l.dial(ctx)
		}
	case tick:
		l.countPackets(l.gauge)
		if l.tick(ctx, l.phase == together) {
			l.end(ctx, errSilent)
		}
		ctx.After(tickInterval, tick{})
	case moved:
		l.move(ctx, m.address)
	case located:
		if l.phase != together && l.address != m.address {
			l.move(ctx, m.address)
		}
	case actors.Stopping:
		if l.phase != apart {
			l.end(ctx, errStopping)
		}
	}
}

// EndTurn implements actors.TurnEnder: what one turn brought is written at once.
func (l *link) EndTurn(ctx *actors.Context) {
	if l.flush(ctx, l.phase == together, l.encode); l.parted() {
		l.end(ctx, l.parting)
	}
}

// move sets the address for the next attempt, which starts at once if the link is waiting for it.
func (l *link) move(ctx *actors.Context, address string) {
	l.address, l.pause = address, 0
	if l.phase == apart {
		l.dial(ctx)
	}
}

func (l *link) dial(ctx *actors.Context) {
	l.phase, l.attempted = dialing, l.address
	sys, self := ctx.System(), ctx.Self()
	l.Net.Dial(l.address, dialMax, func(conn env.Conn, err error) { sys.Send(self, &opened{conn: conn, err: err}) })
}

// opened begins the greeting on a new connection.
func (l *link) opened(ctx *actors.Context, m *opened) {
	if m.err != nil {
		l.end(ctx, m.err)
		return
	}
	l.phase = meeting
	l.open(ctx, m.conn, l.Table)
	l.greeting = &greeting{self: &l.Self, secret: []byte(l.Secret), nonce: nonce(ctx), dialed: true, wanted: l.node}
	l.greeting.begin(l.lane)
	l.speak()
}

// unmet says more of a connection that was closed before the other side had said a word, as a Kafka listener does.
func (l *link) unmet(err error) error {
	if why, ok := err.(*EndError); ok && why.End == EndedForeign && l.Self.Client && l.greeting.heard == 0 {
		return ErrNoBroker
	}
	if why := endOf(err); l.phase == meeting && l.greeting.heard == 0 && why.End == EndedClosed && !l.Self.Client {
		return &EndError{EndedClosed, "the peer closed the connection without responding: check that the port is in its peer.listeners, not listeners, and that it has the same peer.security.protocol"}
	}
	return err
}

// speak sends what the greeting has to say.
func (l *link) speak() { l.urgent, l.greeting.out = append(l.urgent, l.greeting.out...), nil }

func (l *link) arrived(ctx *actors.Context, m *arrived) {
	l.take(m)
	for _, f := range m.frames {
		switch {
		case l.parting != nil || l.serve(ctx, f):
		case f.kind == kindGreeting && l.phase == meeting:
			l.greet(ctx, f)
		case (f.kind == kindReply || f.kind == kindUnanswered) && l.phase == together:
			l.answered(ctx, f)
		case f.kind == kindReauthenticate && l.Self.Client:
			ctx.Send(l.hub, seek{address: l.address, once: true})
		default:
			l.parting = fmt.Errorf("%w: unexpected frame type %d on an outbound connection", codec.ErrMalformed, f.kind)
		}
	}
}

func (l *link) greet(ctx *actors.Context, f frame) {
	done, err := l.greeting.hear(f.msg, f.raw)
	l.speak()
	if err != nil {
		l.parting = err
		return
	}
	if done {
		l.dialed(ctx, l.greeting.peer.Node, nil)
	}
	if done && l.node == protocol.NoNode {
		ctx.Send(l.hub, located{connect{node: l.greeting.peer.Node, address: l.foundAt()}})
		l.sought(ctx, Sought{Address: l.address, Node: l.greeting.peer.Node, Features: l.greeting.peer.Features})
		l.parting = errStopping
		return
	}
	if done {
		l.believe(nil)
		l.phase, l.pause, l.since, l.peer = together, 0, ctx.Mono(), l.greeting.peer.Address()
		l.gauge.up.Store(true)
		l.tell(ctx, Changed{Node: l.node, Up: true, Peer: l.greeting.peer})
	}
}
