package cli

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// awaitOutput repeats a command until it has the exit code and prints all the texts. Spacing is ignored.
func awaitOutput(t *testing.T, addr, line string, exit int, texts ...string) {
	t.Helper()
	testkit.Eventually(t, func() error {
		out, errs, code := execute(t, addr, line)
		ok := code == exit
		for _, text := range texts {
			ok = ok && strings.Contains(strings.Join(strings.Fields(out+errs), " "), text)
		}
		return testkit.Expect(ok, "%s: exit %d, want %d and %q\n%s%s", line, code, exit, texts, out, errs)
	})
}

func TestCommandsFollowTheLossOfANode(t *testing.T) {
	t.Parallel()
	manual := func() []string { return []string{"--set", "auto.replica.rebalance.enable=false"} }
	addrs, stops := threeNodes(t, manual)
	expect := func(line string, exit int, texts ...string) {
		t.Helper()
		awaitOutput(t, addrs[2]+","+addrs[0], line, exit, texts...)
	}
	for topic, replicas := range map[string]string{"t": "3,1,2", "pair": "3,1", "single": "3"} {
		expect("topic create "+topic+" --replication 1", 0)
		expect("topic reassign "+topic+" --replicas "+replicas, 0)
	}
	fill(t, addrs[0], 20, 0)
	expect("topic trim t --to 5 --yes", 0)
	expect("cluster verify t -o json", 0, `"replicas": 3`, `"findings": []`)
	expect("cluster verify nothing", shell.ExitNotFound)
	expect("cluster health", 0, "warn redundancy replication factor 1 in 1 topic: single")

	stops[2]()
	expect("cluster remove-node 3 --yes", 0)
	expect("cluster verify t", shell.ExitUnhealthy, "t 0 3 from 0 unreadable", "1 fault")
	expect("cluster health", shell.ExitUnhealthy, "node 3 is still assigned 2 partitions", "no replica is left of 1",
		"--unclean --dry-run", "unhealthy: 3 findings")
	expect("topic elect --unclean --dry-run", 0, "no replica is available")
	expect("cluster decommission 3", shell.ExitFailed, "no other node is free")
	expect("cluster rebalance --dry-run", 0, "pair 0 3,1", "cannot move")
	expect("topic reassign t --replication 2", 0, "t 0 3,1,2 1,2")

	moved := make(chan int, 1)
	go func() { // waits for the election, as the advice of cluster health says
		_, _, code := execute(t, addrs[0], "topic reassign single --replicas 1")
		moved <- code
	}()
	expect("topic elect --unclean --dry-run", 0, "would be led by node 1", "single 0 1 - 0 all earlier records",
		"single 0 3 - unavailable any records from offset 0 on")
	expect("topic elect single --unclean --yes", 0)
	if code := <-moved; code != 0 {
		t.Errorf("topic reassign: exit %d", code)
	}
	expect("cluster decommission 3", 0, "pair 0 3,1", "3 removed")
	expect("cluster verify", 0, "5 replicas")
}

func TestAFrozenBootstrapBrokerIsSkipped(t *testing.T) {
	t.Parallel()
	frozenAddr, addr := testkit.Address(t), testkit.Address(t)
	frozen, err := net.Listen("tcp", frozenAddr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = frozen.Close() }()
	clitest.FakeCluster(t, addr, "one")
	if _, errs, code := execute(t, frozenAddr+","+addr, "topic list"); code != 0 {
		t.Errorf("exit %d: %s", code, errs)
	}
}

func TestHealthWaitsForAPort(t *testing.T) {
	began := time.Now()
	_, errs, code := execute(t, testkit.Address(t), "cluster health --wait 50ms")
	if code != shell.ExitFailed || time.Since(began) < 50*time.Millisecond {
		t.Errorf("exit %d after %v: %s", code, time.Since(began), errs)
	}
}
