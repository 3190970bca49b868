// Package bucket lets actors use an object store without blocking, and keeps the counters and problems of that use.
//
// Work with a store takes several requests in a row. An actor writes it as callbacks, and a Client runs each of them in
// one of the actor's turns, so they may use its state.
package bucket

import (
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
)

// Operation is a kind of request to the store.
type Operation uint8

// The operations.
const (
	Put Operation = iota
	Get
	List
	Delete
	Operations // their number
)

func (o Operation) String() string { return [...]string{"put", "get", "list", "delete"}[o] }

// Bucket is a store with its counters. Any goroutine may use it.
type Bucket struct {
	Store env.ObjectStore

	Requests, Errors     [Operations]atomic.Int64
	Uploaded, Downloaded atomic.Int64 // bytes
}

// Step is a callback on its way to an actor, which must call Run. Each request in flight causes one.
type Step struct {
	actors.Unrefused
	Run func()
}

// Client is one actor's access to a bucket.
type Client struct {
	bucket *Bucket
	ctx    *actors.Context
	system *actors.System
	self   actors.PID
}

// NewClient returns the client of the actor that ctx belongs to.
func NewClient(ctx *actors.Context, b *Bucket) Client {
	return Client{b, ctx, ctx.System(), ctx.Self()}
}

// Resume has the actor call f. Any goroutine may call it.
func (c Client) Resume(f func()) { c.system.Send(c.self, &Step{Run: f}) }

// After calls f after a delay.
func (c Client) After(d time.Duration, f func()) {
	if d <= 0 {
		f()
		return
	}
	c.ctx.After(d, &Step{Run: f})
}

// Offload runs work outside the actor.
func (c Client) Offload(work func() error, then func(error)) {
	c.ctx.Offload(func() any {
		err := work()
		return &Step{Run: func() { then(err) }}
	})
}

// finish counts a request. A missing object and a taken key are results, not failures of the store.
func (c Client) finish(op Operation, err error, then func()) {
	if c.bucket.Requests[op].Add(1); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) {
		c.bucket.Errors[op].Add(1)
	}
	c.Resume(then)
}

// Create is env.ObjectStore.Create.
func (c Client) Create(key string, data []byte, then func(error)) {
	c.bucket.Store.Create(key, data, func(err error) {
		if err == nil {
			c.bucket.Uploaded.Add(int64(len(data)))
		}
		c.finish(Put, err, func() { then(err) })
	})
}

// Read is env.ObjectStore.Read.
func (c Client) Read(key string, limit int64, then func([]byte, error)) {
	c.bucket.Store.Read(key, limit, func(data []byte, err error) {
		c.bucket.Downloaded.Add(int64(len(data)))
		c.finish(Get, err, func() { then(data, err) })
	})
}

// ReadAt is env.ObjectStore.ReadAt.
func (c Client) ReadAt(key string, offset int64, into []byte, then func(error)) {
	c.bucket.Store.ReadAt(key, offset, into, func(err error) {
		if err == nil {
			c.bucket.Downloaded.Add(int64(len(into)))
		}
		c.finish(Get, err, func() { then(err) })
	})
}

// List is env.ObjectStore.List.
func (c Client) List(prefix, after string, limit int, then func([]env.Object, error)) {
	c.bucket.Store.List(prefix, after, limit, func(objects []env.Object, err error) {
		c.finish(List, err, func() { then(objects, err) })
	})
}

// Delete is env.ObjectStore.Delete. It makes no request without keys.
func (c Client) Delete(keys []string, then func(error)) {
	if len(keys) == 0 {
		then(nil)
		return
	}
	c.bucket.Store.Delete(keys, func(err error) { c.finish(Delete, err, func() { then(err) }) })
}

// Each runs the jobs 0 to n-1, at most limit at once. After an error it starts no more, and passes the first to then.
// A job may call done before it returns.
func Each(n, limit int, job func(i int, done func(error)), then func(error)) {
	var first error
	var advance func()
	next, running, starting := 0, 0, false
	advance = func() {
		if starting {
			return
		}
		for starting = true; first == nil && next < n && running < max(limit, 1); {
			next, running = next+1, running+1
			job(next-1, func(err error) {
				if running--; first == nil {
					first = err
				}
				advance()
			})
		}
		if starting = false; running == 0 {
			then(first)
		}
	}
	advance()
}

// Quota spaces transfers out to a rate. Any goroutine may use it.
type Quota struct{ next atomic.Int64 }

// Reserve returns how long a transfer must wait. now is monotonic, and rate is in bytes per second.
func (q *Quota) Reserve(now time.Duration, bytes, rate int64) time.Duration {
	cost := time.Duration(min(float64(bytes)/float64(rate), time.Hour.Seconds()) * float64(time.Second))
	for cost >= time.Microsecond { // otherwise there is no limit, and earlier reservations are void
		next := q.next.Load()
		if begin := max(now, time.Duration(next)); q.next.CompareAndSwap(next, int64(begin+cost)) {
			return begin - now
		}
	}
	q.next.Store(0)
	return 0
}
