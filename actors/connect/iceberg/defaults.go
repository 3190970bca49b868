package iceberg

import (
	"cmp"
	"context"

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

// shortSummariesLevel is the feature level from which no node can return to a release without rules.InManifestList.
const shortSummariesLevel = 5

// levelReader is a connect.TopicReader that knows the feature level of its cluster. Apache Kafka has 0.
type levelReader interface {
	FeatureLevel(context.Context) (int16, error)
}

// hasShortSummaries is table.Config.ShortSummaries. If the level is unknown, it chooses what every release reads.
func (w *writer) hasShortSummaries(ctx context.Context) bool {
	cluster, ok := w.task.Topics.(levelReader)
	if !ok {
		return true
	}
	level, err := cluster.FeatureLevel(ctx)
	return err == nil && (level == 0 || level >= shortSummariesLevel)
}
