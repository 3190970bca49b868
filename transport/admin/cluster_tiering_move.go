package admin

import (
	"fmt"

	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// TieringMove is the move of tiered storage to another object store.
type TieringMove struct {
	State          string  `json:"state" doc:"waiting, copying or done"`
	From           string  `json:"from" doc:"empty without DESCRIBE on the cluster"`
	To             string  `json:"to" doc:"empty without DESCRIBE on the cluster"`
	RemainingBytes int64   `json:"remaining_bytes" doc:"of records that are not verified in the new store yet"`
	WaitsFor       []int32 `json:"waits_for,omitempty" doc:"nodes that have not been restarted with both stores"`
}

// Done reports whether tiered storage no longer needs the previous store.
func (m *TieringMove) Done() bool { return m.State == string(status.MoveDone) }

func (m *TieringMove) String() string {
	switch {
	case m.Done():
		return "the store has moved, so remote.storage.previous.url can be removed"
	case len(m.WaitsFor) > 0:
		return fmt.Sprintf("the move of the store waits for the nodes %v to restart with the same two URLs", m.WaitsFor)
	case m.State == string(status.MoveWaiting):
		return "the move of the store has not begun"
	}
	return fmt.Sprintf("the move of the store is %s, with %s left", m.State, display.Bytes(m.RemainingBytes))
}

// addMove keeps the move of the first broker for which it is not done.
func (r *TieringReport) addMove(m *status.StoreMove) {
	if m == nil || r.Move != nil && !r.Move.Done() {
		return
	}
	r.Move = &TieringMove{State: string(m.State), From: m.From, To: m.To, RemainingBytes: m.RemainingBytes}
	for _, node := range m.WaitsFor {
		r.Move.WaitsFor = append(r.Move.WaitsFor, int32(node))
	}
}
