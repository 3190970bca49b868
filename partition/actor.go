package partition

import (
	"errors"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/cleaner"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/verification"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

// turnBytesMax ends the collecting of a turn early: a longer write would hold up acknowledgements without saving system calls.
const turnBytesMax = 8 << 20

// replicaActor is one replica of a partition: the machine decides, the keeper does to the log what was decided, and this passes on what both
// want to say. What others may read of it is published as a View. Built by the host outside the pool (recover.go), so that its first turn
// can serve.
type replicaActor struct {
	keeper
	machine *replica.Machine
	out     *replica.Out // what the turn wants done; nil between turns

	following
	backpressure
	sealer
	refill  int64 // a log that was cut before damage is whole again when it ends here; 0: it is
	timer   actors.TimerID
	timerAt time.Duration // monotonic; 0 while no timer is set
}

// outs keeps the scratch of busy partitions, so that ten thousand idle ones hold none.
var outs = sync.Pool{New: func() any { return new(replica.Out) }}

// wake is the one timer of a partition: the earliest of its deadlines.
type wake struct{}

// Receive handles one message. Everything that is written, published or answered because of an append waits for EndTurn.
func (a *replicaActor) Receive(ctx *actors.Context, msg any) {
	a.begin()
	if a.holds(msg) || a.defers(ctx, msg) {
		return
	}
	a.resumeAll(ctx, msg)
	a.dispatch(ctx, msg)
}

func (a *replicaActor) dispatch(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.Produce, *protocol.PartitionsAdded, *replica.AskAgain, *protocol.DeleteRecords, *protocol.ForgetAwait:
		a.step(ctx, m)
	case *protocol.AwaitRecords:
		if !a.awaitsRemote(ctx, m) {
			a.step(ctx, m)
		}
	case uploader.RemoteChanged, uploader.FlushWanted, *startCommitted, localRetentionDue:
		a.receiveRemote(ctx, m)
	case actors.RequestTimedOut:
		a.step(ctx, &protocol.PartitionsAdded{Answer: protocol.Answer{ID: m.ID}, Fault: protocol.Fault{
			Code: protocol.NetworkException, Reason: "timed out waiting for the transaction coordinator",
		}})
	case *protocol.DescribeProducers:
		a.write(ctx)
		a.step(ctx, m)
	case wake:
		a.wake(ctx)
	case *lead:
		a.assign(ctx, m)
	case *replication.Pulled, *cut, followAgain, *replication.Progressed, *replication.Replaced, *replication.ISRAltered:
		a.replicate(ctx, m)
	case protocol.QuorumLost:
		a.quorumLost = m.Lost
	case sealChanged:
		a.sealChanged(ctx, m)
	case *flushed:
		a.flushed(ctx, m)
	case *writeTail:
		a.tailWritten(ctx, m)
	case memoryAvailable:
		a.awaitsMemory = false
	case *timestampSearch:
		a.searched(ctx, m)
	case startPauseOver:
		a.startsPaused = false
	case holdDue:
		a.checkHold(ctx)
	case ageRead:
		a.ageRead(ctx, m)
	case *startSaved:
		a.write(ctx)
		a.trimmed(ctx, m.start, m.err)
		if a.gap && len(a.starts) == 0 && a.ending == serving && !a.machine.Leads() { // a cut waited for that
			a.follow(ctx)
		}
	case *snapshotSaved:
		a.snapshotSaved(ctx, m)
		if a.cutting != nil { // it waited for that
			a.startCut(ctx)
		}
	case housekeep:
		a.write(ctx)
		if a.ending == serving {
			a.fail(ctx, a.housekeep(ctx, m, a.retainable()))
		}
	case *cleaner.BeginRound:
		a.write(ctx)
		a.beginRound(ctx, m, a.machine.HighWatermark())
	case *cleaner.ReplaceSegments:
		a.write(ctx)
		a.replaceSegments(ctx, m)
	case closeLog:
		a.nameAtClose = m.name
		a.retire(ctx, closing, m.why)
	case dropLog:
		if a.successor != nil && m.why == movedAway {
			a.forwardHeld(ctx, *a.successor)
		}
		a.retire(ctx, dropped, m.why)
	case failLog:
		a.fail(ctx, m.err)
	case *logClosed:
		ctx.Send(a.host, m)
		ctx.StopSelf()
	case actors.Started:
		a.machine.HandOver(ctx.Mono(), a.successor)
		a.flush(ctx) // what recovery found beyond the last flush may be in the page cache only
		a.follow(ctx)
	case actors.Stopping:
		if a.ending != failed {
			a.abandon(ctx, stopping)
		}
	}
}

