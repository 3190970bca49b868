package mirror

import (
	"maps"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestSubcommandsUseTheRulesOfTheStoredMirror(t *testing.T) {
	rules := func(args ...string) connect.Config {
		cmd, out := &cobra.Command{}, connect.Config{}
		registerRules(cmd.Flags())
		if err := cmd.ParseFlags(args); err != nil {
			t.Fatal(err)
		}
		addRules(out, cmd)
		return out
	}
	got := rules("--" + adoptFlag)
	if got["use.defaults.from"] != "source" || got["mirrormaker.compatible"] != "false" || !got.Bool(adoptKey) {
		t.Error(got)
	}
	adoptRules(got, connect.Config{"mirrormaker.compatible": "true", "sync.group.offsets.forward.only": "true"})
	if !maps.Equal(got, connect.Config{"mirrormaker.compatible": "true"}) {
		t.Error(got)
	}
}
