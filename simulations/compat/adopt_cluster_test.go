package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestAdoptFromAKafkaCluster stops three nodes one after another, with writes in between, and adopts each as on a
// machine of its own. Clients see what they saw before, also after the loss of a node, and Kafka starts again.
func TestAdoptFromAKafkaCluster(t *testing.T) { eachRelease(t, adoptCluster) }

func adoptCluster(t *testing.T, r release) {
	members := process.KafkaMembers(r.jars, 3, homePort, briefly...)
	// The last node has no quorum to approve its shutdown.
	members[0] = members[0].With(map[string]string{"controlled.shutdown.enable": "false"})
	kafka, err := process.StartAll(members, t.TempDir(), fillable(map[string]string{
		"share.coordinator.state.topic.num.partitions": "2", "unclean.leader.election.enable": "true",
	}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { killAll(kafka) })
	want := fillCluster(t, r, kafka)
	kafka.StopOne(1)
	kafka.StopOne(0)

	troupe, err := process.StartAll(adoptEach(t, kafka), t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { killAll(troupe) })
	same(t, want.Facts, nil)
	f := newFiller(t)
	f.retry(f.fullyReplicated)
	for _, b := range troupe.Brokers {
		if text, err := os.ReadFile(b.Log); err != nil || strings.Contains(string(text), "ERR") {
			t.Errorf("%s: %v\n%s", b.Log, err, text)
		}
	}
	idempotentGoesOn(t, &want)
	transactionGoesOn(t, &want)
	if id, _, err := f.cl.ProducerID(f.ctx); err != nil || id <= max(want.Producer, want.Open) {
		t.Errorf("a new producer has ID %d, after %d and %d: %v", id, want.Producer, want.Open, err)
	}
	troupe.StopOne(1)
	if r.since(4, 2) {
		f.sharesResume()
		f.streamsGroupResumes()
	}
	killAll(troupe)

	kafka, err = process.StartAll(members, filepath.Dir(kafka.Dir(0)), fillable(nil))
	f.must(err)
	same(t, want.Facts, nil)
}

func killAll(c *process.Cluster) {
	for i := 0; c != nil && i < len(c.Brokers); i++ {
		if c.Brokers[i] != nil {
			c.Kill(i)
		}
	}
}

func (f *filler) retry(try func() error) {
	f.t.Helper()
	testkit.Eventually(f.t, try)
}

// fillCluster leaves node 3 stopped and stale, and a reassignment waiting for it.
func fillCluster(t *testing.T, r release, kafka *process.Cluster) (want left) {
	f := newFiller(t)
	f.replicas = 3
	f.retry(func() error {
		if brokers, err := f.adm.ListBrokers(f.ctx); len(brokers) < 3 {
			return errors.Join(err, errors.New("brokers are missing"))
		}
		return nil
	})
	f.records()
	f.transactions()
	f.groups(r)
	f.security()
	f.idempotent(&want)
	f.pending(&want, "pending")
	if r.since(4, 2) {
		f.shares()
		f.streamsGroup()
	}
	kafka.StopOne(2)
	f.replicas = 1
	f.topic("moving", 1)
	f.produce(f.cl, &kgo.Record{Topic: "moving"}, &kgo.Record{Topic: "codecs"}, &kgo.Record{Topic: "segments"})
	moved, err := f.adm.AlterPartitionAssignments(f.ctx, kadm.AlterPartitionAssignmentsReq{"moving": {0: {3, 2, 1}}})
	f.must(errors.Join(err, moved.Error()))
	f.retry(func() (err error) {
		want.Facts, err = findFacts(f.ctx, homeAddr)
		return err
	})
	return want
}

// adoptEach returns the printed start commands.
func adoptEach(t *testing.T, kafka *process.Cluster) (nodes []process.Subject) {
	reports := t.TempDir()
	adopt := func(i int, args ...string) (said struct{ Start, Warning string }) {
		args = append([]string{"adopt", kafka.Dir(i) + ".properties", "-o", "json"}, args...)
		out, err := exec.Command(binary, args...).CombinedOutput()
		err = errors.Join(err, json.Unmarshal(out, &said))
		if err != nil || said.Warning != "" || strings.Contains(string(out), "of the keys in") {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return said
	}
	isRefused(t, kafka.Dir(0)+".properties", "[2 3] are missing")
	for i := range 3 {
		adopt(i, "--write-report", reports)
	}
	for i, addr := range kafka.Addrs() {
		adopt(i, "--reports", reports, "--dry-run")
		args := append(strings.Fields(adopt(i, "--reports", reports).Start)[1:], "--set", "http.listener=")
		start := func(string, map[string]string) (*exec.Cmd, error) { return exec.Command(binary, args...), nil }
		nodes = append(nodes, process.Subject{Name: "troupe", Addr: addr, Command: start})
	}
	return nodes
}

func (f *filler) fullyReplicated() error {
	topics, err := f.adm.ListTopicsWithInternal(f.ctx)
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if len(p.ISR) != 3 {
			err = fmt.Errorf("%s-%d has the ISR %v", p.Topic, p.Partition, p.ISR)
		}
	})
	return err
}

