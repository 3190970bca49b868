package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

// placeTopic has a cluster tell of nodes at these addresses, and of topic t with these partitions.
func placeTopic(c *kfake.Cluster, nodes []string, parts ...kmsg.MetadataResponseTopicPartition) {
	c.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		told := clitest.MetadataOf(req, nodes...)
		told.Topics = []kmsg.MetadataResponseTopic{{Topic: kmsg.StringPtr("t"), Partitions: parts}}
		return told, nil, true
	})
}

func TestWhyDoesNotCountOnAReplicaThatIsBeingAdded(t *testing.T) {
	addr := testkit.Address(t)
	c := clitest.FakeCluster(t, addr, "wall")
	if _, errs, code := execute(t, addr, "topic alter t --set min.insync.replicas=2"); code != 0 {
		t.Fatal(errs)
	}
	placeTopic(c, []string{addr}, kmsg.MetadataResponseTopicPartition{Replicas: []int32{0, 1}, ISR: []int32{0}})
	c.ControlKey(int16(kmsg.ListPartitionReassignments), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		moves := req.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
		moves.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{{
			Topic: "t", Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{{Replicas: []int32{0, 1}, AddingReplicas: []int32{1}}},
		}}
		return moves, nil, true
	})
	if out, errs, _ := execute(t, addr, "why t"); strings.Contains(out, "rejects") || !strings.Contains(out, "missing or behind") {
		t.Error(out, errs)
	}
}

// While most of the voters are away nobody is fenced, and the metadata says that all is well.
func TestWhyTellsOfNodesThatDoNotAnswer(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	both := []int32{0, 1}
	placeTopic(clitest.FakeCluster(t, addr, "wall"), []string{addr, testkit.Address(t)},
		kmsg.MetadataResponseTopicPartition{Partition: 0, Leader: 0, Replicas: both, ISR: both}, kmsg.MetadataResponseTopicPartition{Partition: 1, Leader: 1, Replicas: both, ISR: both})
	out, errs, _ := execute(t, addr, "why t")
	for _, want := range []string{"the leader does not respond in 1 partition: t:1", "acks=all waits for does not respond in 1 partition: t:0", "no response from node 1"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not said by:\n%s%s", want, out, errs)
		}
	}
}
