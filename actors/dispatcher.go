package actors

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
)

// Dispatcher decides when and where actors run.
type Dispatcher interface {
	// Schedule arranges that actor.Run is called once, later, from outside any actor: never before Schedule has returned.
	Schedule(actor Runnable)
	// Turn bounds the messages of one run. 1 means single steps: every run does exactly one thing (a system message, one message, the
	// end of a turn), which gives a simulator its finest interleaving.
	Turn() int
}

// Runnable is an actor that has something to do. It is no function, so that scheduling allocates nothing.
type Runnable interface{ Run() }

// pool is the production dispatcher: a few workers, parked when there is nothing to do, and one list of ready cells. The list is
// linked through the cells, so scheduling allocates nothing.
//
// Rejected: a goroutine per wake (protoactor's default), whose fresh stack is grown on every activation: 7 us a round trip, where
// this takes well under 1.
type pool struct {
	clock      env.Clock
	mu         sync.Mutex
	wake       sync.Cond
	head, tail *cell
	idle       int // parked workers
	woken      int // of these, signalled and not yet running
	closed     bool
	workers    sync.WaitGroup

	running  int           // workers that are in a turn
	expected time.Duration // the sum of cell.cost over the ready and the running cells
	tookAt   time.Duration // when a worker last took a cell
	watchdog env.Timer     // nil unless it is set

	busySince atomic.Int64 // tookAt while a cell is ready and no worker is idle, otherwise 0; written under mu
}

const (
	// backlogPerWorker is the expected work that each running worker may have ahead of it before another one is woken.
	// Waking a thread costs more than most turns, and a single worker lets messages accumulate into larger turns.
	backlogPerWorker = 200 * time.Microsecond
	// watchdogDelay bounds the wait behind a turn that takes longer than expected, if nothing else is scheduled.
	watchdogDelay = 2 * time.Millisecond
	// yieldAfter is how long a worker runs before it lets connections and offloaded work use its processor.
	yieldAfter = 100 * time.Microsecond
)

func newPool(workers int, clock env.Clock) *pool {
	p := &pool{clock: clock}
	p.wake.L = &p.mu
	for range workers {
		p.workers.Go(p.work)
	}
	return p
}

// schedule appends c to the ready list.
func (p *pool) schedule(c *cell) {
	p.mu.Lock()
	if p.tail == nil {
		p.head = c
	} else {
		p.tail.next = c
	}
	p.tail = c
	c.cost = c.measured
	p.expected += time.Duration(c.cost)
	p.wakeIfNeeded()
	p.mu.Unlock()
}

// wakeIfNeeded wakes a parked worker unless the running ones will soon reach the ready cells. Called with mu held.
func (p *pool) wakeIfNeeded() {
	if p.head != nil && p.idle == 0 {
		p.busySince.Store(int64(p.tookAt))
	} else if p.busySince.Load() != 0 {
		p.busySince.Store(0)
	}
	switch {
	case p.head == nil || p.idle == 0 || p.woken > 0:
	case p.running == 0,
		p.expected > time.Duration(p.running)*backlogPerWorker,
		p.clock.Mono()-p.tookAt > backlogPerWorker:
		p.woken++
		p.wake.Signal()
	case p.watchdog == nil:
		p.watchdog = p.clock.AfterFunc(watchdogDelay, p.check)
	}
}

// Blocked is for how long no worker has begun a turn, if an actor is waiting for one; otherwise 0. It is always 0 with
// a Config.Dispatcher.
func (s *System) Blocked() time.Duration {
	if s.pool == nil {
		return 0
	}
	if since := s.pool.busySince.Load(); since != 0 {
		return s.clock.Mono() - time.Duration(since)
	}
	return 0
}

// check is the watchdog's callback.
func (p *pool) check() {
	p.mu.Lock()
	p.watchdog = nil
	p.wakeIfNeeded()
	p.mu.Unlock()
}

// work runs cells until the pool is closed and nothing is ready.
func (p *pool) work() {
	var unyielded time.Duration
	p.mu.Lock()
	defer p.mu.Unlock()
	for now := p.clock.Mono(); ; {
		if p.head == nil {
			if !p.await() {
				return
			}
			now, unyielded = p.clock.Mono(), 0
		}
		began := now
		now = p.runNext(began)
		if unyielded += now - began; unyielded >= yieldAfter && p.head != nil {
			p.wakeIfNeeded() // other goroutines may keep the processor for long
			p.mu.Unlock()
			runtime.Gosched()
			now, unyielded = p.clock.Mono(), 0
			p.mu.Lock()
		}
	}
}

// await parks until a cell is ready, and returns false if the pool is closed instead. Called with mu held.
func (p *pool) await() bool {
	for p.head == nil && !p.closed {
		p.idle++
		p.wake.Wait()
		p.idle--
		if p.woken > 0 {
			p.woken--
		}
	}
	return p.head != nil
}

// runNext gives the first ready cell a turn, and returns the time of its end. It releases mu meanwhile.
func (p *pool) runNext(now time.Duration) (ended time.Duration) {
	c := p.head
	if p.head, c.next = c.next, nil; p.head == nil {
		p.tail = nil
	}
	cost := time.Duration(c.cost)
	p.running, p.tookAt = p.running+1, now
	p.wakeIfNeeded()
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		p.running, p.expected = p.running-1, p.expected-cost
		c.measured = int32((3*time.Duration(c.measured) + min(max(ended-now, 0), time.Millisecond)) / 4)
	}()
	c.Run()
	return p.clock.Mono()
}

// close lets the workers finish what is ready and end.
func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	if p.watchdog != nil {
		p.watchdog.Stop()
	}
	p.wake.Broadcast()
	p.mu.Unlock()
	p.workers.Wait()
}
