package task

import (
	"context"
	"runtime/debug"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// retainedInterval is between two questions to a connect.Retainer, and for how long an answer is waited for.
const retainedInterval = 30 * time.Second

// measuring keeps Counters.Retained up to date until stop. What could not be measured is unknown, not what it was before.
func (s *Spec) measuring(ctx context.Context, from connect.Source, every time.Duration) (stop func()) {
	r, ok := from.(connect.Retainer)
	if !ok {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	asking.Go(func() {
		defer s.Counters.Retained.Store(nil)
		for s.measure(ctx, r); sleep(ctx, every); {
			s.measure(ctx, r)
		}
	})
	return func() { cancel(); asking.Wait() }
}

func (s *Spec) measure(ctx context.Context, r connect.Retainer) {
	ctx, cancel := context.WithTimeout(ctx, retainedInterval)
	defer cancel()
	defer func() {
		if p := recover(); p != nil { // a plugin's, which would end the worker here
			s.Log.Error("panic while measuring the bytes retained for this source", "panic", p, "stack", string(debug.Stack()))
			s.Counters.Retained.Store(nil)
		}
	}()
	bytes, err := r.Retained(ctx)
	if err != nil || bytes < 0 {
		s.Log.Debug("cannot measure the bytes retained for this source", "error", err)
		s.Counters.Retained.Store(nil)
		return
	}
	s.Counters.Retained.Store(&bytes)
}
