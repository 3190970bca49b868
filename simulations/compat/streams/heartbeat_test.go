package streams_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// TestAMemberIsGivenTasksWithTheTopicsTheyNeed: from the first heartbeat of a group until it is deleted, without Kafka Streams.
func TestAMemberIsGivenTasksWithTheTopicsTheyNeed(t *testing.T) {
	cluster := troupetest.Start(t, troupetest.Set("auto.create.topics.enable", "false"), troupetest.Set("group.streams.initial.rebalance.delay.ms", "0"))
	cluster.CreateTopic("in", 3)
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	coordinator := admin.FindGroupCoordinators(t.Context(), "g")["g"]
	if coordinator.Err != nil {
		t.Fatal(coordinator.Err)
	}
	beat := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	beat.Group, beat.MemberID, beat.ProcessID, beat.RebalanceTimeoutMillis = "g", "m", kmsg.StringPtr("p"), 10_000
	beat.ActiveTasks, beat.StandbyTasks, beat.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	beat.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
		SubtopologyID: "0", SourceTopics: []string{"in"},
		StateChangelogTopics: []kmsg.TopicInfo{{Topic: "g-store-changelog", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}},
	}}}
	send := func() *kmsg.StreamsGroupHeartbeatResponse {
		resp, err := cl.Broker(int(coordinator.NodeID)).Request(t.Context(), beat)
		if err != nil {
			t.Fatal(err)
		}
		return resp.(*kmsg.StreamsGroupHeartbeatResponse)
	}
	told := map[int8]bool{}
	for end := time.Now().Add(20 * time.Second); len(beat.ActiveTasks) == 0; time.Sleep(20 * time.Millisecond) {
		resp := send()
		if resp.ErrorCode != 0 || time.Now().After(end) {
			t.Fatalf("%+v", resp)
		}
		for _, s := range resp.Status {
			told[s.StatusCode] = true
		}
		beat.MemberEpoch, beat.Topology, beat.RebalanceTimeoutMillis = resp.MemberEpoch, nil, -1
		if resp.ActiveTasks != nil {
			beat.ActiveTasks = resp.ActiveTasks
		}
	}
	if len(beat.ActiveTasks) != 1 || len(beat.ActiveTasks[0].Partitions) != 3 || !told[3] {
		t.Errorf("it has %+v, and was told %v", beat.ActiveTasks, told)
	}
	if topics, err := admin.ListTopics(t.Context(), "g-store-changelog"); err != nil || len(topics["g-store-changelog"].Partitions) != 3 {
		t.Errorf("the topic of the store is %+v, %v", topics, err)
	}
	beat.MemberEpoch = -1
	if resp := send(); resp.ErrorCode != 0 {
		t.Errorf("leaving: %+v", resp)
	}
	if deleted, err := admin.DeleteGroups(t.Context(), "g"); err != nil || deleted["g"].Err != nil {
		t.Errorf("deleting: %v, %+v", err, deleted)
	}
}
