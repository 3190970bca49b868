package cluster

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
)

// While an entry is being decided the image has an offset that another one gets when it is committed.
func TestNothingToGrowHoldsForACommittedImageAlone(t *testing.T) {
	s := onStage(t, t.TempDir(), nil)
	d, now := &decider{ctx: s.Context()}, controller.Now{Self: 1}
	records := []image.Record{&image.BrokerRegistered{Node: 1}}
	deciding, _ := image.Empty().Apply(7, records)
	d.tend(deciding, now, records)

	pending := &image.ConfigChanged{Resource: protocol.ResourceBroker, Name: image.BrokerResource(1), Key: "replica.rebalance.pending", Value: "true"}
	committed, _ := image.Empty().Apply(7, append(records, pending))
	s.Advance(growEvery)
	if _, more := d.tend(committed, now, nil); len(more) == 0 {
		t.Error("the broker waits for its share until something else changes")
	}
}
