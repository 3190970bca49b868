package state

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/invariant"
)

const (
	// leaseTime is how long a killed process blocks the others.
	leaseTime = 10 * time.Second
	// leaseMargin is how much earlier the holder stops, so that its requests in flight end first.
	leaseMargin  = 2 * time.Second
	leaseRenewal = time.Second
	leasePoll    = 100 * time.Millisecond
	firstClaim   = -1
)

const keyLock = "lock/" // PROCESS: its ticket

var errLeaseLost = errors.New("could not renew the lease in the target's state topic in time; repeat the command")

type leaseKey struct{ store *Map }

// Lock waits for the link's lease. The returned context ends if the lease is lost, and Lock returns at once for it.
//
// A process writes a claim, whose offset is its ticket, and waits until no live claim has a lower one. Claims expire
// by the broker's append times, so the clocks of the processes do not matter.
func (s *Map) Lock(ctx context.Context) (_ context.Context, unlock func(), _ error) {
	if ctx.Value(leaseKey{s}) != nil {
		return ctx, func() {}, nil
	}
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	began := time.Now()
	if err := s.claim(ctx, firstClaim); err != nil {
		s.release(ctx) // the claim may have arrived
		return nil, nil, err
	}
	ticket := s.entry(keyLock + s.process).offset
	held, cancel := context.WithCancelCause(context.WithValue(ctx, leaseKey{s}, true))
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.renew(held, cancel, ticket, began)
	}()
	unlock = func() {
		cancel(nil)
		<-done
		s.release(ctx)
	}
	for s.Volatile() == nil && s.queued(ticket) {
		sleep.For(held, leasePoll)
		if err := s.Refresh(held); err != nil {
			unlock()
			return nil, nil, err
		}
	}
	return held, unlock, nil
}

// RequireLease asserts that ctx comes from Lock. A lost lease is no violation: it cancels ctx.
func (s *Map) RequireLease(ctx context.Context, step string) {
	invariant.Check(ctx.Value(leaseKey{s}) != nil, "%s without the lease in topic %s", step, s.topic)
}

func (s *Map) release(ctx context.Context) {
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), leaseMargin)
	defer stop()
	_ = s.write(ctx, map[string]entry{keyLock + s.process: {}}) // the claim expires anyway
	<-s.turn
}

func (s *Map) claim(ctx context.Context, ticket int64) error {
	return s.write(ctx, map[string]entry{keyLock + s.process: {value: strconv.AppendInt(nil, ticket, 10)}})
}

func (s *Map) renew(ctx context.Context, cancel context.CancelCauseFunc, ticket int64, sent time.Time) {
	expiry := time.AfterFunc(leaseTime-leaseMargin-time.Since(sent), func() { cancel(errLeaseLost) })
	defer expiry.Stop()
	for sleep.For(ctx, leaseRenewal) {
		sent = time.Now()
		if s.claim(ctx, ticket) == nil {
			expiry.Reset(leaseTime - leaseMargin - time.Since(sent))
		}
	}
}

// queued reports whether a live claim has a lower ticket.
func (s *Map) queued(ticket int64) bool {
	for _, process := range s.Names(keyLock) {
		s.mu.Lock()
		e, now := s.entries[keyLock+process], s.now
		s.mu.Unlock()
		other, _ := strconv.ParseInt(string(e.value), 10, 64)
		if other == firstClaim {
			other = e.offset
		}
		if process != s.process && other < ticket && now-e.time < leaseTime.Milliseconds() {
			return true
		}
	}
	return false
}
