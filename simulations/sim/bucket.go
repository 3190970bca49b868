package sim

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/env"
)

// BucketFaults says how an object store behaves. The chances are per request, and the means are of exponential draws.
type BucketFaults struct {
	// Latency is the mean delay of a request, and of its response.
	Latency time.Duration
	// Slow is the chance of either to take longer, by SlowMean.
	Slow     float64
	SlowMean time.Duration
	// Fail is the chance of an error without an effect. A Delete may still remove some of its objects.
	Fail float64
	// LostResponse is the chance of a write to take effect and fail. A Create may then report that its key is taken, as
	// after a retry.
	LostResponse float64
	// Late is the chance of a write to fail, and to take effect LateMean afterwards.
	Late     float64
	LateMean time.Duration
}

// QuietBucket is a store without faults.
var QuietBucket = BucketFaults{Latency: 2 * time.Millisecond}

// Bucket is an object store. It outlives processes: a request takes effect even if its sender has died meanwhile.
type Bucket struct {
	// Faults, Down and Denied may be changed at any time. Down fails every request, and Denied does so with 403.
	Faults       BucketFaults
	Down, Denied bool
	// Unreachable is a host for which the store is down, or nil.
	Unreachable *Host
	// Contested reports the keys for which writers compete. Any other key must only ever be written with one content,
	// also after its deletion.
	Contested func(key string) bool
	// Seen counts requests and faults by kind.
	Seen map[string]int
	// Changed, if set, is called when an object has been created or deleted.
	Changed func(key string, created bool)

	world   *World
	draw    *Stream
	pending int      // requests on their way, and late writes
	keys    []string // of objects, sorted
	objects map[string]object
	sums    map[string]uint64 // of every key that was written
}

type object struct {
	data     []byte
	modified time.Time
}

var errBucket = errors.New("simulated object store: request failed")

// NewBucket adds an empty bucket without faults.
func (w *World) NewBucket() *Bucket {
	return &Bucket{
		Faults: QuietBucket, Contested: func(string) bool { return false }, Seen: map[string]int{},
		world: w, draw: w.Stream("bucket"), objects: map[string]object{}, sums: map[string]uint64{},
	}
}

// Heal ends all faults. Requests in flight stay as they were drawn.
func (b *Bucket) Heal() { b.Faults, b.Down, b.Denied, b.Unreachable = QuietBucket, false, false, nil }

// Idle reports whether every request has taken effect or never will.
func (b *Bucket) Idle() bool { return b.pending == 0 }

// Objects yields keys and contents in order, for checkers. They must not change them.
func (b *Bucket) Objects() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, key := range b.keys {
			if !yield(key, b.objects[key].data) {
				return
			}
		}
	}
}

// Client is the bucket as a process sees it. No callback runs after the process has died.
func (b *Bucket) Client(p *Process) env.ObjectStore { return bucketClient{b, p} }

func (b *Bucket) delay() time.Duration {
	d := b.draw.Exp(b.Faults.Latency)
	if b.draw.Chance(b.Faults.Slow) {
		b.Seen["slow"]++
		d += b.draw.Exp(b.Faults.SlowMean)
	}
	return d
}

func (b *Bucket) create(key string, data []byte) error {
	sum := xxhash.Sum64(data)
	if before, ok := b.sums[key]; ok && before != sum && !b.Contested(key) {
		b.world.Fail("bucket: %s is overwritten with other content", key)
	}
	i, taken := slices.BinarySearch(b.keys, key)
	if taken {
		return fs.ErrExist
	}
	b.world.Trace.Bytes(data)
	b.keys, b.sums[key] = slices.Insert(b.keys, i, key), sum
	b.objects[key] = object{data, Epoch.Add(b.world.now)}
	if b.Changed != nil {
		b.Changed(key, true)
	}
	return nil
}

// CopyFrom adds the objects of another bucket whose keys are free, at once.
func (b *Bucket) CopyFrom(other *Bucket) {
	for key, data := range other.Objects() {
		_ = b.create(key, data) // fails only for a taken key
	}
}

// Remove deletes objects at once.
func (b *Bucket) Remove(keys []string) {
	for _, key := range keys {
		if i, ok := slices.BinarySearch(b.keys, key); ok {
			b.keys = slices.Delete(b.keys, i, i+1)
			delete(b.objects, key)
			if b.Changed != nil {
				b.Changed(key, false)
			}
		}
	}
}

func (b *Bucket) list(prefix, after string, limit int) (out []env.Object) {
	first, _ := slices.BinarySearch(b.keys, max(prefix, after+"\x00"))
	for _, key := range b.keys[first:] {
		if len(out) == limit || !strings.HasPrefix(key, prefix) {
			break
		}
		o := b.objects[key]
		out = append(out, env.Object{Key: key, Size: int64(len(o.data)), Modified: o.modified})
	}
	return out
}

