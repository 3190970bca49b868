package workload

import (
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// Env is the world of the clients.
type Env interface {
	Now() time.Duration
	// Wall is the clients' wall clock, from which create timestamps come.
	Wall() time.Time
	After(d time.Duration, f func())
	// Brokers are the addresses that clients know from the beginning (bootstrap.servers).
	Brokers() []string
	// Dial connects to the node at an address; nil means refused.
	Dial(address string, r Receiver) Conn
	// Rand is the chance of the client named.
	Rand(name string) *rand.Rand
}

// Receiver is a client's end of a connection.
type Receiver interface {
	Received(frame []byte)
	Closed()
}

// Conn is a connection to one life of the node.
type Conn interface {
	// Send carries one frame without its length prefix. The frame belongs to the connection from then on.
	Send(frame []byte)
	Close()
	// Server is that life.
	Server() check.Server
}
