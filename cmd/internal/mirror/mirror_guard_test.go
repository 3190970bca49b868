package mirror

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

func TestStoredAddressOfAnotherClusterIsRefused(t *testing.T) {
	address := func(port int, id string) string { return clitest.FakeCluster(t, port, id).ListenAddrs()[0] }
	source, branch, original := address(20783, "source"), address(20784, "branch"), address(20785, "original")
	login := guarded(func(connect.Config) ([]kgo.Opt, error) { return nil, nil }, mirror.Flow{
		Connectors: []connect.Config{{
			"source.cluster.bootstrap.servers": source, "target.cluster.bootstrap.servers": branch,
		}},
	})
	for servers, allowed := range map[string]bool{source: true, branch: true, "localhost:20784": true,
		original: false} {
		if _, err := login(connect.Config{"bootstrap.servers": servers}); (err == nil) != allowed {
			t.Errorf("%s: %v", servers, err)
		}
	}
}
