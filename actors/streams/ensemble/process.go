package ensemble

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/streams"
)

const (
	// runRecords bounds the records of one run.
	runRecords = 1000
	// clockLook bounds the wait for a timer of the application, since the wall clock may jump.
	clockLook = time.Second
)

// hasWork reports whether process has something to do now. If it will have later, the alarm is set.
func (t *task) hasWork(ctx *actors.Context) bool {
	switch {
	case !slices.ContainsFunc(t.lanes, func(l *lane) bool { return l.Next >= 0 }):
		return false // the coordinator cannot fence a commit that has no offset
	case t.machine == nil:
		return true
	case t.full():
		return false
	}
	if due, ok := t.machine.Due(); ok {
		wait := min(due-ctx.Now().UnixMilli(), clockLook.Milliseconds())
		if wait <= 0 {
			return true
		}
		t.wake(ctx, ctx.Mono()+time.Duration(wait)*time.Millisecond)
	}
	if t.awaitsDownload() {
		return false
	}
	if until := time.Duration(t.waiting.UnixNano()) + streams.Patience; t.stalled && ctx.Mono() < until {
		t.wake(ctx, until)
		return false
	}
	return slices.ContainsFunc(t.lanes, func(l *lane) bool { return len(l.waiting()) > 0 })
}

// process is a run: it calls the timers that are due, and processes records while the transaction has room.
func (t *task) process(r *run) (err error) {
	if t.machine == nil {
		t.machine, err = t.part.NewTaskIn(t.backend, streams.Environment{
			Globals: t.tables, Partition: t.id.partition, Partitions: t.partitions, OnDeserializationError: t.Poison,
		})
		if err != nil {
			return err
		}
	}
	if t.keyed != nil {
		t.processKeyed(r)
		return nil
	}
	now := r.now.UnixMilli()
	if err := t.keep(t.machine.Tick(now)); err != nil {
		return err
	}
	for range runRecords {
		l := t.next(r.mono)
		if l == nil {
			break
		}
		in := l.take()
		t.steps, t.bytes = t.steps+1, t.bytes+weigh(in.Key, in.Value, in.Headers)
		if err := t.keep(t.machine.Step(now, in)); err != nil || r.yield.Load() {
			return err
		}
	}
	return nil
}

// flush is a run: it emits what the record caches hold.
func (t *task) flush(r *run) error { return t.keep(t.machine.Flush(r.now.UnixMilli())) }

// next returns the lane whose record is to be processed now, or nil.
func (t *task) next(mono time.Duration) (first *lane) {
	if t.full() || t.awaitsDownload() {
		return nil
	}
	turn := streams.Turn{Task: t.machine}
	for _, l := range t.lanes {
		if turn.Offer(l.waiting(), !l.Dry) {
			first = l
		}
	}
	t.stalled = first != nil && !turn.Come(time.Unix(0, int64(mono)), &t.waiting)
	if t.stalled {
		return nil
	}
	return first
}

// partitions is streams.Environment.Partitions. A missing sink is not the fault of a record, so no handler may skip it.
func (t *task) partitions(name string) (int32, error) {
	topic, known := t.Routes.Topic(name)
	switch {
	case known:
		return topic.Partitions, nil
	case slices.Contains(t.part.Sinks, name):
		return 0, fmt.Errorf("output topic %s does not exist: create it", name)
	}
	return 0, nil
}

// awaitsDownload reports whether the next records of an input are in an object store. A join must not overtake them.
func (t *task) awaitsDownload() bool {
	return slices.ContainsFunc(t.lanes, func(l *lane) bool { return l.Downloading && len(l.waiting()) == 0 })
}
