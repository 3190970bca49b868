package view

import (
	"errors"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/cache"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Remote is what a replica of a tiered topic has made of the catalog. It is immutable.
type Remote struct {
	Cache *cache.Cache // nil on a broker without a store
	// Head is nil if the partition has none, or the catalog is not known.
	Head *tiering.Head
	// Known says that the start offset is known. Otherwise View.LogStartOffset is only a lower bound, and Failed says
	// whether the read of the catalog has failed.
	Known, Failed bool
	// Confirmed says that the partition's current leader has confirmed the head.
	// Invariant: Confirmed implies Head != nil and Seen.Owned.
	Confirmed bool
	// Provisional says that another owner of the store may have deleted the head, so the start offset can go back.
	Provisional bool
	// Undecided says that the replica is elected, but has yet to compare its log with the head.
	Undecided bool

	// The rest is for the actors that write to the bucket.

	// Seen is what the replica has seen of the catalog. Waits says that it must look again even if that stays the same.
	Seen  catalog.Seen
	Waits bool
	// Settled says that the replica leads, and has no move of its start offset under way that the head lacks.
	Settled     bool
	Leadership  tiering.Leadership
	Deleted     int64  // see tiering.Confirm
	Own         *int64 // see tiering.Local
	Truncations []protocol.Truncation
}

// Downloading is the code of a lookup that needs remote data which is not here yet. It is to be repeated soon, with
// the then current view.
const Downloading = protocol.ReplicaNotAvailable

// LocalStartOffset is where the replica's own files begin. Between LogStartOffset and it, records are read from the
// object store.
func (v *View) LocalStartOffset() int64 {
	if v.internal.Remote == nil {
		return v.LogStartOffset
	}
	return v.Log.StartOffset()
}

// ShownStartOffset is the log start offset for a response. It is -1 while the object store has not told it.
func (v *View) ShownStartOffset() int64 {
	if r := v.internal.Remote; r != nil && !r.Known {
		return -1
	}
	return v.LogStartOffset
}

// CheckStart is None if LogStartOffset is exact.
func (v *View) CheckStart() protocol.Code {
	switch r := v.internal.Remote; {
	case r == nil || r.Known:
		return protocol.None
	case r.Failed:
		return protocol.KafkaStorageError
	}
	return Downloading
}

// Local returns a view of the replica's own files, as if the topic were not tiered. It causes no downloads.
func (v *View) Local() *View {
	if v.internal.Remote == nil {
		return v
	}
	local := *v
	local.LogStartOffset, local.internal.Remote = v.LocalStartOffset(), nil
	return &local
}

// For returns a view whose remote reads count towards a reader's fair share.
func (v *View) For(r cache.Reader) *View {
	if v.internal.Remote == nil {
		return v
	}
	own := *v
	own.internal.reader = r
	return &own
}

// RemoteRange is a range of offsets. End is exclusive.
type RemoteRange struct{ Start, End int64 }

// RemoteLog describes the records of a partition in the object store.
type RemoteLog struct {
	// Tiered says that the topic uses tiered storage, and Known that the rest could be read.
	Tiered, Known bool
	// RemoteRange is empty if nothing is uploaded.
	RemoteRange
	Bytes int64
}

// RemoteLog returns the partition's records in the object store, as far as this replica knows them.
func (v *View) RemoteLog() RemoteLog {
	r := v.internal.Remote
	if r == nil {
		return RemoteLog{}
	}
	out := RemoteLog{Tiered: true, Known: r.Known, RemoteRange: RemoteRange{v.LogStartOffset, v.LogStartOffset}}
	if r.Head != nil {
		out.Start = max(r.Head.Start, v.LogStartOffset)
		out.End, out.Bytes = max(out.Start, r.Head.End), r.Head.Bytes()
	}
	return out
}

// EarliestLocal is the first offset in the replica's own files (KIP-405).
func (v *View) EarliestLocal() Position {
	return Position{v.LocalStartOffset(), -1, EpochAt(v, v.LocalStartOffset())}
}

// LatestTiered is the last offset in the object store, or an all -1 Position (KIP-1005).
func (v *View) LatestTiered() (Position, protocol.Code) {
	r := v.RemoteLog()
	if code := v.CheckStart(); code != protocol.None || r.Start == r.End {
		return nowhere, code
	}
	return Position{r.End - 1, -1, protocol.LeaderEpoch(v.internal.Remote.Head.LeaderEpochs().At(r.End - 1))}, 0
}

// EarliestPending is the first offset that is not uploaded yet, or an all -1 Position without tiering (KIP-1023).
func (v *View) EarliestPending() (Position, protocol.Code) {
	r := v.RemoteLog()
	if code := v.CheckStart(); code != protocol.None || !r.Tiered {
		return nowhere, code
	}
	return Position{r.End, -1, EpochAt(v, r.End)}, protocol.None
}

// epochs are those of both tiers if the local ones do not reach back to an offset or an epoch.
func (v *View) epochs(offset int64, epoch protocol.LeaderEpoch) format.Epochs {
	local, r := v.Log.Epochs(), v.internal.Remote
	if r == nil || r.Head == nil {
		return local
	}
	if first := local.All(); offset >= v.Log.StartOffset() && len(first) > 0 && int32(epoch) >= first[0].Epoch {
		return local
	}
	return r.Head.Continue(v.Log.StartOffset(), local)
}

// EpochsOfBothTiers returns the leader epochs from LogStartOffset on. known is false while the remote ones are not.
func EpochsOfBothTiers(v *View) (epochs format.Epochs, known bool) {
	if v.LogStartOffset >= v.LocalStartOffset() {
		return v.Log.Epochs(), true
	}
	return v.epochs(v.LogStartOffset, 0), v.checkRemote() == protocol.None
}

// locate is storage.View.LocateRecords, or Locate, over both tiers. The code may be Downloading.
func (v *View) locate(q cache.Query) (storage.Span, protocol.Code) {
	r, emptied, localStart := v.internal.Remote, int64(-1), v.LocalStartOffset()
	if q.Offset < localStart {
		if code := v.checkRemote(); code != protocol.None {
			return storage.Span{}, code
		}
		remote := q
		remote.Reader = v.internal.reader
		remote.UpTo = min(q.UpTo, localStart)
		span, last, err := r.Cache.Locate(r.Head, remote)
		if err != nil || span.Len > 0 {
			return span, remoteCode(err)
		}
		emptied = last
	}
	find := v.Log.Locate
	if q.Records {
		find = v.Log.LocateRecords
	}
	span, err := find(max(q.Offset, localStart), q.UpTo, q.MaxBytes)
	if err == nil && span.Len == 0 && emptied >= 0 {
		span, code := v.locate(cache.Query{Offset: emptied, UpTo: q.UpTo, Committed: q.Committed})
		span.Bare = span.Len > 0
		return span, code
	}
	return span, v.localCode(err)
}

// checkRemote is None if the records below the local log can be looked up.
func (v *View) checkRemote() protocol.Code {
	if code := v.CheckStart(); code != protocol.None {
		return code
	}
	if v.internal.Remote.Head == nil {
		return protocol.KafkaStorageError
	}
	return protocol.None
}

// localCode is CodeFor, but records that have just left a tiered log are not gone: the next view has them.
func (v *View) localCode(err error) protocol.Code {
	if v.internal.Remote != nil && errors.Is(err, storage.ErrOutOfRange) {
		return Downloading
	}
	return CodeFor(v, err)
}

// remoteCode never says that records are out of range: a consumer would skip them.
func remoteCode(err error) protocol.Code {
	switch {
	case err == nil:
		return protocol.None
	case errors.Is(err, cache.ErrPending):
		return Downloading
	}
	switch bucket.KindOf(err) {
	case bucket.Corrupt, bucket.Missing, bucket.Lost:
		return protocol.CorruptMessage
	}
	return protocol.KafkaStorageError
}

// Locate finds the batches with the offsets [from, upTo) in either tier, as storage.View.Locate does. The span is empty
// if they are not at hand.
func (v *View) Locate(from, upTo int64, maxBytes int) storage.Span {
	if from < v.LogStartOffset {
		return storage.Span{}
	}
	span, _ := v.locate(cache.Query{Offset: from, UpTo: upTo, MaxBytes: maxBytes, Again: true})
	return span
}

// searchRemote looks for the first record from a timestamp on, or with -1 for the latest, below the local log.
func (v *View) searchRemote(u record.Unpacking, ts, bound int64) (cache.Stamped, protocol.Code) {
	r, upTo := v.internal.Remote, min(bound, v.LocalStartOffset())
	if v.LogStartOffset >= upTo {
		return cache.NoRecord, protocol.None
	}
	if code := v.checkRemote(); code != protocol.None {
		return cache.NoRecord, code
	}
	found, err := r.Cache.Search(r.Head, v.internal.reader, u,
		cache.Search{From: v.LogStartOffset, UpTo: upTo, AtLeast: ts})
	if err == nil && ts >= 0 && found == cache.NoRecord && r.Head.End < upTo {
		return found, protocol.KafkaStorageError // the leader has yet to record the offsets between the tiers
	}
	return found, remoteCode(err)
}

// trimmed reports whether records have moved between the tiers since the view was made, so that a search in the local
// log may have missed them.
func (v *View) trimmed() bool { return v.internal.Remote != nil && v.Log.StartMoved() }
