package view

import (
	"errors"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/cache"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// View is what one partition replica shows to readers: an immutable snapshot, published by the actor through Handle.Publish.
// Invariant: LogStartOffset <= LastStableOffset <= HighWatermark <= LogEndOffset.
type View struct {
	// Err is not None while the replica cannot be read or written: KafkaStorageError when its log is offline,
	// UnknownTopicOrPartition when it was deleted, NotLeaderOrFollower when it was closed. Then Log may be nil.
	Err protocol.Code
	// Reason says why, for people, if Err is set.
	Reason string
	// Passing says that it comes back by itself: its log is opened again.
	Passing bool

	Log    *storage.View
	Config *protocol.LogConfig

	LogStartOffset   int64
	LastStableOffset int64 // exclusive bound of read_committed
	HighWatermark    int64 // exclusive bound of read_uncommitted
	LogEndOffset     int64 // exclusive

	LeaderEpoch protocol.LeaderEpoch
	// PartitionEpoch is that of the last decision of the controller that the replica has taken.
	PartitionEpoch protocol.PartitionEpoch
	Leader         bool
	// Replaced says that another node is known to lead since, though the image in force here does not say so yet.
	Replaced bool
	// LeaderID is the node that leads in that epoch if this one does not; NoNode: none. The replica is told before the image that says so is in force here.
	LeaderID protocol.NodeID
	// InSync says that the replica follows and is in the in-sync set: consumers may read here (CheckReader).
	InSync bool
	// Contested says that a replica in sync may have records behind LogEndOffset, which would count if it led next.
	Contested bool
	// Unhurried are the followers that are fed at replica.move.rate. Shared.
	Unhurried []protocol.NodeID
	// CommonStart is from where on the other replicas in sync have the log, as far as this leader was told.
	CommonStart int64
	// Backed says that another replica has what is committed, and will lead if this one cannot read it.
	Backed bool
	// EpochStartOffset is the log end when this leader's epoch began. While the high watermark is below it, it may be behind the
	// true one, and "latest" must not be answered. Source: KIP-207.
	EpochStartOffset int64
	// FlushedOffset is on this replica's stable storage, exclusive.
	FlushedOffset int64

	internal ViewInternals
}

// ViewInternals are the fields of a View that are not public API.
type ViewInternals struct {
	InTouch  func() bool          // of HostConfig
	Conflict bool                 // the replica has refused to truncate committed records
	Matched  protocol.LeaderEpoch // the last epoch whose leader had this log since it was opened
	Corrupt  *CorruptLog          // with Err
	Remote   *Remote              // nil unless the topic is tiered
	reader   cache.Reader         // see For
}

// OfView returns the internal fields of v. They must not change once v is published.
func OfView(v *View) *ViewInternals { return &v.internal }

// Certain reports whether the log is all committed and all there is: see protocol.UntilCertain.
func (v *View) Certain() bool { return !v.Contested && v.HighWatermark == v.LogEndOffset }

// Coordinates reports whether what the log of the epoch decides may be told to others: not by a leader that another one has replaced.
func (v *View) Coordinates(epoch protocol.LeaderEpoch) bool {
	return !v.Replaced && v.Check(epoch) == protocol.None
}

// Check tells whether a request that names the leader epoch may be served from here: the replica's error, the leadership, then
// the fencing of KIP-320. NoLeaderEpoch is not checked.
func (v *View) Check(epoch protocol.LeaderEpoch) protocol.Code {
	switch {
	case v.Err != protocol.None:
		return v.Err
	case !v.Leader:
		return protocol.NotLeaderOrFollower
	}
	return replica.CheckEpoch(epoch, v.LeaderEpoch)
}

// CheckReader is Check for a consumer that reads from a follower, too (KIP-392): from one in sync, for others fall behind, and who reads from them.
func (v *View) CheckReader(epoch protocol.LeaderEpoch) protocol.Code {
	if v.Err == protocol.None && v.InSync {
		return replica.CheckEpoch(epoch, v.LeaderEpoch)
	}
	return v.Check(epoch)
}

// Beyond is what a reader hears that asks for what comes after the log end: that there is no such thing, or that it may be on its way, from a follower
// and from a leader that others may have replaced.
func (v *View) Beyond() protocol.Code {
	if v.InSync || v.Backed && v.internal.InTouch != nil && !v.internal.InTouch() {
		return protocol.OffsetNotAvailable
	}
	return protocol.OffsetOutOfRange
}

// Bound is the exclusive offset up to which a consumer of the isolation level may read.
func (v *View) Bound(committed bool) int64 {
	if mutation.Is(mutation.ReadBeyondWatermark) {
		return v.LogEndOffset
	}
	if committed {
		return v.LastStableOffset
	}
	return v.HighWatermark
}

// Fetch finds the bytes to answer a fetch at offset with: whole batches, at least one even if it is longer than maxBytes, none that
// begins at or after the bound. It begins with a batch that has records; if there is none up to the bound, but batches that compaction
// emptied, the Span is Bare: the last of them. A zero Span with None means there is nothing to read yet: AwaitRecords. The Span pins its
// file until it is released. May read an index from disk. Source: ReplicaManager.readFromLog, UnifiedLog.read.
func (v *View) Fetch(offset int64, maxBytes int, committed bool) (storage.Span, protocol.Code) {
	if code := v.CheckReader(protocol.NoLeaderEpoch); code != protocol.None {
		return storage.Span{}, code
	}
	if offset < v.LogStartOffset {
		return storage.Span{}, protocol.OffsetOutOfRange
	}
	if offset > v.LogEndOffset {
		return storage.Span{}, v.Beyond()
	}
	bound := v.Bound(committed)
	if offset >= bound {
		return storage.Span{}, protocol.None
	}
	q := cache.Query{Offset: offset, UpTo: bound, MaxBytes: maxBytes, Records: true, Committed: committed}
	span, code := v.locate(q)
	if code == Downloading { // AwaitRecords for the offset ends when it is here
		code = protocol.None
	}
	return span, code
}

// Aborted lists the aborted transactions with records in [from, upTo), of which a fetch by a read_committed consumer was answered.
// Reads the transaction index from disk if there may be any.
func (v *View) Aborted(from, upTo int64) ([]format.AbortedTxn, protocol.Code) {
	if mutation.Is(mutation.HideAborted) {
		return nil, protocol.None
	}
	localStart := v.LocalStartOffset()
	if r := v.internal.Remote; r != nil && r.Head != nil && upTo <= localStart {
		found, err := r.Cache.Aborted(r.Head, from, upTo)
		return found, remoteCode(err)
	}
	found, err := v.Log.Aborted(from, upTo)
	if v.trimmed() {
		return nil, Downloading
	}
	return found, v.localCode(err)
}

// CodeFor is what a client is told of a device's error. Of damage that another replica stands in for, it hears nothing that would end it: it looks for the
// leader again.
func CodeFor(v *View, err error) protocol.Code {
	code := CodeOf(err)
	if code == protocol.CorruptMessage && v.Backed {
		return protocol.KafkaStorageError
	}
	return code
}

// CodeOf maps a device's error to what a Kafka client is told.
func CodeOf(err error) protocol.Code {
	switch {
	case err == nil:
		return protocol.None
	case errors.Is(err, storage.ErrOutOfRange):
		return protocol.OffsetOutOfRange
	case errors.Is(err, storage.ErrCorrupt):
		return protocol.CorruptMessage
	case errors.Is(err, storage.ErrStale):
		return protocol.NotLeaderOrFollower // truncated under the reader: there is a new View, and perhaps a new leader
	}
	return protocol.KafkaStorageError
}

// Position is a place in the log with the epoch of the record there, as ListOffsets answers. -1 where there is none.
type Position struct {
	Offset, Timestamp int64
	LeaderEpoch       protocol.LeaderEpoch
}

var nowhere = Position{-1, -1, protocol.NoLeaderEpoch}

// Earliest is the log start.
func (v *View) Earliest() Position {
	return Position{v.LogStartOffset, -1, EpochAt(v, v.LogStartOffset)}
}

// Latest is the offset after the last readable record; OffsetNotAvailable while a new leader's high watermark may be behind.
func (v *View) Latest(committed bool) (Position, protocol.Code) {
	if code := v.settled(); code != protocol.None {
		return nowhere, code
	}
	return Position{v.Bound(committed), -1, v.LeaderEpoch}, protocol.None
}

// OffsetForTimestamp is the first readable record whose timestamp (milliseconds) is at least ts, or an all -1 Position. Reads from
// disk, and unpacks as u says: edges call it outside the actor pool. KafkaStorageError if u's meter ended it.
func (v *View) OffsetForTimestamp(u record.Unpacking, ts int64, committed bool) (Position, protocol.Code) {
	if code := v.settled(); code != protocol.None {
		return nowhere, code
	}
	if remote, code := v.searchRemote(u, max(ts, 0), v.Bound(committed)); code != protocol.None {
		return nowhere, code
	} else if remote != cache.NoRecord {
		return v.found(remote.Offset, remote.Timestamp, true, nil)
	}
	offset, at, ok, err := v.Log.OffsetForTimestamp(u, ts, v.Bound(committed))
	if v.trimmed() {
		return nowhere, Downloading
	}
	return v.found(offset, at, ok, err)
}

// MaxTimestamp is the readable record with the highest timestamp (KIP-734), or an all -1 Position, as OffsetForTimestamp.
func (v *View) MaxTimestamp(u record.Unpacking, committed bool) (Position, protocol.Code) {
	if code := v.settled(); code != protocol.None {
		return nowhere, code
	}
	remote, code := v.searchRemote(u, -1, v.Bound(committed))
	if code != protocol.None {
		return nowhere, code
	}
	offset, at, ok, err := v.Log.MaxTimestamp(u, v.Bound(committed))
	if v.trimmed() {
		return nowhere, Downloading
	}
	if err == nil && remote != cache.NoRecord && (!ok || remote.Timestamp >= at) {
		offset, at, ok = remote.Offset, remote.Timestamp, true
	}
	return v.found(offset, at, ok, err)
}

// settled tells whether this leader knows where the readable records end.
func (v *View) settled() protocol.Code {
	code := v.Check(protocol.NoLeaderEpoch)
	if code == protocol.None && v.HighWatermark < v.EpochStartOffset && !mutation.Is(mutation.LatestUntrusted) {
		code = protocol.OffsetNotAvailable
	}
	return code
}

func (v *View) found(offset, at int64, ok bool, err error) (Position, protocol.Code) {
	if err != nil {
		return nowhere, CodeFor(v, err)
	}
	if !ok || offset < v.LogStartOffset {
		return nowhere, protocol.None
	}
	return Position{offset, at, EpochAt(v, offset)}, protocol.None
}

// EpochAt is the epoch of the record at offset, as far as is known.
func EpochAt(v *View, offset int64) protocol.LeaderEpoch {
	if v.Log == nil || offset >= v.LogEndOffset {
		return v.LeaderEpoch
	}
	return protocol.LeaderEpoch(v.epochs(offset, v.LeaderEpoch).At(offset))
}

// CheckAsked tells whether the end of an epoch may be asked for here. Who has read records of a newer epoch than this leader's knows that another replica was
// elected since: that there is no such epoch, which is Kafka's answer, sends consumers back to where this log ends.
func (v *View) CheckAsked(epoch protocol.LeaderEpoch) protocol.Code {
	if v.Backed && epoch > v.LeaderEpoch {
		return protocol.UnknownLeaderEpoch
	}
	return protocol.None
}

// EpochEnd answers OffsetForLeaderEpoch: the largest epoch not above the asked one and the offset it ends at, or (-1, -1) if that
// is not known. The leader's own epoch ends at the log end even before its first record. Source: KIP-101, KIP-320;
// Partition.lastOffsetForLeaderEpoch.
func (v *View) EpochEnd(epoch protocol.LeaderEpoch) (protocol.LeaderEpoch, int64) {
	if epoch == v.LeaderEpoch && v.Leader {
		return epoch, v.LogEndOffset
	}
	if v.Log == nil {
		return protocol.NoLeaderEpoch, -1
	}
	end, offset := v.epochs(v.LogEndOffset, epoch).End(int32(epoch), v.Log.EndOffset())
	return protocol.LeaderEpoch(end), offset
}

// Diverges reports whether a consumer has read, up to offset and in epoch, what this log has lost, and from where on. A replica that is behind, or has a
// tail that it will cut, must not say so: it takes a committed record of a later epoch, or a leader that knows that nothing comes after its end.
func Diverges(v *View, epoch protocol.LeaderEpoch, offset int64) (int64, bool) {
	_, end := v.EpochEnd(epoch)
	if end < 0 || end >= offset {
		return 0, false
	}
	return end, end < v.HighWatermark || offset > v.LogEndOffset && v.Beyond() == protocol.OffsetOutOfRange
}

// Size is the bytes of the log on disk.
func (v *View) Size() int64 {
	if v.Log == nil {
		return 0
	}
	return v.Log.Size()
}

// CorruptLog is what the checkpoints say about a log that does not open.
type CorruptLog struct {
	LastEpoch     protocol.LeaderEpoch
	HighWatermark int64
}