// EndTurn writes what the turn collected, publishes what it changed and answers what that allows.
func (a *replicaActor) EndTurn(ctx *actors.Context) {
	a.begin()
	a.resume(ctx)
	if a.cutting != nil || a.ending == closed { // the log is not the actor's
		return
	}
	a.write(ctx)
	a.writeIfDue(ctx)
	a.flushIfDue(ctx)
	a.fail(ctx, a.replaceWhenSafe(ctx))
	a.settle(ctx)
	a.fail(ctx, a.trimIfFull(ctx, a.retainable()))
	a.searchIfDue(ctx)
	a.moveRemoteStart(ctx)
	a.saveStarts(ctx)
	a.saveSnapshot(ctx)
	a.tendSeal(ctx)
	a.tell(ctx)
	a.retireWhenQuiet(ctx)
	a.arm(ctx)
	if a.out.Small() {
		outs.Put(a.out)
	}
	a.out = nil
}

// Failed ends what is parked after a panic. The log may hold records that nobody will hear of: their producers are told to ask again,
// and recovery decides.
func (a *replicaActor) Failed(ctx *actors.Context, cause error) {
	a.begin()
	a.ending = failed
	a.abandon(ctx, protocol.Fault{Code: protocol.KafkaStorageError, Reason: "the partition failed: " + cause.Error()})
}

// step has the machine decide about one message, and does what need not wait for the end of the turn.
func (a *replicaActor) step(ctx *actors.Context, in any) {
	out := a.out
	a.machine.Step(a.now(ctx), in, out)
	a.reply(ctx)
	if r := out.Request; r.Message != nil {
		out.Request = verification.Request{}
		a.machine.Asked(r.Message.ProducerID, ctx.Request(r.To, r.Message, r.Patience))
	}
	if out.AskAgain != nil {
		ctx.After(a.coordinators.Backoff, out.AskAgain)
		out.AskAgain = nil
	}
	for _, start := range out.Starts {
		if a.remote != nil {
			a.wantedStart = max(a.wantedStart, start)
		} else {
			a.queueStart(startMove{before: start})
		}
	}
	out.Starts = out.Starts[:0]
	if out.Bytes >= turnBytesMax {
		a.write(ctx)
	}
}

// begin makes sure that there is room for what the turn wants done.
func (a *replicaActor) begin() {
	if a.out == nil {
		a.out = outs.Get().(*replica.Out)
	}
}

func (a *replicaActor) now(ctx *actors.Context) replica.Now {
	mono := ctx.Mono()
	return replica.Now{
		Wall: ctx.Now(), Mono: mono, Coordinators: &a.coordinators, OutOfTouch: a.inTouch != nil && !a.inTouch(),
		LeaseExpired: a.leaseEnd != nil && mono >= a.leaseEnd(),
	}
}

// reply lets the machine's answers leave.
func (a *replicaActor) reply(ctx *actors.Context) {
	for r, ok := a.out.Next(); ok; r, ok = a.out.Next() {
		if r.Release != nil {
			r.Release.Release()
		}
		if r.Msg != nil {
			ctx.Send(r.To, r.Msg)
		}
	}
}

// write appends what the turn collected and lets everybody know who must. Nothing is left collected. A full disk is a refusal after which
// everything is as before; any other failure is the end of the log.
func (a *replicaActor) write(ctx *actors.Context) {
	out := a.out
	if !out.Pending() {
		return
	}
	if len(out.Batches) > 0 {
		err := a.checkSpace(out, false)
		if err == nil {
			err = a.append(ctx, out, time.Time{})
		}
		if a.noteWrite(ctx, false, err); err != nil {
			clean := isRefusal(err) && a.log.EndOffset() == out.Begin
			a.machine.NotAppended(protocol.Fault{Code: protocol.KafkaStorageError, Reason: err.Error()}, clean, out)
			a.reply(ctx)
			if !clean {
				a.fail(ctx, err)
			} else {
				a.giveWay(ctx, err)
			}
			return
		}
		in := a.handle.Traffic()
		in.RecordsIn.Add(out.End - out.Begin)
		in.BatchesIn.Add(int64(len(out.Batches)))
		in.BytesIn.Add(int64(out.Bytes))
	}
	a.machine.Appended(out)
	a.moved = true
	a.reply(ctx)
}

// settle publishes what changed, then answers whoever waited for that: who got an answer must find what it says in the View.
func (a *replicaActor) settle(ctx *actors.Context) {
	if !a.moved || a.ending == failed || a.ending == closed {
		return
	}
	a.publish()
	a.machine.Settle(a.now(ctx), a.out)
	a.reply(ctx)
}

