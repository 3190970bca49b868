package troupetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The settings of a topic are checked beside the defaults of that time. Later ones may contradict them, and end no broker.
func TestADefaultThatContradictsATopicEndsNoBroker(t *testing.T) {
	q := newQueue(t)
	admin := kadm.NewClient(q.client)
	_, err := admin.CreateTopic(q.ctx, 1, 1, map[string]*string{"min.compaction.lag.ms": new("86400000")}, "versions")
	q.must(err)
	altered, err := admin.AlterBrokerConfigs(q.ctx, []kadm.AlterConfig{{Name: "log.cleaner.max.compaction.lag.ms", Value: new("3600000")}})
	q.must(err)
	q.must(altered[0].Err)
	q.cluster.Stop(1)
	q.cluster.Restart(1)
	q.must(q.client.ProduceSync(q.ctx, &kgo.Record{Topic: "versions", Key: []byte("k")}).FirstErr())
}
