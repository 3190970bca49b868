package node

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/placement"
)

func TestSingleNodeReportsSizesAndCountsItsDiskOnce(t *testing.T) {
	t.Parallel()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	n, err := Start(t.Context(), osenv.New(), Config{Settings: settings(t, []protocol.ConfigEntry{
		{Key: "log.dirs", Value: t.TempDir() + "," + t.TempDir()}, {Key: "auto.balance.interval.ms", Value: "100"},
		{Key: "listeners", Value: "PLAINTEXT://" + testkit.Address(t)}, {Key: "http.listener"},
	}...)})
	must(n, err)
	defer stop(t, n)
	client, err := kgo.NewClient(kgo.SeedBrokers(n.KafkaAddresses()...))
	must(client, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	must(admin.CreateTopics(t.Context(), 1, 1, nil, "large", "small", "empty"))
	for _, topic := range []string{"large", "small", "large"} {
		must(client.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).First())
	}
	largest := func(count int, name string) func() bool {
		topic, _ := n.images.Load().Topic(name)
		return func() bool {
			r := n.LoadReports()[n.id.node]
			for _, m := range r.Largest {
				r.Stored -= m.Value
			}
			return len(r.Largest) == count && r.Stored == 0 && r.BytesIn == 0 &&
				r.Largest[0].Key == placement.KeyOf(protocol.TopicPartition{Topic: topic.ID})
		}
	}
	testkit.Until(t, "both sizes reported", largest(2, "large"))
	must(admin.DeleteTopic(t.Context(), "large"))
	testkit.Until(t, "the deleted replica dropped", largest(1, "small"))
	one := fileSystems(n.logDirs()[:1])[0].Capacity
	if r := n.LoadReports()[n.id.node]; r.Capacity < r.Free || r.Free == 0 || r.Capacity > one*3/2 {
		t.Errorf("%+v on a file system of %d bytes", r, one)
	}
}
