package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/codec"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Lane is one of the two connections of a link. Messages of one lane to one router stay in order; the lanes overtake one another.
type Lane uint8

const (
	Control Lane = iota // heartbeats, decisions and their answers: never behind much else
	Bulk                // what carries records, or is answered by them (actors.Sized)
	lanes
)

// String is the name of the lane in metrics and logs.
func (l Lane) String() string { return [lanes]string{"control", "bulk"}[l] }

// Bounds of a lane, in bytes.
var (
	frameMax = [lanes]int{256 << 10, messageMax}
	// window is what one side may send before the other says that it took some of it. The last frame may exceed it.
	window = [lanes]int{1 << 20, 8 << 20}
	// batch is what is written at once: as soon as it is exceeded.
	batch = [lanes]int{64 << 10, 256 << 10}
)

const (
	// tickInterval is how often a connection is looked at. A ping goes out after an interval in which one direction was silent, so each
	// carries something every second one. A frame of a node may take as long as its bytes keep coming; that of an application has to be whole.
	tickInterval = time.Second
	// silentTicks without a sound end a connection. They are counted, not timed: a process that stood still, or had no processor, finds what
	// came meanwhile before it blames the other side.
	silentTicks = 3
	silenceMax  = silentTicks * tickInterval
	// messageMax bounds one message, and partMax what is sent of a large one at once, in bytes.
	messageMax = 128 << 20
	partMax    = 64 << 10
	// headRoom is more than what a large message has beside its records, in bytes.
	headRoom = 4 << 10
	// nodeWindow replaces the window of the bulk lane for responses to a node, so that replication can fill a long
	// link. That node bounds them by its requests. Only the sender enforces a window, so every release accepts this.
	nodeWindow = 32 << 20
	// creditMax is more than anybody has to give back, in bytes.
	creditMax = 1 << 40
	// urgentMax bounds the frames that wait for nobody, in bytes. They pile up only if the other side asks for them and does not read.
	urgentMax = 64 << 10
)

// unasked makes a message one that no mailbox refuses: its number is bounded elsewhere, by the window or by the changes of
// a connection.
type unasked = actors.Unrefused

// What the actor of a connection hears of it.
type (
	arrived struct {
		unasked
		by     *inlet
		frames []frame
		bytes  int // of messages and replies, which count against the window
	}
	written struct {
		unasked
		by *inlet
	}
	ended struct {
		unasked
		by  *inlet
		err error
	}
)

// frame is one that was understood.
type frame struct {
	kind   kind
	number uint64
	to     string // of a message: the router
	msg    any    // nil: of an unknown type, or there was no memory for it
	raw    []byte // of a greeting
	cost   int    // of a message of an application: bytes that its tab has for it
}

// inlet is the env.Receiver of a connection: it cuts and decodes where the bytes arrive, beside the actors, and tells its actor.
type inlet struct {
	sys   *actors.System
	to    actors.PID
	table *codec.Table
	bytes *atomic.Int64
	lane  Lane
	cut   cutter
	parts []byte        // of a large message
	began time.Duration // when the first of them came
	err   error         // of the first frame that was not understood
	// greeted says that the other side has said its last word of the greeting, believed that the actor has found it true. Only then are messages taken, and
	// frames as large as the lane allows. Nobody who is right has to wait for that: messages come after the welcome, and replies after messages.
	greeted  bool
	believed atomic.Bool
	tab      *tab // written before believed
	// coming says that bytes of a node have come since the last tick, if only of a frame that is not whole: records are not sent in parts.
	coming atomic.Bool
}

// Received implements env.Receiver.
func (in *inlet) Received(b []byte) {
	if in.err != nil {
		return // the actor closes the connection
	}
	in.bytes.Add(int64(len(b)))
	a, err := in.understand(b)
	if in.cut.tab == nil {
		in.coming.Store(true)
	}
	if len(a.frames) > 0 {
		in.sys.Send(in.to, a)
	}
	if in.err = err; err != nil {
		in.sys.Send(in.to, &ended{by: in, err: err})
	}
}

