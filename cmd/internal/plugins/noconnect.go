//go:build noconnect

package plugins

import (
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// All returns only the plugins of troupe mirror, which need no further module.
func All(a *shell.App) connect.Plugins {
	return connect.Plugins{Connectors: mirror.Login(a.Login).Plugins(), Converters: convert.All}
}
