package native_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// What Kafka's clients may not do without a right, applications may not do either. The partitions are on two nodes, of which only one is asked.
func TestApplicationsNeedRights(t *testing.T) {
	t.Parallel()
	cluster := startWithUsers(t, troupetest.Nodes(2), troupetest.Set("super.users", "User:admin"),
		troupetest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	cluster.CreateTopic("t", 4)
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	kafka, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), asAdmin)
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	allow := func(b *kadm.ACLBuilder) {
		t.Helper()
		if r, err := kadm.NewClient(kafka).CreateACLs(ctx, b.Allow("User:applications").AllowHosts().ResourcePatternType(kadm.ACLPatternLiteral)); err != nil || r[0].Err != nil {
			t.Fatal(r, err)
		}
	}
	c := connectAs(ctx, t, cluster, applicationUser)
	if _, known := c.Routes().Topic("t"); known {
		t.Error("a client is told of a topic that it may not describe")
	}
	produce := func() protocol.Fault {
		t.Helper()
		p := spawn(t, c.System(), client.Produce(client.Production{Routes: c.Routes()}))
		defer c.System().Stop(p)
		m := &protocol.ProduceRecords{Topic: "t", Partition: protocol.AnyPartition}
		for i := range byte(20) {
			m.Records = append(m.Records, protocol.Record{Key: []byte{i}, Value: []byte{i}})
		}
		reply, err := c.System().AskWait(ctx, p, m)
		if err != nil {
			t.Fatal(err)
		}
		return reply.(*protocol.RecordsProduced).Fault
	}
	if f := produce(); f.Code != protocol.TopicAuthorizationFailed {
		t.Errorf("without DESCRIBE: %+v", f)
	}
	allow(kadm.NewACLs().Topics("t").Operations(kadm.OpDescribe))
	testkit.Until(t, "the topic's route", func() bool {
		_, known := c.Routes().Topic("t")
		return known
	})
	if f := produce(); f.Code != protocol.ClusterAuthorizationFailed {
		t.Errorf("without the right to write anything it has no use for a producer id (KIP-679): %+v", f)
	}
	allow(kadm.NewACLs().Topics("another").Operations(kadm.OpWrite))
	f := produce()
	for f.Code == protocol.ClusterAuthorizationFailed { // until both nodes know
		f = produce()
	}
	if f.Code != protocol.TopicAuthorizationFailed {
		t.Errorf("without the right to write there: %+v", f)
	}
	allow(kadm.NewACLs().Topics("t").Operations(kadm.OpWrite, kadm.OpRead))
	for f := produce(); f.Failed(); f = produce() { // until both nodes know
		if f.Code != protocol.TopicAuthorizationFailed || ctx.Err() != nil {
			t.Fatalf("%+v", f)
		}
	}
	consume := func(member actors.PID) {
		spawn(t, c.System(), client.Consume(client.Consumption{Routes: c.Routes(), Group: "g", Topics: []string{"t"}, Members: []actors.PID{member}}))
	}
	ended := make(chan protocol.Fault, 1)
	consume(c.System().Edge("nobody", func(msg any) { ended <- msg.(*protocol.ConsumerEnded).Fault }))
	if f := <-ended; f.Code != protocol.GroupAuthorizationFailed {
		t.Errorf("without the right to the group: %+v", f)
	}
	allow(kadm.NewACLs().Groups("g").Operations(kadm.OpRead))
	r := newReader()
	consume(spawn(t, c.System(), actors.Spec{New: func() actors.Actor { return r }}))
	r.await(ctx, t, 20)
}

// Each node coordinates one of the groups, and one node is asked about both.
func TestAnExpressionFindsWhatApplicationsMaySeeOnWhateverNode(t *testing.T) {
	t.Parallel()
	a := newApplication(t, troupetest.Nodes(2), troupetest.Set("offsets.topic.num.partitions", "2"),
		troupetest.Set("super.users", "User:admin"), troupetest.Set("authorizer.class.name", config.StandardAuthorizer))
	a.cluster.CreateTopic("secret", 1)
	rule := kadm.NewACLs().Allow("User:applications").AllowHosts("127.0.0.1").Topics("t").Groups("a", "b").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
	if r, err := kadm.NewClient(a.kafka).CreateACLs(a.ctx, rule); err != nil || r[0].Err != nil {
		t.Fatal(r, err)
	}
	seen, _ := a.cluster.Node(1).Client().Topic("t")
	for _, group := range []string{"a", "b"} {
		got := &protocol.ConsumerHeartbeat{}
		for ; len(got.Assignment) == 0; time.Sleep(10 * time.Millisecond) {
			got = a.router(&protocol.HeartbeatConsumer{
				Member: protocol.Member{GroupID: group, MemberID: "m"}, MemberEpoch: got.MemberEpoch, RebalanceTimeout: time.Minute, Regex: "t|secret", RegexSet: true, OwnedSet: true,
				Principal: "User:admin", // which is not for it to say
			}).(*protocol.ConsumerHeartbeat)
		}
		if len(got.Assignment) != 1 || got.Assignment[0].Topic != seen.ID {
			t.Errorf("group %s is given %v, and may see %v", group, got.Assignment, seen.ID)
		}
	}
}
