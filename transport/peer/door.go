package peer

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
)

// Nodes are believed to keep to windows and to take their answers. Applications are not: what the node holds for one is counted, from the first byte of a
// message until the last of its answer is written. Nobody waits for memory here. A message that finds none is passed over, an answer that finds none is
// dropped, and either way the application hears that there will be no answer, and asks again.

// Memory is a budget of bytes that others share. Safe on any thread.
type Memory interface {
	Take(bytes int64)
	Give(bytes int64)
	Full() bool
}

const (
	// messageCost is what a message or an answer counts beside its bytes.
	messageCost = 512
	// pocket is what a connection may hold whatever others do, in bytes: heartbeats pass while records fill the memory.
	pocket = 16 << 10
	// patience is how long an application may take nothing of its answers, or need for the parts of one message.
	patience = 30 * time.Second
	// aheadMax bounds the frames that were understood and wait for their actor.
	aheadMax = 2 * unansweredMax
)

var (
	errUnread   = &EndError{EndedSilent, "the peer is not reading its responses"}
	errSlow     = &EndError{EndedSilent, fmt.Sprintf("a message did not arrive within %v", patience)}
	errAhead    = &EndError{EndedMalformed, "the application exceeded its flow control window"}
	errNoMemory = &EndError{EndedCrowded, "no memory to read the rest of a message: too many bytes in flight (queued.max.request.bytes)"}
)

// tab is what one connection of an application holds. Its inlet and its session share it. nil is that of a node, which has room for everything.
type tab struct {
	Memory     Memory
	MessageMax int // bytes

	held  atomic.Int64 // bytes
	ahead atomic.Int64 // frames
}

// take counts bytes if there is room for some.
func (t *tab) take(bytes int) bool {
	if t != nil && t.held.Load()+int64(bytes) > pocket && t.Memory.Full() {
		return false
	}
	t.force(bytes)
	return true
}

// force counts bytes in any case.
func (t *tab) force(bytes int) {
	if t != nil {
		t.held.Add(int64(bytes))
		t.Memory.Take(int64(bytes))
	}
}

func (t *tab) give(bytes int) { t.force(-bytes) }

// settle gives back what is left. It is called after the last that the inlet does and after the last of the session, in whichever order they end.
func (t *tab) settle() {
	if t != nil {
		t.Memory.Give(t.held.Swap(0))
	}
}

// allows is nil if a message may be as large.
func (t *tab) allows(bytes int) error {
	if t != nil && bytes > t.MessageMax {
		return fmt.Errorf("%w: %d bytes, and socket.request.max.bytes is %d", codec.ErrTooLarge, bytes, t.MessageMax)
	}
	return nil
}

// encoded is the frame of an answer.
type encoded []byte

// afford queues an answer to an application if there is memory for it; there is for a small one, where there was for its question. What has no records is
// encoded at once, as nothing else tells its size. That there is no answer does not wait for the window: it would pile up uncounted.
func (s *session) afford(ctx *actors.Context, o outgoing) {
	if m, ok := o.msg.(actors.Sized); ok {
		o.weight = m.Size()
	} else if o.msg != nil {
		b := s.encode(ctx, nil, o)
		o.msg, o.weight = encoded(b), cap(b)
	}
	small := o.weight <= messageCost
	switch o.weight += messageCost; {
	case o.msg != nil && small:
		s.tab.force(o.weight)
	case o.msg == nil || !s.tab.take(o.weight):
		s.urgent = numbered(s.urgent, kindUnanswered, o.number)
		return
	}
	s.queue, s.weight = append(s.queue, o), s.weight+o.weight
}

// sent gives back the memory of the answers that are written.
func (s *session) sent() {
	if s.sending > 0 && !s.writing && len(s.large) == 0 {
		s.tab.give(s.sending)
		s.sending = 0
	}
}

// stalls is called at every tick, and reports whether an application has taken no answer for too long.
func (s *session) stalls() bool {
	if s.tab == nil {
		return false
	}
	if !s.writing {
		s.buf = nil // it counts for nobody
	}
	if s.stalled += tickInterval; s.sending == 0 && len(s.queue) == 0 {
		s.stalled = 0
	}
	return s.stalled >= patience
}
