package iceberg

import (
	"context"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

const (
	// ownerKey is the table property with the Owner's stamp.
	ownerKey = "troupe.owner"
	// claimSetting names a stamp whose tables the cluster may take over.
	claimSetting = "iceberg.claim.from"
)

// Owner tells a cluster from the copies of its data directories, which have its topic IDs.
type Owner interface {
	// Stamp identifies the cluster's present history. It is empty if tables must not get one.
	Stamp() string
	// Follows reports whether the cluster continues the history of a stamp.
	Follows(ctx context.Context, stamp string) bool
}

// checkOwner refuses a table that another history of the cluster has stamped.
func (w *writer) checkOwner(ctx context.Context, m *format.Metadata) error {
	stamp := m.Properties[ownerKey]
	if w.lake.owner == nil || stamp == "" || stamp == w.task.Config[claimSetting] || w.lake.owner.Follows(ctx, stamp) {
		return nil
	}
	return &StopError{
		"the table " + w.name.String() + " belongs to another cluster, of which this one is a copy or an earlier state",
		"if that cluster is gone for good, set " + claimSetting + "=" + stamp + "; otherwise " + newTable,
	}
}

// stamp is the value of ownerKey that the lake's tables should have, or empty.
func (l *Lake) stamp() string {
	if l.owner == nil {
		return ""
	}
	return l.owner.Stamp()
}

// keepOwner stamps the table, also an idle one, so that a copy of the cluster from before leaves it alone.
func (w *writer) keepOwner(ctx context.Context) error {
	if stamp := w.lake.stamp(); stamp == "" || stamp == w.table.Properties[ownerKey] {
		return nil
	}
	return w.table.Alter(ctx, func() (*format.Change, error) {
		if err := w.checkOwner(ctx, w.table.Metadata); err != nil {
			return nil, err
		}
		return &format.Change{Properties: map[string]string{ownerKey: w.lake.stamp()}}, nil
	})
}