func (f *filler) groupSetting(group, key, value string) {
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}}
	resp, err := req.RequestWith(f.ctx, f.cl)
	f.must(err)
	f.must(kerr.ErrorForCode(resp.Resources[0].ErrorCode))
}

// shares leaves offsets 3 and 6 of 10 released, 8 rejected and the others accepted.
func (f *filler) shares() {
	f.groupSetting("workers", "share.auto.offset.reset", "earliest")
	f.topic("jobs", 1)
	for range 10 {
		f.produce(f.cl, &kgo.Record{Topic: "jobs"})
	}
	cl := f.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	for seen := map[int64]bool{}; len(seen) < 10; f.must(f.ctx.Err()) {
		for _, r := range cl.PollFetches(f.ctx).Records() {
			seen[r.Offset] = true
			switch r.Offset {
			case 3, 6:
				r.Ack(kgo.AckRelease)
			case 8:
				r.Ack(kgo.AckReject)
			default:
				r.Ack(kgo.AckAccept)
			}
		}
	}
	f.must(cl.FlushAcks(f.ctx))
	cl.Close()
	f.produce(f.cl, &kgo.Record{Topic: "jobs"})
}

// sharesResume also reads a topic without a position, from the start as the group's setting says.
func (f *filler) sharesResume() {
	cl := f.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs", "moving"))
	defer cl.Close()
	counts := map[string]int32{}
	for ; counts["jobs 10"] == 0 || counts["moving 0"] == 0; f.must(f.ctx.Err()) {
		for _, r := range cl.PollFetches(f.ctx).Records() {
			counts[fmt.Sprint(r.Topic, " ", r.Offset)] = min(r.DeliveryCount(), 2)
		}
	}
	if !maps.Equal(counts, map[string]int32{"jobs 3": 2, "jobs 6": 2, "jobs 10": 1, "moving 0": 1}) {
		f.t.Errorf("deliveries after the adoption: %v", counts)
	}
}

// streamsGroup leaves a group with a topology and no member.
func (f *filler) streamsGroup() {
	join := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	join.Group, join.MemberID, join.RebalanceTimeoutMillis, join.ProcessID = "app", "m", 60_000, kmsg.StringPtr("p")
	join.ActiveTasks, join.StandbyTasks, join.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	join.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"jobs"}},
		},
	}
	leave := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	leave.Group, leave.MemberID, leave.MemberEpoch = "app", "m", -1
	for _, req := range []*kmsg.StreamsGroupHeartbeatRequest{join, leave} {
		resp, err := req.RequestWith(f.ctx, f.coordinator("app"))
		f.must(err)
		f.must(kerr.ErrorForCode(resp.ErrorCode))
	}
}

func (f *filler) coordinator(group string) *kgo.Broker {
	return f.cl.Broker(int(f.adm.FindGroupCoordinators(f.ctx, group)[group].NodeID))
}

func (f *filler) streamsGroupResumes() {
	f.retry(func() error {
		req := kmsg.StreamsGroupDescribeRequest{Groups: []string{"app"}}
		resp, err := req.RequestWith(f.ctx, f.coordinator("app"))
		if err != nil {
			return err
		}
		if g := resp.Groups[0]; g.Topology == nil || len(g.Topology.Subtopologies) != 1 ||
			!slices.Equal(g.Topology.Subtopologies[0].SourceTopics, []string{"jobs"}) {
			return fmt.Errorf("the streams group after the adoption: %+v", g)
		}
		return nil
	})
}
