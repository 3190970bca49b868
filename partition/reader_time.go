package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// downloadWait bounds how long FindOffset waits for tiered data. The download continues for the client's next attempt.
const downloadWait = 5 * time.Second

// finding is a FindOffset in flight.
type finding struct {
	*protocol.FindOffset
	deadline time.Duration
	offset   int64
	code     protocol.Code
}

type findAgain struct{ f *finding }

func (a *reader) findOffset(ctx *actors.Context, m *protocol.FindOffset) {
	if a.reads >= readsMax {
		ctx.Send(m.Refused(actors.RefusedOverload))
		return
	}
	a.reads++
	a.search(ctx, &finding{FindOffset: m, deadline: ctx.Mono() + downloadWait})
}

func (a *reader) search(ctx *actors.Context, f *finding) {
	h := a.table.Get(f.Partition)
	a.looks.Run(ctx, func() any {
		f.offset, f.code = -1, protocol.NotLeaderOrFollower
		if h != nil {
			limits, _ := f.Unpacking.(record.Unpacking)
			f.offset, f.code = OffsetAt(h.View().For(RemoteReader{Name: f.Reader}), limits, f.Timestamp, f.Committed)
		}
		return f
	})
}

func (a *reader) searched(ctx *actors.Context, f *finding) {
	a.looks.Done(ctx)
	fault := protocol.Fault{Code: f.code}
	if f.code == Downloading {
		if ctx.Mono() < f.deadline {
			ctx.After(vainWait, findAgain{f})
			return
		}
		fault = protocol.Fault{Code: protocol.RequestTimedOut, Reason: "the leader is still downloading tiered data"}
	}
	a.reads--
	ctx.Send(f.ReplyTo, &protocol.OffsetFound{Answer: protocol.Answer{ID: f.ID}, Fault: fault, Offset: f.offset})
}

// OffsetAt returns the offset of a leader's first record at or after a time in milliseconds, or the end of the log if
// there is none. The code may be Downloading. It reads from disk, so it must not run in an actor's turn.
func OffsetAt(v *View, limits record.Unpacking, timestamp int64, committed bool) (int64, protocol.Code) {
	if code := v.Check(protocol.NoLeaderEpoch); code != protocol.None {
		return -1, code
	}
	at, code := v.OffsetForTimestamp(limits, timestamp, committed)
	if code == protocol.None && at.Offset < 0 {
		at, code = v.Latest(committed)
	}
	return at.Offset, code
}
