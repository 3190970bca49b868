package bucket

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
)

// probePrefix begins the keys of the objects that Check creates and deletes.
const probePrefix = "probe/"

// check is one run of Check.
type check struct {
	Client
	key      string
	created  bool
	failures []error
}

var probeData = []byte("A broker checks its access to this store\n")

// Check tries every kind of request. Its error names all that is missing. usable says that uploads are safe, which
// they also are if only deletion fails.
func (c Client) Check(then func(usable bool, err error)) {
	k := &check{Client: c, key: fmt.Sprintf("%s%016x", probePrefix, c.ctx.Rand())}
	steps := []func(done func(error)){k.create, k.read, k.overwrite, k.list}
	Each(len(steps), 1, func(i int, done func(error)) {
		steps[i](func(err error) {
			if err != nil {
				k.failures = append(k.failures, err)
			}
			if err != nil && KindOf(err) != Unavailable {
				err = nil // go on, to name the other permissions too
			}
			done(err)
		})
	}, func(outage error) {
		usable := len(k.failures) == 0
		if outage != nil && !k.created {
			then(false, k.summary(nil))
			return
		}
		c.Delete([]string{k.key}, func(err error) { then(usable, k.summary(err)) })
	})
}

func (k *check) summary(last error) error {
	if last != nil {
		k.failures = append(k.failures, last)
	}
	if len(k.failures) == 0 {
		return nil
	}
	reasons := make([]string, len(k.failures))
	for i, err := range k.failures {
		reasons[i] = err.Error()
	}
	return &Error{KindOf(k.failures[0]), strings.Join(reasons, "; ")}
}

func (k *check) create(done func(error)) {
	k.Upload(k.key, probeData, func(err error) {
		k.created = err == nil
		done(err)
	})
}

func (k *check) overwrite(done func(error)) {
	if !k.created {
		done(nil)
		return
	}
	k.Create(k.key, probeData, func(err error) {
		switch {
		case err == nil:
			err = &Error{Unsupported, "the store ignores conditional writes (If-None-Match: *), which fencing needs; " +
				"for Google Cloud Storage, use gs://"}
		case errors.Is(err, fs.ErrExist):
			err = nil
		}
		done(err)
	})
}

func (k *check) read(done func(error)) {
	const from = 7
	got := make([]byte, len(probeData)-from)
	k.ReadAt(k.key, from, got, func(err error) {
		missing := errors.Is(err, fs.ErrNotExist)
		if missing && !k.created {
			err = nil
		} else if k.created && (missing || err == nil && !bytes.Equal(got, probeData[from:])) {
			err = &Error{Unsupported, "the store does not return an object that was just written"}
		}
		done(err)
	})
}

func (k *check) list(done func(error)) {
	k.List(probePrefix, k.key[:len(k.key)-1], 100, func(objects []env.Object, err error) {
		if err == nil && k.created && !slices.ContainsFunc(objects, func(o env.Object) bool { return o.Key == k.key }) {
			err = &Error{Unsupported, "the store does not list an object that was just written"}
		}
		done(err)
	})
}
