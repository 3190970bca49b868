package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestThreeNodesBecomeOneWithoutLosingTheQuorum(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	addr := cluster.Bootstrap()[2]
	awaitOutput(t, addr, "cluster decommission 1 2", 0, "no majority without node 1,2")
	cluster.Stop(2)
	awaitOutput(t, addr, "cluster nodes", 0, "fenced")
	if out, errs, code := execute(t, addr, "cluster decommission 1 2"); code != 0 || strings.Contains(errs, "warning") {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
	cluster.Stop(1)
	awaitOutput(t, addr, "cluster decommission 1", 0, "removed")
	awaitOutput(t, addr, "cluster health", 0, "node 3 is the active controller")
}

func TestDecommissionWaitsUntilAStoppedNodeIsFenced(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	addr := cluster.Bootstrap()[0]
	awaitOutput(t, addr, "cluster decommission 3", 0, "it is running")
	cluster.Kill(3)
	out, errs, code := execute(t, addr, "cluster decommission 3 --timeout 30s")
	if code != 0 || !strings.Contains(out, "removed") {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
}
