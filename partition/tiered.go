package partition

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/cache"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

// A tiered replica has two start offsets. Its log's is local. The one that clients see is the head's in the catalog,
// but never above the local one: records count as deleted only when no restart can show them again.

// localRetentionPrompt is up to which local.retention.ms a replica does not wait for the periodic retention check.
// It then looks every localRetentionTick at most, while it has uploaded records.
const localRetentionPrompt, localRetentionTick = 5 * time.Minute, 100 * time.Millisecond

// tiered is what a replica remembers of the object store.
type tiered struct {
	remote *view.Remote // nil unless the topic is tiered
	start  int64        // the start offset for clients, if it is

	// heard is the highest such start offset that a leader has told. leaderTiered says that the last one was tiered.
	heard        int64
	leaderTiered bool
	// headless is a local start offset at which the partition was known to have no remote records, or -1.
	headless int64
	// freshRead is the number of a catalog read after which a missing head is really missing; 0: none was requested.
	freshRead int64
	attempted int64 // of the catalog's state that remote is from

	wantedStart    int64 // by DeleteRecords or retention, and not yet in the head
	expiring       bool  // Invariant: one startCommitted is outstanding if it is set, otherwise none.
	retentionTimer bool  // a localRetentionDue is scheduled
	election
}

type (
	// startCommitted is the result of moving the head's start offset.
	startCommitted struct {
		control
		start int64
		err   error
	}
	localRetentionDue struct{}
)

// noCatalog is the state of a broker without an object store.
var noCatalog = &catalog.State{Attempted: 1<<63 - 1}

func (k *keeper) catalogState() *catalog.State {
	if k.remoteStorage == nil {
		return noCatalog
	}
	return k.remoteStorage.catalog.State()
}

// startOffset is the log start offset for clients.
func (k *keeper) startOffset() int64 {
	if k.remote == nil {
		return k.log.StartOffset()
	}
	return min(k.start, k.log.StartOffset())
}

// lookAtRemote derives the start offset from the catalog, for a leader epoch.
func (k *keeper) lookAtRemote(epoch protocol.LeaderEpoch) {
	local, config := k.log.StartOffset(), k.config.Remote
	if !config.Enabled {
		k.remote = nil
		k.freshRead = 0
		k.headless = local
		if k.leaderTiered {
			k.headless = -1
		}
		return
	}
	s := k.catalogState()
	r := &view.Remote{Seen: s.For(k.handle.Partition)}
	k.attempted = s.Attempted
	if k.assigned != nil {
		r.Truncations = k.assigned.Truncations
	}
	r.Leadership = tiering.Leadership{Generation: config.Generation, Claim: r.Seen.Claim, LeaderEpoch: epoch}
	fresh := k.freshRead > 0 && s.Catalog != nil && s.Read >= k.freshRead
	switch h := r.Seen.Head; {
	case h != nil && !h.Deleted && h.Generation >= config.Generation:
		r.Head = h
		r.Known = h.End >= local || fresh || k.heard >= local
		r.Confirmed = s.Owned && h.Leadership == r.Leadership
		k.start = max(h.Start, k.heard)
	case local == 0 || k.heard >= local || k.headless == local || s.Unused || fresh: // there are no remote records
		r.Known = true
		k.start = local
		if s.Owned || !fresh { // another owner may have deleted the head
			k.headless = local
		}
		r.Provisional = k.headless != local
	default:
		k.start = k.heard
	}
	if k.remoteStorage != nil {
		r.Cache = k.remoteStorage.cache
		if !r.Known && k.freshRead == 0 {
			k.freshRead = k.remoteStorage.catalog.Refresh(k.system)
		}
	}
	r.Failed = !r.Known && s.Attempted >= k.freshRead
	r.Waits = !r.Known
	r.Deleted = max(k.heard, k.headless)
	k.remote = r
}

// showStart tells the machine the start offsets.
func (a *replicaActor) showStart(upTo int64, fault protocol.Fault, out *replica.Out) {
	local := int64(0)
	if a.remote != nil {
		local = a.log.StartOffset()
	}
	a.machine.KeepsFrom(local, a.remote == nil || a.remote.Known)
	a.machine.StartUnsaved(a.startOffset() - a.deletedBefore())
	a.machine.Trimmed(upTo, a.startOffset(), fault, out)
}

