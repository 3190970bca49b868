package node

import (
	"context"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/peer"
)

// listenAs runs the peer port of a node of the cluster "c", and returns its address.
func listenAs(t *testing.T, node protocol.NodeID, features ...string) string {
	e, address := osenv.New(), testkit.Address(t)
	self := peer.Identity{
		Cluster: "c", Node: node, Directory: NewID(e.Rand), Incarnation: newIncarnation(e.Rand), Features: features,
	}
	system := actors.NewSystem(actors.Config{Address: self.Address(), Env: e})
	links, err := peer.Listen(system, peer.Config{
		Self: self, Address: address, Net: e.Net, Table: protocol.Table(), Metrics: &peer.Metrics{},
	})
	wantError(t, err, nil)
	t.Cleanup(func() {
		wantError(t, links.Close(), nil)
		wantError(t, system.Shutdown(context.Background()), nil)
	})
	return address
}

func TestOnlyARunningEarlierReleaseStopsAnUpgrade(t *testing.T) {
	t.Parallel()
	stopped, upgraded, earlier := testkit.Address(t), listenAs(t, 2, featureUpgrades), listenAs(t, 3)
	for _, c := range []struct {
		addresses []string
		want      protocol.NodeID
	}{
		{nil, protocol.NoNode},
		{[]string{stopped, upgraded, upgraded}, protocol.NoNode},
		{[]string{stopped, upgraded, earlier}, 3},
	} {
		got, err := findEarlierRelease(t.Context(), osenv.New(), settings(t), "c", c.addresses)
		if got != c.want || err != nil {
			t.Errorf("%v: node %d, want %d: %v", c.addresses, got, c.want, err)
		}
	}
}
