package restore

import (
	"context"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/backup"
)

// Await runs work with a reader on the calling goroutine, until that calls done or ctx ends. It is for commands.
func Await[T any](
	ctx context.Context, store env.ObjectStore, keys []string, work func(r *backup.Reader, done func(T, error)),
) (result T, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	steps, ended := make(chan func()), false
	resume := func(f func()) {
		go func() {
			select {
			case steps <- f:
			case <-ctx.Done():
			}
		}()
	}
	offload := func(work, then func()) {
		go func() {
			work()
			resume(then)
		}()
	}
	work(backup.NewReader(store, backup.Loop{Resume: resume, Offload: offload}, keys), func(r T, failure error) {
		result, err, ended = r, failure, true
	})
	for !ended {
		select {
		case f := <-steps:
			f()
		case <-ctx.Done():
			return result, context.Cause(ctx)
		}
	}
	return result, err
}
