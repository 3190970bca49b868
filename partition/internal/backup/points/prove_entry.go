package points

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// ProveEntry fails unless next may follow base in a series: it has the intended logs, revives no expired restore point,
// and introduces no object that the collector may have deleted. base is nil for the first entry.
//
// lastPoint, which may be nil, is the catalog of base's latest restore point. Its logs may return, because the
// collector judges only by restore points.
func ProveEntry(lastPoint, base, next *Catalog, intended []*Log) error {
	if base == nil {
		base = &Catalog{Header: Header{Sequence: -1}}
	}
	latest := base.Latest.Point
	if next.Point != nil {
		latest = next.Sequence
	}
	switch {
	case next.Sequence != base.Sequence+1:
		return fmt.Errorf("it does not follow entry %d", base.Sequence)
	case next.Latest.Point != latest:
		return fmt.Errorf("the latest restore point is %d instead of %d", next.Latest.Point, latest)
	case next.Oldest.Point < base.Oldest.Point || next.Oldest.Point > latest:
		return fmt.Errorf("the oldest restore point moves from %d to %d", base.Oldest.Point, next.Oldest.Point)
	case next.Floor < base.Floor:
		return fmt.Errorf("the floor falls from %d to %d", base.Floor, next.Floor)
	case len(next.logs) != len(intended):
		return fmt.Errorf("it has %d logs instead of %d", len(next.logs), len(intended))
	}
	floor := min(base.Floor, base.Sequence) // only an edited entry has a higher one
	for _, want := range intended {
		l := next.logs[want.Partition]
		if l == nil || l.Start != want.Start || l.End != want.End || !slices.Equal(l.Extents, want.Extents) {
			return fmt.Errorf("%v does not read back as it was offered", want.Partition)
		}
		if lastPoint != nil && lastPoint.Latest == base.Latest && lastPoint.logs[l.Partition] == want {
			continue
		}
		before := cmp.Or(base.logs[l.Partition], &Log{})
		for _, o := range tiering.Introduced(before.Extents, l.Extents) {
			if o.Ticket.Number < floor {
				return fmt.Errorf("%v: the new object %s is below the floor %d", l.Partition, o.Object, floor)
			}
		}
	}
	return nil
}
