package scenarios

import (
	"errors"
	"io"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/cluster"
)

// drifts are settings with which a node would delete the records that the operator expects.
var drifts = []struct{ key, value, usual string }{
	{"log.retention.ms", "1", "604800000"}, {"log.retention.bytes", "1", "-1"},
	{"log.cleanup.policy", "compact", "delete"},
}

// driftedSettings checks that no node's own settings file deletes what the cluster keeps.
func driftedSettings(seed uint64, trace io.Writer) *Result {
	result := runOperator(seed, operatorFault{name: "drifted settings", play: (*operator).drift}, nil, trace)
	result.Scenario = "drift"
	return result
}

// drift starts a node with a drifted setting: as a member, which must run, or with an empty disk, which must not.
func (o *operator) drift() {
	n := o.nodes[0]
	drift := drifts[o.draw.IntN(len(drifts))]
	key, value := drift.key, drift.value
	o.stopAtLeast(n)
	o.note("%s=%s on %d", key, value, n.id)
	n.overrides[key] = value
	if o.draw.Chance(0.4) {
		o.joinWithDrift(n, key)
	} else {
		o.startAll()
		o.awaitRecovery()
		o.work()
		o.sleep(o.draw.Duration(time.Second, 6*time.Second))
		o.awaitRecovery()
		o.stopAtLeast(n)
	}
	n.overrides[key] = drift.usual
	o.startAll()
}

func (o *operator) joinWithDrift(n *node, key string) {
	o.note("wipe %d", n.id)
	n.host.Disk.Replace()
	o.startAll()
	o.until(recoveryMax, func() bool { return n.host.Process() == nil })
	if err := o.refused[n]; !errors.Is(err, cluster.ErrNotTaken) || !strings.Contains(err.Error(), key) {
		o.fail("node %d joins with another %s: %v", n.id, key, err)
	}
	o.count("refused starts")
}