// understand returns the frames that b makes whole, up to one that is wrong.
func (in *inlet) understand(b []byte) (*arrived, error) {
	if in.believed.Load() {
		in.cut.max, in.cut.tab = frameMax[in.lane], in.tab
	}
	a, t := &arrived{by: in}, in.cut.tab
	if t != nil && len(in.parts) > 0 && in.sys.Clock().Mono()-in.began > patience {
		return a, errSlow
	}
	return a, in.cut.cut(b, func(k kind, body []byte, owned *buffer.Buffer) error {
		f, err := in.decode(k, body, owned)
		if err != nil {
			return err
		}
		if weighs(k) {
			a.bytes += len(body) + in.cut.over
		}
		if a.frames = append(a.frames, f); t != nil && t.ahead.Add(1) > aheadMax {
			return errAhead
		}
		return nil
	})
}

// Room implements env.Placer.
func (in *inlet) Room() []byte { return in.cut.room() }

// Written implements env.Receiver.
func (in *inlet) Written() { in.sys.Send(in.to, written{by: in}) }

// Closed implements env.Receiver.
func (in *inlet) Closed(err error) {
	if in.cut.tab.settle(); in.err == nil {
		in.sys.Send(in.to, &ended{by: in, err: err})
	}
}

// weighs reports whether frames of a kind count against the window.
func weighs(k kind) bool {
	return k == kindMessage || k == kindReply || k == kindUnanswered || k == kindPart || k == kindLastPart
}

// decode understands one frame. An owned one is the message's.
func (in *inlet) decode(k kind, body []byte, owned *buffer.Buffer) (f frame, err error) {
	f.kind = k
	switch k {
	case kindGreeting:
		return in.greeting(body)
	case kindPart, kindLastPart:
		return in.part(k, body)
	case kindMessage, kindReply, kindUnanswered, kindCredit, kindPing, kindPong, kindReauthenticate:
	default:
		return f, fmt.Errorf("%w: unexpected frame type %d", codec.ErrMalformed, k)
	}
	if len(body) < 8 || !in.greeted || weighs(k) && in.cut.max == greetingFrameMax {
		return f, fmt.Errorf("%w: unexpected frame of %d bytes, type %d", codec.ErrMalformed, len(body), k)
	}
	f.number, body = binary.BigEndian.Uint64(body), body[8:]
	if t := in.cut.tab; t != nil && (k == kindMessage || k == kindReply) {
		if in.cut.over > 0 || !t.take(len(body)+messageCost) {
			return f, nil
		}
		f.cost = len(body) + messageCost
	}
	if k == kindMessage {
		if len(body) == 0 || len(body) <= int(body[0]) {
			return f, fmt.Errorf("%w: message without a recipient", codec.ErrMalformed)
		}
		n := 1 + int(body[0])
		f.to, body = string(body[1:n]), body[n:]
	}
	if k == kindMessage || k == kindReply {
		decode := in.table.Decode
		if owned != nil {
			decode = in.table.DecodeOwned
		}
		f.msg, err = decode(body, messageMax, in.sys.Clock().Mono())
		if m, ok := f.msg.(protocol.Borrower); ok && owned != nil {
			m.Borrow(owned)
		}
	}
	if errors.Is(err, codec.ErrUnknownType) {
		err = nil // a newer release knows it: its sender hears that there is no answer
	}
	return f, err
}

// greeting understands a frame of a greeting.
func (in *inlet) greeting(body []byte) (f frame, err error) {
	f.kind, f.raw = kindGreeting, append([]byte(nil), body...)
	f.msg, err = greetings.Decode(body, greetingFrameMax, 0)
	switch m := f.msg.(type) {
	case *hello:
		in.lane = min(m.Lane, lanes-1)
	case *proof:
		in.greeted = true
	}
	return f, err
}

// part collects a large message, and understands it when it is whole.
func (in *inlet) part(k kind, body []byte) (frame, error) {
	t := in.cut.tab
	if in.cut.over > 0 || !t.take(len(body)) {
		return frame{}, errNoMemory
	}
	if len(in.parts) == 0 {
		in.began = in.sys.Clock().Mono()
	}
	in.parts = append(in.parts, body...)
	if err := t.allows(len(in.parts)); err != nil {
		return frame{}, err
	}
	if len(in.parts) > messageMax || in.cut.max == greetingFrameMax {
		return frame{}, fmt.Errorf("%w: fragmented message of %d bytes", codec.ErrTooLarge, len(in.parts))
	}
	if k == kindPart {
		return frame{kind: k}, nil
	}
	whole := in.parts
	in.parts = nil
	t.give(len(whole))
	if len(whole) == 0 || kind(whole[0]) != kindMessage && kind(whole[0]) != kindReply {
		return frame{}, fmt.Errorf("%w: fragments do not form a message", codec.ErrMalformed)
	}
	return in.decode(kind(whole[0]), whole[1:], nil)
}