// publish builds the View of now.
func (a *replicaActor) publish() {
	a.moved = false
	was, shown := a.handle.View(), a.machine.Show()
	v := &View{
		Err: was.Err, Reason: was.Reason,
		Log: a.log.View(), Config: a.config, Leader: a.machine.Leads(), Replaced: a.machine.IsReplaced(), LeaderID: a.machine.Leader(), Backed: a.machine.Backed(),
		InSync: a.machine.InSync(), CommonStart: a.machine.CommonStart(), PartitionEpoch: a.decided, Unhurried: a.unhurried, Contested: a.machine.Contested(),
		LogStartOffset: shown.LogStart, LastStableOffset: shown.LastStable, HighWatermark: shown.HighWatermark, LogEndOffset: shown.LogEnd,
		LeaderEpoch: a.machine.Epoch(), EpochStartOffset: a.machine.EpochStart(), FlushedOffset: a.log.FlushedOffset(),
	}
	*view.OfView(v) = view.ViewInternals{InTouch: a.inTouch, Conflict: a.conflict, Matched: a.matchedEpoch}
	view.OfView(v).Remote = a.remoteView()
	a.check(was, v)
	a.countProducers()
	a.handle.Publish(v)
}

// check holds I-BOUNDS and I-HW. The arguments are only boxed when it fails: this runs every turn.
func (a *replicaActor) check(was, v *View) {
	if v.LogStartOffset > v.LastStableOffset || v.LastStableOffset > v.HighWatermark || v.HighWatermark > v.LogEndOffset ||
		v.LogStartOffset != a.startOffset() || v.LogEndOffset != a.log.EndOffset() {
		invariant.Check(false, "%v: log start %d, last stable %d, high watermark %d, log end %d; the log goes from %d to %d", a.handle.Partition,
			v.LogStartOffset, v.LastStableOffset, v.HighWatermark, v.LogEndOffset, a.log.StartOffset(), a.log.EndOffset())
	}
	if v.Leader && v.LeaderEpoch <= was.LeaderEpoch && v.HighWatermark < was.HighWatermark {
		invariant.Check(false, "%v: the high watermark falls from %d to %d in epoch %d", a.handle.Partition,
			was.HighWatermark, v.HighWatermark, v.LeaderEpoch)
	}
}

// arm sets the one timer of the partition when a turn ends: to the earliest deadline of what waits then, unless it comes earlier anyway.
// A timer whose reason has gone fires once for nothing, which is cheaper than setting and cancelling one for every produce; a partition
// where nothing waits has none.
func (a *replicaActor) arm(ctx *actors.Context) {
	if a.ending == failed || a.ending == closed {
		return
	}
	at := a.machine.Deadline()
	if a.flushAt != 0 {
		at = min(at, a.flushAt)
	}
	if a.writeAt != 0 {
		at = min(at, a.writeAt)
	}
	if at == replica.Never || a.timerAt != 0 && a.timerAt <= at {
		return
	}
	if a.timerAt != 0 {
		ctx.Cancel(a.timer)
	}
	a.timerAt, a.timer = at, ctx.After(at-ctx.Mono(), wake{})
}

// wake is the timer: what is overdue is answered when the turn ends.
func (a *replicaActor) wake(ctx *actors.Context) {
	a.timerAt = 0
	a.moved = true
	if a.writeAt <= ctx.Mono() {
		a.writeAt = 0
	}
	if a.flushAt != 0 && a.flushAt <= ctx.Mono() && a.ending != closed {
		a.flushAt = 0
		a.flush(ctx)
	}
}

// flushed takes the result of a flush. With one that is put off the snapshot that waits for it is refused.
func (a *replicaActor) flushed(ctx *actors.Context, m *flushed) {
	commit, index := m.task.IsCommit(), m.task.IsIndex()
	if !commit {
		a.flushing = false
	}
	if a.ending == failed {
		return
	}
	done, err := a.flushEnded(ctx, m)
	if err != nil {
		a.fail(ctx, err)
		return
	}
	if done {
		a.machine.Flushed(a.log.FlushedOffset())
		a.machine.Written(a.log.WrittenOffset())
		a.moved = true
	} else if !a.flushing && a.snapshot != nil && !a.snapshot.writing { // what waits for it may be what frees the disk: retention, a deletion, a move
		a.snapshotSaved(ctx, &snapshotSaved{m.err})
	}
	if !done {
		a.stall(ctx)
	}
	if index && a.flushWanted {
		a.flush(ctx)
	}
	if commit || index && a.flushing {
		return
	}
	a.answerRound(ctx, a.machine.HighWatermark())
	if a.reporting {
		a.report(ctx)
	}
}

