package instance

import (
	"context"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kgo"
)

// At most bulkRestores tasks of an instance restore more than bulkBytes at a time, because each takes tens of megabytes
// for fetching and for the write buffers of its database.
const bulkRestores, bulkBytes = 2, 1 << 20

// catchUp restores up to the ends. A large restore waits for its turn, and gives that up while it gets no records.
func (r *restorer) catchUp(ctx context.Context, cl *kgo.Client, left map[partition]span) error {
	slots, hasSlot := r.by.shelf.bulk, false
	release := func() {
		if hasSlot {
			hasSlot = false
			<-slots
		}
	}
	defer release()
	reading, bytes := maps.Clone(left), 0
	err := catchUp(ctx, cl, left, func(f kgo.Fetches) error {
		f.EachRecord(func(r *kgo.Record) { bytes += len(r.Key) + len(r.Value) })
		if f.Empty() {
			release()
		} else if bytes > bulkBytes && !hasSlot && len(left) > 0 {
			select {
			case slots <- struct{}{}:
				hasSlot = true
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		for p := range reading { // a source topic is not fetched beyond its committed offset
			_, more := left[p]
			if _, source := r.bounds[p]; source && !more {
				cl.RemoveConsumePartitions(map[string][]int32{p.topic: {p.number}})
				delete(reading, p)
			}
		}
		return r.take(f, len(left) == 0)
	})
	if err != nil || !hasSlot || r.by.shelf.from == nil {
		return err
	}
	r.backend, err = r.by.shelf.reopen(r.taskID)
	if err != nil {
		return err
	}
	for _, s := range r.into {
		if offset, _ := r.backend.Offset(s.Name); offset != r.logged[s.Name] {
			return fmt.Errorf("store %s is at offset %d after reopening, not at %d", s.Name, offset, r.logged[s.Name])
		}
	}
	return r.open()
}
