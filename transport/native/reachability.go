package native

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

// warningInterval is the time between two warnings of the same failure at an address.
const warningInterval = time.Minute

// failure tells causes apart; their texts vary with ports and times. The zero value stands for every network error.
type failure struct {
	class peer.End
	code  protocol.Code
}

func failureOf(m *peer.Dialed) (f failure) {
	if m.End >= peer.EndedForeign {
		f.class = m.End
		errors.As(m.Err, &f.code)
	}
	return f
}

// bootstrap decides when Connect gives up: when every path to the cluster has failed, and one of them permanently. It
// does no I/O.
type bootstrap struct{ paths []path }

// path is a configured address, and then the node that was found there.
type path struct {
	address string
	node    protocol.NodeID
	failed  *peer.Dialed // the last attempt, if it failed
}

func newBootstrap(addresses []string) (b bootstrap) {
	for _, address := range addresses {
		b.paths = append(b.paths, path{address: address, node: protocol.NoNode})
	}
	return b
}

// dialed returns the attempt whose error ends Connect, or nil.
func (b *bootstrap) dialed(m *peer.Dialed) *peer.Dialed {
	for i := range b.paths {
		p := &b.paths[i]
		if m.Seeking && p.address == m.Address || !m.Seeking && p.node == m.Node && m.Lane == peer.Control {
			p.node, p.failed = m.Node, nil
			if m.Err != nil {
				p.failed = m
			}
		}
	}
	i := slices.IndexFunc(b.paths, func(p path) bool { return p.failed != nil && isPermanent(p.failed.End) })
	if i < 0 || slices.ContainsFunc(b.paths, func(p path) bool { return p.failed == nil }) {
		return nil
	}
	return b.paths[i].failed
}

// outage decides what Config.OnConnection is told. It sees only failed attempts, so a connection that is replaced at
// once is no outage. It does no I/O.
type outage struct {
	causes   map[protocol.NodeID]failure // nil unless an outage has been reported
	reported failure
}

// failed takes an attempt that failed while no broker was connected, and reports whether that is news. Brokers that
// fail for different reasons do not take turns.
func (o *outage) failed(m *peer.Dialed) bool {
	invariant.Check(m.Err != nil, "a successful attempt counts as an outage")
	now := failureOf(m)
	news := o.causes == nil || now != o.causes[m.Node] && now != o.reported
	if o.causes == nil {
		o.causes = map[protocol.NodeID]failure{}
	}
	o.causes[m.Node] = now
	if news {
		o.reported = now
	}
	return news
}

// end reports whether there was an outage.
func (o *outage) end() bool {
	was := o.causes != nil
	*o = outage{}
	return was
}

// warnings limits the rate of warnings. It holds the time of each one within the last warningInterval.
type warnings map[warning]time.Duration

type warning struct {
	address string
	failure
}

func (w warnings) due(m *peer.Dialed, now time.Duration) bool {
	maps.DeleteFunc(w, func(_ warning, at time.Duration) bool { return now-at >= warningInterval })
	key := warning{m.Address, failureOf(m)}
	_, recent := w[key]
	if !recent {
		w[key] = now
	}
	return !recent
}
