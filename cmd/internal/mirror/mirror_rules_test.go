package mirror

import (
	"maps"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestTheCompatibleFlagAndAnOlderMirrorKeepMirrorMakersDefaults(t *testing.T) {
	rules := func(args ...string) connect.Config {
		cmd, out := &cobra.Command{}, connect.Config{}
		registerRules(cmd.Flags())
		if err := cmd.ParseFlags(args); err != nil {
			t.Fatal(err)
		}
		addRules(out, cmd)
		return out
	}
	if got := rules("--" + compatibleFlag); !maps.Equal(got, connect.Config{"mirrormaker.compatible": "true"}) {
		t.Error(got)
	}
	got := rules("--forward-only")
	if got["use.defaults.from"] != "source" || !got.Bool("sync.group.offsets.forward.only") {
		t.Error(got)
	}
	adoptRules(got, connect.Config{})
	if len(got) > 0 {
		t.Error(got)
	}
}
