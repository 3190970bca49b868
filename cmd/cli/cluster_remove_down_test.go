package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestRemoveNodeWarnsIfTheOtherCompleteReplicasAreDown(t *testing.T) {
	t.Parallel()
	const warning = "all other complete replicas of 1 partition are on nodes that are down"
	cluster := troupetest.Start(t, troupetest.Nodes(5), troupetest.Set("auto.replica.rebalance.enable", "false"),
		troupetest.Set("min.insync.replicas", "2"))
	addr := cluster.Bootstrap()[0]
	awaitOutput(t, addr, "topic create t -p 1 --replication 2", 0)
	awaitOutput(t, addr, "topic reassign t --replicas 4,5", 0)
	cluster.Stop(4)
	awaitOutput(t, addr, "cluster remove-node 4 --dry-run", 0)
	if _, errs, _ := execute(t, addr, "cluster remove-node 4 --dry-run"); strings.Contains(errs, warning) {
		t.Errorf("node 5 is running: %s", errs)
	}
	cluster.Stop(5)
	awaitOutput(t, addr, "cluster remove-node 4 --dry-run", 0, warning, "node 5")
}