// trimmed ends the moves of the log start up to upTo, which is durable now, or could not be made so, and answers who waited for them.
func (a *replicaActor) trimmed(ctx *actors.Context, upTo int64, failure error) {
	if a.ending != serving {
		return
	}
	if err := a.advance(ctx.Mono(), upTo, failure); err != nil {
		a.fail(ctx, err)
		return
	}
	fault := protocol.Fault{}
	if failure != nil {
		a.pauseStarts(ctx)
		fault = protocol.Fault{Code: protocol.KafkaStorageError, Reason: failure.Error()}
	}
	a.lookAtRemote(a.machine.Epoch())
	a.showStart(upTo, fault, a.out)
	a.moved = true
	a.settle(ctx)
	a.goOnRemoving(ctx) // not with the next flush: on a full disk there may be none
	a.touch(ctx)
}

// snapshotSaved takes the result of writing a producer snapshot. What waited for one that a full disk refused is refused, too.
func (a *replicaActor) snapshotSaved(ctx *actors.Context, m *snapshotSaved) {
	offset, err := a.keeper.snapshotSaved(m)
	switch {
	case !isRefusal(err):
		a.fail(ctx, err)
	case a.ending == serving:
		a.trimmed(ctx, offset, err)
		a.refuseReplacing(ctx, protocol.Fault{Code: protocol.KafkaStorageError, Reason: err.Error()})
	}
}

// termOf translates the controller's decision for the replica machine. Invariant: node is in the in-sync set.
func termOf(node protocol.NodeID, p *protocol.HostedPartition, config *protocol.LogConfig) replica.Term {
	return replica.Term{
		Self: node, Epoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, ISR: p.ISR, Replicas: p.Replicas, MinISR: config.MinISR(p.Replicas, p.Adding),
		Durability: config.Durability, Excluded: p.Excluded,
	}
}

// fail takes the log offline because of err, if it is one: everything parked is answered, the view says so and the actor stops. The host
// sees it end and leaves the log offline until the node restarts.
func (a *replicaActor) fail(ctx *actors.Context, err error) {
	if err == nil || a.ending == failed {
		return
	}
	a.ending = failed
	if a.passing = storage.Passing(err) || errors.Is(err, errRepair); !a.passing {
		ctx.Send(a.flusher, keepJournal{})
	}
	a.abandon(ctx, protocol.Fault{Code: protocol.KafkaStorageError, Reason: err.Error()})
	ctx.StopSelf()
}

// Why a node has a partition no more.
var (
	topicDeleted = protocol.Fault{Code: protocol.UnknownTopicOrPartition, Reason: "the topic was deleted"}
	movedAway    = protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "the partition is on other nodes"}
)

// retire ends the replica for good, and says why to those who wait. A dropped partition answers everything now; a closing one lets its last flush
// acknowledge what it covers. Both wait until nothing else holds the log.
func (a *replicaActor) retire(ctx *actors.Context, why ending, fault protocol.Fault) {
	a.write(ctx)
	if a.ending != serving {
		return
	}
	a.settle(ctx)
	a.ending = why
	if why == dropped {
		a.unfollow(ctx)
		a.abandon(ctx, fault)
		return
	}
	a.shut(fault)
	a.machine.Retire(fault, a.out)
	a.reply(ctx)
	a.refuseCleaner(ctx, fault)
	a.flush(ctx)
}

// retireWhenQuiet goes on with retire when no flush and no snapshot holds the log.
func (a *replicaActor) retireWhenQuiet(ctx *actors.Context) {
	if a.flushing || a.writing || a.snapshot != nil && a.snapshot.writing || a.sealBusy || a.log.Committing() {
		return
	}
	if a.snapshot != nil && (a.ending == dropped || a.ending == closing) { // it waits for a flush that will not come
		a.snapshot = nil
		a.snapshotBytes += snapshotEvery
	}
	switch a.ending {
	case dropped:
		a.ending = closed
		ctx.Send(a.host, &logClosed{positioned: a.position(ctx)})
		ctx.StopSelf()
	case closing:
		a.abandon(ctx, a.fault())
		a.ending = closed
		a.close(ctx, a.sealAtClose(ctx))
	}
}

// abandon ends everything parked, collected or waiting. It only sends and publishes, so that it is safe after a panic.
func (a *replicaActor) abandon(ctx *actors.Context, fault protocol.Fault) {
	a.shut(fault)
	a.machine.Resign(fault, a.out)
	a.reply(ctx)
	a.dropDeferred(ctx)
	a.refuseCleaner(ctx, fault)
}

// shut makes the View refuse readers, for the first reason there is.
func (a *replicaActor) shut(fault protocol.Fault) {
	if v := *a.handle.View(); v.Err == protocol.None {
		v.Err, v.Reason, v.Passing = fault.Code, fault.Reason, a.passing
		a.handle.Publish(&v)
	}
}
