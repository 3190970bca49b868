package link

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

func TestTieredStorageSettingsAreNeitherCopiedNorRemoved(t *testing.T) {
	const own, builtIn = kmsg.ConfigSourceDynamicTopicConfig, kmsg.ConfigSourceDefaultConfig
	tiered := clusterapi.Settings{
		{Key: "remote.storage.enable", Value: "true", Origin: own},
		{Key: "local.retention.ms", Value: "1", Origin: own},
		{Key: "flush.ms", Value: "1", Origin: own},
		{Key: "iceberg.enable", Value: "true", Origin: own},
	}
	plain := clusterapi.Settings{
		{Key: "remote.storage.enable", Value: "false", Origin: builtIn},
		{Key: "local.retention.ms", Value: "-2", Origin: builtIn},
		{Key: "flush.ms", Value: "2", Origin: builtIn},
		{Key: "iceberg.enable", Value: "false", Origin: builtIn},
	}
	l, accepts := &Link{}, func(clusterapi.Setting) error { return nil }
	l.ExcludeSetting = excludingTiering(func(string) string { return "" })
	for _, l.TargetDefaults = range []bool{false, true} {
		for _, c := range [][2]clusterapi.Settings{{tiered, plain}, {plain, tiered}} {
			p := &pair{source: &clusterapi.Topic{Settings: c[0]}}
			translated, _ := (&Translated{Link: l, MirrorMaker: true}).planSettings(p, c[1], 1, accepts)
			for _, plan := range []settingsPlan{translated, l.planSettings(p, c[1], accepts)} {
				if got := collect.SortedKeys(plan.changes); !slices.Equal(got, []string{"flush.ms"}) {
					t.Errorf("from %v: changes %v", c[0], got)
				}
			}
		}
	}
}
