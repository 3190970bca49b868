package partition

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/cleaner"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
	"github.com/troupe-broker/troupe/partition/internal/removal"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Replication is what connects the replicas of a node to those elsewhere. The zero value: there are none.
type Replication struct {
	Puller, Feeder actors.PID // NewPuller, NewFeeder
	// LagMax is how long a follower may be behind before it leaves the in-sync set (replica.lag.time.max.ms).
	LagMax time.Duration
}

// following is what a replica remembers of being a follower, or having followers.
type following struct {
	decided   protocol.PartitionEpoch  // of the last decision that it took
	unhurried []protocol.NodeID        // by that decision
	incoming  bool                     // by that decision: see incoming
	told      protocol.ReplicaPosition // progress as told last
	fed       replica.Bounds           // what the feeder knows of
	fedStart  int64                    // likewise: the start offset for clients
	// committed is what was known to be when the log was opened. Only the first role begins with it.
	committed int64
	cutting   *cut  // the log belongs to offloaded work that cuts it
	held      []any // messages about the log that came meanwhile, at most one of each kind, but for decisions of the controller
	// copyPause is how long the follower waited last because it could not take what it was brought; 0: it could.
	copyPause time.Duration
	asks      bool          // the leader will be told again where the log ends
	gap       bool          // what came last from the leader does not go on where the log ends
	paused    bool          // nothing comes from the leader until it is told again where the log ends
	gaveWay   time.Duration // when this replica asked last to count for nothing, on the monotonic clock
	// begunIn is the last epoch whose leader said where the log begins, and what it knows of the producers before.
	begunIn protocol.LeaderEpoch

	matchedEpoch, uncleanEpoch, possibleLossEpoch protocol.LeaderEpoch // see removal.Truncation

	forcedEpoch  protocol.LeaderEpoch // likewise
	successor    *protocol.NodeID     // of a pending handover, by the last decision
	memberAtLoss bool                 // see protocol.HostedPartition

	conflict bool // it has refused a truncation, and has not matched a leader since

	mayBeOutdated bool // see noteAbsence
}

// unfed is what the feeder knows of a new leader. That its log is empty is news, too: followers may have asked before it was there.
var unfed = replica.Bounds{LogEnd: -1}

// cut is a log that is being made the beginning of its leader's.
type cut struct {
	control
	epoch protocol.LeaderEpoch
	to    int64  // ends there
	anew  bool   // begins there, empty
	known []byte // of the producers before, if it does; nil: the leader does not say
	done  bool   // the log is cut, whatever err says of the producers
	err   error
	revived
	verdict removal.Verdict
	// keepsAll extends the verdict to the records below to: see removal.Bypassed.
	keepsAll bool
	// outdated says that the follower itself has decided to empty its log, and has yet to ask for the producers.
	outdated bool
}

// assign takes a decision of the controller about this replica: configuration, in-sync set, who leads in which epoch.
func (a *replicaActor) assign(ctx *actors.Context, m *lead) {
	a.write(ctx)
	ctx.Send(a.host, &led{tp: a.handle.Partition, from: ctx.Self()})
	if a.ending != serving || m.LeaderEpoch < a.machine.Epoch() {
		return
	}
	if a.remote != nil && localRetention(a.config) != localRetention(m.config) {
		ctx.Send(ctx.Self(), uploader.RemoteChanged{}) // a lower limit need not wait for the periodic check
	}
	a.config = m.config
	a.log.Reconfigure(*m.config)
	before, needed := a.machine.Epoch(), !a.machine.Dispensable()
	admitted := view.OfHandle(a.handle).Shortage.Load() == view.AwaitsRoom && !incoming(&m.HostedPartition, a.node)
	a.forwardHeld(ctx, m.Leader)
	a.take(&m.HostedPartition)
	a.machine.HandOver(ctx.Mono(), m.Successor)
	a.moved = true
	a.settle(ctx) // who is refused is told by the View who leads now
	a.reply(ctx)
	if m.LeaderEpoch != before {
		a.asks = false
		a.gaveWay = 0 // that was for another epoch: who has all there is may be in sync again, and lack room for the next record
	}
	if a.machine.Leads() || m.LeaderEpoch != before || admitted || a.copyPause > 0 && needed && a.machine.Dispensable() { // what it still cannot take need not wait for it now
		a.follow(ctx)
	}
	if err := a.log.Tail().Err(); err != nil && needed {
		a.giveWay(ctx, err) // producers need not wait for the next attempt to write
	}
}

