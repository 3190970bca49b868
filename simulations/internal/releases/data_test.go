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
	level3Fixtures = slices.Concat([]fixture{schemas, pins, maintenance}, level2Fixtures)
	level4Fixtures = slices.Concat([]fixture{tieredTopic, backups}, level3Fixtures)
)

func TestStoredData(t *testing.T) {
	t.Parallel()
	opensStoredData(t, latest, level4Fixtures, 1, 3)
}

func TestStoredDataOfOlderReleases(t *testing.T) {
	t.Parallel()
	opensStoredData(t, level1, level1Fixtures, 1)
	opensStoredData(t, level2, level2Fixtures, 1, 3)
	opensStoredData(t, level3, level3Fixtures, 1, 3)
	opensStoredData(t, level4, level4Fixtures, 1, 3)
}

func opensStoredData(t *testing.T, number string, fixtures []fixture, sizes ...int) {
	now := current(t)
	endings := map[string]func(*process.Broker){"stop": (*process.Broker).Stop, "kill": (*process.Broker).Kill}
	for _, nodes := range sizes {
		for name, ending := range endings {
			t.Run(fmt.Sprintf("%s/%d-node/%s", number, nodes, name), func(t *testing.T) {
				t.Parallel()
				deploy(t, release(t, number), nodes, number).handOver(fixtures, ending, now)
			})
		}
	}
}

// Until the feature level is finalised, the latest release must be able to continue from what the current tree wrote.
func TestRollback(t *testing.T) {
	t.Parallel()
	older := release(t, latest)
	d := deploy(t, older, 3, latest)
	d.awaitFullISR()
	d.end((*process.Broker).Stop)
	d.start(current(t))
	d.handOver(level4Fixtures, (*process.Broker).Kill, older)
}

// handOver stores the fixtures, ends all processes, and verifies the fixtures with another version.
func (d *deployment) handOver(fixtures []fixture, ending func(*process.Broker), next version) {
	var verifiers []func()
	for _, store := range fixtures {
		verifiers = append(verifiers, store(d))
	}
	d.end(ending)
	d.start(next)
	d.awaitFullISR()
	for _, verify := range verifiers {
		verify()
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
