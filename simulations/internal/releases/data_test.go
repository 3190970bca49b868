package releases

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
)

// A fixture is one kind of stored data. Its two functions may run in different processes, so they share only
// deployment.stored.
type fixture struct {
	level int // the first feature level that can store it
	store func(*deployment)
	// verify checks the data and continues from it. Its next call checks what it has added.
	verify func(*deployment)
}

// contents has what cannot be known about the stored data before it is written.
type contents struct {
	Round        int     // how often the fixtures have been verified
	Batches      []int64 // the first timestamp of each write to the topic "records"
	Compacted    []*kgo.Record
	Transactions []*kgo.Record // all records of that topic; the last is in an open transaction
	Expiring     bool          // the open transaction times out before it is read
	Schemas      []int         // IDs, in the order of registration
	TokenID      string
	TokenHMAC    []byte
}

func (d *deployment) fixtures() []fixture {
	// Records come last, so that a kill follows their acknowledgement closely.
	all := []fixture{
		tieredTopic, backups, schemas, pins, maintenance, acls, quotas, shareGroup, connector, streamsStore,
		configs, users, tokens, deletions, compactedTopic, groupOffsets, transactions, records,
	}
	return slices.DeleteFunc(all, func(f fixture) bool { return f.level > d.level })
}

func (d *deployment) store() {
	for _, f := range d.fixtures() {
		f.store(d)
	}
}

func (d *deployment) verify() {
	d.awaitFullISR()
	for _, f := range d.fixtures() {
		f.verify(d)
	}
	d.stored.Round++
}

var endings = map[string]func(*process.Broker){"stopped": (*process.Broker).Stop, "killed": (*process.Broker).Kill}

func TestStoredData(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		for name, ending := range endings {
			t.Run(fmt.Sprintf("%d-node/%s", nodes, name), func(t *testing.T) {
				t.Parallel()
				d := deploy(t, release(t, latest), nodes, latestLevel)
				d.store()
				d.end(ending)
				d.start(current(t))
				d.verify()
			})
		}
	}
}

// Until the feature level is finalised, the latest release must be able to continue from what the current tree wrote.
func TestRollback(t *testing.T) {
	t.Parallel()
	older := release(t, latest)
	d := deploy(t, older, 3, latestLevel)
	d.awaitFullISR()
	d.end((*process.Broker).Stop)
	d.start(current(t))
	d.store()
	d.end((*process.Broker).Kill)
	d.start(older)
	d.verify()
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
