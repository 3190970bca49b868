package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// scrubDelay is the time from the start of the broker to the first pass, unless ScrubEvery is shorter.
	scrubDelay = 30 * time.Second
	// scrubStepBytes are read by one job. A job counts as at least scrubStepBytesMin, for the files that it opens.
	scrubStepBytes    = 1 << 20
	scrubStepBytesMin = 16 << 10
)

// scrubbing is the background scrub, which reads one log at a time. It reports corruption as any reader does.
type scrubbing struct {
	queue   []*hosted
	current *storage.Scrubber
	handle  *Handle // of the current log
	running bool    // a job or the pause after it is pending
	planned bool    // a scrubPass is pending
}

type (
	scrubPass struct{}
	scrubStep struct{}
	scrubbed  struct {
		bytes int64
		done  bool
	}
)

func (h *Host) planScrub(ctx *actors.Context, in time.Duration) {
	if h.config.ScrubRate > 0 && !h.scrub.planned {
		h.scrub.planned = true
		ctx.After(in, scrubPass{})
	}
}

// queueScrub adds logs to the current pass, or begins one with them.
func (h *Host) queueScrub(ctx *actors.Context, logs ...*hosted) {
	if s := &h.scrub; h.config.ScrubRate > 0 {
		s.queue = append(s.queue, logs...)
		if !s.running {
			h.scrubNext(ctx)
		}
	}
}

func (h *Host) scrubbing(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case scrubPass:
		h.scrub.planned = false
		h.queueScrub(ctx, h.partitions.Items()...)
	case scrubStep:
		h.scrubNext(ctx)
	case scrubbed:
		if m.done {
			h.scrub.current = nil
		}
		ctx.After(time.Duration(max(m.bytes, scrubStepBytesMin)*int64(time.Second)/h.config.ScrubRate), scrubStep{})
	}
}

func (h *Host) scrubNext(ctx *actors.Context) {
	s := &h.scrub
	if s.current != nil && s.handle.View().Err != protocol.None { // the log was closed
		s.current = nil
	}
	for ; s.current == nil && len(s.queue) > 0; s.queue = s.queue[1:] {
		if p := s.queue[0]; p.state == serves {
			if v := p.handle.View().Log; v != nil && v.Size() > 0 {
				s.current, s.handle = v.Scrubber(), p.handle
			}
		}
	}
	s.running = s.current != nil && h.leaving == nil
	if !s.running {
		s.queue = nil
		h.planScrub(ctx, h.config.ScrubEvery)
		return
	}
	scrubber, limit := s.current, min(scrubStepBytes, h.config.ScrubRate)
	ctx.Offload(func() any {
		bytes, done := scrubber.Step(limit)
		return scrubbed{bytes, done}
	})
}
