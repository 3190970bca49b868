package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAnAcknowledgementThatIsRefusedIsSaid(t *testing.T) {
	s := &session{addr: "127.0.0.1:25731"}
	cluster := fakeCluster(t, 25731, "fake")
	for _, line := range []string{"group alter g -c share.auto.offset.reset=earliest", "produce t"} {
		if _, errs, code := s.run("job\n", splitWords(line)); code != 0 {
			t.Fatalf("%s: exit %d: %s", line, code, errs)
		}
	}
	cluster.ControlKey(int16(kmsg.ShareAcknowledge), func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.ShareAcknowledgeResponse)
		for _, topic := range r.(*kmsg.ShareAcknowledgeRequest).Topics {
			answer := kmsg.ShareAcknowledgeResponseTopic{TopicID: topic.TopicID}
			for _, p := range topic.Partitions {
				row := kmsg.NewShareAcknowledgeResponseTopicPartition()
				row.Partition, row.ErrorCode = p.Partition, kerr.InvalidRecordState.Code
				answer.Partitions = append(answer.Partitions, row)
			}
			resp.Topics = append(resp.Topics, answer)
		}
		return resp, nil, true
	})
	if out, errs, code := s.run("", splitWords("consume t --share g -n 1")); code != 0 || out != "job\n" || !strings.Contains(errs, "INVALID_RECORD_STATE") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