// outgoing is a message that waits to be sent.
type outgoing struct {
	msg    any
	number uint64     // of a reply: what it answers
	to     actors.PID // of a message
	weight int        // bytes
}

// router is where a message goes at the other end; empty for an answer.
func (o outgoing) router() string {
	if o.to.IsZero() {
		return ""
	}
	return o.to.ID()
}

// inParts is a message that is too large for a frame. Those to the same router wait for it, others pass.
type inParts struct {
	router string
	rest   []byte // of its kind and body
}

// line is one connection and what waits for it, as the actor has them.
type line struct {
	lane  Lane
	conn  env.Conn // nil: none
	inlet *inlet
	gauge *gauges

	urgent  []byte // frames that wait for nobody: greetings, credits, pings, and that an application gets no answer
	queue   []outgoing
	weight  int // bytes of queue
	large   []inParts
	buf     []byte // what is being written
	writing bool
	parting error // set: the connection ends when everything urgent is written
	window  int   // the most that credit can be
	credit  int   // bytes that the other side still takes
	taken   int   // bytes that were taken and not given back yet

	heard, said bool // something, since the last tick
	silent      int  // ticks without a sound, or without a greeting

	counted packetTotals
}

// open begins with a connection.
func (l *line) open(ctx *actors.Context, conn env.Conn, table *codec.Table) {
	l.conn, l.credit, l.taken, l.silent, l.heard, l.said = conn, window[l.lane], 0, 0, false, false
	l.window, l.counted = l.credit, packetTotals{}
	l.urgent, l.large, l.writing, l.parting = append(l.urgent[:0], preface...), nil, false, nil
	l.inlet = &inlet{sys: ctx.System(), to: ctx.Self(), table: table, bytes: &l.gauge.in, lane: l.lane, cut: cutter{max: greetingFrameMax}}
	conn.Receive(l.inlet)
}

// believe takes the messages of the other side from now on, if it is still there.
func (l *line) believe(t *tab) {
	if l.inlet != nil {
		l.inlet.tab = t
		l.inlet.believed.Store(true)
	}
}

// close ends the connection. What is still heard of it means nothing any more.
func (l *line) close() {
	if l.conn != nil {
		l.conn.Close()
	}
	if l.writing {
		l.buf = nil // it is still the connection's
	}
	l.conn, l.inlet, l.parting, l.large = nil, nil, nil, nil
}

// push adds a message to the queue; false if that is at its bound.
func (l *line) push(o outgoing) bool {
	if len(l.queue) >= actors.MailboxMessages || len(l.queue) > 0 && l.weight+o.weight > actors.MailboxBytes {
		return false
	}
	l.queue = append(l.queue, o)
	l.weight += o.weight
	l.gauge.queued.Store(int64(len(l.queue)))
	return true
}

// pop takes a message out of the queue: the first, unless those before it wait for a large one.
func (l *line) pop(i int) outgoing {
	o := l.queue[i]
	copy(l.queue[1:], l.queue[:i])
	l.queue[0] = outgoing{}
	if len(l.queue) == 1 {
		l.queue = l.queue[:0] // keeps its memory
	} else {
		l.queue = l.queue[1:]
	}
	l.weight -= o.weight
	l.gauge.queued.Store(int64(len(l.queue)))
	return o
}

// encoder appends the frame of one message, or nothing.
type encoder func(ctx *actors.Context, dst []byte, o outgoing) []byte

// flush writes what is urgent and, if the nodes have greeted, what the other side has room for. One write is under way at a time.
func (l *line) flush(ctx *actors.Context, greeted bool, encode encoder) {
	for l.conn != nil && !l.writing {
		if l.fill(ctx, greeted, encode); len(l.buf) == 0 {
			return
		}
		l.gauge.out.Add(int64(len(l.buf)))
		l.said, l.writing = true, !l.conn.Write(l.buf)
	}
}

