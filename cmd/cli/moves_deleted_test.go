package cli

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestADrainOrRebalanceOutlivesADeletedTopic(t *testing.T) {
	t.Parallel()
	addrs, _ := threeNodes(t)
	must := func(line string) {
		t.Helper()
		if _, errs, code := execute(t, addrs[0], line); code != 0 {
			t.Fatalf("%s: %s", line, errs)
		}
	}
	client, err := admin.Connect(t.Context(), admin.Config{Brokers: addrs, Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	reassignWithout := func(topic string, plan func() (admin.Moves, error)) {
		t.Helper()
		var planned admin.Moves
		testkit.Until(t, "both topics are to move", func() bool {
			planned, err = plan()
			topics := map[string]bool{}
			for _, m := range planned {
				topics[m.Topic] = true
			}
			return err == nil && topics[topic] && topics["kept"]
		})
		must("topic delete --yes " + topic)
		moves, err := client.Reassign(t.Context(), planned, admin.MoveLimits{AtOnce: 20, Throttle: 1 << 30})
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range moves {
			want := admin.MoveDone
			if m.Topic == topic {
				want = admin.MoveDeleted
			}
			if m.State != want {
				t.Errorf("%+v is not %s", m, want)
			}
		}
	}

	must("topic create kept first second -p 6 --replication 2")
	reassignWithout("first", func() (admin.Moves, error) {
		drain, err := client.PlanDrain(t.Context(), []protocol.NodeID{3})
		return drain.Moves, err
	})
	reassignWithout("second", func() (admin.Moves, error) { return client.PlanRebalance(t.Context()) })
}
