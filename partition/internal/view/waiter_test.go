package view

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// reader counts the replies to its waits.
type reader struct {
	system *actors.System
	pid    actors.PID
	woken  atomic.Int64
}

func newReader(t *testing.T) *reader {
	r := &reader{system: actors.NewSystem(actors.Config{Env: osenv.New()})}
	t.Cleanup(r.system.StopAll)
	r.pid = r.system.Edge("reader", func(any) { r.woken.Add(1) })
	return r
}

func (r *reader) await(h *Handle, offset int64, committed bool) *Waiter {
	head := protocol.Head{ReplyTo: r.pid, ID: 1}
	return h.Await(r.system, protocol.AwaitRecords{Head: head, Offset: offset, Committed: committed})
}

func TestWaiterWakesOnceForRecordsOrAnotherRole(t *testing.T) {
	for name, c := range map[string]struct {
		next      View
		committed bool
		want      int64
	}{
		"unreplicated records": {View{LogEndOffset: 1}, false, 0},
		"records":              {View{HighWatermark: 1}, false, 1},
		"open transaction":     {View{HighWatermark: 1}, true, 0},
		"ended transaction":    {View{LastStableOffset: 1}, true, 1},
		"failed":               {View{Err: protocol.KafkaStorageError}, false, 1},
		"elected":              {View{Leader: true}, false, 1},
		"ISR change":           {View{InSync: true}, false, 1},
		"another leader":       {View{LeaderID: 2}, false, 1},
		"another epoch":        {View{LeaderEpoch: 1}, false, 1},
	} {
		r, h := newReader(t), emptyHandle(1, 0)
		r.await(h, 0, c.committed)
		r.await(h, 0, c.committed).Cancel()
		h.Publish(&c.next)
		h.Publish(&c.next)
		if got := r.woken.Load(); got != c.want {
			t.Errorf("%s: %d replies, want %d", name, got, c.want)
		}
	}
}

func TestAwaitLeavesOtherCasesToTheActor(t *testing.T) {
	for name, v := range map[string]*View{
		"offline":        {Err: protocol.KafkaStorageError, LogEndOffset: 5},
		"before the end": {HighWatermark: 6, LogEndOffset: 6},
		"beyond the end": {HighWatermark: 4, LogEndOffset: 4},
	} {
		h := emptyHandle(1, 0)
		h.Publish(v)
		if newReader(t).await(h, 5, false) != nil {
			t.Errorf("%s: the reader waits at the handle", name)
		}
	}
}

func TestNoWakeUpIsLostOrRepeatedDuringPublish(t *testing.T) {
	r, h := newReader(t), emptyHandle(1, 0)
	var waits atomic.Int64
	for end := range int64(5000) {
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				if r.await(h, end, false) != nil {
					waits.Add(1)
				}
			})
		}
		all.Go(func() { h.Publish(&View{HighWatermark: end + 1, LogEndOffset: end + 1}) })
		all.Wait()
		if r.woken.Load() != waits.Load() {
			t.Fatalf("%d replies to %d waits", r.woken.Load(), waits.Load())
		}
	}
}
