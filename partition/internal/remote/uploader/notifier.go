package uploader

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

// Messages to a replica. They are sent again if they are lost.
type (
	// RemoteChanged has it look at the catalog.
	RemoteChanged struct{}
	// FlushWanted has it flush records that are due for their upload.
	FlushWanted struct{}
)

// notifier compares what each replica has seen with the catalog, so no change can pass one by.
type notifier struct{ *worker }

func (n notifier) round() {
	var behind []actors.PID
	n.store.Offload(func() error {
		state := n.Catalog.State()
		n.Table.Each(func(h *view.Handle) bool {
			v := h.View()
			r := view.OfView(v).Remote
			if r != nil && v.Err == protocol.None && (r.Waits || r.Seen != state.For(h.Partition)) {
				behind = append(behind, h.PID)
			}
			return true
		})
		return nil
	}, func(error) {
		for _, pid := range behind {
			n.ctx.Send(pid, RemoteChanged{})
		}
		n.done(false, nil)
	})
}
