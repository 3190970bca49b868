package instance

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
)

// peek asks where the other partitions end of tasks that have been given records. The client tells nothing of a partition without records, so one that the size of a
// fetch has left out, or whose broker answers a moment later, would look as if it had nothing, and records of the others would overtake its own. It costs a round trip
// for a poll, of tasks that read several partitions. Without an answer they go on with what they know.
func (w *worker) peek(fetches kgo.Fetches) {
	given, told := map[*work]bool{}, map[partition]bool{}
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if p := (partition{f.Topic, f.Partition}); w.of[p] != nil {
			given[w.of[p]], told[p] = true, true
		}
	})
	var silent []partition
	for t := range given {
		for p := range t.lanes {
			if !told[p] {
				silent = append(silent, p)
			}
		}
	}
	if len(silent) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(w.member.seat.ctx, streams.Patience)
	defer cancel()
	ends, err := lastStable.find(ctx, w.client, silent)
	if err != nil {
		w.Log.Debug("cannot check partitions for records", "application", w.topology.Name, "error", err)
	}
	for _, p := range silent {
		l := w.of[p].lanes[p]
		l.end = max(l.end, ends[p])
	}
}
