package task

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestTheIDOfADeniedTopicIsRequestedAgainLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		cluster, err := kfake.NewCluster(kfake.Ports(testkit.Port(t)), kfake.ListenFn(network.Listen),
			kfake.SeedTopics(1, "orders"))
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		dialer := kgo.Dialer(testkit.LikeSockets(network.DialContext))
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), dialer)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		cluster.ControlKey(int16(kmsg.Metadata), func(request kmsg.Request) (kmsg.Response, error, bool) {
			response := request.ResponseKind().(*kmsg.MetadataResponse)
			denied := kmsg.MetadataResponseTopic{Topic: new("orders"), ErrorCode: kerr.TopicAuthorizationFailed.Code}
			response.Topics = append(response.Topics, denied)
			return response, nil, true
		})

		lookup := topicIDsOf(Spec{}, client)
		for i, want := range []int{0, 0, 1} {
			ids, err := lookup(t.Context(), []string{"orders"})
			if err != nil || len(ids) != want {
				t.Fatalf("lookup %d: %v, %v", i, ids, err)
			}
			time.Sleep(deniedPause / 2)
		}
	})
}
