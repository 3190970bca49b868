package cluster

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestATieredStateTopicKeepsItsRecordsOnLocalDisk(t *testing.T) {
	values := config.Values{Static: []protocol.ConfigEntry{
		{Key: "connect.status.storage.topic", Value: "custom"}, {Key: "log.local.retention.ms", Value: "1000"},
	}}
	tiered := []protocol.ConfigEntry{{Key: config.RemoteEnable, Value: "true"}}
	for name, stays := range map[string]bool{
		"custom": true, "connect-offsets": true, "mm2-link.a.internal": true, "orders": false,
	} {
		c := resolve(image.Empty(), values, &image.Topic{Name: name, Config: tiered})
		if (c.Remote.LocalTime < 0) != stays {
			t.Errorf("%s has a local retention of %v", name, c.Remote.LocalTime)
		}
	}
}
