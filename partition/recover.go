package partition

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"runtime/debug"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/producer"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// opening is the work of making one partition ready to serve: everything the job needs, and nothing that the host may change.
type opening struct {
	tp     protocol.TopicPartition
	lead   *protocol.HostedPartition
	config *protocol.LogConfig

	create     bool   // there is no directory yet
	newer      bool   // but another log directory may have one: storage.MarkNewer
	lowered    uint32 // for storage.Options, if one is made
	clean      bool   // the log directory was left by a clean stop
	checkpoint *format.Position
	start      int64 // checkpointed log start
	hw         int64 // what is known to be committed
	journal    []format.JournalEntry

	incarnation int            // that it will be
	doubt       *replica.Doubt // of the one before; may be nil
	remedy
	previous *storage.View // for storage.Options, as is keepTail
	keepTail bool
	former   *storage.Log // of the last incarnation; may be nil

	checkpointedEpoch protocol.LeaderEpoch // see truncating
}

// opened is its result: an actor that nobody has met, or why there is none.
type opened struct {
	tp        protocol.TopicPartition
	lead      *protocol.HostedPartition // as opening had it
	actor     *replicaActor
	recovered storage.Recovered
	err       error
	truncated *truncatedLog // instead of an actor
}

// openAll opens or creates logs one after the other and makes the new directories durable by one sync. It runs outside the pool.
func openAll(p *place, logger *slog.Logger, jobs []opening) []opened {
	out, logs := make([]opened, len(jobs)), make([]openLog, len(jobs))
	var created []*storage.Log
	unmarked := markNewer(p, jobs)
	for i := range jobs {
		if out[i].tp, out[i].lead = jobs[i].tp, jobs[i].lead; jobs[i].newer && unmarked != nil {
			out[i].err = unmarked
			continue
		}
		out[i].err = guarded(logger, &jobs[i], func() (err error) {
			logs[i], err = openOne(p, logger, &jobs[i])
			if err == nil && !jobs[i].create {
				logs[i].seal, logs[i].sealed = readSeal(p.fs, logs[i].log.Dir())
			}
			if err == nil {
				out[i].truncated, err = applyTruncations(logs[i].log, &jobs[i], logger)
			}
			return err
		})
		out[i].recovered = logs[i].recovered
		if jobs[i].create && out[i].err == nil {
			created = append(created, logs[i].log)
		}
	}
	flushJournaled(p, jobs, logs, out)
	if err := storage.SyncCreated(p.fs, created...); err != nil {
		for i := range jobs {
			if jobs[i].create {
				out[i] = opened{tp: jobs[i].tp, err: err}
			}
		}
	}
	for i := range jobs {
		if out[i].err == nil && out[i].truncated == nil {
			out[i].err = guarded(logger, &jobs[i], func() error {
				out[i].actor = newReplicaActor(p, &jobs[i], &logs[i])
				return nil
			})
		}
	}
	return out
}

func markNewer(p *place, jobs []opening) error {
	var logs []protocol.TopicPartition
	for i := range jobs {
		if jobs[i].newer {
			logs = append(logs, jobs[i].tp)
		}
	}
	if len(logs) == 0 {
		return nil
	}
	return storage.MarkNewer(p.fs, logs)
}

// flushJournaled makes durable in the files what logs took from the journal, which is to be emptied.
func flushJournaled(p *place, jobs []opening, logs []openLog, out []opened) {
	var journaled []*storage.Log
	var of []int
	for i := range jobs {
		if out[i].err == nil && out[i].truncated == nil && len(jobs[i].journal) > 0 {
			journaled, of = append(journaled, logs[i].log), append(of, i)
		}
	}
	for n, err := range storage.FlushNow(p.fs, journaled...) {
		if err != nil {
			_ = journaled[n].Close(false) // only lets go of its files
			out[of[n]].err = err
		}
	}
}

// guarded makes a panic, as a damaged file may provoke, the failure of one partition only.
func guarded(logger *slog.Logger, o *opening, do func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			logger.Error("panic while opening a log", slog.String("partition", o.tp.String()), slog.Any("cause", cause),
				slog.String("stack", string(debug.Stack())))
			err = fmt.Errorf("panic while opening the log: %v", cause)
		}
	}()
	return do()
}

// openLog is a log with the state of its producers.
type openLog struct {
	log       *storage.Log
	recovered storage.Recovered
	revived
	seal   *replica.Seal // see readSeal
	sealed bool
}

// revived are the producers of a log that was opened or cut.
type revived struct {
	producers  *producer.State
	snapshotAt int64 // offset of the snapshot that they were restored from; -1: none
	replayed   int64 // bytes since then
}

