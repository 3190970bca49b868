package task

import (
	"context"
	"sync"

	"github.com/troupe-broker/troupe/actors/connect"
)

// window has the records of a source that are on their way, in the order in which they were read: offsets move when everything before is in its topic, too. It
// bounds the memory that they take. Source: SubmittedRecords.
type window struct {
	max     int64         // bytes; one record may have more
	settled chan struct{} // has room for one: records at the front are settled, one failed, or one waits for its round
	room    chan struct{} // has room for one: there may be room again

	mu    sync.Mutex
	sent  []*sent // guarded by mu
	bytes int64   // guarded by mu
	err   error   // guarded by mu: the first failure
}

// sent is a record on its way.
type sent struct {
	record          connect.Record // its key and value are needed by a connect.Witness alone
	bytes           int64
	happened        int64 // in its system, if the source says so: connect.Progress.Time
	settled, absent bool  // absent: it was left out, and is in no topic
}

func newWindow(max int64) *window {
	return &window{max: max, settled: make(chan struct{}, 1), room: make(chan struct{}, 1)}
}

// signal leaves word, unless there is word already.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// add waits until there is room. Only one goroutine adds.
func (w *window) add(ctx context.Context, s *sent) error {
	for {
		w.mu.Lock()
		if len(w.sent) == 0 || w.bytes+s.bytes <= w.max {
			w.sent, w.bytes = append(w.sent, s), w.bytes+s.bytes
			w.mu.Unlock()
			return nil
		}
		w.mu.Unlock()
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-w.room:
		}
	}
}

// settle says what became of a record. Any goroutine may.
func (w *window) settle(s *sent, err error) {
	w.mu.Lock()
	if err == nil {
		s.settled = true
	} else if w.err == nil {
		w.err = err
	}
	ready := err != nil || w.sent[0].settled
	w.mu.Unlock()
	if ready {
		signal(w.settled)
	}
}

// take has the records at the front that are settled, and forgets them.
func (w *window) take() []*sent {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := 0
	for n < len(w.sent) && w.sent[n].settled {
		w.bytes -= w.sent[n].bytes
		n++
	}
	taken := w.sent[:n:n]
	w.sent = w.sent[n:]
	if n > 0 {
		signal(w.room)
	}
	return taken
}

// failure is why a record could not be written, if one could not.
func (w *window) failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}
