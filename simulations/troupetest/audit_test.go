package troupetest_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// All entries of a node have one key: compaction would leave the last.
func TestTheAuditTopicIsNotCompacted(t *testing.T) {
	q := newQueue(t, troupetest.Set("audit.dir", t.TempDir()), troupetest.Set("audit.topic", "audit"), troupetest.Set("log.cleanup.policy", "compact"))
	q.must(dial(t, q.cluster, kgo.ConsumeTopics("audit"), kgo.MetadataMinAge(50*time.Millisecond)).PollFetches(q.ctx).Err())
	described, err := kadm.NewClient(q.client).DescribeTopicConfigs(q.ctx, "audit")
	q.must(err)
	q.must(described[0].Err)
	for _, c := range described[0].Configs {
		if c.Key == "cleanup.policy" && c.MaybeValue() != "delete" {
			t.Errorf("cleanup.policy=%s", c.MaybeValue())
		}
	}
}
