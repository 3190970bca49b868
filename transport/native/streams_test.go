package native_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// Of topics an application makes and purges its internal ones, and only with the rights for that; its group needs one, too.
func TestStreamsApplicationsHaveTheirOwnTopicsAlone(t *testing.T) {
	cluster := startWithUsers(t, troupetest.Set("super.users", "User:admin"), troupetest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	kafka, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), asAdmin)
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	for prefix, operation := range map[string]kadm.ACLOperation{"app-": kadm.OpAll, "other-": kadm.OpDescribe} {
		b := kadm.NewACLs().Topics(prefix).Operations(operation).Allow("User:applications").AllowHosts().ResourcePatternType(kadm.ACLPatternPrefixed)
		if r, err := kadm.NewClient(kafka).CreateACLs(ctx, b); err != nil || r[0].Err != nil {
			t.Fatal(r, err)
		}
	}
	for _, name := range []string{"app-a-repartition", "app-orders", "other-a-repartition"} {
		cluster.CreateTopic(name, 1)
	}
	c := connectAs(ctx, t, cluster, applicationUser)
	defer c.Close(ctx)
	ask := func(m actors.Command) any {
		reply, err := c.System().AskWait(ctx, c.Routes().Controller(), m) // the router of the only node
		if err != nil {
			t.Fatal(err)
		}
		return reply
	}
	for name, want := range map[string]protocol.Code{"app-b-changelog": protocol.None, "app-b": protocol.InvalidRequest, "other-b-changelog": protocol.TopicAuthorizationFailed} {
		m := &protocol.CreateTopics{Topics: []protocol.NewTopic{{Name: name, Partitions: 1, ReplicationFactor: 1}}, Timeout: time.Minute}
		if got := ask(m).(*protocol.TopicsCreated).Topics[0]; got.Code != want {
			t.Errorf("creating %s: %+v", name, got)
		}
	}
	for name, want := range map[string]protocol.Code{"app-a-repartition": protocol.None, "app-orders": protocol.InvalidRequest, "other-a-repartition": protocol.TopicAuthorizationFailed} {
		topic, _ := cluster.Node(1).Client().Topic(name)
		if got := ask(&protocol.DeleteRecords{Partition: protocol.TopicPartition{Topic: topic.ID}}).(*protocol.RecordsDeleted); got.Code != want {
			t.Errorf("purging %s: %+v", name, got)
		}
	}
	if got := ask(&protocol.HeartbeatStreams{Member: protocol.Member{GroupID: "app", MemberID: "m"}}).(*protocol.StreamsHeartbeat); got.Code != protocol.GroupAuthorizationFailed {
		t.Errorf("%+v", got)
	}
}
