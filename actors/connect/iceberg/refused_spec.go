package iceberg

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/partitioning"
)

// afterRefusedSpec takes the result of applying a value of iceberg.partition.by. If the catalog takes no transforms,
// the default leaves the table as it is, and any other value stops it.
func (w *writer) afterRefusedSpec(ctx context.Context, wanted string, err error) error {
	if !errors.Is(err, catalog.ErrTransforms) {
		return err
	} else if wanted != partitioning.Default {
		return &StopError{partitionBy + "=" + wanted + ": " + err.Error(),
			"set it to none, or to columns without transforms"}
	}
	if err := w.setProperty(ctx, partitionKey, wanted); err != nil {
		return err
	}
	connect.Warn(w.task.Log, "table %s is not partitioned by %s: %v", w.name, wanted, err)
	return nil
}
