package admin

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/partition/space"
)

func TestAMoveOutlastsAStaleReportOfAFullDisk(t *testing.T) {
	t.Parallel()
	cluster := kfake.MustCluster(kfake.NumBrokers(1))
	defer cluster.Close()
	refuseOnce := func() {
		cluster.ControlKey(int16(kmsg.AlterPartitionAssignments), func(r kmsg.Request) (kmsg.Response, error, bool) {
			refusal := kmsg.AlterPartitionAssignmentsResponseTopicPartition{
				ErrorCode:    kerr.InvalidReplicaAssignment.Code,
				ErrorMessage: kmsg.StringPtr("Broker 1 " + space.Lacking),
			}
			resp := r.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
			resp.Topics = []kmsg.AlterPartitionAssignmentsResponseTopic{{Topic: "t"}}
			resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, refusal)
			return resp, nil, true
		})
	}
	c, err := Connect(t.Context(), Config{Brokers: cluster.ListenAddrs(), Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	planned := func() Moves { return Moves{{Topic: "t", Target: []int32{0}, State: MovePlanned}} }

	refuseOnce()
	if moves, err := c.Reassign(t.Context(), planned(), MoveLimits{}); err != nil || moves[0].State != MoveDone {
		t.Errorf("after one refusal: %+v, %v", moves, err)
	}

	refuseOnce()
	m := &mover{client: c, all: planned(), atOnce: 1, refusedAt: time.Now().Add(-reportWait)}
	if err := m.step(t.Context()); err != nil || !errors.Is(m.failed.err(), kerr.InvalidReplicaAssignment) {
		t.Errorf("after refusals for %v: %+v, %v", reportWait, m.all, err)
	}
}
