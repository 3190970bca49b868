package tasks

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/step"
)

// Native clients are not bound by what Kafka's protocol can say.
func TestAnIDThatNoRecordCanHoldIsRefused(t *testing.T) {
	for _, id := range []string{"", strings.Repeat("m", protocol.StringMax+1)} {
		var out step.Out
		New("g", Config{}).Step(step.Now{}, &protocol.HeartbeatStreams{Member: protocol.Member{GroupID: "g", MemberID: id}, Topology: &protocol.Topology{}}, &out)
		if f := out.Replies[0].Msg.(*protocol.StreamsHeartbeat).Fault; !strings.Contains(f.Reason, "ids have at most") || len(out.Records) > 0 {
			t.Errorf("an id of %d bytes: %+v, %d records", len(id), f, len(out.Records))
		}
	}
}
