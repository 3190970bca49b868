package cli

import (
	"cmp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestHealthNamesWhatHoldsUpReplicas(t *testing.T) {
	t.Parallel()
	racks := "aab"
	addrs, stops := threeNodes(t, func() []string {
		rack := racks[:1]
		racks = racks[1:]
		return []string{"--set", "broker.rack=" + rack}
	})
	expect := func(line string, exit int, text string) {
		t.Helper()
		awaitOutput(t, addrs[0], line, exit, text)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(addrs[0]), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	start := func(topic string, replicas ...int32) {
		t.Helper()
		moves := kadm.AlterPartitionAssignmentsReq{topic: {0: replicas}}
		got, err := kadm.NewClient(client).AlterPartitionAssignments(t.Context(), moves)
		if err = cmp.Or(err, got.Error()); err != nil {
			t.Fatal(err)
		}
	}
	expect("topic create crowded single slow -p 1", 0, "")
	for topic, replicas := range map[string]string{"crowded": "1,2", "single": "3", "slow": "1"} {
		expect("topic reassign "+topic+" --replicas "+replicas, 0, "")
	}
	expect("cluster health", 0, "another rack has none in 1 partition: crowded:0")

	expect("config alter broker/1 --set leader.replication.throttled.rate=1", 0, "")
	expect("config alter topic/slow --set leader.replication.throttled.replicas=*", 0, "")
	for range 20 { // more than the first response to a follower holds
		r := &kgo.Record{Topic: "slow", Value: make([]byte, 500_000)}
		if err := client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	start("slow", 1, 2)
	expect("cluster health", 0, "throttled.rate=1 on node 1 delays the repair of 1 partition: slow:0")

	stops[2]()
	expect("cluster decommission 3", shell.ExitFailed, "no leader to copy from for 1 partition: single:0")
	start("single", 1)
	expect("cluster health", shell.ExitUnhealthy, "no leader to copy from for the move of 1 partition: single:0")
	expect("cluster remove-node 3 --dry-run", 0, "3 1 would be removed")
}
