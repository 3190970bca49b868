package instance

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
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
		deleted, err := kadm.NewClient(client).DeleteRecords(ctx, offsets)
		_, denied := errors.AsType[*kadm.AuthError](err)
		if err = errors.Join(err, deleted.Error()); denied || errors.Is(err, kerr.TopicAuthorizationFailed) {
			w.Log.Warn("repartition topics grow without limit, because the application lacks DELETE on them",
				"application", w.topology.Name)
		} else if err != nil {
			w.Log.Debug("cannot purge processed records", "application", w.topology.Name, "error", err)
		}
	}()
}
