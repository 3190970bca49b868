package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

func TestABenchThatIsNotServedEnds(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	cluster := clitest.FakeCluster(t, addr, "fake")
	cluster.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		for _, sent := range req.(*kmsg.ProduceRequest).Topics {
			topic := kmsg.ProduceResponseTopic{Topic: sent.Topic, TopicID: sent.TopicID}
			for _, p := range sent.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.ProduceResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.NotEnoughReplicas.Code})
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, true
	})
	if out, errs, code := runToEnd(t, "", "bench produce t --size 1 --duration 1s --timeout 2s -b "+
		addr); code == 0 {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
