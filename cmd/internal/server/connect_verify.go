//go:build !noconnect

package server

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg"
	"github.com/troupe-broker/troupe/cmd/internal/service/workerhealth"
)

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
