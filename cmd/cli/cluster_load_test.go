package cli

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestLoadActorsAndMaintenance(t *testing.T) {
	t.Parallel()
	addrs, stops := threeNodes(t, func() []string { return []string{"--set", "auto.balance.interval.ms=200"} })
	says := func(line string, exit int, want string) {
		t.Helper()
		if out, errs, code := execute(t, addrs[0], line); code != exit || !strings.Contains(out+errs, want) {
			t.Fatalf("%s: exit %d, want %d and %q:\n%s%s", line, code, exit, want, out, errs)
		}
	}
	await := func(what string, is func(admin.Nodes) bool) {
		t.Helper()
		testkit.Eventually(t, func() error {
			var nodes admin.Nodes
			if errs, code := runJSON(t, addrs[0], "cluster nodes", &nodes); code != 0 {
				t.Fatalf("exit %d: %s", code, errs)
			}
			return testkit.Expect(is(nodes), "waiting for %s: %+v", what, nodes)
		})
	}
	says("topic create t -p 3 --replication 3", 0, "created")
	says("topic create single -p 3 --replication 1", 0, "created")
	stopTraffic := produceSteadily(t, addrs[0], "t", 1)
	await("traffic on t:1", func(nodes admin.Nodes) bool {
		return slices.ContainsFunc(nodes, func(n admin.Node) bool {
			return n.Load != nil && n.Load.BytesIn > 0 && n.Load.Stored > 0 && len(n.Load.Busiest) == 1 &&
				n.Load.Busiest[0].Topic == "t" && n.Load.Busiest[0].Partition == 1
		})
	})
	stopTraffic()

	says("cluster maintenance 9", shell.ExitNotFound, "no node 9")
	says("cluster maintenance 1 --dry-run --force", 0, "would be in maintenance")
	says("cluster maintenance 2", shell.ExitUnhealthy, "not safe to stop node 2")
	says("cluster maintenance 2 --force", 0, "1 partition: single:")
	await("the handover", func(n admin.Nodes) bool { return !n[0].Maintenance && n[1].Maintenance && n[1].Leads == 1 })
	says("cluster health --wait 1m", 0, "node 2 is in maintenance")
	awaitISR := func(what string, want bool) {
		t.Helper()
		testkit.Eventually(t, func() error {
			out, _, _ := execute(t, addrs[0], "cluster health")
			return testkit.Expect(strings.Contains(out, "all replicas are in sync") == want, "%s:\n%s", what, out)
		})
	}
	says("cluster maintenance 2 --leave-isr --force", 0, "in maintenance, outside the ISRs")
	awaitISR("with --leave-isr", false)
	says("cluster maintenance 2 --force", 0, "in maintenance")
	awaitISR("without --leave-isr", true)
	says("cluster maintenance 2 --end --leave-isr", shell.ExitUsage, "leave-isr")
	says("cluster maintenance 2 --end", 0, "in service")

	stops[2]()
	await("fencing", func(n admin.Nodes) bool { return n[2].State == admin.NodeFenced && n[2].Load == nil })
	says("cluster maintenance 3", 0, "1 partition: single:")
	await("maintenance while down", func(n admin.Nodes) bool { return !n[1].Maintenance && n[2].Maintenance })
	says("cluster actors --name t --limit 4", 0, "4 of 6 actors\nnode 3 is not included")
	says("cluster actors --limit 0", shell.ExitUsage, "limit")
}

// produceSteadily writes to a partition until stop. A load report covers only one interval, so polls can miss a burst.
func produceSteadily(t *testing.T, addr, topic string, partition int32) (stop func()) {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		for ctx.Err() == nil {
			client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: make([]byte, 1000)})
			time.Sleep(20 * time.Millisecond)
		}
	}()
	return stop
}
