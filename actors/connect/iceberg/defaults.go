package iceberg

import (
	"cmp"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/partitioning"
)

// defaultPartitionKey is the table property that replaces partitioning.Default. New upsert tables have it, because an
// update deletes a row in the partition of its earlier time: each commit would write a file for most hours of history.
const (
	defaultPartitionKey = "troupe.partition.default"
	unpartitioned       = "none"
)

// partitioning returns the value of iceberg.partition.by that applies to the table.
func (w *writer) partitioning() string {
	return cmp.Or(w.task.Config.Text(partitionBy), w.table.Properties[defaultPartitionKey], partitioning.Default)
}
