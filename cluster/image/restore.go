package image

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// RestoresMax bounds the restores of topics that are remembered. The oldest that is done makes room.
const RestoresMax = 32

// RestoreSet begins a restore, or replaces its state.
type RestoreSet struct{ Restore protocol.Restore }

func (r *RestoreSet) apply(f *fold) {
	all := slices.Clone(f.img.restores)
	if i := slices.IndexFunc(all, func(o *protocol.Restore) bool { return o.ID == r.Restore.ID }); i >= 0 {
		all[i] = &r.Restore
	} else {
		all = append(all, &r.Restore)
	}
	done := func(o *protocol.Restore) bool { return o.Phase == protocol.RestoreDone && !o.OfCluster() }
	if i := slices.IndexFunc(all, done); i >= 0 && len(all) > RestoresMax {
		all = slices.Delete(all, i, i+1)
	}
	f.img.restores = all
}

// Restores lists them in the order of their starts. They must not be changed.
func (m *Image) Restores() []*protocol.Restore { return m.restores }

// Restore finds one by its ID, or returns nil.
func (m *Image) Restore(id string) *protocol.Restore {
	if i := slices.IndexFunc(m.restores, func(r *protocol.Restore) bool { return r.ID == id }); i >= 0 {
		return m.restores[i]
	}
	return nil
}

// ClusterRestore returns the restore with which the cluster began, or nil.
func (m *Image) ClusterRestore() *protocol.Restore {
	if len(m.restores) > 0 && m.restores[0].OfCluster() {
		return m.restores[0]
	}
	return nil
}

// Restoring reports whether a restore that is not done has created a partition.
func (m *Image) Restoring(tp protocol.TopicPartition) bool {
	return slices.ContainsFunc(m.restores, func(r *protocol.Restore) bool {
		i, found := slices.BinarySearchFunc(r.Topics, tp.Topic, compareIDs)
		return found && tp.Partition < r.Partitions[i]
	})
}

// AwaitsRestore is Restoring, except for a serving branch that does not copy, whose restore is never done.
func (m *Image) AwaitsRestore(tp protocol.TopicPartition) bool {
	r := m.ClusterRestore()
	settled := r != nil && r.NoCopy && r.Phase == protocol.RestoreCopying && slices.Contains(r.Topics, tp.Topic)
	return !settled && m.Restoring(tp)
}

func (h *hasher) restore(r *protocol.Restore) {
	names := []string{r.ID, r.URL, r.Series, r.Name, string(r.Source[:])}
	for _, s := range slices.Concat(names, r.Warnings, r.Selection, r.TablePlaces) {
		h.text(s)
	}
	h.numbers(r.Point, r.PointTime, r.Started, flag(r.Groups), int64(r.Phase), int64(r.ProducerID))
	if r.Branch || r.NoCopy || r.KeepsOffsets {
		h.numbers(flag(r.Branch), flag(r.NoCopy), flag(r.KeepsOffsets), flag(r.OwnBackup))
	}
	for i, id := range r.Topics {
		h.text(string(id[:]))
		h.numbers(int64(r.Partitions[i]))
	}
}
