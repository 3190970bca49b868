package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestANodeIsSaidToBeRemovedIfItIs(t *testing.T) {
	addr := testkit.Address(t)
	cluster := clitest.FakeCluster(t, addr, "fake") // which unregisters nobody
	cluster.ControlKey(int16(kmsg.DescribeCluster), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
		resp.Brokers = []kmsg.DescribeClusterResponseBroker{{Host: "127.0.0.1", Port: int32(testkit.PortOf(addr))},
			{NodeID: 5, IsFenced: true}}
		return resp, nil, true
	})
	if out, errs, code := execute(t, addr, "cluster remove-node 5 --yes"); code != shell.ExitFailed || out != "" {
		t.Errorf("one that stays: exit %d\n%s%s", code, out, errs)
	}
	if out, errs, code := execute(t, addr, "cluster remove-node 0 --dry-run"); code != shell.ExitFailed || out != "" || !strings.Contains(errs, "alive") {
		t.Errorf("one that is alive: exit %d\n%s%s", code, out, errs)
	}
}
