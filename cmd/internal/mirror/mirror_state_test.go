package mirror

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

// stationAt is a target whose topic t has settings and states of a mirror.
func stationAt(t *testing.T) (*kfake.Cluster, *station) {
	cluster := clitest.FakeCluster(t, testkit.Address(t), "fake")
	a := clitest.AppFor("", nil)
	s, err := stationCommand(a, a.Login, mirror.Flow{
		Worker: connect.Config{"bootstrap.servers": cluster.ListenAddrs()[0],
			"group.id": "g", "config.storage.topic": "t", "status.storage.topic": "t"},
		Connectors: []connect.Config{{"name": "c"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return cluster, s
}

func TestATopicOfAMirrorThatFailsIsNotEmpty(t *testing.T) {
	cluster, s := stationAt(t)
	clitest.RefuseOffsets(cluster, func(int64) bool { return true })
	if state, err := s.wanted(t.Context()); err == nil {
		t.Errorf("it is to be %q", state)
	}
}

func TestAMirrorWhoseCoordinatorFailsHasNotStopped(t *testing.T) {
	cluster, s := stationAt(t)
	if err := s.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte("status-connector-c"), Value: []byte(`{"state":"RUNNING"}`)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	asked := 0
	cluster.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if asked++; asked > 1 { // it waits
			cancel()
		}
		resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
		resp.Groups = []kmsg.DescribeGroupsResponseGroup{{Group: "g", ErrorCode: kerr.UnknownServerError.Code}}
		return resp, nil, true
	})
	if err := s.turn(ctx, worker.StateStopped); err == nil {
		t.Error("it has stopped")
	}
}
