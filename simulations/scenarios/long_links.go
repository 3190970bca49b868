package scenarios

import (
	"fmt"
	"io"
	"time"

	"github.com/troupe-broker/troupe/simulations/sim"
)

// longLinks runs a directed scenario of replication with a delay between the nodes, so that its faults meet several
// outstanding replica fetches.
func longLinks(seed uint64, trace io.Writer) *Result {
	directed := replicated[seed%uint64(len(replicated))]
	distance := sim.NewStream(seed, "distance").Duration(time.Millisecond/2, 20*time.Millisecond)
	r := scenario{name: "long-links", shape: func(p *Plan, s *sim.Stream) {
		directed.shape(p, s)
		p.distance = distance
	}}.run(seed, trace)
	r.Drawn = fmt.Sprintf("%s, %v apart: %s", directed.name, distance, r.Drawn)
	return r
}

// healthyWire is one direction between two nodes without faults.
func (p *Plan) healthyWire() sim.Wire {
	wire := sim.DefaultWire
	wire.Min += p.distance
	return wire
}
