package uploader

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// repeatDeletions moves the start offsets of claimed heads up to those in the backup. Only the catalog records a
// DeleteRecords, so a store that was put back from an earlier copy would serve the deleted records again.
// After a failure, which the backup or the catalog reports, the next round tries again.
func (r *repairer) repeatDeletions(claimed []*tiering.Head, then func()) {
	var due []*tiering.Head
	compared := map[protocol.TopicPartition]int32{}
	for _, h := range claimed {
		if r.compared[h.Partition] == h.Claim {
			compared[h.Partition] = h.Claim
		} else {
			due = append(due, h)
		}
	}
	r.compared = compared
	if len(due) == 0 || !r.Catalog.State().Writable {
		then()
		return
	}
	r.openBackup(func(err error) {
		meta := r.Metadata()
		if err != nil || !meta.Ready {
			then()
			return
		}
		var commit tiering.Commit
		var moves [][]any // for the log
		for _, h := range due {
			start := r.startInBackup(h, meta.Includes)
			if start == h.Start {
				compared[h.Partition] = h.Claim
				continue
			}
			expire := tiering.Expire{Start: start}
			commit.Edits = append(commit.Edits, tiering.Edit{Partition: h.Partition, By: h.Leadership, Change: expire})
			moves = append(moves,
				[]any{"topic", h.Topic, "partition", h.Partition.Partition, "from", h.Start, "to", start})
		}
		r.commit(commit, func(applied bool, _ error) {
			for i := 0; applied && i < len(moves); i++ {
				r.ctx.Logger().Warn("advanced the log start offset to that in the backup: the tiered store had "+
					"records that were already deleted", moves[i]...)
			}
			then()
		})
	})
}

// startInBackup ignores the series of other copies of the cluster, whose deletions are not this one's.
func (r *repairer) startInBackup(h *tiering.Head, includes func(protocol.MetadataPosition) bool) int64 {
	for _, b := range r.backups {
		if log := b.Catalog.Log(h.Partition); log != nil && includes(protocol.MetadataPosition(b.Catalog.Metadata)) {
			return h.DeletedBefore(log.Start, log.Synced)
		}
	}
	return h.Start
}
