package partition

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
)

// ErrCatalogWaits is that of an Import that is too early. After a crash, that lasts for one and a half
// remote.log.manager.task.interval.ms.
var ErrCatalogWaits = catalog.ErrNotYet

// Import gives restored partitions their records in a backup, all at once. Their leaders serve them from then on, and
// copy them into the object store. It can be repeated. done is called as for Claim.
func (r *RemoteStorage) Import(logs []backup.Import, done func(error)) {
	r.system.Send(actors.NewPID(r.system.Address(), uploader.RestorerName), &uploader.Import{Logs: logs, Done: done})
}

// Borrowed is the part of a restored partition that is only in its backup.
type Borrowed struct {
	// Imported says that the partition has its records, and Copied that it no longer needs the backup.
	Imported, Copied bool
	Bytes            int64
	// Start is the first offset that the partition still has.
	Start int64
}

// Borrowed returns that of a partition, as far as this node has read the catalog.
func (r *RemoteStorage) Borrowed(tp protocol.TopicPartition) (b Borrowed) {
	if h := r.catalog.State().Catalog.Head(tp); h != nil && h.Restored.ID != "" {
		bytes, borrows := h.BorrowedBytes()
		return Borrowed{Imported: true, Copied: !borrows, Bytes: bytes, Start: h.Start}
	}
	return b
}

// RestoredRecords says whether a topic has records from a backup, as far as this node has read the catalog.
func (r *RemoteStorage) RestoredRecords(topic protocol.TopicID, partitions int32) protocol.RestoredRecords {
	state := r.catalog.State()
	if state.Catalog == nil && !state.Unused {
		return protocol.RestoredUnknown
	}
	found := protocol.RestoredNever
	for n := range partitions {
		switch h := state.Catalog.Head(protocol.TopicPartition{Topic: topic, Partition: n}); {
		case h == nil || h.Restored.ID == "":
		case h.Start < h.Restored.End:
			return protocol.RestoredPresent
		default:
			found = protocol.RestoredExpired
		}
	}
	return found
}

// Refresh has the catalog read soon.
func (r *RemoteStorage) Refresh() { r.catalog.Refresh(r.system) }
