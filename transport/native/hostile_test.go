package native_test

import (
	"context"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// topicID is that of the topic t.
func (a *application) topicID() protocol.TopicID {
	t, _ := a.cluster.Node(1).Client().Topic("t")
	return t.ID
}

// commit asks until the coordinator is there.
func (a *application) commit(m protocol.CommitOffsets) []protocol.Code {
	for {
		again := m
		if codes := a.router(&again).(*protocol.OffsetsCommitted).Codes; !client.Retries(codes[0]) {
			return codes
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func TestCommitsOfApplicationsAreCheckedLikeOthers(t *testing.T) {
	a := newApplication(t, troupetest.Set("super.users", "User:admin"),
		troupetest.Set("authorizer.class.name", config.StandardAuthorizer))
	rule := kadm.NewACLs().Allow("User:applications").AllowHosts().Topics("t", "none").Groups("g").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
	if r, err := kadm.NewClient(a.kafka).CreateACLs(a.ctx, rule); err != nil || r[0].Err != nil {
		t.Fatal(r, err)
	}
	m := protocol.CommitOffsets{
		Member: protocol.Member{GroupID: "g"}, Generation: -1, ProducerID: protocol.NoProducerID, ProducerEpoch: -1, Retention: -1,
		Offsets: []protocol.CommitOffset{{Topic: "t", TopicID: a.topicID()},
			{Topic: "t", Partition: 1 << 30}, {Topic: "none"}},
	}
	if got := a.commit(m); !reflect.DeepEqual(got, []protocol.Code{protocol.None, protocol.UnknownTopicOrPartition, protocol.UnknownTopicOrPartition}) {
		t.Errorf("a group would keep positions without end, in partitions that there are not: %v", got)
	}
	m.ProducerID, m.ProducerEpoch = 0, 0
	if got := a.commit(m); got[0] != protocol.TransactionalIDAuthorizationFailed {
		t.Errorf("in a transaction that it does not name: %v", got)
	}
}

func TestAnAnswerDoesNotGrowByNamingAPartitionOften(t *testing.T) {
	a := newApplication(t)
	group, note := protocol.Member{GroupID: "g"}, strings.Repeat("n", 4096)
	a.commit(protocol.CommitOffsets{Member: group, Generation: -1, ProducerID: protocol.NoProducerID, Retention: -1,
		Offsets: []protocol.CommitOffset{{Topic: "t", TopicID: a.topicID(), Metadata: note}}})
	rows := a.router(&protocol.FetchOffsets{Member: group, Generation: -1, Wanted: slices.Repeat([]protocol.WantedOffset{{Topic: "t"}}, 1000)}).(*protocol.OffsetsFetched).Offsets
	told := 0
	for _, row := range rows {
		told += len(row.Metadata)
	}
	if told != 2*len(note) || len(rows) != 1000 || rows[1].Metadata != note || rows[2].Code != protocol.InvalidRequest {
		t.Errorf("%d rows with %d bytes of metadata", len(rows), told)
	}
}

// nonsense fills a message with values that are few, so that messages meet, and at every edge.
type nonsense struct {
	*rand.Rand
	topic protocol.TopicID
}

func (n nonsense) fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(n.IntN(2) == 0)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt([]int64{0, 0, 0, 0, 0, 1, 1, 1, 2, -1, -1, -2, -3, int64(time.Minute), math.MaxInt64, math.MinInt32}[n.IntN(16)])
	case reflect.String:
		if v.SetString([]string{"", "", "t", "t", "t", "u", "t-repartition", protocol.OffsetsTopic}[n.IntN(8)]); n.IntN(50) == 0 {
			v.SetString(strings.Repeat("long", 20_000))
		}
	case reflect.Array:
		if v.Type() == reflect.TypeOf(n.topic) && n.IntN(4) > 0 {
			v.Set(reflect.ValueOf(n.topic))
		}
	case reflect.Pointer:
		if n.IntN(3) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			n.fill(v.Elem())
		}
	case reflect.Slice:
		for range n.IntN(3) {
			v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
			n.fill(v.Index(v.Len() - 1))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() && f.Tag.Get("wire") != "-" && f.Name != "Head" {
				n.fill(v.Field(i))
			}
		}
	}
}

// What the handlers of Kafka's requests refuse, an application can say to the coordinators themselves. None of them fails by it (troupetest would tell),
// and they can read what they wrote. STRANGERS=1 says fifty times as much.
func TestNonsenseOfAnApplicationEndsNoActor(t *testing.T) {
	a := newApplication(t, troupetest.Set("offsets.topic.num.partitions", "1"), troupetest.Set("transaction.state.log.num.partitions", "1"))
	commit := protocol.CommitOffsets{Member: protocol.Member{GroupID: "g"}, Generation: -1, ProducerID: -1,
		Retention: -1, Offsets: []protocol.CommitOffset{{Topic: "t", TopicID: a.topicID()}}}
	loaded := func() {
		if got := a.commit(commit); got[0] != protocol.None {
			t.Fatal(got)
		}
		for a.router(&protocol.InitTransactions{TransactionalID: "x", Timeout: time.Minute, ProducerID: -1, ProducerEpoch: -1}).(*protocol.TransactionsInitialized).Failed() {
			time.Sleep(10 * time.Millisecond)
		}
	}
	loaded()
	topic, _ := a.cluster.Node(1).Client().Topic("t")
	n, rounds := nonsense{rand.New(rand.NewPCG(1, 1)), topic.ID}, 20
	if os.Getenv("STRANGERS") != "" {
		rounds *= 50
	}
	kinds := []any{
		protocol.Produce{}, protocol.HeartbeatConsumer{}, protocol.HeartbeatStreams{}, protocol.CreateTopics{}, protocol.DeleteRecords{}, protocol.FetchOffsets{},
		protocol.CommitOffsets{}, protocol.InitTransactions{}, protocol.EndTransaction{}, protocol.FetchRecords{}, protocol.FollowRoutes{},
		protocol.HeartbeatShare{}, protocol.ShareFetch{}, protocol.FindOffset{}, protocol.ExplainTopic{},
	}
	for range rounds {
		var all sync.WaitGroup
		for range 500 {
			m := reflect.New(reflect.TypeOf(kinds[n.IntN(len(kinds))]))
			n.fill(m.Elem())
			all.Add(1)
			a.client.System().Ask(a.client.Routes().Controller(), m.Interface().(actors.Command), 20*time.Millisecond, func(any, error) { all.Done() }) // some are parked
		}
		all.Wait()
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	a.ctx = ctx
	loaded()
	a.cluster.Stop(1)
	a.cluster.Restart(1)
	_ = a.client.Close(ctx)
	a.client = connectAs(ctx, t, a.cluster, applicationUser)
	loaded()
}

// The actors of nodes read, too: share groups do for their dead letters.
func TestApplicationsLeaveRoomForTheActorsOfNodes(t *testing.T) {
	a := newApplication(t)
	n := a.cluster.Node(1)
	topic, _ := n.Client().Topic("t")
	tp := protocol.TopicPartition{Topic: topic.ID}
	for !a.fetch().Failed() { // which comes behind those that are parked
		for range 1000 {
			a.client.System().Ask(a.client.Routes().Controller(), &protocol.FetchRecords{Partition: tp, Deadline: a.client.System().Clock().Mono() + time.Hour}, 0, func(any, error) {})
		}
	}
	reader, _ := n.Client().Reader(tp, false)
	if got := a.ask(n.System(), reader, &protocol.FetchRecords{Partition: tp}).(*protocol.RecordsFetched); got.Failed() {
		t.Error(got.Code.Name())
	}
}

func TestWhatApplicationsChangeIsInTheAuditTrail(t *testing.T) {
	trail := t.TempDir()
	a := newApplication(t, troupetest.Set("audit.dir", trail))
	made := a.router(&protocol.CreateTopics{Topics: []protocol.NewTopic{{Name: "a-repartition", Partitions: 1, ReplicationFactor: 1}}}).(*protocol.TopicsCreated)
	if got := a.router(&protocol.DeleteRecords{Partition: protocol.TopicPartition{Topic: made.Topics[0].ID}}).(*protocol.RecordsDeleted); got.Failed() {
		t.Fatal(made, got)
	}
	a.fetch()
	a.cluster.Stop(1)
	text, err := os.ReadFile(filepath.Join(trail, "00000000000000000001.jsonl"))
	for _, request := range []string{`"CreateTopics","operation":"CREATE"`, `"DeleteRecords","operation":"DELETE"`} {
		if !strings.Contains(string(text), request+`,"resource":"TOPIC","names":["a-repartition"],"more":0,"allowed":true`) || strings.Contains(string(text), "FetchRecords") {
			t.Errorf("%s: %v\n%s", request, err, text)
		}
	}
}
