package native_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func onListener(t *testing.T, options ...troupetest.Option) (*application, protocol.TopicPartition) {
	cluster := troupetest.Start(t, options...)
	cluster.CreateTopic("t", 1)
	topic, _ := cluster.Node(1).Client().Topic("t")
	return joined(t, cluster, at(cluster.Bootstrap()[0], nil, nil)), protocol.TopicPartition{Topic: topic.ID}
}

func TestOneClientOfAListenerCannotTakeAllFetchSlotsOrShareSessions(t *testing.T) {
	a, tp := onListener(t)
	var last protocol.Code
	for i := range 101 {
		last = a.router(&protocol.ShareFetch{GroupID: "q", MemberID: fmt.Sprint(i)}).(*protocol.ShareFetched).Code
	}
	if last != protocol.ShareSessionLimitReached {
		t.Errorf("the 101st share session: %v", last)
	}
	system, parked := a.client.System(), 0
	for ; !a.fetch().Failed(); parked += 500 {
		for range 500 {
			m := &protocol.FetchRecords{Partition: tp, Deadline: system.Clock().Mono() + time.Minute}
			system.Ask(a.client.Routes().Controller(), m, 0, func(any, error) {})
		}
	}
	if parked > 5000 {
		t.Errorf("%d fetches wait", parked)
	}
}

func TestAListenerChecksNativeRequestsLikeKafkaRequests(t *testing.T) {
	a, tp := onListener(t, troupetest.Set("fetch.max.bytes", "1024"))
	member := protocol.Member{GroupID: "g", MemberID: "m"}
	join := a.router(&protocol.HeartbeatStreams{Member: member}).(*protocol.StreamsHeartbeat)
	if join.Code != protocol.InvalidRequest {
		t.Errorf("a join without a topology: %+v", join)
	}
	codes := a.commit(protocol.CommitOffsets{
		Member: protocol.Member{GroupID: "g"}, Generation: -1, ProducerID: -1, Retention: -1,
		Offsets: []protocol.CommitOffset{{Topic: "t", TopicID: protocol.TopicID{1}}},
	})
	if codes[0] != protocol.UnknownTopicID {
		t.Errorf("a commit with the ID of another topic: %v", codes)
	}
	for written := 0; written < 2; {
		if a.write() == protocol.None {
			written++
		}
	}
	fetch := a.router(&protocol.FetchRecords{Partition: tp, MaxBytes: math.MaxInt32}).(*protocol.RecordsFetched)
	if fetch.Next != 1 {
		t.Errorf("a fetch beyond fetch.max.bytes reached offset %d", fetch.Next)
	}
	long := a.router(&protocol.ExplainTopic{Topic: strings.Repeat("x", 1<<15)}).(*protocol.TopicExplained)
	if long.Code != protocol.BrokerNotAvailable {
		t.Errorf("a string that Kafka's protocol cannot carry did not close the connection: %v", long.Code)
	}
}

func TestAWaitingFetchGetsNoRecordsAfterItsPermissionHasGone(t *testing.T) {
	a, tp := onListener(t, troupetest.Set("authorizer.class.name", config.StandardAuthorizer),
		troupetest.Set("allow.everyone.if.no.acl.found", "true"))
	system, fetched := a.client.System(), make(chan any, 1)
	m := &protocol.FetchRecords{Partition: tp, MaxBytes: 1, Deadline: system.Clock().Mono() + time.Minute}
	system.Ask(a.client.Routes().Controller(), m, 0, func(response any, _ error) { fetched <- response })
	a.fetch() // behind the one that waits
	k := noError(kgo.NewClient(kgo.SeedBrokers(a.cluster.Bootstrap()...)))
	defer k.Close()
	onlyWrite := kadm.NewACLs().Allow("User:ANONYMOUS").AllowHosts().Topics("t").Operations(kadm.OpWrite).
		ResourcePatternType(kadm.ACLPatternLiteral)
	noError(kadm.NewClient(k).CreateACLs(a.ctx, onlyWrite))
	noError(k.ProduceSync(a.ctx, &kgo.Record{Topic: "t"}).First())
	if got := (<-fetched).(*protocol.RecordsFetched); !got.Failed() || len(got.Batches) > 0 {
		t.Errorf("%+v", got)
	}
}
