package link

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
)

func TestMembersAreFoundWithoutTheStateInListGroups(t *testing.T) {
	t.Parallel()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.ListGroups.Int16(), 3)
	fake, l := threeRecords(t, nil, kgo.MaxVersions(versions))
	noError(t, l.Cluster.Commit(t.Context(), "idle", l.Topic, clusterapi.Positions{0: {Offset: 1}}))
	member, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.ConsumerGroup("busy"),
		kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	noError(t, err)
	defer member.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	noError(t, member.PollFetches(ctx).Err())
	a, err := observeActivity(ctx, l.Cluster, []*clusterapi.Topic{l.Topic}, nil, func(string) bool { return true })
	if err != nil || len(a.groups) != 2 || len(a.busy) != 1 || a.busy[0].Name != "busy" {
		t.Fatal(a, err)
	}
}

// threeRecords starts a broker whose topic t has the offsets 0 to 2.
func threeRecords(t *testing.T, configs map[string]*string, opts ...kgo.Opt) (*kfake.Cluster, clusterapi.Log) {
	fake := kfake.MustCluster(kfake.NumBrokers(1))
	t.Cleanup(fake.Close)
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(fake.ListenAddrs()...))...)
	noError(t, err)
	t.Cleanup(cl.Close)
	_, err = clusterapi.New("fake", cl).Admin.CreateTopic(t.Context(), 1, 1, configs, "t")
	noError(t, err)
	for i := range 3 {
		r := &kgo.Record{Topic: "t", Key: []byte{byte(i)}, Timestamp: time.Now().Add(time.Duration(i) * time.Second)}
		noError(t, cl.ProduceSync(t.Context(), r).FirstErr())
	}
	l, err := clusterapi.OpenLog(t.Context(), cl, Partition{Topic: "t", Partition: 0})
	noError(t, err)
	return fake, l
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
