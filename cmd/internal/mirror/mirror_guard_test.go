package mirror

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

func TestStoredAddressOfAnotherClusterIsRefused(t *testing.T) {
	address := func(id string) string { return clitest.FakeCluster(t, testkit.Address(t), id).ListenAddrs()[0] }
	source, branch, original := address("source"), address("branch"), address("original")
	login := guarded(func(connect.Config) ([]kgo.Opt, error) { return nil, nil }, mirror.Flow{
		Connectors: []connect.Config{{
			"source.cluster.bootstrap.servers": source, "target.cluster.bootstrap.servers": branch,
		}},
	})
	for servers, allowed := range map[string]bool{source: true, branch: true,
		fmt.Sprint("localhost:", testkit.PortOf(branch)): true,
		original: false} {
		if _, err := login(connect.Config{"bootstrap.servers": servers}); (err == nil) != allowed {
			t.Errorf("%s: %v", servers, err)
		}
	}
}
