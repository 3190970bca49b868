package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestANodeWithHiddenTopicsIsNotEmpty(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	s, _ := startServer(t, "start", "--set", "log.dirs="+t.TempDir(), "--set", "listeners=PLAINTEXT://"+addr, "--set", "http.listener=",
		"--set", "authorizer.class.name="+config.StandardAuthorizer, "--set", "allow.everyone.if.no.acl.found=true")
	s.waitFor(t, `"msg":"ready"`)
	if _, errs, code := execute(t, addr, "topic create t"); code != 0 {
		t.Fatal(errs)
	}
	for _, rule := range []string{"deny * all topic:t", "allow * alter cluster"} { // after the second only log directories tell of the topic
		if _, errs, code := execute(t, addr, "acl "+rule); code != 0 {
			t.Fatal(errs)
		}
		if out, errs, code := execute(t, addr, "cluster decommission 1"); code != shell.ExitAuth || strings.Contains(out, admin.NodeEmpty) {
			t.Errorf("%s: exit %d\n%s%s", rule, code, out, errs)
		}
	}
}

func TestHiddenTopicsAreSaidNotToBeCounted(t *testing.T) {
	addr := testkit.Address(t)
	cluster := clitest.FakeCluster(t, addr, "fake")
	cluster.ControlKey(int16(kmsg.DescribeCluster), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
		resp.Brokers = []kmsg.DescribeClusterResponseBroker{{Host: "127.0.0.1", Port: int32(testkit.PortOf(addr))},
			{NodeID: 5, IsFenced: true}}
		return resp, nil, true
	})
	cluster.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.Brokers = []kmsg.MetadataResponseBroker{{Host: "127.0.0.1", Port: int32(testkit.PortOf(addr))}}
		for _, named := range req.(*kmsg.MetadataRequest).Topics {
			resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: named.Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code})
		}
		return resp, nil, true
	})
	if out, errs, code := execute(t, addr, "cluster remove-node 5 --dry-run"); code != 0 ||
		!strings.Contains(errs, "may not describe 1 topic") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
