package txn

import (
	"testing"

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
