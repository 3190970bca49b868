package tasks

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// descriptionMax bounds a description, in bytes of memory: about 5,000 steps with the names that Kafka Streams gives.
	descriptionMax = 1 << 20
	// askPause is how long a member has to describe the topology, before the next that heartbeats is asked.
	askPause = 30 * time.Second
)

// description is what a member has said of the steps of the group's topology. It is soft state.
type description struct {
	said     *protocol.Description // nil: nobody has, or it was too large
	size     int                   // of said, in bytes
	author   string                // the member. Nobody is asked while it is one
	asked    string                // the member that was asked last,
	askAgain time.Duration         // and until when it is waited for
}

// asks reports whether the answer to a heartbeat asks for a description, and notes that. The topology epoch cannot tell when one is out of date: Kafka Streams
// always says 0, and steps change without a topic changing. But a member does the same for as long as it is one, so another is asked when the author has gone.
func (b *beat) asks(topology *protocol.Topology) bool {
	g, d := b.g, &b.g.description
	switch {
	case !b.c.Describes || b.next.topologyEpoch != topology.Epoch:
		return false
	case topology != g.topology: // what is known is of the one before
	case g.members[d.author] != nil, g.members[d.asked] != nil && b.now.Mono < d.askAgain:
		return false
	}
	d.asked, d.askAgain = b.c.MemberID, b.now.Mono+askPause
	return true
}

// forget is for when the group has another topology, or none.
func (d *description) forget() { d.said, d.size, d.author = nil, 0, "" }

// updateDescription takes a description of any member that runs the group's topology, asked or not. Source: GroupCoordinatorService.streamsGroupTopologyDescriptionUpdate.
func (g *Group) updateDescription(c *protocol.UpdateDescription) protocol.Fault {
	m := g.members[c.MemberID]
	switch {
	case !g.exists:
		return fault(protocol.GroupIDNotFound, "Group %s not found.", g.id)
	case m == nil || g.topology == nil:
		return fault(protocol.UnknownMemberID, "Member %s is not a member of group %s.", c.MemberID, g.id)
	case c.TopologyEpoch != g.topology.Epoch || m.topologyEpoch != g.topology.Epoch:
		return fault(protocol.InvalidRequest, "Topology epoch mismatch: the description has %d, the member %d, and the group %d.", c.TopologyEpoch, m.topologyEpoch, g.topology.Epoch)
	case !wellMade(&c.Description):
		return fault(protocol.InvalidRequest, "A node must be a source (1), a processor (2) or a sink (3); a global store must have a source and a processor.")
	}
	d, said, size := &g.description, c.Description, descriptionSize(&c.Description)
	if *d = (description{author: m.id}); size > descriptionMax { // asking again would bring the same
		return fault(protocol.StreamsTopologyDescriptionUpdateFailed, "The description has %d bytes; the maximum is %d.", size, descriptionMax)
	}
	d.said, d.size = &said, size
	return protocol.Fault{}
}

// wellMade reports whether Kafka's admin client can read a description. Nobody checks that the steps fit together, or that they are what the member does.
func wellMade(d *protocol.Description) bool {
	for _, s := range d.Steps() {
		if s.Kind < protocol.SourceStep || s.Kind > protocol.SinkStep {
			return false
		}
	}
	for i := range d.Globals {
		if s := &d.Globals[i]; s.Source.Kind != protocol.SourceStep || s.Processor.Kind != protocol.ProcessorStep {
			return false
		}
	}
	return true
}

// DescriptionAdds is by how many bytes a description makes more of what all say.
func (g *Group) DescriptionAdds(c *protocol.UpdateDescription) (bytes int) {
	if size := descriptionSize(&c.Description); size <= descriptionMax {
		return size - g.description.size
	}
	return 0
}

// About what a part, a step and a name in a list take, in bytes, without their text.
const partSize, stepSize, nameSize = 40, 112, 16

func descriptionSize(d *protocol.Description) (bytes int) {
	for _, p := range d.Parts {
		bytes += partSize + len(p.ID)
	}
	for _, s := range d.Steps() {
		bytes += stepSize + len(s.Name) + len(s.Sink)
		for _, names := range [][]string{s.Sources, s.Stores, s.Next} {
			for _, name := range names {
				bytes += nameSize + len(name)
			}
		}
	}
	return bytes
}
