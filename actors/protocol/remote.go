package protocol

import (
	"time"
	"unique"

	"github.com/troupe-broker/troupe/actors"
)

// RemoteConfig is the tiered storage configuration of a topic (KIP-405, KIP-950).
type RemoteConfig struct {
	Enabled      bool // remote.storage.enable
	CopyDisabled bool // remote.log.copy.disable
	// Secret says that CopyDisabled is set because the topic is secret.
	Secret bool
	// Generation counts how often tiered storage was disabled for the topic. Remote data of an earlier one is deleted.
	Generation int32
	// LocalTime and LocalBytes are local.retention.ms and local.retention.bytes, with -2 resolved. -1 is unlimited.
	LocalTime  time.Duration
	LocalBytes int64
	// CopyLag is zero if records are uploaded at once. It is a handle because every log has a copy of this struct.
	CopyLag unique.Handle[CopyLag]
}

// CopyLag is remote.copy.lag.ms and remote.copy.lag.bytes. Neither is 0.
type CopyLag struct {
	Time  time.Duration
	Bytes int64
}

// RemoteStore identifies the catalog in the object store that a cluster uses. It is zero before the first use.
type RemoteStore struct {
	ID string
	// Sequence is that of a catalog entry which a broker has read. A catalog that ends earlier has lost entries.
	Sequence int64
}

// NoteRemoteStore asks the controller to record the catalog that the cluster uses. Each success changes the metadata,
// which lets the catalog tell the cluster from a copy of it.
type NoteRemoteStore struct {
	Head
	// Store is not recorded if its ID is empty. Another ID than the recorded one is refused unless Replace is set, and
	// only Replace lowers the sequence.
	Store   RemoteStore
	Replace bool
	// Epochs are partitions whose leader epochs the catalog has already used, because the metadata was rolled back.
	Epochs []UsedEpoch
	// Active, unless nil, replaces the active store.
	Active *ActiveStore
}

// UsedEpoch asks for a leader epoch above Used, if the partition is still in the epoch Current.
type UsedEpoch struct {
	Partition     TopicPartition
	Current, Used LeaderEpoch
}

// Refused implements actors.Refusable.
func (m *NoteRemoteStore) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *NoteRemoteStore) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &RemoteStoreNoted{Answer: Answer{m.ID}, Fault: f}
}

// RemoteStoreNoted is the response to NoteRemoteStore. The code is PolicyViolation if another catalog is recorded.
type RemoteStoreNoted struct {
	Answer
	Fault
}

// Misdirected implements ControllerAnswer.
func (m *RemoteStoreNoted) Misdirected() bool { return m.Code == NotController }
