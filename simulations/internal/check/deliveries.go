package check

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Delivery is what an actor was given of one partition at once: the records from one place to the next, as its consumer says.
type Delivery struct {
	Key       protocol.TopicPartition
	From      int64 // where the one before ended, or the lease began
	Next      int64 // exclusive
	Committed bool  // with isolation level read_committed
	Reads     []Read
}

// deliveries: an actor was not given a record that lies between two places it was told, or was given one that does not, or another one.
//
// Why it suffices: what lies below a place that a consumer was told is committed, and never changes; the final read with the same isolation level shows all of
// it. An actor is told the places of a partition one behind the other, so that nothing lies between them unseen.
func deliveries(x *Index) (out []Anomaly) {
	parts := map[protocol.TopicPartition]*Partition{}
	final := map[protocol.TopicPartition][2][]Read{}
	for _, p := range x.Partitions {
		if p.Finished && p.FinishedCommitted && p.Topic.Durability != protocol.DurabilityOS {
			parts[p.Key], final[p.Key] = p, [2][]Read{p.finalReads(false), p.finalReads(true)}
		}
	}
	for _, d := range x.H.Deliveries {
		p := parts[d.Key]
		if p == nil {
			continue
		}
		all := final[d.Key][0]
		if d.Committed {
			all = final[d.Key][1]
		}
		all = slices.DeleteFunc(slices.Clone(all), func(r Read) bool { return r.Offset < d.From || r.Offset >= d.Next })
		if !slices.EqualFunc(all, d.Reads, func(a, b Read) bool { return a.Offset == b.Offset && a.Value == b.Value && b.Damage == "" }) {
			out = append(out, p.anomaly(Misdelivered, "from %d to %d an actor was given %v, where there are %v", d.From, d.Next, d.Reads, all))
		}
	}
	return out[:min(len(out), anomaliesMax)]
}
