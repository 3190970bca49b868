//go:build noconnect

package server

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cmd/internal/service/workerhealth"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// withConnect reports whether this binary includes Connect.
const withConnect = false

// Plugins are only those of troupe mirror, which need no further module.
func Plugins(a *shell.App) connect.Plugins {
	return connect.Plugins{Connectors: mirror.Login(a.Login).Plugins(), Converters: convert.All}
}

func (b *broker) newTables(env.Clock) tableWriter { return tableWriter{} }

func verifyTableFiles(context.Context, connect.Verification, *workerhealth.Tables) error {
	return errors.New("this binary was built with the tag noconnect")
}
