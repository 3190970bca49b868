package tagged

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/transport/internal/history"
)

// The response has a point for each interval of the query: null if the broker was not running then.
const (
	HistoryRequest  Field[HistoryQuery]     = 10_010
	HistoryResponse Field[[]*history.Point] = 10_010
)

// The response has the group's lag for each interval of the query: null if the broker does not know it.
const (
	GroupHistoryRequest  Field[GroupHistoryQuery] = 10_029
	GroupHistoryResponse Field[[]*int64]          = 10_029
)

// GroupHistoryQuery is a HistoryQuery for one group.
type GroupHistoryQuery struct {
	Group string
	Ages  []time.Duration
}

const agesMax = 500

// HistoryQuery selects the intervals between ascending ages. Unlike times, ages need no synchronized clocks.
type HistoryQuery struct{ Ages []time.Duration }

// Check validates the query.
func (q HistoryQuery) Check() error {
	if len(q.Ages) < 2 || len(q.Ages) > agesMax || q.Ages[0] < 0 || !slices.IsSorted(q.Ages) {
		return fmt.Errorf("a history request needs 2 to %d ascending ages that are not negative", agesMax)
	}
	return nil
}