// take gives the replica its role.
func (a *replicaActor) take(p *protocol.HostedPartition) {
	a.noteAbsence(p)
	a.decided, a.unhurried, a.uncleanEpoch = p.PartitionEpoch, replication.Unhurried(p), p.UncleanEpoch
	a.incoming, a.fullISR = incoming(p, a.node), len(p.ISR) >= len(p.Replicas)
	if p.Leader == a.node || !a.incoming && view.OfHandle(a.handle).Shortage.Load() == view.AwaitsRoom {
		view.SetShortage(a.handle, view.NoShortage)
	}
	a.possibleLossEpoch, a.forcedEpoch, a.successor = p.PossibleLossEpoch, p.ForcedEpoch, p.Successor
	a.maySeal, a.memberAtLoss = len(p.Replicas) > 1, p.MemberAtLoss
	a.machine.Written(a.log.WrittenOffset())
	out := a.out
	if out == nil {
		out = new(replica.Out) // nobody waits for an answer yet
	}
	if a.assigned = nil; a.config.Remote.Enabled {
		a.assigned = p
	}
	a.lookAtRemote(p.LeaderEpoch)
	a.showStart(0, protocol.Fault{}, out)
	leader, inSync := p.Leader, slices.Contains(p.ISR, a.node)
	if a.yieldsToRemote(p) {
		leader, inSync = protocol.NoNode, false
	}
	if leader == a.node {
		a.noteLeading()
		a.matchedEpoch, a.conflict = p.LeaderEpoch, false
		t := termOf(a.node, p, a.config)
		if !a.machine.Leads() || p.LeaderEpoch != a.machine.Epoch() {
			t = view.OfHandle(a.handle).Doubt.Load().Inherit(t)
			a.log.AssignEpoch(int32(p.LeaderEpoch), a.log.EndOffset())
		}
		a.machine.Lead(t, a.config, a.stands(), out)
		return
	}
	a.machine.Follow(replica.Follower{
		Leader: leader, Epoch: p.LeaderEpoch, InSync: inSync, Members: len(p.ISR), MinISR: a.config.MinISR(p.Replicas, p.Adding),
	}, a.config, a.stands(), out)
}

// stands tells the machine where the log stands.
func (a *replicaActor) stands() replica.Log {
	end := a.log.EndOffset()
	return replica.Log{End: end, Flushed: a.log.FlushedOffset(), HighWatermark: min(max(a.committed, a.log.StartOffset()), end)}
}

// follow says where the log ends, to be brought what comes next; a leader says that it follows nobody.
func (a *replicaActor) follow(ctx *actors.Context) {
	if a.replication.Puller.IsZero() {
		return
	}
	if hw := a.machine.HighWatermark(); mutation.Is(mutation.TruncateToWatermark) && a.machine.Leader() != protocol.NoNode && !a.machine.Agrees() && hw < a.log.EndOffset() {
		a.cut(ctx, &cut{to: hw})
		return
	}
	m := &replication.Follow{From: ctx.Self(), Leader: a.machine.Leader(), At: protocol.PullPosition{
		Partition: a.handle.Partition, LeaderEpoch: a.machine.Epoch(), End: a.log.EndOffset(), LastEpoch: protocol.LeaderEpoch(a.log.Epochs().At(a.log.EndOffset() - 1)),
		Forgot: a.forgot(),
	}}
	ctx.Send(a.replication.Puller, m)
	a.told, a.fed, a.gap, a.paused = protocol.ReplicaPosition{}, unfed, false, false
}

// forgot reports whether the leader has to say what producers there were: the log is empty where others are not, and has no snapshot of them.
func (a *replicaActor) forgot() bool {
	return a.log.EndOffset() > 0 && a.log.StartOffset() == a.log.EndOffset() && a.snapshotAt < 0 && a.begunIn != a.machine.Epoch()
}

