//go:build noconnect

package server

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cmd/internal/service/workerhealth"
)

// withConnect reports whether this binary includes Connect.
const withConnect = false

func (b *broker) newTables(env.Clock) tableWriter { return tableWriter{} }

func verifyTableFiles(context.Context, connect.Verification, *workerhealth.Tables) error {
	return errors.New("this binary was built with the tag noconnect")
}
