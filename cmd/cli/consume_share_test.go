package cli

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/records"
)

func TestAnAcknowledgementThatIsRefusedIsSaid(t *testing.T) {
	addr := testkit.Address(t)
	s := &session{addr: addr}
	cluster := clitest.FakeCluster(t, addr, "fake")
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

// slowPoll draws out a poll that has taken records, as a busy machine may, and counts the records that the client has acquired.
type slowPoll struct{ acquired atomic.Int32 }

func (s *slowPoll) OnFetchRecordBuffered(*kgo.Record) { s.acquired.Add(1) }

func (*slowPoll) OnFetchRecordUnbuffered(*kgo.Record, bool) { time.Sleep(100 * time.Millisecond) }

func TestAMemberAcquiresNothingWhileItHoldsARecord(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	s := &session{addr: addr}
	clitest.FakeCluster(t, addr, "fake")
	for _, line := range []string{"group alter g -c share.auto.offset.reset=earliest", "produce t"} {
		if _, errs, code := s.run("a\nb\nc\n", splitWords(line)); code != 0 {
			t.Fatalf("%s: exit %d: %s", line, code, errs)
		}
	}
	var taker records.ShareTaker
	var slow slowPoll
	c, err := kgo.NewClient(kgo.SeedBrokers(s.addr), kgo.ConsumeTopics("t"), kgo.ShareGroup("g"), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(), kgo.WithHooks(&slow, &taker))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for handed := int32(0); handed < 3; {
		taken, err := taker.Next(ctx, c)
		if err != nil || ctx.Err() != nil {
			t.Fatalf("after %d records: %v", handed, errors.Join(err, ctx.Err()))
		}
		for _, r := range taken {
			time.Sleep(100 * time.Millisecond) // the work
			if handed++; slow.acquired.Load() != handed {
				t.Fatalf("%d records are acquired, and %d known of", slow.acquired.Load(), handed)
			}
			r.Ack(kgo.AckAccept)
		}
	}
}
