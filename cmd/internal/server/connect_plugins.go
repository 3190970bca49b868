//go:build !noconnect

package server

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cmd/internal/service/tables"
	"github.com/troupe-broker/troupe/cmd/internal/service/workerhealth"
)

// withConnect reports whether this binary includes Connect.
const withConnect = true

// newTables also gives the catalog its tables.
func (b *broker) newTables(clock env.Clock) tableWriter {
	if !b.settings.HasIceberg() {
		return tableWriter{}
	}
	service := tables.New(b.settings, clock, b.log)
	b.loadTable, b.listTables = service.Metadata, service.Tables
	if b.worker != nil && b.worker.broker == b.settings { // the nodes of troupe dev share the first one's
		b.worker.verify = func(ctx context.Context, v connect.Verification, status *workerhealth.Tables) error {
			return service.Verify(ctx, v, locator(status))
		}
	}
	return tableWriter{service.Statuses, service.Run}
}

// verifyTableFiles is the tableVerifier of a worker without a broker's store. It uses the worker's own credentials.
func verifyTableFiles(ctx context.Context, v connect.Verification, tables *workerhealth.Tables) error {
	return iceberg.VerifyFiles(ctx, v, locator(tables))
}

// locator finds a table by the status that the brokers give the worker's user.
func locator(tables *workerhealth.Tables) iceberg.Locator {
	return func(ctx context.Context, topic string) (iceberg.Located, error) {
		t, err := tables.Of(ctx, topic)
		if err == nil && t.Metadata == "" && t.State != "waiting" && t.State != "starting" {
			err = fmt.Errorf("the Iceberg table is %s: %s", t.State, t.Problem)
		}
		return iceberg.Located{Namespace: t.Namespace, Name: t.Name, Metadata: t.Metadata}, err
	}
}