// unfollow has the leader forget this replica.
func (a *replicaActor) unfollow(ctx *actors.Context) {
	if !a.replication.Puller.IsZero() {
		ctx.Send(a.replication.Puller, &replication.Follow{From: ctx.Self(), Leader: protocol.NoNode, At: protocol.PullPosition{Partition: a.handle.Partition}})
	}
}

// replicate handles what concerns replicas elsewhere.
func (a *replicaActor) replicate(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *replication.Pulled:
		a.pulled(ctx, m)
	case *cut:
		a.wasCut(ctx, m)
	case followAgain:
		if m.epoch != a.machine.Epoch() {
			return
		}
		if a.asks = false; a.cutting == nil && a.ending == serving && !a.machine.Leads() && (a.gap || a.paused || m.end == a.log.EndOffset()) {
			a.follow(ctx)
		}
	case *replication.Progressed:
		a.machine.Progressed(m.Node, m.Incarnation, m.At)
		a.moved = true
	case *replication.Replaced:
		a.machine.Replaced(m.Epoch)
		a.moved = true
	case *replication.ISRAltered:
		a.machine.Answered(a.now(ctx), m.Epoch, m.Asked, m.Code)
		a.moved = true
	}
}

// pulled takes what the leader has to say: that the logs part somewhere, or what comes next.
func (a *replicaActor) pulled(ctx *actors.Context, m *replication.Pulled) {
	if a.ending != serving || a.machine.Leads() || m.LeaderEpoch != a.machine.Epoch() {
		return
	}
	a.hearStart(m)
	switch a.gap = m.From != a.log.EndOffset(); {
	case a.gap: // it was sent before the leader heard where the log ends, or that passed what was under way: the leader goes on behind a gap
		a.askLater(ctx)
	case m.Diverges:
		if mutation.Is(mutation.WatermarkBeforeCut) {
			a.machine.Heard(m.LeaderEpoch, m.HighWatermark)
			a.publish()
		}
		a.truncateToLeader(ctx, m, &cut{to: a.common(m.DivergingEpoch, m.DivergingEnd)})
	case m.Code == protocol.OffsetOutOfRange:
		a.truncateToLeader(ctx, m, &cut{to: m.DivergingEnd, anew: true, known: m.Producers})
	case m.Code != protocol.None: // the leader does not lead yet, or cannot read: nothing that happens there has to bring this replica to its mind again
		a.askLater(ctx)
	case a.goesBack(m.Batches):
		epoch := protocol.LeaderEpoch(record.Batch(m.Batches).LeaderEpoch())
		a.truncateToLeader(ctx, m, &cut{to: a.common(epoch, m.From)})
		m.Release()
	case a.isOutdated(m):
		a.copyAgain(ctx, m)
		m.Release()
	default:
		if err := a.copyWithinLimit(ctx, m); err != nil && a.ending == serving {
			a.copyLater(ctx, err)
		}
		m.Release()
	}
}

// goesBack reports whether the leader goes on in an earlier epoch than the log ends with. Then that epoch has rotted, which no CRC tells, into one that the leader has too,
// further on; by where epochs end the leader cannot see it.
func (a *replicaActor) goesBack(next record.Batch) bool {
	end := a.log.EndOffset()
	return len(next) >= record.HeaderSize && end > a.log.StartOffset() && next.LeaderEpoch() >= 0 && next.LeaderEpoch() < a.log.Epochs().At(end-1)
}

// common is how far the log can be the same as one in which the epochs up to epoch end at end.
func (a *replicaActor) common(epoch protocol.LeaderEpoch, end int64) int64 {
	if _, own := a.log.EpochEnd(int32(epoch)); own != format.NoOffset {
		return min(own, end)
	}
	return a.log.StartOffset()
}

