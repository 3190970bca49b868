package partition

import (
	"errors"

	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/status"
)

// MetadataSync lets tiered storage and backups make sure that the node's metadata is current.
type MetadataSync = tiering.Sync

// RemoteNodeStores are the object stores that a registered node has named.
type RemoteNodeStores = tiering.NodeStores

// moveStatus describes the move of a store with some heads. It is nil if neither the node nor the cluster has one.
func moveStatus(meta RemoteMetadata, heads []*tiering.Head) *status.StoreMove {
	move := meta.Active.Move
	s := &status.StoreMove{From: meta.Stores.Previous, To: meta.Stores.Own, State: status.MoveWaiting}
	switch {
	case meta.Leaving():
		s.WaitsFor = tiering.Unprepared(meta.Stores, meta.Nodes())
	case move.Copying():
		s.From = move.From
		s.State = status.MoveCopying
	case s.From == "":
		return nil
	case s.From == move.From && meta.Active.IsAt(s.To):
		s.State = status.MoveDone
		return s
	}
	copies := s.State == status.MoveCopying
	for _, h := range heads {
		for _, e := range h.Extents {
			passed := h.Partition.Less(move.Partition) || h.Partition == move.Partition && e.End <= move.Offset
			if !copies || !passed {
				s.RemainingBytes += e.Bytes
			}
		}
	}
	return s
}

// CheckOwned fails unless the node's store is known to be the cluster's active one. The error may be ErrCatalogWaits.
func (r *RemoteStorage) CheckOwned() error {
	if r == nil {
		return errNoRemoteStorage
	}
	state := r.catalog.State()
	for _, p := range r.catalog.Problems.List() {
		if p.Kind == bucket.Mismatch || p.Kind == bucket.Foreign {
			return errors.New(p.Reason)
		}
	}
	if state.Owned {
		return nil
	}
	return r.catalog.WhyReadOnly()
}
