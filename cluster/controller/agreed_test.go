package controller

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestDifferingSettingsAreRefusedUntilTheUpgrade(t *testing.T) {
	const level = image.LevelRecovery
	img, _ := image.Empty().Apply(1, []image.Record{
		&image.ClusterFounded{ClusterID: "c"}, &image.FeatureLevelSet{Name: image.LevelFeature, Level: level - 1},
		&image.BrokerRegistered{Node: 1, Level: level}, &image.BrokerRegistered{Node: 2, Level: level},
	})
	own := []protocol.ConfigEntry{{Key: "log.durability", Value: "os"}}
	register := func() protocol.Code {
		r := protocol.Registration{Node: 3, Member: 3, Level: level, Agreed: config.Agreed(own)}
		decided := Decide(img, Now{Self: 1}, &protocol.RegisterBroker{Cluster: "c", Broker: r})
		return decided.Answer.(*protocol.BrokerRegistered).Code
	}
	if code := register(); code != protocol.InvalidConfig {
		t.Errorf("before the upgrade: %v", code)
	}
	upgrade := []protocol.FeatureUpdate{{Name: image.LevelFeature, Level: level, Way: protocol.Upgrade}}
	img, _ = img.Apply(2, Decide(img, Now{Self: 1}, &protocol.UpdateFeatures{Features: upgrade}).Records)
	if value, _ := config.Find(Static(img, own), "log.durability"); value != "disk" || register() != protocol.None {
		t.Errorf("after the upgrade: log.durability=%s, %v", value, register())
	}
}