// fill puts into buf what is written next.
func (l *line) fill(ctx *actors.Context, greeted bool, encode encoder) {
	if cap(l.buf) > bufferKept {
		l.buf = nil
	}
	b := append(l.buf[:0], l.urgent...)
	l.urgent = l.urgent[:0]
	b = l.part(b)
	full := len(b) + batch[l.lane] // a part alone is as large as a batch
	for i := l.next(0); greeted && i < len(l.queue) && l.credit > 0 && len(b) < full; i = l.next(i) {
		at, o := len(b), l.pop(i)
		if m, ok := o.msg.(actors.Sized); ok {
			b = slices.Grow(b, m.Size()+headRoom)
		}
		if b = encode(ctx, b, o); len(b)-at-4 > frameMax[l.lane] {
			l.large = append(l.large, inParts{o.router(), slices.Clone(b[at+4:])})
			b = b[:at]
		}
		l.credit -= max(0, len(b)-at-headSize)
	}
	if l.buf = b; len(b) == 0 {
		l.buf = l.part(b) // of a message that has just turned out to be large
	}
}

// next is the first place in the queue, from the given one on, of a message that may go; the length of the queue if there is none. Answers wait for nothing.
func (l *line) next(from int) int {
	for from < len(l.queue) && slices.ContainsFunc(l.large, func(m inParts) bool { return m.router != "" && m.router == l.queue[from].router() }) {
		from++
	}
	return from
}

// part appends the next part of a large message, if the other side has room.
func (l *line) part(dst []byte) []byte {
	if len(l.large) == 0 || l.credit <= 0 {
		return dst
	}
	k, n := kindPart, partMax
	if rest := len(l.large[0].rest); rest <= n {
		k, n = kindLastPart, rest
	}
	at := len(dst)
	dst = finish(append(begin(dst, k), l.large[0].rest[:n]...), at)
	l.credit -= n
	if l.large[0].rest = l.large[0].rest[n:]; k == kindLastPart {
		l.large = slices.Delete(l.large, 0, 1)
	}
	return dst
}

// parted reports whether a connection that shall end has said its last word.
func (l *line) parted() bool {
	return l.parting != nil && !l.writing && len(l.urgent) == 0
}

// because is why a connection ended: what this side made of it, or else what was heard.
func (l *line) because(heard error) error {
	if l.parting != nil {
		return l.parting
	}
	return heard
}

// take counts what was heard, and gives room back in large pieces.
func (l *line) take(a *arrived) {
	l.heard = true
	if l.taken += a.bytes; l.taken >= window[l.lane]/8 {
		l.urgent = numbered(l.urgent, kindCredit, uint64(l.taken))
		l.taken = 0
	}
}

// serve deals with a frame that concerns the connection alone; false if it is none of these.
func (l *line) serve(ctx *actors.Context, f frame) bool {
	switch f.kind {
	case kindCredit:
		l.credit = min(l.credit+int(min(f.number, creditMax)), l.window)
	case kindPing:
		l.urgent = numbered(l.urgent, kindPong, f.number)
	case kindPong:
		l.gauge.roundTrip.Store(int64(ctx.Mono()) - int64(f.number))
	case kindPart:
	default:
		return false
	}
	return true
}

// doubt asks the other side for a sound, and shortens its silence to between one tick and two.
func (l *line) doubt(ctx *actors.Context) {
	if l.silent < silentTicks-2 {
		l.silent = silentTicks - 2
		l.urgent = numbered(l.urgent, kindPing, uint64(ctx.Mono()))
	}
}

// tick keeps a quiet connection alive, and reports whether the other side must be given up: it says nothing, or not who it is.
func (l *line) tick(ctx *actors.Context, greeted bool) (dead bool) {
	if l.conn == nil {
		return false
	}
	coming := l.inlet.coming.Swap(false)
	if l.silent++; (l.heard || coming) && greeted {
		l.silent = 0
	}
	if greeted && !(l.heard && l.said) {
		l.urgent = numbered(l.urgent, kindPing, uint64(ctx.Mono()))
	}
	if !l.said && !l.writing {
		l.buf = nil
	}
	l.heard, l.said = false, false
	return l.silent >= silentTicks
}
