package adminapi

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestClusterRoutes(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	cluster.CreateTopic("wide", mapPartitionsMax+2)
	api := serve(t, cluster)
	api.want("GET /cluster/health", "", 200, `"status":"ok","summary":"The cluster is healthy`)
	api.want("GET /cluster/actors?kind=other", "", 400, "unknown actor kind")
	api.want("GET /cluster/map?unsettled=true", "", 200, `"total":0`)
	if m := fetch[replicaMap](api, "GET /cluster/map", "").Topics.Items[0]; m.Partitions != nil ||
		m.Counts[1].Leaders+m.Counts[2].Leaders+m.Counts[3].Leaders != mapPartitionsMax+2 {
		t.Errorf("a wide topic: %+v", m)
	}

	createOnFirstNode(t, cluster, "skewed")
	plan := api.want("POST /cluster/rebalance?dry_run=true", "", 200, `"topic":"skewed"`, `"state":"planned"`)
	stale := strings.ReplaceAll(plan, `"replicas":[1]`, `"replicas":[9]`)
	api.want("POST /cluster/rebalance", stale, 409, "out of date")
	api.want("POST /cluster/rebalance", plan, 200, `"state":"moved"`)

	cluster.Kill(3)
	for _, path := range []string{"/cluster", "/cluster/map", "/cluster/history"} {
		api.want("GET "+path, "", 200, `"missing_nodes":[{"id":3,`)
	}
	api.want("GET /cluster/health", "", 200, "Node 3 is down, and some partitions have no leader.")
}

func TestOfflinePartitionsAreNotHidden(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	c, err := admin.Connect(t.Context(), admin.Config{Brokers: cluster.Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Admin.CreateTopic(t.Context(), 3, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	for p := range 3 {
		cluster.Leader("t", p)
	}
	api := serve(t, cluster)
	api.want("POST /topics/t/records?atomic=false", `{"partition":0,"value":"a"}
{"partition":1,"value":"a"}
{"partition":2,"value":"a"}`, 200)
	cluster.Kill(2)
	cluster.Kill(3) // no quorum is left to fence either
	api.want("GET /cluster", "", 200, `"partitions_without_leader":2`)
	api.want("GET /topics", "", 200, `"leaderless":2`)
	api.want("GET /topics/t", "", 200, `"leaderless":2`, `"high_watermark":1`, `"offsets":null`)
}

func createOnFirstNode(t *testing.T, cluster *troupetest.Cluster, name string) {
	c, err := admin.Connect(t.Context(), admin.Config{Brokers: cluster.Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for i := range int32(3) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: i, Replicas: []int32{1}})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	if resp, err := req.RequestWith(t.Context(), c); err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatal(resp, err)
	}
}

func TestLiveTailDoesNotReplayAPartitionThatWasOffline(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	createOnFirstNode(t, cluster, "t")
	cluster.Leader("t", 0)
	f := recordsFixture{serve(t, cluster), cluster}
	f.want("POST /topics/t/records", `{"partition":0,"value":"old"}`, 200)
	cluster.Kill(1)
	tail := f.page("from=live")
	if len(tail.Missing) == 0 {
		t.Fatalf("no partition is reported offline: %+v", tail)
	}
	cluster.Restart(1)
	for len(tail.Missing) > 0 {
		if tail = f.page("cursor=" + tail.Cursor); len(tail.Records) > 0 || tail.Skipped > 0 {
			t.Fatalf("an old record is shown as new: %+v", tail)
		}
	}
	f.want("POST /topics/t/records", `{"partition":0,"value":"new"}`, 200)
	f.want("GET /topics/t/records?cursor="+tail.Cursor, "", 200, `"value":"new"`)
}

func TestACommitBeyondTheLogEndIsCounted(t *testing.T) {
	f := newRecordsFixture(t, 1)
	offsets := kadm.Offsets{"t": {0: {Topic: "t", At: 9}}}
	f.ok(nil, kadm.NewClient(f.client()).CommitAllOffsets(t.Context(), "g", offsets))
	f.want("GET /groups", "", 200, `"beyond_end":1`)
}
