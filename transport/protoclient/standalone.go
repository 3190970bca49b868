package protoclient

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// discoveryInterval is how often a subscription without a group checks the cached metadata for new partitions.
const discoveryInterval = 250 * time.Millisecond

// standalone is the coordinator of a subscription without a group. It runs in the client, assigns all partitions and
// stores no offsets. A group with a random name would need a group ACL and leave offsets behind.
type standalone struct {
	client.ExtendedRoutes
	system *actors.System
	topics func() []string
	pid    actors.PID
}

func newStandalone(system *actors.System, routes client.Routes, topics func() []string) *standalone {
	s := &standalone{ExtendedRoutes: routes.(client.ExtendedRoutes), system: system, topics: topics}
	s.pid = system.Edge("standalone", s.respond)
	return s
}

// Coordinator implements client.Routes.
func (s *standalone) Coordinator(string) (actors.PID, protocol.Code) { return s.pid, protocol.None }

func (s *standalone) respond(message any) {
	switch m := message.(type) {
	case *protocol.HeartbeatConsumer:
		out := &protocol.ConsumerHeartbeat{Interval: discoveryInterval, Assignment: s.partitions(), AssignmentSet: true}
		out.ID, out.MemberEpoch = m.ID, cmp.Or(m.MemberEpoch, 1)
		s.system.Send(m.ReplyTo, out)
	case *protocol.FetchOffsets:
		none := slices.Repeat([]protocol.CommitOffset{{Offset: -1}}, len(m.Wanted))
		s.system.Send(m.ReplyTo, &protocol.OffsetsFetched{Answer: protocol.Answer{ID: m.ID}, Offsets: none})
	case *protocol.CommitOffsets:
		codes := make([]protocol.Code, len(m.Offsets))
		s.system.Send(m.ReplyTo, &protocol.OffsetsCommitted{Answer: protocol.Answer{ID: m.ID}, Codes: codes})
	}
}

func (s *standalone) partitions() (out []protocol.TopicPartitions) {
	for _, name := range s.topics() {
		if t, ok := s.Topic(name); ok {
			row := protocol.TopicPartitions{Topic: t.ID}
			for p := range t.Partitions {
				row.Partitions = append(row.Partitions, p)
			}
			out = append(out, row)
		}
	}
	return out
}
