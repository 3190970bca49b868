package txn

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Seed 70228 of cluster.
func TestAPartitionThatThisNodeHasNotHeardOfWaits(t *testing.T) {
	for what, c := range map[string]struct {
		asks  string
		topic protocol.TopicID
		waits bool
	}{
		"a known one":                 {"a0", protocol.TopicID{1, 0}, false},
		"of a leader that names none": {"a0", protocol.TopicID{}, false},
		"a new topic":                 {"c0", protocol.TopicID{1, 2}, true},
		"a new partition":             {"a4", protocol.TopicID{1, 0}, true},
		"a topic that was made again": {"a0", protocol.TopicID{2}, true},
	} {
		for _, verify := range []bool{false, true} {
			s := newStage()
			s.do([]string{"at", "pid=5", "epoch=1"})
			first := protocol.NamedPartition{Topic: c.asks[:1], Partition: int32(c.asks[1] - '0')}
			s.m.Step(s.now, &protocol.AddPartitions{
				TransactionalID: "tx", ProducerID: 5, ProducerEpoch: 1, ByLeader: !verify, VerifyOnly: verify, Partitions: []protocol.NamedPartition{first}, Topic: c.topic,
			}, &s.out)
			if code := s.out.Replies[0].Msg.(*protocol.PartitionsAdded).Code; (code == protocol.ConcurrentTransactions) != c.waits || c.waits && len(s.out.Records) > 0 {
				t.Errorf("%s, verify %v: %v, %d records", what, verify, code.Name(), len(s.out.Records))
			}
		}
	}
}

// Seed 803 of streams.
func TestATransactionFromAClockThatWasAheadEndsWithinItsTimeout(t *testing.T) {
	s := newStage()
	for _, command := range []string{"at pid=5 epoch=1", "add pid=5 epoch=1 p=a-0 by=leader", "append"} {
		s.do(strings.Fields(command))
	}
	s.now.Wall = s.now.Wall.Add(-3 * time.Hour)
	s.do([]string{"crash"})
	if s.do([]string{"tick", "ms=59999"}); len(s.out.Records) > 0 {
		t.Fatal("it was aborted before its timeout")
	}
	if s.do([]string{"tick", "ms=2"}); len(s.out.Records) == 0 {
		t.Fatal("it is open behind its timeout")
	}
}
