package releases

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/simulations/process"
)

// A fixture stores one kind of data and returns the function that verifies it after the upgrade.
type fixture func(*deployment) (verify func())

var (
	// Records come last, so that a kill follows their acknowledgement closely.
	level1Fixtures = []fixture{configs, users, compactedTopic, groupOffsets, transactions, records}
	level2Fixtures = slices.Concat([]fixture{acls, shareGroup, connector, streamsStore}, level1Fixtures)
)

func TestStoredData(t *testing.T) {
	t.Parallel()
	now := current(t)
	endings := map[string]func(*process.Broker){"stop": (*process.Broker).Stop, "kill": (*process.Broker).Kill}
	for _, c := range []struct {
		commit   string
		nodes    int
		fixtures []fixture
	}{{level1, 1, level1Fixtures}, {level2, 1, level2Fixtures}, {level2, 3, level2Fixtures}} {
		for name, ending := range endings {
			t.Run(fmt.Sprintf("%s/%d-node/%s", c.commit, c.nodes, name), func(t *testing.T) {
				t.Parallel()
				d := deploy(t, release(t, c.commit), c.nodes, c.commit != level1)
				var verifiers []func()
				for _, store := range c.fixtures {
					verifiers = append(verifiers, store(d))
				}
				d.end(ending)
				d.start(now)
				d.awaitFullISR()
				for _, verify := range verifiers {
					verify()
				}
			})
		}
	}
}

func (d *deployment) awaitFullISR() {
	d.await("partitions without a leader or a full ISR", []string{}, func() (any, error) {
		topics, err := d.admin.ListTopicsWithInternal(d.ctx)
		var behind []string
		for _, topic := range topics {
			for _, p := range topic.Partitions {
				if p.Leader < 0 || len(p.ISR) != len(p.Replicas) {
					behind = append(behind, fmt.Sprint(p.Topic, "-", p.Partition))
				}
			}
		}
		return behind, err
	})
}