// remoteView is the part of the next View that concerns the object store.
func (a *replicaActor) remoteView() *view.Remote {
	if a.remote == nil {
		return nil
	}
	// A start move of the time before tiering must end before the first head records the local start.
	settled := a.machine.Leads() && (a.remote.Head != nil || len(a.starts) == 0)
	undecided := a.electionState != electionDecided
	waits := !a.remote.Known || undecided
	own := a.ownRecords()
	if r := a.remote; settled != r.Settled || waits != r.Waits || undecided != r.Undecided || own != r.Own {
		r := *r
		r.Settled = settled
		r.Waits = waits
		r.Undecided = undecided
		r.Own = own
		a.remote = &r
	}
	return a.remote
}

// receiveRemote handles the messages of tiered storage.
func (a *replicaActor) receiveRemote(ctx *actors.Context, msg any) {
	a.write(ctx)
	if a.ending != serving {
		return
	}
	switch m := msg.(type) {
	case uploader.FlushWanted:
		a.flush(ctx)
		return
	case localRetentionDue:
		a.retentionTimer = false
	case *startCommitted:
		a.expiring = false
		if m.err != nil && a.remote != nil {
			a.failStart(ctx, m.start, m.err)
		}
	}
	if a.remote == nil {
		return
	}
	a.reconsider(ctx)
	if a.cutting != nil || a.remote == nil {
		return
	}
	a.fail(ctx, a.retain(ctx, a.retainable()))
	keep := a.config.Remote.LocalTime
	uploaded := a.uploadedEnd() > a.log.StartOffset()
	if uploaded && keep >= 0 && keep <= localRetentionPrompt && !a.retentionTimer {
		a.retentionTimer = true
		ctx.After(max(keep/2, localRetentionTick), localRetentionDue{})
	}
}

func (a *replicaActor) failStart(ctx *actors.Context, upTo int64, err error) {
	if a.wantedStart <= upTo {
		a.wantedStart = 0
	}
	a.moved = true
	fault := protocol.Fault{Code: protocol.KafkaStorageError, Reason: "tiered storage: " + err.Error()}
	a.showStart(upTo, fault, a.out)
	a.settle(ctx)
}

// moveRemoteStart has a wanted start offset committed to the head, and the local log follow the head.
func (a *replicaActor) moveRemoteStart(ctx *actors.Context) {
	if a.remote == nil && a.wantedStart == 0 || a.ending != serving {
		return
	}
	r, want := a.remote, a.wantedStart
	switch {
	case r == nil || !a.machine.Leads():
		a.wantedStart = 0
		if r == nil && a.machine.Leads() {
			a.queueStart(startMove{before: want})
		}
	case want == 0 || a.expiring:
	case r.Confirmed && want <= r.Head.Start:
		a.wantedStart = 0
	case a.remoteStorage == nil:
		a.failStart(ctx, want, errNoRemoteStorage)
	case r.Confirmed:
		a.commitStart(ctx, want)
	case !a.catalogState().Writable && len(a.remoteStorage.catalog.Problems.List()) > 0:
		a.failStart(ctx, want, errors.New(a.remoteStorage.catalog.Problems.List()[0].Reason))
	}
	if r != nil && r.Confirmed && len(a.starts) == 0 && !a.startsPaused {
		if start := min(r.Head.Start, a.retainable()); start > a.durableStart() {
			a.queueStart(startMove{before: start})
		}
	}
}

func (a *replicaActor) commitStart(ctx *actors.Context, start int64) {
	change := tiering.Expire{Start: start, Epoch: a.log.Epochs().At(start - 1)}
	edit := tiering.Edit{Partition: a.handle.Partition, By: a.remote.Leadership, Change: change}
	system, self := a.system, ctx.Self()
	a.expiring = true
	ctx.Send(a.remoteStorage.catalog.PID, &catalog.Commit{
		Commit: tiering.Commit{Edits: []tiering.Edit{edit}},
		Done:   func(_ bool, err error) { system.Send(self, &startCommitted{start: start, err: err}) },
	})
}

