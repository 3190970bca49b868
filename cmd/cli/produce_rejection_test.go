package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

func TestProduceNamesTheRejectedRecordAndTheReason(t *testing.T) {
	addr := testkit.Address(t)
	s, cluster := &session{addr: addr}, clitest.FakeCluster(t, addr, "fake")
	cluster.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		topic, row := r.(*kmsg.ProduceRequest).Topics[0], kmsg.NewProduceResponseTopicPartition()
		err := record.Batch(topic.Partitions[0].Records).Each(nil, func(r record.Record) error {
			if string(r.Value) == "bad" {
				row.ErrorCode = kerr.InvalidRecord.Code
				row.ErrorRecords = []kmsg.ProduceResponseTopicPartitionErrorRecord{
					{RelativeOffset: int32(r.Offset), ErrorMessage: kmsg.StringPtr("field item")},
				}
			}
			return nil
		})
		return &kmsg.ProduceResponse{Version: r.GetVersion(), Topics: []kmsg.ProduceResponseTopic{
			{Topic: topic.Topic, TopicID: topic.TopicID, Partitions: []kmsg.ProduceResponseTopicPartition{row}},
		}}, err, true
	})
	_, errs, code := s.run("a\nb\nbad\nc\n", splitWords("produce t --partition 0"))
	if code == 0 || !strings.Contains(errs, "record 3 for t was rejected") || !strings.Contains(errs, "field item") {
		t.Errorf("exit %d: %s", code, errs)
	}
}
