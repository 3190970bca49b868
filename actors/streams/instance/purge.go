package instance

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// purgeWait bounds a purge.
const purgeWait = 10 * time.Second

// purge deletes from repartition topics what is processed: nobody reads it again, and they keep everything otherwise. Whatever fails is deleted the next time.
// Source: TaskManager.maybePurgeCommittedRecords.
func (w *worker) purge(now time.Time) {
	if now.Sub(w.purged) < w.PurgeInterval {
		return
	}
	w.purged = now
	offsets := kadm.Offsets{}
	for p, t := range w.of {
		if l := t.lanes[p]; l.from > 0 && slices.Contains(t.part.Internal, p.topic) {
			offsets.AddOffset(p.topic, p.number, l.from, -1)
		}
	}
	if len(offsets) == 0 {
		return
	}
	client := w.client
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), purgeWait)
		defer cancel()
		if _, err := kadm.NewClient(client).DeleteRecords(ctx, offsets); err != nil {
			w.Log.Debug("cannot purge processed records", "application", w.topology.Name, "err", err)
		}
	}()
}
