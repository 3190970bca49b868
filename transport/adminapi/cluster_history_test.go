package adminapi

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

func TestHistoryIsRecordedUnwatchedAndFollowsACLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := troupetest.Start(t, troupetest.InMemory(), troupetest.Set("allow.everyone.if.no.acl.found", "true"),
			troupetest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		c, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.Dialer(cluster.Dial))
		check(err)
		defer c.Close()
		for name, lag := range map[string]int{"a": 3, "b": 2, "c": 1} {
			cluster.CreateTopic(name, 1)
			for range lag {
				check(c.ProduceSync(t.Context(), &kgo.Record{Topic: name}).FirstErr())
			}
			check(kadm.NewClient(c).CommitAllOffsets(t.Context(), name, kadm.Offsets{name: {0: {LeaderEpoch: -1}}}))
		}
		time.Sleep(time.Minute)
		read := func(ages ...time.Duration) *kmsg.DescribeClusterResponse {
			req := kmsg.NewPtrDescribeClusterRequest()
			tagged.HistoryRequest.Set(&req.UnknownTags, tagged.HistoryQuery{Ages: ages})
			resp, err := req.RequestWith(t.Context(), c)
			check(err)
			return resp
		}
		for _, bad := range [][]time.Duration{{}, {2, 1}, {-1, 0}, slices.Repeat([]time.Duration{1}, 501)} {
			if code := read(bad...).ErrorCode; code != kerr.InvalidRequest.Code {
				t.Errorf("ages %v: error code %d", bad, code)
			}
		}
		acls := kadm.NewACLs
		for i, next := range []*kadm.ACLBuilder{acls().Groups("a"), acls().Topics("b"), acls().Clusters()} {
			points, err := tagged.HistoryResponse.Get(&read(30*time.Second, time.Hour).UnknownTags)
			check(err)
			if p := (*points)[0]; p.Lag != int64(3-i) || p.Records == 0 || p.P99 == 0 || p.Stored == 0 {
				t.Errorf("after %d denials: %+v", i, p)
			}
			next.Deny("User:*").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral)
			_, err = kadm.NewClient(c).CreateACLs(t.Context(), next)
			check(err)
		}
		if r := read(0, time.Hour); r.ErrorCode != kerr.ClusterAuthorizationFailed.Code || r.UnknownTags.Len() > 0 {
			t.Errorf("without DESCRIBE on the cluster: %+v", r)
		}
	})
}
