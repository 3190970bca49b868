package workload

import (
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// Simulated is the Env of a simulated world.
type Simulated struct {
	World   *sim.World
	Network *sim.Network
	Nodes   []Node
	// Skew is what the clients' wall clock is ahead of the world's.
	Skew time.Duration
}

// Node is one broker as clients reach it.
type Node struct {
	Address string
	Host    *sim.Host
	// Accept makes the node's end of a connection; nil while it does not listen.
	Accept func(*sim.Conn) sim.Server
	// Server says which life of the node goes on.
	Server func() check.Server
}

// Now implements Env.
func (e *Simulated) Now() time.Duration { return e.World.Now() }

// Wall implements Env: clients have a good clock.
func (e *Simulated) Wall() time.Time { return sim.Epoch.Add(e.World.Now() + e.Skew) }

// After implements Env.
func (e *Simulated) After(d time.Duration, f func()) { e.World.After(d, f) }

// Rand implements Env.
func (e *Simulated) Rand(name string) *rand.Rand { return e.World.Stream("client/" + name).Rand }

// Brokers implements Env: all nodes.
func (e *Simulated) Brokers() (addresses []string) {
	for _, n := range e.Nodes {
		addresses = append(addresses, n.Address)
	}
	return addresses
}

// Dial implements Env.
func (e *Simulated) Dial(address string, r Receiver) Conn {
	for _, n := range e.Nodes {
		if n.Address != address {
			continue
		}
		if c := e.Network.Dial(n.Host, r, n.Accept); c != nil {
			return simulatedConn{c, n.Server()}
		}
	}
	return nil
}

type simulatedConn struct {
	*sim.Conn
	server check.Server
}

func (c simulatedConn) Server() check.Server { return c.server }
