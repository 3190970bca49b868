package protoclient

import (
	"fmt"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/ensemble"
)

const (
	// A round begins no call after roundTime, or once its results have roundBytes, so that they are committed soon.
	roundTime  = 100 * time.Millisecond
	roundBytes = 16 << 20
	// While keys wait, the workers of a round multiply by workerGrowth after each workerWait in which they finished
	// fewer than quickCalls each. A goroutine per key would cost more than a quick handler does.
	workerWait   = time.Millisecond
	workerGrowth = 8
	quickCalls   = 20
)

// round runs the calls of one partition's durable actors: different keys in parallel, and each key in order.
type round struct {
	handle func(*ensemble.Call) ensemble.Result
	done   chan struct{}

	mu        sync.Mutex
	waiting   []*ensemble.Call // the first of each key
	running   []*ensemble.Call // by worker; nil if it has none
	busy      int
	finished  int // since the workers were last counted
	bytes     int
	closing   bool // no more calls begin
	abandoned bool // results are ignored
}

// runCalls implements ensemble.Keyed.Handle. A call that outlasts the timeout fails, and its goroutine is abandoned.
func runCalls(first []*ensemble.Call, handle func(*ensemble.Call) ensemble.Result, timeout time.Duration) {
	r := &round{handle: handle, waiting: first, done: make(chan struct{})}
	closeAt := time.Now().Add(roundTime)
	for r.grow() && time.Now().Before(closeAt) {
		if r.wait(workerWait) {
			return
		}
	}
	if r.wait(time.Until(closeAt)) {
		return
	}
	r.close()
	if !r.wait(timeout) {
		r.abandon(fmt.Errorf("%w: Receive has not returned within the Timeout of %v", ErrAckTimeout, timeout))
	}
}

// wait reports whether the round ends in time.
func (r *round) wait(d time.Duration) bool {
	select {
	case <-r.done:
		return true
	case <-time.After(d):
		return false
	}
}

// grow adds workers if there are none or they are slow. It reports whether keys still wait.
func (r *round) grow() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	workers := max(1, len(r.running))
	if r.finished < quickCalls*len(r.running) {
		workers *= workerGrowth
	}
	r.finished = 0
	for len(r.running) < workers && len(r.waiting) > 0 && !r.closing {
		call := r.waiting[0]
		r.waiting, r.running = r.waiting[1:], append(r.running, call)
		r.busy++
		go r.work(len(r.running)-1, *call)
	}
	return len(r.waiting) > 0
}

// work handles copies of the calls, because the task reuses a call that was abandoned.
func (r *round) work(worker int, call ensemble.Call) {
	for more := true; more; {
		more = r.next(worker, r.handle(&call), &call)
	}
}

// next takes the result of a worker's call, and copies its next one, if it has any.
func (r *round) next(worker int, result ensemble.Result, into *ensemble.Call) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.abandoned {
		return false
	}
	call := r.running[worker].Finish(result)
	r.finished++
	r.bytes += len(result.State)
	for i := range result.Output {
		r.bytes += len(result.Output[i].Value)
	}
	r.closing = r.closing || r.bytes >= roundBytes
	switch {
	case r.closing:
		call = nil
	case call == nil && len(r.waiting) > 0:
		call, r.waiting = r.waiting[0], r.waiting[1:]
	}
	r.running[worker] = call
	if call != nil {
		*into = *call
		return true
	}
	r.busy--
	if r.busy == 0 {
		close(r.done)
	}
	return false
}

func (r *round) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closing = true
}

func (r *round) abandon(cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.abandoned = true
	for _, call := range r.running {
		if call != nil {
			call.Finish(ensemble.Result{Failure: outcomeOf(cause)})
		}
	}
}
