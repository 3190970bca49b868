package instance

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// ErrElsewhere says that another instance has the key and could not be asked, or that its task is on its way, or has not begun yet. That passes if instances have endpoints.
var ErrElsewhere = errors.New("another instance owns this key")

var errEnded = errors.New("the application has stopped")

// Get returns what a table has under a key, as it was committed last. For the keys of tasks that other instances have it asks those, if they have a Config.Endpoint.
func Get[K, V any](ctx context.Context, i *Instance, table *streams.Table[K, V], key K) (value V, ok bool, err error) {
	p, by, err := streams.Where(i.Topology, table, key)
	if err != nil {
		return value, false, err
	}
	id := taskID{p.Number, int32(hasher.Partition(&kgo.Record{Key: by}, int(i.site.layout.Load().widest(streams.Origins(table)))))}
	var found V // by the worker, also when nobody waits any more
	var has bool
	look := func(b state.Backend) (err error) {
		found, has, err = streams.Look(p, b, table, key)
		return err
	}
	if err = i.ask(ctx, id, func(t *work) error { return look(t.backend) }); errors.Is(err, ErrElsewhere) {
		err = i.lookElsewhere(ctx, id, look)
	}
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

// door is where a worker is found, and whoever takes its place.
type door struct {
	questions chan *question
	seat      atomic.Pointer[seat]
	state     atomic.Pointer[WorkerState]
	wake      atomic.Pointer[context.CancelFunc] // ends the wait for records
}

// doorSize is how many questions wait; whoever has another one waits himself.
const doorSize = 16

// question is something that a worker does with a task between two turns.
type question struct {
	task   taskID
	do     func(*work) error
	taken  atomic.Bool // by the worker, or back by who asked
	answer chan error
}

// ask has the worker answer that works on a task. With ErrElsewhere do has not been called, and will not be.
func (i *Instance) ask(ctx context.Context, id taskID, do func(*work) error) error {
	for _, d := range i.doors {
		if err := d.ask(ctx, &question{task: id, do: do, answer: make(chan error, 1)}); !errors.Is(err, ErrElsewhere) {
			return err
		}
	}
	select {
	case <-i.done:
		return errEnded
	default:
		return ErrElsewhere
	}
}

func (d *door) ask(ctx context.Context, q *question) error {
	s := d.seat.Load()
	if s == nil || !s.works(q.task) {
		return ErrElsewhere
	}
	for put, ended := d.questions, s.ctx.Done(); ; {
		select {
		case put <- q:
			put = nil
			if wake := d.wake.Load(); wake != nil {
				(*wake)()
			}
		case err := <-q.answer:
			return err
		case <-ended:
			if ended = nil; !q.taken.Swap(true) {
				return ErrElsewhere
			}
		case <-ctx.Done():
			return fmt.Errorf("waiting for the worker of task %s: %w", q.task, ctx.Err())
		}
	}
}

// answer does what was asked meanwhile.
func (w *worker) answer() {
	for {
		select {
		case q := <-w.door.questions:
			switch t := w.tasks[q.task]; {
			case q.taken.Swap(true):
			case t == nil || !t.live():
				q.answer <- ErrElsewhere
			default:
				q.answer <- q.do(t)
			}
		default:
			return
		}
	}
}
