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
}

// TopicLags is like EachLag, with a row for each group and topic.
func (d *Directory) TopicLags(ctx context.Context, table *partition.Table) (out []TopicLag) {
	index := map[[2]string]int{}
	expect := func(l Lag) {
		key := [2]string{l.Group, l.Topic}
		if _, seen := index[key]; !seen {
			index[key], out = len(out), append(out, TopicLag{Group: l.Group, Topic: l.Topic})
		}
		out[index[key]].Partitions++
		out[index[key]].Unknown++
	}
	d.runSurvey(ctx, &survey{table: table, expect: expect, visit: func(b behind) {
		sum := &out[index[[2]string{b.Group, b.Topic}]]
		sum.Records, sum.Unknown = sum.Records+b.Records, sum.Unknown-1
	}})
	return out
}
