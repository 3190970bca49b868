package history

import "slices"

// Node is the state of a node in the metadata.
type Node struct {
	ID          int32
	Up          bool
	Incarnation [16]byte
}

// Events is what a broker saw happen in the cluster.
type Events struct {
	Down      []int32 `json:",omitempty"` // nodes that were fenced
	Started   []int32 `json:",omitempty"` // nodes that joined, came back or restarted
	Elections int64   `json:",omitempty"` // partitions that got another leader
}

// add notes what happened between two samples.
func (e *Events) add(a, b *Sample) {
	e.Elections += b.Elections - a.Elections
	for _, now := range b.Nodes {
		var was Node
		if i := slices.IndexFunc(a.Nodes, func(n Node) bool { return n.ID == now.ID }); i >= 0 {
			was = a.Nodes[i]
		}
		restarted := was.Incarnation != now.Incarnation
		if was.Up && (!now.Up || restarted) && !slices.Contains(e.Down, now.ID) {
			e.Down = append(e.Down, now.ID)
		}
		if now.Up && (!was.Up || restarted) && !slices.Contains(e.Started, now.ID) {
			e.Started = append(e.Started, now.ID)
		}
	}
}