// copy appends what the leader sent and takes over how far it is committed, and where it starts.
func (a *replicaActor) copy(ctx *actors.Context, m *replication.Pulled) error {
	out := a.out
	if err := a.machine.Copy(m.LeaderEpoch, m.From, m.Batches, out); err != nil {
		return err
	}
	if len(out.Batches) > 0 {
		if err := a.appendCopies(ctx, m.Age); err != nil {
			clean := isRefusal(err) && a.log.EndOffset() == out.Begin
			if a.machine.NotAppended(protocol.Fault{}, clean, out); !clean {
				a.fail(ctx, err)
			} else { // a deletion waits for this replica, and frees its disk
				a.machine.Heard(m.LeaderEpoch, m.HighWatermark)
				a.followStart(m)
			}
			return err
		}
	}
	a.machine.Copied(out)
	if a.refilled(ctx); len(m.Batches) > 0 {
		a.copyPause = 0
	}
	a.machine.Heard(m.LeaderEpoch, m.HighWatermark)
	a.moved = a.moved || a.matchedEpoch != m.LeaderEpoch && !a.handle.View().InSync // see Host.joinsUncompared
	a.matchedEpoch, a.conflict = m.LeaderEpoch, false
	a.followStart(m)
	return nil
}

// appendCopies appends the batches of the turn, which the cluster stored at least age ago.
func (a *replicaActor) appendCopies(ctx *actors.Context, age time.Duration) error {
	if err := a.checkSpace(a.out, true); err != nil {
		return err
	}
	var stored time.Time
	if age > 0 {
		stored = ctx.Now().Add(-age)
	}
	return a.append(ctx, a.out, stored)
}

// followStart moves the log start offset to the leader's, as far as this replica knows its records to be committed.
func (a *replicaActor) followStart(m *replication.Pulled) {
	if start := min(a.adoptable(m), a.machine.HighWatermark()); start > a.durableStart() && len(a.starts) == 0 {
		a.queueStart(startMove{before: start})
	}
	a.moved = true
}

// copyRetry is how long a follower waits that could not take what it was brought, as when its disk is full; twice as long after each further time, up to
// copyRetryMax: what it cannot take is read and sent every time.
const (
	copyRetry    = 100 * time.Millisecond
	copyRetryMax = 10 * time.Second
)

func (a *replicaActor) copyLater(ctx *actors.Context, err error) {
	if a.copyPause == 0 {
		ctx.Logger().Warn("cannot append records fetched from the leader; retrying", slog.String("partition", a.handle.Partition.String()), slog.Any("error", err))
	}
	a.giveWay(ctx, err)
	if !a.replication.Puller.IsZero() {
		a.paused = true
		ctx.Send(a.replication.Puller, &replication.Pause{From: ctx.Self(), TP: a.handle.Partition})
	}
	a.askLater(ctx)
}

// askLater has the leader asked again, after a pause, for what it did not give or this replica did not take.
func (a *replicaActor) askLater(ctx *actors.Context) {
	if a.asks || mutation.Is(mutation.NeverAskAgain) {
		return
	}
	a.asks = true
	a.copyPause = min(max(copyRetry, 2*a.copyPause), copyRetryMax)
	ctx.After(a.copyPause, followAgain{a.machine.Epoch(), a.log.EndOffset()})
}

// giveWayPause is between two requests of a replica to count for nothing.
const giveWayPause = time.Second

// giveWay has the replica count for nothing if there is no room here for what clients send, and there are enough in sync without it: a leader would refuse their
// records, and with a follower in sync they would wait until it has been behind for long. It follows then, and is in sync again when it has room. The host, which
// asks the same for damaged logs, passes the answer over: the next record that is not taken asks again.
func (a *replicaActor) giveWay(ctx *actors.Context, err error) {
	if shortageOf(err) != view.DiskFull || a.replication.Feeder.IsZero() || !a.machine.Dispensable() {
		return
	}
	if now := ctx.Mono(); a.gaveWay == 0 || now-a.gaveWay >= giveWayPause {
		a.gaveWay = now
		ctx.Logger().Warn("no disk space for replicated records: the partition continues without this replica", slog.String("partition", a.handle.Partition.String()), slog.Any("error", err))
		ctx.Send(a.replication.Feeder, &replication.AlterISR{From: a.host, Change: protocol.InSyncChange{Partition: a.handle.Partition, LeaderEpoch: a.machine.Epoch(), Unfit: true}})
	}
}

