package link

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTieredStorageSettingsAreNeitherCopiedNorRemoved(t *testing.T) {
	const own, builtIn = kmsg.ConfigSourceDynamicTopicConfig, kmsg.ConfigSourceDefaultConfig
	tiered := settings{
		{"remote.storage.enable", "true", own}, {"local.retention.ms", "1", own}, {"flush.ms", "1", own},
		{"iceberg.enable", "true", own},
	}
	plain := settings{
		{"remote.storage.enable", "false", builtIn}, {"local.retention.ms", "-2", builtIn}, {"flush.ms", "2", builtIn},
		{"iceberg.enable", "false", builtIn},
	}
	l, accepts := &Link{}, func(setting) error { return nil }
	l.ExcludeSetting = excludingTiering(func(string) string { return "" })
	for _, l.TargetDefaults = range []bool{false, true} {
		for _, c := range [][2]settings{{tiered, plain}, {plain, tiered}} {
			p := &pair{source: &topic{settings: c[0]}}
			translated, _ := (&Translated{Link: l, MirrorMaker: true}).planSettings(p, c[1], 1, accepts)
			for _, plan := range []settingsPlan{translated, l.planSettings(p, c[1], accepts)} {
				if got := sortedKeys(plan.changes); !slices.Equal(got, []string{"flush.ms"}) {
					t.Errorf("from %v: changes %v", c[0], got)
				}
			}
		}
	}
}
