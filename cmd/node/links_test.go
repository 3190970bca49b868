package node

import (
	"net"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestAStoppedNodeGivesUpItsPortForOthers(t *testing.T) {
	address := testkit.Address(t)
	n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t,
		protocol.ConfigEntry{Key: "log.dirs", Value: t.TempDir()},
		protocol.ConfigEntry{Key: "listeners", Value: "PLAINTEXT://" + testkit.Address(t)},
		protocol.ConfigEntry{Key: "http.listener", Value: ""}, protocol.ConfigEntry{Key: "peer.listeners", Value: address},
	)})
	if err != nil {
		t.Fatal(err)
	}
	stop(t, n)
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
}
