package controller

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

func TestAdvertisedListenersMayShareAPort(t *testing.T) {
	for _, value := range []string{"A://a:1,B://b:1", "A://a:1,B://b:2"} {
		entries := []protocol.ConfigEntry{{Key: "advertised.listeners", Value: value},
			{Key: "listener.security.protocol.map", Value: "A:PLAINTEXT,B:PLAINTEXT"},
			{Key: "listeners", Value: "A://:1,B://:2"}}
		if _, err := config.NewBroker(config.Values{Static: entries}); err != nil {
			t.Errorf("%s: %v", value, err)
		}
		dynamic, _ := config.AdvertisedAs(entries, "B")
		if dynamic.Host != "b" {
			t.Errorf("%s as a dynamic setting: %v", value, dynamic)
		}
	}
}