// followAgain has the leader told where the log really ends. If it has grown since, without a gap, the leader serves this replica: it would send what is under
// way twice, and go on behind a gap.
type followAgain struct {
	epoch protocol.LeaderEpoch
	end   int64
}

// cut makes the log end or begin elsewhere, beside the actor. Until that is done it touches nothing of the log.
func (a *replicaActor) cut(ctx *actors.Context, c *cut) {
	// A log start that is being written down counts on records and a snapshot that may go: it comes first. The others the leader says again.
	if a.starts = slices.DeleteFunc(a.starts, func(s startMove) bool { return !s.saving }); len(a.starts) > 0 {
		a.gap = true
		a.askLater(ctx)
		return
	}
	hw := a.machine.HighWatermark()
	invariant.Check(c.anew || max(c.to, a.log.StartOffset()) >= hw || c.verdict == removal.Report ||
		mutation.Is(mutation.TruncateCommitted) || mutation.Is(mutation.DeleteUnproven),
		"%v: truncating to %d, high watermark %d", a.handle.Partition, c.to, hw)
	if invariant.Sometimes("partition: a truncation is reported as possible loss", c.verdict == removal.Report) {
		reportSetAside(ctx, a.handle.TopicName, a.handle.Partition, max(c.to, a.log.StartOffset()), a.log.EndOffset())
	}
	if c.verdict == removal.Report && c.to < hw {
		ctx.Logger().Error("data loss: truncating below the high watermark to match the leader",
			"topic", a.handle.TopicName, "partition", a.handle.Partition.String(), "from", c.to, "highWatermark", hw)
	}
	a.reportAcknowledged(ctx, c)
	invariant.Sometimes("partition: a follower's log begins anew", c.anew)
	invariant.Sometimes("partition: a follower's log is cut", !c.anew && c.to < a.log.EndOffset())
	invariant.Sometimes("partition: a follower's log is cut below the high watermark", !c.anew && c.to < a.machine.HighWatermark())
	a.refuseCleaner(ctx, protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "the log is being truncated"})
	c.epoch, a.cutting = a.machine.Epoch(), c
	if a.snapshot != nil && !a.snapshot.writing { // it waits for a flush, whose end would wait for the cut. Who needs one takes another
		a.snapshot = nil
		a.snapshotBytes += snapshotEvery
	}
	if a.snapshot == nil {
		a.startCut(ctx)
	}
}

func (a *replicaActor) startCut(ctx *actors.Context) {
	c, log, logger := a.cutting, a.log, ctx.Logger()
	ctx.OffloadTo(a.threads, func() any {
		if c.err = c.setAside(log); c.err != nil {
			return c
		}
		if c.anew {
			c.err = log.Restart(c.to, c.known)
		} else if c.err = keepProducers(log, c.to, logger); c.err == nil {
			c.err = log.TruncateTo(c.to)
		}
		if c.done = c.err == nil; c.done {
			c.revived, c.err = reviveProducers(log, logger)
		}
		return c
	})
}

// keepProducers writes down the producers of deleted records again, if the only snapshots that know them go with a cut.
func keepProducers(log *storage.Log, to int64, logger *slog.Logger) error {
	start := log.StartOffset()
	if start == 0 || to < start {
		return nil
	}
	offsets, err := log.Snapshots()
	begin := replication.Beginning(log.View())
	if err != nil || len(offsets) == 0 || slices.ContainsFunc(offsets, func(at int64) bool { return begin <= at && at <= to }) {
		return err
	}
	known, err := replication.ProducersBefore(log.View(), begin, logger)
	if err != nil {
		return err
	}
	return log.WriteSnapshot(begin, known)
}

// reviveProducers is what the producers are after a log was cut.
func reviveProducers(log *storage.Log, logger *slog.Logger) (r revived, err error) {
	found := storage.Recovered{AbortedFrom: log.EndOffset()}
	if found.Snapshots, err = log.Snapshots(); err != nil {
		return r, err
	}
	return restoreProducers(log, &found, logger)
}