// hearStart takes the start offset for clients from a leader's response.
func (a *replicaActor) hearStart(m *replication.Pulled) {
	if m.Code != protocol.None && m.Code != protocol.OffsetOutOfRange || m.Diverges {
		return
	}
	start := m.LogStart
	a.leaderTiered = m.Tiered
	if m.Tiered {
		start = m.RemoteStart
	}
	if start > a.heard && a.remote != nil {
		a.heard = start
		a.moved = true
		a.lookAtRemote(a.machine.Epoch())
		a.showStart(0, protocol.Fault{}, a.out)
	}
}

// adoptable is how far a follower's log may follow the start of its leader's files.
func (a *replicaActor) adoptable(m *replication.Pulled) int64 {
	switch {
	case a.remote != nil:
		return min(m.LogStart, a.uploadedEnd())
	case m.Tiered: // this node has yet to learn that
		return m.RemoteStart
	}
	return m.LogStart
}

// retainable is the offset below which retention may remove records. A tiered follower's are in the object store only
// if its log is the leader's.
func (a *replicaActor) retainable() int64 {
	if a.remote != nil && !a.machine.Leads() && !a.machine.Agrees() {
		return a.log.StartOffset()
	}
	return a.machine.HighWatermark()
}

// uploadedEnd is the offset below which a tiered log may delete its records.
func (k *keeper) uploadedEnd() int64 {
	switch r := k.remote; {
	case mutation.Is(mutation.LocalDeletedEarly):
		return k.log.EndOffset()
	case r.Confirmed:
		return max(r.Head.End, k.heard)
	}
	return k.heard
}

// queueStart begins a move of the local start offset. The proof is asserted here, because the leader can change before
// the segments are deleted.
func (k *keeper) queueStart(move startMove) {
	if r := k.remote; r != nil {
		proof := tiering.ProveUploaded(tiering.LocalDeletion{
			Before: move.before, LocalStart: k.log.StartOffset(), LeaderStart: k.heard,
			Leadership: r.Leadership, Head: r.Seen.Head, Owned: r.Seen.Owned,
		})
		invariant.Check(proof == nil, "%v: deleting local records below %d: %v", k.handle.Partition, move.before, proof)
	}
	k.starts = append(k.starts, move)
}

// localRetention is the smaller of the local and the total limits.
func localRetention(c *protocol.LogConfig) storage.Retention {
	r := storage.Retention{Time: c.Remote.LocalTime, Bytes: c.Remote.LocalBytes, Local: true}
	if c.Delete && c.RetentionTime >= 0 && (r.Time < 0 || c.RetentionTime < r.Time) {
		r.Time = c.RetentionTime
	}
	if c.Delete && c.RetentionBytes >= 0 && (r.Bytes < 0 || c.RetentionBytes < r.Bytes) {
		r.Bytes = c.RetentionBytes
	}
	return r
}

// expiredLocally is storage.Log.ExpiredBy for a tiered log. Records that were never uploaded expire through the head,
// once it has no older ones.
func (k *keeper) expiredLocally(ctx *actors.Context, hw int64) (start int64, some bool, err error) {
	now := ctx.Now()
	k.heldUpTo = 0
	if r := k.remote; r.Confirmed && r.Settled && r.Head.Start == r.Head.End {
		if start, err = k.log.Expired(now, hw); err != nil {
			return 0, false, err
		}
		if start = k.allowed(ctx, start); start > max(r.Head.Start, k.log.StartOffset()) {
			k.wantedStart = max(k.wantedStart, start)
		}
	}
	return k.log.ExpiredBy(localRetention(k.config), now, min(hw, k.uploadedEnd()))
}

// awaitsRemote passes a reader that waits for records below the local log on to the cache.
func (a *replicaActor) awaitsRemote(ctx *actors.Context, m *protocol.AwaitRecords) bool {
	v := a.handle.View()
	r := view.OfView(v).Remote
	if r == nil || r.Cache == nil || m.Offset < v.LogStartOffset || m.Offset >= v.LocalStartOffset() {
		return false
	}
	await := &cache.Await{AwaitRecords: m, UpTo: v.LocalStartOffset()}
	if r.Known {
		await.Head = r.Head
	}
	ctx.Send(r.Cache.PID, await)
	return true
}
