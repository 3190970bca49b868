//go:build !noconnect

package server

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/file"
	"github.com/troupe-broker/troupe/cmd/internal/plugins"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestACustomPluginOverridesABuiltInOfTheSameName(t *testing.T) {
	custom := file.Source
	custom.Aliases = []string{"custom"}
	all := plugins.All(&shell.App{ExtraPlugins: connect.Plugins{Connectors: []connect.Plugin{custom}}})
	if found, _ := all.Connector(custom.Class); !slices.Equal(found.Aliases, custom.Aliases) {
		t.Errorf("%s is still the built-in connector", custom.Class)
	}
}
