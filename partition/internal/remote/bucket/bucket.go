// Package bucket lets actors use an object store without blocking, and keeps the counters and problems of that use.
//
// Work with a store takes several requests in a row. An actor writes it as callbacks, and a Client runs each of them in
// one of the actor's turns, so they may use its state.
package bucket

import (
	"cmp"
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
	// Suspects, unless nil, gets the extents that could not be read.
	Suspects *Suspects
	// CountsIn, unless nil, is the bucket whose counters include this one's requests.
	CountsIn *Bucket

	Requests, Errors     [Operations]atomic.Int64
	Uploaded, Downloaded atomic.Int64 // bytes
}

func (b *Bucket) counters() *Bucket { return cmp.Or(b.CountsIn, b) }

// Step is a callback on its way to an actor, which must call Run. Each request in flight causes one.
type Step struct {
	actors.Unrefused
	Run func()
}

// Loop runs callbacks one at a time.
type Loop struct {
	// Resume has f called in the loop. Any goroutine may call it.
	Resume func(f func())
	// Offload runs work beside the loop, and afterwards then in it.
	Offload func(work, then func())
}

// LoopOf returns that of the actor that ctx belongs to, which must run each Step that it receives.
func LoopOf(ctx *actors.Context) Loop {
	system, self := ctx.System(), ctx.Self()
	return Loop{
		Resume: func(f func()) { system.Send(self, &Step{Run: f}) },
		Offload: func(work, then func()) {
			ctx.Offload(func() any {
				work()
				return &Step{Run: then}
			})
		},
	}
}

// Client is one actor's access to a bucket.
type Client struct {
	bucket *Bucket
	ctx    *actors.Context
	loop   Loop
	prefix string
}

// NewClient returns the client of the actor that ctx belongs to.
func NewClient(ctx *actors.Context, b *Bucket) Client { return Client{b, ctx, LoopOf(ctx), ""} }

// NewLoopClient returns a client for use outside actors. It has neither After nor Check.
func NewLoopClient(loop Loop, b *Bucket) Client { return Client{bucket: b, loop: loop} }

// Under returns a client whose keys are relative to a prefix.
func (c Client) Under(prefix string) Client {
	c.prefix += prefix
	return c
}

// Path returns a key as the store knows it.
func (c Client) Path(key string) string { return c.prefix + key }

// Resume has the actor call f. Any goroutine may call it.
func (c Client) Resume(f func()) { c.loop.Resume(f) }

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
	var err error
	c.loop.Offload(func() { err = work() }, func() { then(err) })
}

// finish counts a request. A missing object and a taken key are results, not failures of the store.
func (c Client) finish(op Operation, err error, then func()) {
	c.bucket.counters().Requests[op].Add(1)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) {
		c.bucket.counters().Errors[op].Add(1)
	}
	c.Resume(then)
}

// Create is env.ObjectStore.Create.
func (c Client) Create(key string, data []byte, then func(error)) {
	c.bucket.Store.Create(c.prefix+key, data, func(err error) {
		if err == nil {
			c.bucket.counters().Uploaded.Add(int64(len(data)))
		}
		c.finish(Put, err, func() { then(err) })
	})
}

// Read is env.ObjectStore.Read.
func (c Client) Read(key string, limit int64, then func([]byte, error)) {
	c.bucket.Store.Read(c.prefix+key, limit, func(data []byte, err error) {
		c.bucket.counters().Downloaded.Add(int64(len(data)))
		c.finish(Get, err, func() { then(data, err) })
	})
}

// ReadAt is env.ObjectStore.ReadAt.
func (c Client) ReadAt(key string, offset int64, into []byte, then func(error)) {
	c.bucket.Store.ReadAt(c.prefix+key, offset, into, func(err error) {
		if err == nil {
			c.bucket.counters().Downloaded.Add(int64(len(into)))
		}
		c.finish(Get, err, func() { then(err) })
	})
}

// List is env.ObjectStore.List.
func (c Client) List(prefix, after string, limit int, then func([]env.Object, error)) {
	if after != "" {
		after = c.prefix + after
	}
	c.bucket.Store.List(c.prefix+prefix, after, limit, func(objects []env.Object, err error) {
		for i := range objects {
			objects[i].Key = objects[i].Key[len(c.prefix):]
		}
		c.finish(List, err, func() { then(objects, err) })
	})
}

// Delete is env.ObjectStore.Delete. It makes no request without keys.
func (c Client) Delete(keys []string, then func(error)) {
	if len(keys) == 0 {
		then(nil)
		return
	}
	paths := make([]string, len(keys))
	for i, key := range keys {
		paths[i] = c.prefix + key
	}
	c.bucket.Store.Delete(paths, func(err error) { c.finish(Delete, err, func() { then(err) }) })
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
		starting = true
		for first == nil && next < n && running < max(limit, 1) {
			next++
			running++
			job(next-1, func(err error) {
				running--
				if first == nil {
					first = err
				}
				advance()
			})
		}
		starting = false
		if running == 0 {
			then(first)
		}
	}
	advance()
}

// Steps runs some jobs in order, up to the first error.
func Steps(then func(error), jobs ...func(done func(error))) {
	Each(len(jobs), 1, func(i int, done func(error)) { jobs[i](done) }, then)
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
