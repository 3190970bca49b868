package instance

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
)

// ErrElsewhere says that another instance has the key, or that its task has not begun here yet.
var ErrElsewhere = errors.New("another instance has this key")

var errEnded = errors.New("the application has ended")

// Get returns what a table has under a key, as it was committed last. It knows the keys of the tasks of this instance, and returns ErrElsewhere for others.
func Get[K, V any](ctx context.Context, i *Instance, table *streams.Table[K, V], key K) (value V, ok bool, err error) {
	p, by, err := streams.Where(i.Topology, table, key)
	if err != nil {
		return value, false, err
	}
	id := taskID{p.Number, int32(hasher.Partition(&kgo.Record{Key: by}, int(i.site.layout.Load().width(p))))}
	var found V // by the worker, also when nobody waits any more
	var has bool
	err = i.ask(ctx, func(w *worker) (err error) {
		t := w.tasks[id]
		if t == nil || !t.live() {
			return ErrElsewhere
		}
		found, has, err = streams.Look(p, t.backend, table, key)
		return err
	})
	if err != nil {
		return value, false, err
	}
	return found, has, nil
}

// GetGlobal returns what a global table has under a key; every instance knows them all. It waits until the table has been read to its end.
func GetGlobal[K, V any](ctx context.Context, i *Instance, table *streams.GlobalTable[K, V], key K) (value V, ok bool, err error) {
	select {
	case <-i.globals.whole:
	case <-i.done:
	case <-ctx.Done():
		return value, false, fmt.Errorf("waiting for the global tables to be read: %w", ctx.Err())
	}
	select {
	case <-i.done:
		return value, false, errEnded
	default:
		return streams.LookGlobal(i.Topology, i.globals, table, key)
	}
}

// door is where questions wait for a worker, and for whoever takes its place.
type door struct {
	questions chan question
	seat      atomic.Pointer[seat]
	state     atomic.Pointer[WorkerState]
	wake      atomic.Pointer[context.CancelFunc] // ends the wait for records
}

// doorSize is how many questions wait; whoever has another one waits himself.
const doorSize = 16

// question is something that a worker does between two turns.
type question struct {
	do     func(*worker) error
	answer chan error
}

// ask has the workers answer one after the other, until one has another answer than ErrElsewhere.
func (i *Instance) ask(ctx context.Context, do func(*worker) error) error {
	for n, d := range i.doors {
		q := question{do, make(chan error, 1)}
		select {
		case d.questions <- q:
			if wake := d.wake.Load(); wake != nil {
				(*wake)()
			}
		case <-i.done:
			return errEnded
		case <-ctx.Done():
			return fmt.Errorf("waiting for worker %d: %w", n, ctx.Err())
		}
		select {
		case err := <-q.answer:
			if !errors.Is(err, ErrElsewhere) {
				return err
			}
		case <-ctx.Done():
			return fmt.Errorf("waiting for worker %d: %w", n, ctx.Err())
		case <-i.done:
			return errEnded
		}
	}
	return ErrElsewhere
}

// answer does what was asked meanwhile.
func (w *worker) answer() {
	for {
		select {
		case q := <-w.door.questions:
			q.answer <- q.do(w)
		default:
			return
		}
	}
}
