package points

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Nothing pauses for a restore point, so no two partitions are seen at the same moment. Instead, every leader notes its
// high watermarks five times. All have taken one mark before any takes the next.
const (
	// MarkFirst also notes the log start offsets, so that none is above a consumer's offset.
	MarkFirst = iota
	// MarkPlain ends the positions that were stored outside transactions. What came before them is below MarkSeed.
	MarkPlain
	// MarkSeed is the least that the point has. It follows a barrier: the transactions that were committed before
	// MarkPlain have all their markers.
	MarkSeed
	// MarkLimit is the most that the point has. What has caused anything below MarkSeed is below it.
	MarkLimit
	// MarkLast follows another barrier, so a transaction with a marker below MarkLimit has all of them below this.
	MarkLast
	Marks // their number
)

// Window is what a leader has seen of a partition between the first and the last mark.
type Window struct {
	Marks [Marks]int64 `json:"marks"`
	// Ended are the transactions with a marker in it, in order.
	Ended []Ended `json:"ended,omitempty"`
	// Mirrored says that its transactions are those of another cluster. Stable is then its last stable offset.
	Mirrored bool  `json:"mirrored,omitempty"`
	Stable   int64 `json:"stable,omitempty"`
}

// Cut is where a partition ends in a restore point.
type Cut struct {
	End int64 `json:"end"` // exclusive
	// Plain is where the records outside transactions end. It is below End only for positions.
	Plain int64 `json:"plain"`
	// Open are the transactions without a marker below End. A restore appends their markers.
	Open []Ending `json:"open,omitempty"`
}

// Ending is a transaction that a restore ends.
type Ending struct {
	Open
	Commit bool `json:"commit,omitempty"`
}

// Seen is a partition with its window, and its log up to the last mark.
type Seen struct {
	*Log
	Window
}

// resolution is one run of Resolve.
type resolution struct {
	seen  []Seen
	ends  []int64
	named map[Read]int // indexes of seen by topic and partition
	// committed has the transactions in the point, and latest the last of them for each producer.
	committed map[transaction]bool
	latest    map[int64]Decision
	changed   bool
}

type transaction struct {
	producer int64
	Decision
}

// Resolve returns the cuts that differ from the ends of the logs. It begins at MarkSeed, and adds what that depends on
// until nothing is missing:
//
//   - A commit marker needs the records of its transaction in all partitions, and the producer's earlier transactions.
//   - A committed transaction needs the records that it has consumed, and the commits of their transactions.
//
// Each step goes back in time, so it stays below MarkLimit. Only a client that commits what it has not waited for can
// cause an error, after which another attempt is due. All other open transactions are aborted.
func Resolve(seen []Seen) (map[protocol.TopicPartition]Cut, error) {
	r := &resolution{
		seen: seen, named: map[Read]int{}, committed: map[transaction]bool{}, latest: map[int64]Decision{},
	}
	for i, s := range seen {
		r.ends = append(r.ends, s.Marks[MarkSeed])
		r.named[Read{Topic: s.Topic, Partition: s.Partition.Partition}] = i
	}
	for r.changed = !mutation.Is(mutation.PointSplitsTransactions); r.changed; {
		r.changed = false
		for i, s := range seen {
			for _, t := range s.Ended {
				if t.Commit && !s.Mirrored {
					r.visit(i, t)
				}
			}
		}
	}
	cuts := map[protocol.TopicPartition]Cut{}
	for i, s := range seen {
		if r.ends[i] > s.Marks[MarkLimit] {
			return nil, fmt.Errorf("a transaction was committed before partition %d of topic %s had its records",
				s.Partition.Partition, s.Topic)
		}
		if c := r.cut(i); c.End != s.End || c.Plain != s.End || len(c.Open) > 0 {
			cuts[s.Partition] = c
		}
	}
	return cuts, nil
}

func (r *resolution) visit(i int, t Ended) {
	id := transaction{t.Producer, t.Decision}
	latest, any := r.latest[t.Producer]
	earlier := any && t.Decision.compare(latest) < 0 && t.Marker < r.seen[i].Marks[MarkLimit]
	if !r.committed[id] && (t.Marker < r.ends[i] || earlier) {
		r.committed[id], r.changed = true, true
		if !earlier {
			r.latest[t.Producer] = slices.MaxFunc([]Decision{latest, t.Decision}, Decision.compare)
		}
	}
	if !r.committed[id] {
		return
	}
	r.extend(i, t.Next)
	for _, read := range t.Reads {
		j, ok := r.named[Read{Topic: read.Topic, Partition: read.Partition}]
		// A client may commit any number. One above the limit is nothing that it has read.
		if !ok || read.Offset > r.seen[j].Marks[MarkLimit] || mutation.Is(mutation.PointIgnoresReads) {
			continue
		}
		r.extend(j, read.Offset)
		for _, source := range r.seen[j].Ended {
			if source.Commit && source.First < read.Offset && source.Marker < r.seen[j].Marks[MarkLimit] {
				r.extend(j, source.Marker+1)
			}
		}
	}
}

func (r *resolution) extend(i int, end int64) {
	if end > r.ends[i] {
		r.ends[i] = end
		r.changed = true
	}
}

func (r *resolution) cut(i int) Cut {
	s := r.seen[i]
	if s.Mirrored { // the mirror continues from here, and brings the markers
		end := max(s.Stable, s.Start)
		return Cut{End: end, Plain: end}
	}
	c := Cut{End: r.ends[i], Plain: r.ends[i]}
	if s.Kind == Positions {
		c.Plain = s.Marks[MarkPlain]
	}
	for _, t := range s.Ended {
		if t.First < c.End && t.Marker >= c.End {
			c.Open = append(c.Open, Ending{t.Open, t.Commit && r.committed[transaction{t.Producer, t.Decision}]})
		}
	}
	for _, t := range s.Open {
		if t.First < c.End {
			c.Open = append(c.Open, Ending{Open: t})
		}
	}
	return c
}
