package workload

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	errClosed  = errors.New("connection closed")
	errRefused = errors.New("connection refused") // or no broker known that could answer: the request never left
	errTimeout = errors.New("no answer in time")
)

// link is a client's way to one broker: one connection at a time, with requests in flight.
type link struct {
	c       *client
	address string
	conn    Conn
	dials   int // numbers the connections, so that what an old one says is recognised
	up      bool
	rest    time.Duration // the broker refused: it is not dialled again before
	next    int32
	calls   []*call // in flight, in order of sending
}

// call is a request in flight. done is called exactly once, with the answer or an error that leaves the effect unknown.
type call struct {
	id   int32
	req  kmsg.Request
	done func(kmsg.Response, error)
	over bool
}

// receiver binds callbacks to one of the connections.
type receiver struct {
	l    *link
	dial int
}

func (r receiver) Received(frame []byte) {
	if r.dial == r.l.dials {
		r.l.received(frame)
	}
}

func (r receiver) Closed() {
	if r.dial == r.l.dials {
		r.l.fail(errClosed)
	}
}

// ready reports whether requests can be sent. If there is no connection it begins one.
func (l *link) ready() bool {
	if l.conn == nil && l.c.stage.env.Now() >= l.rest {
		l.dial()
	}
	return l.up
}

// dial connects and learns the versions.
func (l *link) dial() {
	c := l.c
	l.dials++
	l.conn = c.stage.env.Dial(l.address, receiver{l, l.dials})
	if l.conn == nil {
		l.rest = c.stage.env.Now() + c.pause(100*time.Millisecond)
		c.lost(l)
		return
	}
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "simulation", "1"
	req.Version = int16(c.rng.IntN(4))
	l.call(req, func(r kmsg.Response, err error) {
		if err == nil {
			c.learnVersions(r.(*kmsg.ApiVersionsResponse))
			l.up = true
		}
	})
}

// call sends req at the version set in it. l may be nil: refused.
func (l *link) call(req kmsg.Request, done func(kmsg.Response, error)) {
	if l == nil || l.conn == nil {
		done(nil, errRefused)
		return
	}
	l.next++
	k := &call{id: l.next, req: req, done: done}
	frame := l.c.format.AppendRequest(nil, req, k.id)[4:]
	if p, ok := req.(*kmsg.ProduceRequest); ok && p.Acks == 0 {
		l.conn.Send(frame)
		done(nil, nil)
		return
	}
	l.calls = append(l.calls, k)
	dial := l.dials
	l.conn.Send(frame)
	l.c.stage.env.After(l.c.timeout, func() {
		if !k.over && dial == l.dials {
			l.fail(errTimeout)
		}
	})
}

// received matches an answer with its request. Kafka answers in the order of the requests; anything else is a violation.
func (l *link) received(frame []byte) {
	c := l.c
	if len(frame) < 4 || len(l.calls) == 0 {
		c.stage.violate("%s: an answer of %d bytes to nothing asked", c.name, len(frame))
		return
	}
	k := l.calls[0]
	if id := int32(binary.BigEndian.Uint32(frame)); id != k.id {
		c.stage.violate("%s: answer to request %d, want %d (%s)", c.name, id, k.id, kmsg.NameForKey(k.req.Key()))
		l.fail(errClosed)
		return
	}
	l.calls = l.calls[1:]
	k.over = true
	resp, err := parse(k.req, frame[4:])
	if err != nil {
		c.stage.violate("%s: answer to %s v%d: %v", c.name, kmsg.NameForKey(k.req.Key()), k.req.GetVersion(), err)
		k.done(nil, err)
		l.fail(errClosed)
		return
	}
	c.server = l.conn.Server()
	k.done(resp, nil)
}

// parse reads the body of an answer. ApiVersions never has a flexible header, and its error answer is version 0.
func parse(req kmsg.Request, b []byte) (kmsg.Response, error) {
	resp := req.ResponseKind()
	if req.Key() != 18 && resp.IsFlexible() {
		n, size := binary.Uvarint(b)
		if size <= 0 || n != 0 {
			return nil, fmt.Errorf("%d header tags", n)
		}
		b = b[size:]
	}
	if err := resp.ReadFrom(b); err != nil {
		return nil, err
	}
	if again := resp.AppendTo(nil); len(again) != len(b) {
		return nil, fmt.Errorf("%d bytes, of which %d were understood", len(b), len(again))
	}
	return resp, nil
}

// fail ends a connection that the client did not mean to end: what it led to may be elsewhere now.
func (l *link) fail(err error) {
	l.c.lost(l)
	l.hangUp(err)
}

// hangUp ends the connection; every request in flight ends with err, in order.
func (l *link) hangUp(err error) {
	if l.conn == nil {
		return
	}
	l.conn.Close()
	l.conn, l.up = nil, false
	l.dials++
	calls := l.calls
	l.calls = nil
	for _, k := range calls {
		k.over = true
		k.done(nil, err)
	}
}
