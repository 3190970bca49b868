package config

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestTheAddressOfANodeIsNeverGuessed(t *testing.T) {
	for _, listener := range []string{":9095", "0.0.0.0:9095", "[::]:9095"} {
		given := []protocol.ConfigEntry{{Key: "peer.advertised.listeners", Value: "a:9095"}, {Key: "peer.listeners", Value: listener}}
		if b, err := NewBroker(Values{Static: given}); err != nil || b.Peer.Reached != "a:9095" {
			t.Errorf("%s with a name: %v", listener, err)
		}
		if _, err := NewBroker(Values{Static: given[1:]}); err == nil || !strings.Contains(err.Error(), "peer.advertised.listeners") {
			t.Errorf("%s alone: %v", listener, err)
		}
	}
}
