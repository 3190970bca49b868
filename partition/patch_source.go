package partition

import (
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// intactBytesMax bounds a response to FetchIntact, but for its last batch.
	intactBytesMax = 1 << 20
	// intactReadsMax bounds the requests that are served at once. More are refused, and retried by their senders.
	intactReadsMax = 16
)

type intactRead struct {
	to       actors.PID
	response *protocol.IntactFetched
}

// fetchIntact serves another replica's repair from the files, whatever the state of the log here.
func (r *router) fetchIntact(ctx *actors.Context, m *protocol.FetchIntact) {
	h := r.table.Get(m.Partition)
	if h == nil || view.OfHandle(h).FS == nil || r.reads == intactReadsMax {
		ctx.Send(m.Refused(actors.RefusedUnknown))
		return
	}
	r.reads++
	ctx.Offload(func() any { return intactRead{m.ReplyTo, readIntact(h, m)} })
}

func readIntact(h *Handle, m *protocol.FetchIntact) *protocol.IntactFetched {
	out := &protocol.IntactFetched{Answer: protocol.Answer{ID: m.ID}}
	dirs := []string{storage.DirName(m.Partition)}
	copies, err := storage.SetAsideCopies(view.OfHandle(h).FS)
	for _, c := range slices.Backward(copies) {
		if c.Partition == m.Partition {
			dirs = append(dirs, c.Dir)
		}
	}
	v := h.View()
	if err == nil && m.Copy == 0 && v.Err == protocol.None {
		err = v.Log.WriteTail()
	}
	if err == nil && m.Copy >= 0 && int(m.Copy) < len(dirs) {
		out.Batches, err = storage.ReadIntact(view.OfHandle(h).FS, dirs[m.Copy], m.Offset, intactBytesMax)
	}
	out.Copies, out.Available = int32(len(dirs)-1), err == nil
	if v.Err == protocol.None {
		out.LogStartOffset = v.LocalStartOffset()
		out.Available = out.Available && !v.Log.Stale() // a truncation may have mixed two logs
	}
	return out
}
