package peer

import (
	"bytes"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// A native client connects to a Kafka listener. It authenticates there like any client, and then sends the preface in
// place of its next request. The listener keeps the socket and its limits, and passes the bytes on to a session. The
// greeting is the usual one with an empty secret.

// Preface begins the native protocol.
const Preface = preface

// featureListener in a node's welcome says that this is a Kafka listener, and that Reached is its advertised address.
const featureListener = "listener"

var (
	errNodeAtListener   = &EndError{EndedForeign, "this port is for clients: give nodes an address from peer.listeners"}
	errClientAtPeerPort = &EndError{EndedForeign, "this port is for brokers: use the address of a Kafka listener"}
)

// Login is what a Kafka listener knows about a client. It is immutable.
type Login struct {
	Listener  string
	Principal string        // type:name
	Groups    []string      // from its token
	Expires   time.Duration // on the monotonic clock; 0: never
	// Advertised returns a node's address on this listener, or "" if it has none. It is safe on any thread.
	Advertised func(protocol.NodeID) string
}

// same reports whether two connections may act for each other. Those of nodes have no Login.
func (l *Login) same(other *Login) bool {
	if l == nil || other == nil {
		return l == other
	}
	return l.Principal == other.Principal && l.Listener == other.Listener
}

// Switched is a connection of a Kafka listener that has switched to the native protocol.
type Switched struct {
	Conn       env.Conn
	Login      *Login
	Memory     Memory
	MessageMax int // bytes
	// Ending is called with the reason before the session closes Conn. It must not block.
	Ending func(*EndError)
}

// ServeSwitched returns a function that starts the session of a connection, without blocking. Requests go to router as
// FromApplication.
func ServeSwitched(sys *actors.System, self Identity, router actors.PID) (func(*Switched), error) {
	return serveSwitched(sys, Config{
		Self: self, Table: protocol.Table(), requests: clientRequests(), applications: router, Metrics: &Metrics{},
	})
}

// serveSwitched spawns a hub that has only sessions of clients.
func serveSwitched(sys *actors.System, c Config) (func(*Switched), error) {
	l := &Links{sys: sys}
	l.routes.Store(&routes{})
	h := &hub{Config: &c, links: l, sessions: map[string]*guest{}, lines: map[End]*logLine{}}
	var err error
	l.hub, err = sys.Spawn(actors.Spec{New: func() actors.Actor { return h }})
	if err != nil {
		return nil, err
	}
	return func(s *Switched) { sys.Send(l.hub, &opened{conn: s.Conn, switched: s}) }, nil
}

// Rejection is all that a listener sends to a client that may not switch.
func Rejection(why *EndError) []byte {
	var g greeting
	_ = g.refuse(why)
	return append([]byte(preface), g.out...)
}

// BeginsPreface reports whether b has the preface where a Kafka frame has its length.
func BeginsPreface(b []byte) bool { return bytes.HasPrefix(b, []byte(preface[:4])) }

// The message IDs of the native client in protocol.Table, inclusive.
const clientIDFirst, clientIDLast = 192, 223

// requestMemoryMax bounds what a request decodes to apart from its record batch, in bytes.
const requestMemoryMax = 16 << 20

// clientRequests is the table of what native clients send. Any other message is skipped without being decoded.
func clientRequests() *codec.Table {
	return codec.NewTable(slices.DeleteFunc(protocol.Table().Entries(), func(e codec.Entry) bool {
		switch e.Message.(type) {
		case *protocol.Produce, *protocol.DeleteRecords, *protocol.CreateTopics,
			*protocol.HeartbeatConsumer, *protocol.HeartbeatStreams, *protocol.HeartbeatShare, *protocol.ShareFetch,
			*protocol.FetchOffsets, *protocol.CommitOffsets, *protocol.InitTransactions, *protocol.EndTransaction:
			return false
		case Question:
			return e.ID < clientIDFirst || e.ID > clientIDLast
		}
		return true
	})...).Limited(protocol.StringMax, requestMemoryMax)
}

// beginSwitched prepares the greeting of a switched connection.
func (s *session) beginSwitched() {
	self := s.Self
	self.Reached = s.switched.Login.Advertised(self.Node)
	self.Features = append(slices.Clip(self.Features), featureListener)
	s.greeting.self, s.greeting.switched = &self, true
	s.login = s.switched.Login
}