type bucketClient struct {
	*Bucket
	process *Process
}

// bucketRequest is one call. apply runs in the store, and done in the process.
type bucketRequest struct {
	op, key string
	writes  bool
	apply   func() error
	partly  func() // if set, is the effect of a request that fails
	done    func(error)
}

func (c bucketClient) send(r bucketRequest) {
	if c.process.dead {
		return
	}
	c.pending++
	c.world.After(c.delay(), func() {
		c.pending--
		outcome, err := c.serve(r)
		c.Seen[outcome]++
		if err != nil {
			err = fmt.Errorf("%s %s: %w", r.op, r.key, err)
		}
		c.world.Trace.Event(outcome, int64(xxhash.Sum64String(r.key)))
		c.world.Trace.Printf("bucket: %s %s %s: %s, %v", c.process.Host.Name, r.op, r.key, outcome, err)
		c.process.After(c.delay(), func() { r.done(err) })
	})
}

// serve decides what becomes of a request that has arrived.
func (c bucketClient) serve(r bucketRequest) (outcome string, err error) {
	switch f := c.Faults; {
	case c.Down || c.Unreachable == c.process.Host:
		return "down", errBucket
	case c.Denied:
		return "denied", fs.ErrPermission
	case c.draw.Chance(f.Fail):
		if r.partly != nil {
			r.partly()
		}
		return "failed", errBucket
	case r.writes && c.draw.Chance(f.LostResponse):
		if r.apply() == nil && r.op == "create" && c.draw.Chance(0.5) {
			return "retried", fs.ErrExist
		}
		return "response lost", errBucket
	case r.writes && c.draw.Chance(f.Late):
		c.pending++
		c.world.After(c.draw.Exp(f.LateMean), func() {
			c.pending--
			c.world.Trace.Event("late write", int64(xxhash.Sum64String(r.key)))
			c.world.Trace.Printf("bucket: late %s %s: %v", r.op, r.key, r.apply())
		})
		return "late", errBucket
	case r.writes && c.process.dead:
		return "written after a crash", r.apply()
	}
	return r.op, r.apply()
}

// Create implements env.ObjectStore.
func (c bucketClient) Create(key string, data []byte, done func(error)) {
	sent := bytes.Clone(data)
	c.send(bucketRequest{
		op: "create", key: key, writes: true, apply: func() error { return c.create(key, sent) },
		done: func(err error) {
			if !bytes.Equal(data, sent) {
				c.world.Fail("bucket: the data of %s changed during its upload", key)
			}
			done(err)
		},
	})
}

// get reads an object. take runs in the process, and only if the object exists.
func (c bucketClient) get(op, key string, take func([]byte) error, done func(error)) {
	var found object
	c.send(bucketRequest{
		op: op, key: key,
		apply: func() error {
			var ok bool
			if found, ok = c.objects[key]; !ok {
				return fs.ErrNotExist
			}
			return nil
		},
		done: func(err error) {
			if err == nil {
				err = take(found.data)
			}
			done(err)
		},
	})
}

// Read implements env.ObjectStore.
func (c bucketClient) Read(key string, limit int64, done func([]byte, error)) {
	var out []byte
	c.get("read", key, func(data []byte) error {
		if int64(len(data)) > limit {
			return fmt.Errorf("read %s: larger than %d bytes", key, limit)
		}
		out = bytes.Clone(data)
		return nil
	}, func(err error) { done(out, err) })
}

// ReadAt implements env.ObjectStore.
func (c bucketClient) ReadAt(key string, offset int64, into []byte, done func(error)) {
	c.get("read range", key, func(data []byte) error {
		if offset+int64(len(into)) > int64(len(data)) {
			return fmt.Errorf("read %s: %w", key, io.ErrUnexpectedEOF)
		}
		copy(into, data[offset:])
		return nil
	}, done)
}

// List implements env.ObjectStore.
func (c bucketClient) List(prefix, after string, limit int, done func([]env.Object, error)) {
	var out []env.Object
	c.send(bucketRequest{op: "list", key: prefix, done: func(err error) { done(out, err) }, apply: func() error {
		out = c.list(prefix, after, limit)
		return nil
	}})
}

// Delete implements env.ObjectStore.
func (c bucketClient) Delete(keys []string, done func(error)) {
	keys = slices.Clone(keys)
	c.send(bucketRequest{
		op: "delete", key: strings.Join(keys, " "), writes: true, done: done,
		apply: func() error { c.Remove(keys); return nil },
		partly: func() {
			c.Remove(slices.DeleteFunc(slices.Clone(keys), func(string) bool { return c.draw.Chance(0.5) }))
		},
	})
}
