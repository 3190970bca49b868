package redrive

import (
	"context"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestStableProgressWaitsForTheFirstCommitOfAPartition(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	cluster := troupetest.Start(t, troupetest.Set("offsets.topic.num.partitions", "1"),
		troupetest.Set("transaction.state.log.num.partitions", "1"))
	w, err := newWriter(ctx, admin.Config{Brokers: cluster.Bootstrap(), Timeout: time.Minute}, "g")
	must(err)
	defer w.client.Close()
	_, err = w.client.Admin.CreateTopic(ctx, 2, 1, nil, "dlq")
	must(err)
	for _, request := range w.store(position{"dlq", 1, 7}, "{}") {
		must(transact(ctx, w.client, request))
	}

	partitions := []admin.PartitionRange{{Topic: "dlq", Partition: 0}, {Topic: "dlq", Partition: 1}}
	brief, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	if stored, err := fetchProgress(brief, w.client, "g", partitions, true); err == nil {
		t.Fatalf("got %v while the transaction is open", stored)
	}

	must(transact(ctx, w.client, w.end(true)))
	stored, err := fetchProgress(ctx, w.client, "g", partitions, true)
	must(err)
	if len(stored) != 1 || stored[1].all != 7 {
		t.Fatalf("got %v, want offset 7 in partition 1", stored)
	}
}
