package sim

import (
	"bytes"
	"errors"
	"io"
	"io/fs"

	"github.com/troupe-broker/troupe/actors/env"
)

// Inspect returns the bucket for a checker: read-only, without faults or delays, and outside the trace. read is called
// with the key of each object that it reads.
func (b *Bucket) Inspect(read func(key string)) env.ObjectStore { return bucketView{b, read} }

type bucketView struct {
	bucket *Bucket
	read   func(key string)
}

// Read implements env.ObjectStore.
func (v bucketView) Read(key string, _ int64, done func([]byte, error)) {
	o, ok := v.bucket.objects[key]
	if !ok {
		done(nil, fs.ErrNotExist)
		return
	}
	v.read(key)
	done(bytes.Clone(o.data), nil)
}

// ReadAt implements env.ObjectStore.
func (v bucketView) ReadAt(key string, offset int64, into []byte, done func(error)) {
	switch o, ok := v.bucket.objects[key]; {
	case !ok:
		done(fs.ErrNotExist)
	case offset+int64(len(into)) > int64(len(o.data)):
		done(io.ErrUnexpectedEOF)
	default:
		v.read(key)
		copy(into, o.data[offset:])
		done(nil)
	}
}

// List implements env.ObjectStore.
func (v bucketView) List(prefix, after string, limit int, done func([]env.Object, error)) {
	done(v.bucket.list(prefix, after, limit), nil)
}

// Create implements env.ObjectStore.
func (bucketView) Create(_ string, _ []byte, done func(error)) { done(errors.ErrUnsupported) }

// Delete implements env.ObjectStore.
func (bucketView) Delete(_ []string, done func(error)) { done(errors.ErrUnsupported) }
