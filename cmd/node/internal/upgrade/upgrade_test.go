package upgrade

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/peer"
)

func identity(node protocol.NodeID, features ...string) peer.Identity {
	return peer.Identity{
		Cluster: "c", Node: node, Directory: fmt.Sprint(node), Incarnation: [16]byte{byte(node)}, Features: features,
	}
}

// listenAs runs the peer port of a node, and returns its address.
func listenAs(t *testing.T, self peer.Identity) string {
	e, address := osenv.New(), testkit.Address(t)
	system := actors.NewSystem(actors.Config{Address: self.Address(), Env: e})
	links, err := peer.Listen(system, peer.Config{
		Self: self, Address: address, Net: e.Net, Table: protocol.Table(), Metrics: &peer.Metrics{},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(links.Close(), system.Shutdown(context.Background())); err != nil {
			t.Error(err)
		}
	})
	return address
}

func TestOnlyARunningEarlierReleaseStopsAnUpgrade(t *testing.T) {
	t.Parallel()
	stopped, upgraded, earlier := testkit.Address(t), listenAs(t, identity(2, Feature)), listenAs(t, identity(3))
	n := Node{Env: osenv.New(), Settings: &config.Broker{}, Self: identity(1)}
	for _, c := range []struct {
		addresses []string
		want      protocol.NodeID
	}{
		{nil, protocol.NoNode},
		{[]string{stopped, upgraded, upgraded}, protocol.NoNode},
		{[]string{stopped, upgraded, earlier}, 3},
	} {
		got, err := n.findEarlierRelease(t.Context(), c.addresses)
		if got != c.want || err != nil {
			t.Errorf("%v: node %d, want %d: %v", c.addresses, got, c.want, err)
		}
	}
}
