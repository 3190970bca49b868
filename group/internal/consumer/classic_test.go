package consumer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// What a member is not known to have is given to others while it still reads it.
func TestAnUpgradeKeepsAnAssignmentThatNamesADeletedTopic(t *testing.T) {
	img, _ := image.Empty().Apply(1, []image.Record{&image.TopicCreated{ID: protocol.TopicID{1}, Name: "t"}, &image.TopicCreated{ID: protocol.TopicID{2}, Name: "u"}})
	says := kmsg.ConsumerMemberMetadata{Version: 1, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "u", Partitions: []int32{2}}}}
	var has kmsg.ConsumerMemberAssignment
	for i, name := range []string{"u", "deleted", "t", "u"} {
		has.Topics = append(has.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: name, Partitions: []int32{int32(3 - i)}})
	}
	m := ClassicMember{MemberID: "m", Protocols: []protocol.GroupProtocol{{Name: "sticky", Metadata: says.AppendTo(nil)}}, Assignment: has.AppendTo(nil)}
	records, _ := FromClassic("g", step.Now{Image: img}, 1, "sticky", []ClassicMember{m})
	g := New("g", Config{})
	for _, r := range records {
		if err := g.Replay(r.Key, r.Value); err != nil {
			t.Fatal(err)
		}
	}
	got := ""
	for _, row := range g.members["m"].assigned {
		got += fmt.Sprint(row.topic[0], row.partitions, " ")
	}
	if want := "1 [1] 2 [0 2 3] "; got != want {
		t.Errorf("it has %s, want %s", got, want)
	}
}

// CVE-2026-111108: arrays within the bytes of a request take eight times their size, too.
func TestWhatClassicMembersSayHasAMillionElementsAtMost(t *testing.T) {
	for n, taken := range map[int]bool{1_000_000: true, 1_000_001: false} {
		topics := kmsg.ConsumerMemberMetadata{Topics: make([]string, n)}
		owned := kmsg.ConsumerMemberMetadata{Version: 1, Topics: []string{"t"}, UserData: []byte("own"), OwnedPartitions: make([]kmsg.ConsumerMemberMetadataOwnedPartition, n)}
		given := kmsg.ConsumerMemberAssignment{Topics: make([]kmsg.ConsumerMemberAssignmentTopic, n)}
		for what, c := range map[string]struct{ says, has []byte }{
			"topics": {topics.AppendTo(nil), nil}, "owned": {owned.AppendTo(nil), nil}, "given": {new(kmsg.ConsumerMemberMetadata).AppendTo(nil), given.AppendTo(nil)},
		} {
			m := ClassicMember{MemberID: "m", Protocols: []protocol.GroupProtocol{{Name: "range", Metadata: c.says}}, Assignment: c.has}
			if _, ok := FromClassic("g", step.Now{Image: image.Empty()}, 1, "range", []ClassicMember{m}); ok != taken {
				t.Errorf("%d %s: taken %v", n, what, ok)
			}
		}
	}
}

func TestAClassicMemberWithANameThatNoRecordCanHoldIsRefused(t *testing.T) {
	long, says := strings.Repeat("x", protocol.StringMax+1), new(kmsg.ConsumerMemberMetadata).AppendTo(nil)
	for i, c := range []struct {
		who      protocol.Member
		protocol string
	}{{protocol.Member{MemberID: long}, "range"}, {protocol.Member{InstanceID: long}, "range"}, {protocol.Member{}, long}} {
		var out step.Out
		join := &protocol.JoinGroup{Member: c.who, ProtocolType: consumerType, Protocols: []protocol.GroupProtocol{{Name: c.protocol, Metadata: says}}}
		New("g", Config{}).Step(step.Now{Image: image.Empty(), Rand: func() uint64 { return 1 }}, join, &out)
		if code := out.Replies[0].Msg.(*protocol.GroupJoined).Code; code != protocol.InvalidRequest || len(out.Records) > 0 {
			t.Errorf("%d: %s, %d records", i, code.Name(), len(out.Records))
		}
	}
}
