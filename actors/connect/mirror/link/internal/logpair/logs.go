// Package logpair compares the logs of one partition on two clusters, by batches and by live keys. It only reads.
package logpair

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/record"
)

// Logs is a partition on both clusters, with its offsets at one time.
type Logs struct {
	SourceLog, TargetLog clusterapi.Log
	// Invariant: the target's were read first, so a concurrent copy never makes it seem ahead.
	Source, Target clusterapi.Bounds
	Err            error // why the offsets are unknown
}

// ErrDiverged means that a copy has records that its source no longer has at those offsets.
var ErrDiverged = errors.New("data loss in an unclean leader election, or a different source topic; " +
	"delete the mirror topic to start over, or promote it")

// Divergence compares the copy's last batch with the source. Leader epochs cannot tell, because a copy has its own.
func (n *Logs) Divergence(ctx context.Context) error {
	if n.Source.End < n.Target.End {
		return fmt.Errorf("the source ends at offset %d, but the mirror topic at %d: %w",
			n.Source.End, n.Target.End, ErrDiverged)
	}
	last := n.Target.End - 1
	if last < max(n.Source.Start, n.Target.Start) {
		return nil
	}
	var batches [2]record.Batch
	for i, side := range []clusterapi.Log{n.TargetLog, n.SourceLog} {
		c := side.Read(last, last+1)
		c.FetchBytes = 1
		var err error
		batches[i], err = c.Next(ctx)
		if batches[i] == nil {
			return err
		}
	}
	if CompareBatches(batches[0], batches[1]) != Different {
		return nil
	}
	if regrouped(batches[0], batches[1]) {
		// All records of the copy's last batch count, as they do when the batches can be compared.
		_, err := n.records(ctx, max(batches[0].BaseOffset(), n.Source.Start, n.Target.Start), last+1)
		if !errors.As(err, new(Mismatch)) {
			return err
		}
	}
	return fmt.Errorf("source and mirror topic diverge at offset %d: %w", last, ErrDiverged)
}

func (n *Logs) Compacts() bool { return n.SourceLog.Topic.Compacts() || n.TargetLog.Topic.Compacts() }
