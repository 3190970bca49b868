package replication

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// byNode is what there is for each of a few nodes, in the order of their ids: walked at the end of every turn, when a map would have to be sorted.
type byNode[T any] []nodeEntry[T]

type nodeEntry[T any] struct {
	node protocol.NodeID
	of   *T
}

func (b byNode[T]) find(node protocol.NodeID) (int, bool) {
	return slices.BinarySearchFunc(b, node, func(e nodeEntry[T], node protocol.NodeID) int { return cmp.Compare(e.node, node) })
}

// get is what there is for a node; nil if nothing was put.
func (b byNode[T]) get(node protocol.NodeID) *T {
	if i, ok := b.find(node); ok {
		return b[i].of
	}
	return nil
}

// put replaces what there was for a node.
func (b *byNode[T]) put(node protocol.NodeID, of *T) {
	i, ok := b.find(node)
	if !ok {
		*b = slices.Insert(*b, i, nodeEntry[T]{node: node})
	}
	(*b)[i].of = of
}
