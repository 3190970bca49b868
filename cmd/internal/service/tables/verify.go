package tables

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg"
)

// Verify compares the tables of a database with those of the brokers, for the worker inside this one. The lake has only
// the broker's settings, so no connector decides where its credentials are sent.
func (s *Service) Verify(ctx context.Context, v connect.Verification, locate iceberg.Locator) error {
	lake, err := s.openLake()
	if err != nil {
		return fmt.Errorf("the tables of the brokers: %w", err)
	}
	return lake.Verify(ctx, v, locate)
}
