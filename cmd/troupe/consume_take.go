package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// shareTaker has a member of a share group acquire no record before it has answered for those it holds. A poll of franz-go that takes records out of the
// client's buffer may set off the next fetch, also with kgo.ShareMaxRecordsStrict; what that acquires would wait, unknown to us, until its lock ran out. So
// records are handed out as they enter the buffer, and stay there until the next call. It is a hook of the client.
type shareTaker struct {
	mu      sync.Mutex
	arrived []*kgo.Record // guarded by mu
	endPoll func()        // guarded by mu: returns when the latest poll has
}

// OnFetchRecordBuffered keeps the record from the poll that waits for it.
func (t *shareTaker) OnFetchRecordBuffered(r *kgo.Record) {
	t.mu.Lock()
	t.arrived = append(t.arrived, r)
	endPoll := t.endPoll
	t.mu.Unlock()
	if endPoll != nil {
		endPoll()
	}
}

// next returns the records that have arrived, or else waits for some, a second at most, and returns none. Those of earlier calls must have been acknowledged.
func (t *shareTaker) next(ctx context.Context, c *kgo.Client) ([]*kgo.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	t.mu.Lock()
	records := t.arrived
	t.arrived, t.endPoll = nil, func() { cancel(); <-ended }
	t.mu.Unlock()
	if len(records) > 0 {
		return records, nil
	}
	if err := fetchError(c.PollFetches(ctx)); !errors.Is(err, context.Canceled) { // its records were handed out before
		return nil, err
	}
	return nil, nil
}