// openOne opens one log.
func openOne(p *place, logger *slog.Logger, o *opening) (l openLog, err error) {
	options := storage.Options{
		Dir: storage.DirName(o.tp), Config: *o.config, FS: p.fs, Files: p.files, Checkpoint: o.checkpoint, StartOffset: o.start,
		Clean: o.clean, Unsaved: o.incarnation > 1, DeferSync: true, Journal: o.journal, Logger: logger, Lowered: o.lowered,
		Damaged:  func(err error) { p.system.Send(p.host, &damaged{err, o.tp, o.incarnation}) },
		Replicas: len(o.lead.Replicas), KeepTail: o.keepTail, Previous: o.previous,
	}
	if err := releaseFormer(o); err != nil {
		return l, err
	}
	if o.missing != nil {
		return l, o.missing
	}
	if o.refetch != nil {
		return openToRefetch(options, o)
	}
	if o.patch != nil {
		if err := o.patch.Install(); err != nil { // the corruption is found again
			logger.Warn("cannot install a patch", "partition", o.tp.String(), "error", err)
		}
	}
	if o.create {
		l.log, err = storage.Create(options)
	}
	if !o.create || errors.Is(err, fs.ErrExist) { // it exists if an earlier attempt to create it found the disk full
		l.log, l.recovered, err = storage.Open(options)
	}
	if err != nil {
		return l, err
	}
	if o.txnIndexes {
		l.recovered.AbortedFrom = 0
	}
	l.revived, err = restoreProducers(l.log, &l.recovered, logger)
	if err != nil {
		_ = l.log.Close(false) // only lets go of its files
		return l, err
	}
	if o.config.Durability == protocol.DurabilityOS && !l.recovered.Clean {
		l.producers.Distrust()
	}
	if save := p.txnIndexCheckpoint(l.log, logger); save != nil {
		save()
	}
	return l, nil
}

// newReplicaActor is the actor of an open log, with a View that can be served from at once.
func newReplicaActor(p *place, o *opening, l *openLog) *replicaActor {
	handle := NewHandle(o.tp, o.lead.TopicName, actors.PID{}, &View{LeaderEpoch: protocol.NoLeaderEpoch})
	handle.Dir, view.OfHandle(handle).FS = p.dir, p.fs
	view.OfHandle(handle).Doubt.Store(o.doubt)
	view.OfHandle(handle).TruncatedEpoch = truncationEpoch(o.lead)
	view.OfHandle(handle).CheckCleaned.Store(view.OfHandle(handle).TruncatedEpoch > 0)
	l.log.UseTail(p.tails, func(err error) { p.system.Send(handle.PID, failLog{err: err}) })
	a := &replicaActor{
		following: following{committed: o.hw, begunIn: protocol.NoLeaderEpoch, matchedEpoch: protocol.NoLeaderEpoch},
		keeper:    keeper{place: p, handle: handle, config: o.config, log: l.log, producers: l.producers, snapshotBytes: l.replayed, snapshotAt: l.snapshotAt, unnamed: !l.recovered.Named},
		machine:   replica.NewMachine(replica.Partition{TopicPartition: o.tp, TopicName: o.lead.TopicName}, l.log.StartOffset(), l.producers),
	}
	a.headless = -1
	if l.sealed {
		a.machine.FoundSeal(l.seal)
	}
	a.take(o.lead)
	a.publish()
	return a
}

// restoreProducers brings back the producer state: the newest snapshot, and the batches after it. abortedFrom is from where on the
// transaction index lacks what the replay finds. An empty log may have a snapshot: its records were deleted, its producers are still known.
//
// The index may have to be rebuilt from before the newest snapshot. Then that is a replay of its own, from an older one: an older snapshot
// does not do for the producers, since records between the two may have been deleted.
func restoreProducers(log *storage.Log, found *storage.Recovered, logger *slog.Logger) (r revived, err error) {
	if log.EndOffset() == 0 {
		return revived{producer.NewState(producer.Config{}), -1, 0}, nil
	}
	slices.Sort(found.Snapshots)
	abortedFrom := found.AbortedFrom
	r.producers, r.snapshotAt, err = replication.RestoreSnapshot(log.View(), found.Snapshots, log.EndOffset(), logger)
	if err != nil || mutation.Is(mutation.StaleSnapshot) {
		return r, err
	}
	aborted, replayed, err := replication.ReplayFrom(log.View(), r.producers, r.snapshotAt, abortedFrom)
	if err == nil && abortedFrom < min(r.snapshotAt, log.EndOffset()) {
		older, at, failure := replication.RestoreSnapshot(log.View(), found.Snapshots, abortedFrom, logger)
		if failure != nil {
			return r, failure
		}
		aborted, _, err = replication.ReplayFrom(log.View(), older, at, abortedFrom)
	}
	if err != nil {
		return r, err
	}
	r.replayed = replayed
	restoreDigests(log.View(), r.producers)
	if abortedFrom < log.EndOffset() {
		if err := log.RebuildAborted(abortedFrom, aborted); err != nil {
			return r, fmt.Errorf("rebuilding the transaction index from offset %d: %w", abortedFrom, err)
		}
	}
	return r, nil
}

// digestsMax bounds the batches that restoreDigests reads. It takes the newest, which producers may still retry.
const digestsMax = 1000

// restoreDigests completes a producer state from a snapshot. A batch that cannot be read never counts as a duplicate.
func restoreDigests(log *storage.View, s *producer.State) {
	offsets := s.Undigested()
	for _, offset := range offsets[max(0, len(offsets)-digestsMax):] {
		_ = log.EachBatch(offset, offset+1, nil, func(b record.Batch) error {
			s.RestoreDigest(b)
			return nil
		})
	}
}