// wasCut goes on with the log as it is now, and with what came meanwhile.
func (a *replicaActor) wasCut(ctx *actors.Context, c *cut) {
	a.cutting = nil
	if c.verdict == removal.Compare || c.verdict == removal.Report {
		ctx.Send(a.host, setAsideChanged{})
	}
	if c.err != nil && (c.done || !isRefusal(c.err)) { // a log without its producers is opened again
		a.fail(ctx, fmt.Errorf("truncating the log: %w", c.err))
	}
	if c.err == nil {
		a.producers, a.snapshotAt, a.snapshotBytes = c.producers, c.snapshotAt, c.replayed
		if c.anew && !c.outdated {
			a.begunIn = c.epoch
		}
		a.mayBeOutdated = a.mayBeOutdated && !c.anew
		a.retries = retryHorizon{}
		a.machine.Truncated(a.log.StartOffset(), a.log.EndOffset(), c.producers)
		a.freshRead, a.heard = 0, min(a.heard, a.log.StartOffset())
		a.lookAtRemote(a.machine.Epoch())
		a.showStart(0, protocol.Fault{}, a.out)
		if c.verdict == removal.Report { // after a restart the old high watermark would claim uncommitted records
			a.publish()
			a.report(ctx)
		}
	}
	a.moved = true
	held := a.held
	a.held = nil
	for _, m := range held {
		a.Receive(ctx, m)
	}
	if c.err == nil {
		a.reconsider(ctx)
	}
	switch {
	case a.ending != serving || a.machine.Leads() || a.cutting != nil:
	case c.err != nil:
		a.copyLater(ctx, c.err)
	default:
		a.follow(ctx)
	}
}

// holds keeps a message that touches the log until it was cut.
func (a *replicaActor) holds(msg any) bool {
	if a.cutting == nil {
		return false
	}
	switch msg.(type) {
	case *lead, *flushed, *startSaved, wake, housekeep, *cleaner.BeginRound, *cleaner.ReplaceSegments,
		closeLog, dropLog, failLog, *startCommitted, localRetentionDue, *writeTail, ageRead, *timestampSearch:
		a.held = append(a.held, msg)
		return true
	case *replication.Pulled, uploader.RemoteChanged, uploader.FlushWanted:
		return true // it comes again
	}
	return false
}

// tell says what is new to those elsewhere: to the leader how far this replica is, to followers that there is more.
func (a *replicaActor) tell(ctx *actors.Context) {
	if a.replication.Puller.IsZero() || a.ending != serving {
		return
	}
	if a.machine.Agrees() && !a.machine.Sealed() {
		at := protocol.ReplicaPosition{Partition: a.handle.Partition, LeaderEpoch: a.machine.Epoch(), End: a.log.WrittenOffset(), Flushed: a.log.FlushedOffset()}
		at.LogStart = a.deletedBefore()
		if mutation.Is(mutation.FollowerUnflushed) {
			at.End, at.Flushed = a.log.EndOffset(), a.log.EndOffset()
		}
		settled, news := at.End, at
		if a.config.Durability == protocol.DurabilityDisk { // records count when they are flushed, which is under way
			settled, news.End = at.Flushed, a.told.End
		}
		if news != a.told {
			a.told = at
			ctx.Send(a.replication.Puller, &replication.Progress{From: ctx.Self(), At: at, Settled: settled})
		}
		return
	}
	if !a.machine.Followed() {
		return
	}
	now := replica.Bounds{LogStart: a.log.StartOffset(), HighWatermark: a.machine.HighWatermark(), LogEnd: a.log.EndOffset()}
	if now != a.fed || a.fedStart != a.startOffset() {
		m := &replication.Grown{TP: a.handle.Partition, HW: now.HighWatermark, Records: now.LogEnd != a.fed.LogEnd}
		if a.fed == unfed {
			m.Asks = ctx.Self()
		}
		ctx.Send(a.replication.Feeder, m)
		a.fed, a.fedStart = now, a.startOffset()
	}
	if change, ok := a.machine.Ask(a.now(ctx), a.replication.LagMax); ok {
		view.OfHandle(a.handle).Doubt.Store(a.machine.Doubt())
		ctx.Send(a.replication.Feeder, &replication.AlterISR{From: ctx.Self(), Change: change})
	}
}
