package partition

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

//nolint:staticcheck // tests deprecated names
func TestHostHonoursLead(t *testing.T) {
	h, self := newHouse(t), []protocol.NodeID{1}
	m := &protocol.HostPartitions{MetadataOffset: 1, Lead: []protocol.LeadPartition{
		{Partition: tp0, TopicName: "t", LeaderEpoch: 3, Replicas: self, ISR: self, Config: diskConfig(), New: true},
	}}
	response := actortest.Take[*protocol.PartitionsHosted](t, append(h.turn(m), h.run()...))
	if handle := h.table.Get(tp0); len(response.Failed) > 0 || handle == nil || !handle.View().Leader {
		t.Errorf("the node does not lead the partition: %+v", response)
	}
}
