package image

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// ActiveStoreSet replaces the active store. It follows every catalog entry, so it is not part of a Delta.
type ActiveStoreSet struct{ Store protocol.ActiveStore }

func (r *ActiveStoreSet) apply(f *fold) { f.img.activeStore = &r.Store }

// ActiveStore returns the object store that tiered storage changes.
func (m *Image) ActiveStore() protocol.ActiveStore {
	if m.activeStore == nil {
		return protocol.ActiveStore{}
	}
	return *m.activeStore
}

// StoresInUse returns a node's stores, without the previous one if the cluster is new and has nothing in it.
func (m *Image) StoresInUse(node protocol.StoreLocations) protocol.StoreLocations {
	if m.remoteStore.ID == "" {
		node.Previous = ""
	}
	return node
}

// UsesPreviousStore reports whether the cluster has yet to move away from a node's previous store.
func (m *Image) UsesPreviousStore(node protocol.StoreLocations) bool {
	return m.ActiveStore().UsedBy(m.StoresInUse(node)) != node.Own
}

func (h *hasher) activeStore(s *protocol.ActiveStore) {
	for _, text := range slices.Concat(s.Locations, s.Entries, []string{s.Move.From, s.Move.Partition.String()}) {
		h.text(text)
	}
	h.numbers(s.Version, s.Sequence, int64(s.Claim), int64(s.Moves), s.Reserved, s.Move.Offset, flag(s.Move.Done))
	h.numbers(int64(s.ForkEpoch), int64(s.ClaimEpoch), int64(s.ForkTerm))
}
