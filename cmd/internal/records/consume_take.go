package records

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ShareTaker keeps a member of a share group from asking a broker for more before it has answered for what it has. A poll of franz-go that takes records out of the
// client's buffer may set off the next fetch, also with kgo.ShareMaxRecordsStrict; what that acquires would wait, unknown to us, until its lock ran out. So
// records are handed out as they enter the buffer, and stay there until the next call. It is a hook of the client.
type ShareTaker struct {
	mu      sync.Mutex
	arrived []*kgo.Record // guarded by mu
	endPoll func()        // guarded by mu: returns when the poll has; may be nil
}

// OnFetchRecordBuffered keeps the record from the poll that waits for it.
func (t *ShareTaker) OnFetchRecordBuffered(r *kgo.Record) {
	t.mu.Lock()
	t.arrived = append(t.arrived, r)
	endPoll := t.endPoll
	t.mu.Unlock()
	if endPoll != nil {
		endPoll()
	}
}

// Next returns the records that have arrived, for which it waits a second at most. Those of earlier calls must have been acknowledged.
func (t *ShareTaker) Next(ctx context.Context, c *kgo.Client) ([]*kgo.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	if records := t.take(func() { cancel(); <-ended }); len(records) > 0 {
		return records, nil
	}
	err := fetchError(c.PollFetches(ctx)) // its records were handed out before
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return t.take(nil), err
}

// take returns what has arrived; whatever arrives from now on calls endPoll.
func (t *ShareTaker) take(endPoll func()) (records []*kgo.Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	records, t.arrived, t.endPoll = t.arrived, nil, endPoll
	return records
}
