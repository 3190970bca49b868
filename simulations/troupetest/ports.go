package troupetest

import (
	"fmt"
	"os"

	"github.com/troupe-broker/troupe/actors/testkit"
)

const (
	// portsFrom and portsTo bound the ports that clusters take, below those that systems give away by themselves.
	portsFrom, portsTo = 28000, 32000
	// portsEnv sets other bounds: FROM-TO, the latter exclusive.
	portsEnv = "TROUPETEST_PORTS"
	// blockSize is how many ports a cluster has: two for each node, the schema registry and the claim.
	blockSize = 2*nodesMax + 2
)

// claim finds a block of free ports that no other cluster of this machine has, in whatever process: who has a block listens at its first port
// until release is called. Ports of nodes that are down are free, and stay theirs.
func claim() (first int, release func() error, err error) {
	from, to := portsFrom, portsTo
	if set := os.Getenv(portsEnv); set != "" {
		if _, err := fmt.Sscanf(set, "%d-%d", &from, &to); err != nil {
			return 0, nil, fmt.Errorf("%s=%q, not FROM-TO: %w", portsEnv, set, err)
		}
	}
	first, release, err = testkit.Pool{From: from, To: to, BlockSize: blockSize}.Claim()
	if err != nil {
		return 0, nil, fmt.Errorf("%w: set %s=FROM-TO to look elsewhere", err, portsEnv)
	}
	return first, release, nil
}

func at(port int) string { return testkit.Loopback(port) }
