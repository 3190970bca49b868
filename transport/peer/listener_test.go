package peer

import (
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// switchedNode serves switched connections inside a synctest bubble. It is their router and their Memory.
type switchedNode struct {
	sys      *actors.System
	serve    func(*Switched)
	requests []*FromApplication
	held     atomic.Int64
}

func newSwitchedNode(t *testing.T) *switchedNode {
	failed := func(f actors.Failure) { t.Errorf("%v\n%s", f.Panic, f.Stack) }
	n := &switchedNode{sys: actors.NewSystem(actors.Config{Env: osenv.New(), Workers: 1, OnFailure: failed})}
	router, _ := n.sys.Spawn(actors.Spec{New: func() actors.Actor { return n }})
	n.serve, _ = ServeSwitched(n.sys, Identity{Node: 1, Incarnation: [16]byte{1}}, router)
	return n
}

func (n *switchedNode) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*FromApplication); ok {
		n.requests = append(n.requests, m)
		ctx.Send(m.Refused(actors.RefusedUnknown))
	}
}

func (n *switchedNode) Take(bytes int64) { n.held.Add(bytes) }
func (n *switchedNode) Give(bytes int64) { n.held.Add(-bytes) }
func (n *switchedNode) Full() bool       { return false }

// switchedConn is the node's side of a connection whose client is the test.
type switchedConn struct {
	env.Receiver
	written []byte
	ended   *EndError
}

func (c *switchedConn) Receive(r env.Receiver) { c.Receiver = r }
func (c *switchedConn) Close()                 {}
func (c *switchedConn) Remote() string         { return "127.0.0.1:1" }
func (c *switchedConn) Write(b []byte) bool {
	c.written = append(c.written, b...)
	return true
}

func (c *switchedConn) send(b []byte) {
	c.Received(b)
	synctest.Wait()
}

func (n *switchedNode) connect(principal string, life time.Duration) *switchedConn {
	c := &switchedConn{}
	login := &Login{Principal: principal, Expires: n.sys.Clock().Mono() + life}
	login.Advertised = func(protocol.NodeID) string { return "" }
	ending := func(e *EndError) { c.ended = e }
	n.serve(&Switched{Conn: c, Login: login, Memory: n, MessageMax: 64 << 10, Ending: ending})
	synctest.Wait()
	c.send([]byte(preface))
	return c
}

var someClient = Identity{Node: protocol.NoNode, Client: true, Directory: "d"}

func (c *switchedConn) greetAs(self Identity) *switchedConn {
	g := greeting{self: &self, dialed: true, wanted: 1}
	g.begin(Control)
	c.send(g.out)
	g.out = nil
	frame := c.written[len(preface)+headSize:]
	challenge, _ := greetings.Decode(frame, greetingFrameMax, 0)
	_, _ = g.hear(challenge, frame)
	c.send(g.out)
	return c
}

func requestFrame(msg any) []byte {
	b := append(begin(nil, kindMessage), 0, 0, 0, 0, 0, 0, 0, 1, byte(len(protocol.ClientsRouter)))
	b, _ = messages.Encode(append(b, protocol.ClientsRouter...), msg, 0)
	return finish(b, 0)
}

// FuzzSwitched sends any bytes after the switch, or after the greeting. Only requests of clients reach the router, with
// the listener's principal, and all memory is given back.
func FuzzSwitched(f *testing.F) {
	allowed := map[reflect.Type]bool{}
	for _, e := range clientRequests().Entries() {
		allowed[reflect.TypeOf(e.Message)] = true
		f.Add(requestFrame(e.Message), true)
	}
	f.Add(requestFrame(&protocol.CreateACLs{}), true)
	f.Add(numbered(nil, kindReauthenticate, 0), true)
	f.Add(append(greet(&hello{Oldest: 1, Newest: 1, Identity: someClient}), greet(&proof{})...), false)
	fuzztest.Run(f, func(t *testing.T, b []byte, greeted bool) {
		synctest.Test(t, func(t *testing.T) {
			n := newSwitchedNode(t)
			c := n.connect("User:alice", time.Hour)
			if greeted {
				c.greetAs(someClient)
			}
			c.send(b[:len(b)/2])
			c.send(b[len(b)/2:])
			c.Closed(nil)
			synctest.Wait()
			_ = n.sys.Shutdown(t.Context())
			for _, m := range n.requests {
				if !greeted || !allowed[reflect.TypeOf(m.Question)] || m.Login.Principal != "User:alice" {
					t.Errorf("the router got %T", m.Question)
				}
			}
			if n.held.Load() != 0 {
				t.Errorf("%d bytes are still counted", n.held.Load())
			}
		})
	})
}

func TestASwitchedConnectionTakesOnlyBoundedRequestsOfClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSwitchedNode(t)
		defer func() { _ = n.sys.Shutdown(t.Context()) }()
		if c := n.connect("User:a", time.Hour).greetAs(Identity{Node: 2}); c.ended != errNodeAtListener {
			t.Errorf("a node: %v", c.ended)
		}
		c := n.connect("User:a", time.Hour).greetAs(someClient)
		for _, m := range []any{&protocol.PullRecords{}, &protocol.RegisterBroker{}, &protocol.HeartbeatShare{}} {
			c.send(requestFrame(m))
		}
		c.send(requestFrame(&protocol.Produce{Batch: make([]byte, 64<<10)}))
		if len(n.requests) != 1 || !strings.Contains(c.ended.Reason, "socket.request.max.bytes") {
			t.Errorf("%d requests; %v", len(n.requests), c.ended)
		}
	})
}

func TestAnotherPrincipalNeitherReplacesNorRenewsASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSwitchedNode(t)
		defer func() { _ = n.sys.Shutdown(t.Context()) }()
		alice := n.connect("User:alice", time.Second).greetAs(someClient)
		n.connect("User:bob", time.Hour).greetAs(someClient)
		time.Sleep(time.Second) // on the bubble's clock
		synctest.Wait()
		if alice.ended != errExpired {
			t.Error(alice.ended)
		}
	})
}
