package tables

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// publishOffsets lets retention remove what the table has committed.
func (r *runner) publishOffsets() {
	var offsets []int64
	r.report.update(func() {
		if len(r.report.committed) == 0 { // the table has not been opened
			return
		}
		offsets = make([]int64, len(r.report.ends))
		for partition := range offsets {
			offsets[partition] = r.report.committed[int32(partition)]
		}
	})
	if offsets != nil {
		name := r.settings[config.IcebergTable]
		r.source.node.NoteTableOffsets(protocol.TableOffsets{Topic: r.source.id, Table: name, Offsets: offsets})
	}
}
