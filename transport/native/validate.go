package native

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// createTopicsMax bounds the topics of one request, each of which has an audit entry.
const createTopicsMax = 1000

// invalidRequest says why the Kafka handler of the same request would refuse it, or returns "".
func invalidRequest(request any) string {
	switch m := request.(type) {
	case *protocol.HeartbeatStreams:
		return invalidStreamsHeartbeat(m)
	case *protocol.CreateTopics:
		if len(m.Topics) > createTopicsMax {
			return "too many topics in one request"
		}
	case *protocol.CommitOffsets:
		if m.ProducerID >= 0 && m.GroupID == "" {
			return "offsets in a transaction need a group"
		}
	case *protocol.InitTransactions:
		if (m.ProducerID == -1) != (m.ProducerEpoch == -1) {
			return "the producer ID and epoch must be given together"
		}
	case *protocol.EndTransaction:
		if !m.Bump {
			return "native clients must use transaction version 2"
		}
	}
	return ""
}

func invalidStreamsHeartbeat(m *protocol.HeartbeatStreams) string {
	const pausingEpoch = -2
	joins := m.MemberEpoch == 0
	forbidden := func(name string) bool { return protocol.IsInternal(name) || protocol.CheckTopicName(name).Failed() }
	switch {
	case strings.TrimSpace(m.GroupID) == "" || strings.TrimSpace(m.MemberID) == "" || m.MemberEpoch < pausingEpoch:
		return "the group, member ID or member epoch is invalid"
	case joins != (m.Topology != nil) || joins && m.RebalanceTimeout < 0:
		return "a member sends its topology when it joins, with a rebalance timeout, and only then"
	case slices.ContainsFunc(topicsOf(m.Topology), forbidden):
		return "the topology has an internal topic or an invalid topic name"
	}
	return ""
}
