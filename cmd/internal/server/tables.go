//go:build !noconnect

package server

import (
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cmd/internal/tables"
)

// newTables also gives the catalog its tables.
func (b *broker) newTables(clock env.Clock) tableWriter {
	if !b.settings.HasIceberg() {
		return tableWriter{}
	}
	service := tables.New(b.settings, clock, b.log)
	b.loadTable = service.Metadata
	return tableWriter{service.Statuses, service.Run}
}
