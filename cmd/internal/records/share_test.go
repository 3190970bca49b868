package records

import (
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/admin"
)

func TestMembersSubscribeToWholeNames(t *testing.T) {
	f := &ConsumeFlags{regex: true, share: "g", ack: "accept", protocol: ProtocolClassic}
	shared, _ := f.shareOptions([]string{"jobs|tasks"})
	f.group = "g"
	grouped, _ := f.groupOptions([]string{"jobs|tasks"}, admin.OffsetRange{})
	for _, opts := range [][]kgo.Opt{shared, grouped} {
		c, err := kgo.NewClient(append(opts, kgo.SeedBrokers("127.0.0.1:1"))...)
		if err != nil {
			t.Fatal(err)
		}
		topics := c.OptValue(kgo.ConsumeTopics).([]string)
		c.Close()
		if re := regexp.MustCompile(topics[0]); !re.MatchString("jobs") || re.MatchString("dlq.jobs") {
			t.Errorf("a member subscribes to %s", re)
		}
	}
}
