package quota

import "time"

// debtsKept is how long a Bucket is remembered at least: unlike a Rate it may be overdrawn for longer than its Window. Source:
// ClientQuotaManager.INACTIVE_SENSOR_EXPIRATION_TIME_SECONDS.
const debtsKept = time.Hour

// Mutations are how much of the metadata clients changed lately. Not safe for concurrent use.
type Mutations struct {
	window Window
	book   Book[Share, Bucket]
}

// NewMutations are none.
func NewMutations(over Window) *Mutations { return &Mutations{window: over} }

// Count counts a change of so many partitions, and returns how long who made it has to wait. If that is strict, the change is not made then and does not
// count.
func (m *Mutations) Count(of Limit, now time.Duration, partitions int, strict bool) (wait time.Duration) {
	b := m.book.Of(Window{1, max(m.window.whole(), debtsKept)}, now, of.Shared)
	if strict {
		return b.Take(m.window, now, of.Rate, float64(partitions))
	}
	return b.Force(m.window, now, of.Rate, float64(partitions))
}
