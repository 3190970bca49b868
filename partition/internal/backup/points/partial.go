package points

import (
	"path"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Excludes reports whether some patterns of backup.exclude.topics leave a topic out. The topics that the restore of
// others depends on always stay.
func Excludes(patterns []string, topic string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, topic) // the setting has only valid patterns
		return matches && !protocol.IsInternal(topic) && topic != protocol.SchemasTopic
	})
}

// Stale returns the log for a partition that a restore point lacks: the longest of that in the last point, that in the
// last entry and that which its leader offers. Each may be nil, and so may the result.
//
// All its records precede the first mark, so the point has everything that they depend on. An upload that has started
// again, and cannot finish, does not replace what the backup has.
func Stale(inPoint, inEntry, offered *Log, firstMark int64) (longest *Log) {
	if offered != nil && offered.End > firstMark {
		offered = nil
	}
	for _, l := range []*Log{inPoint, inEntry, offered} {
		if l != nil && (longest == nil || l.End >= longest.End) {
			longest = l
		}
	}
	return longest
}

// FirstUndecided returns the first offset of an open transaction, or else the end.
func (l *Log) FirstUndecided() int64 {
	stable := l.End
	for _, t := range l.Open {
		stable = min(stable, t.First)
	}
	return max(stable, l.Start)
}

// Frozen returns a stale log as a partition in which nothing has happened during the attempt.
func Frozen(l *Log, mirrored bool) Seen {
	s := Seen{Log: l, Window: Window{Mirrored: mirrored, Stable: l.FirstUndecided()}}
	for mark := range Marks {
		s.Marks[mark] = l.End
	}
	return s
}

// AwaitedMarker reports whether one of some producers had an open transaction at any time since the first mark. If no
// partition of a point did, their commits need no barrier.
func (s Seen) AwaitedMarker(producers map[int64]bool) bool {
	open := slices.ContainsFunc(s.Open, func(t Open) bool { return producers[t.Producer] })
	ended := slices.ContainsFunc(s.Ended, func(t Ended) bool { return producers[t.Producer] })
	return (open || ended) && !s.Mirrored
}

// Gone returns Deleted with each topic once, and without those that are back after an exclusion.
func (c *Catalog) Gone() (gone []Deleted) {
	known := map[string]bool{}
	for tp := range c.logs {
		known[tp.Topic.String()] = true
	}
	for _, d := range slices.Backward(c.Deleted) {
		if !known[d.ID] {
			gone = append(gone, d)
		}
		known[d.ID] = true
	}
	slices.Reverse(gone)
	return gone
}
