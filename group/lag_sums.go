package group

import (
	"context"

	"github.com/troupe-broker/troupe/partition"
)

// TopicLag is the lag of a group, summed over its committed offsets in a topic.
type TopicLag struct {
	Group, Topic string
	Records      int64
	// Partitions have a committed offset. Of those, Records lacks the Unknown ones, whose leaders did not respond.
	Partitions, Unknown int
	// Members says that the group has some.
	Members bool
}

// TopicLags is like Lags, with a row for each group and topic. It covers every committed offset, and reads no log.
func (d *Directory) TopicLags(ctx context.Context, table *partition.Table) (out []TopicLag) {
	index := map[[2]string]int{}
	add := func(b behind) *TopicLag {
		key := [2]string{b.Group, b.Topic}
		if _, seen := index[key]; !seen {
			index[key], out = len(out), append(out, TopicLag{Group: b.Group, Topic: b.Topic, Members: b.members})
		}
		out[index[key]].Partitions++
		return &out[index[key]]
	}
	s := d.newSurvey(table, func(b behind) { add(b).Records += b.Records })
	s.unmeasured = func(b behind) { add(b).Unknown++ }
	s.runAll(ctx)
	return out
}
