package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestASingleNodeWarnsOnlyOfRedundancyThatIsConfigured(t *testing.T) {
	t.Parallel()
	addr := troupetest.Start(t).Bootstrap()[0]
	for _, line := range []string{"topic create t", "cluster health"} {
		if out, errs, code := execute(t, addr, line); code != 0 || strings.Contains(out+errs, "warn") {
			t.Errorf("%s: exit %d\n%s%s", line, code, out, errs)
		}
	}
	addr = troupetest.Start(t, troupetest.Set("default.replication.factor", "3"),
		troupetest.Set("min.insync.replicas", "2")).Bootstrap()[0]
	awaitOutput(t, addr, "topic create t", 0, "replication factor 1, below min.insync.replicas=2")
	awaitOutput(t, addr, "topic create u -c min.insync.replicas=1", 0, "below default.replication.factor=3")
	awaitOutput(t, addr, "cluster health", 0, "fewer replicas than min.insync.replicas in 1 topic: t",
		"default.replication.factor is 3, but the cluster has 1 node")
}
