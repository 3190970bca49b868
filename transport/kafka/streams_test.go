package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
)

// describedGroup is a streams group that writes a topic, which only its description says.
type describedGroup struct{}

func (describedGroup) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.DescribeStreams); ok {
		steps := []protocol.DescribedStep{{Name: "step", Kind: protocol.ProcessorStep}, {Name: "write", Kind: protocol.SinkStep, Sink: "secret"}}
		ctx.Send(m.ReplyTo, &protocol.StreamsDescribed{Answer: protocol.Answer{ID: m.ID}, Description: &protocol.Description{Parts: []protocol.DescribedPart{{Steps: steps}}}})
	}
}

func TestADescriptionIsForWhoAsksAndMaySeeItsTopics(t *testing.T) {
	w := newWorld(t)
	w.settings.Rights, w.server.Coordinators = &acl.Policy{}, &directory{pid: w.spawn("g", describedGroup{})}
	allow := func(of protocol.ACLResource, name string) {
		w.apply(&image.ACLAdded{ACL: protocol.ACL{
			Resource: of, Name: name, Pattern: protocol.ACLLiteral, Operation: protocol.ACLDescribe, Principal: "User:ANONYMOUS", Host: "*", Permission: protocol.ACLAllow,
		}})
	}
	expect := func(asks bool, code protocol.Code, status int8) {
		t.Helper()
		g := ask[*kmsg.StreamsGroupDescribeResponse](w.connect(), 1, &kmsg.StreamsGroupDescribeRequest{Groups: []string{"g"}, IncludeTopologyDescription: asks}).Groups[0]
		if g.ErrorCode != int16(code) || g.TopologyDescriptionStatus != status || (g.TopologyDescription != nil) != (status == 3) {
			t.Errorf("%+v, want %s and status %d", g, code.Name(), status)
		}
	}
	allow(protocol.ACLGroup, "g")
	expect(false, protocol.None, 0)
	expect(true, protocol.TopicAuthorizationFailed, 0)
	allow(protocol.ACLTopic, "secret")
	expect(true, protocol.None, 3)
}

// Source: KafkaApis.handleStreamsGroupHeartbeat.
func TestNoApplicationHasAnInternalTopic(t *testing.T) {
	w := newWorld(t)
	for _, topic := range []string{"__consumer_offsets", "__transaction_state", "__share_group_state"} {
		req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		req.Group, req.MemberID, req.RebalanceTimeoutMillis = "g", "m", 1000
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"events"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: topic}}},
		}}
		if r := ask[*kmsg.StreamsGroupHeartbeatResponse](w.connect(), 0, req); protocol.Code(r.ErrorCode) != protocol.StreamsInvalidTopology {
			t.Errorf("%s: answered by %d", topic, r.ErrorCode)
		}
	}
}
