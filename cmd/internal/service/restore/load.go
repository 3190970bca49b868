package restore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/backup"
)

const (
	// batchBytes is the size of the batches of the topics that stay local. A later release must not change it while a
	// restore is loading, because sequence numbers identify the batches.
	batchBytes = 256 << 10
	// groupsAtOnce bounds the groups that are written at once, and rowsMax the positions in one request.
	groupsAtOnce, rowsMax = 32, 100
)

var errSuperseded = errors.New("another node has continued the restore")

// load does the work of protocol.RestoreLoading. Once the heads are imported, clients may commit offsets, so it never
// writes positions after that.
func (j *job) load(done func(error)) {
	var targets []target
	serve := func(done func(error)) { j.advance(protocol.RestoreCopying, done) }
	if j.served() || !slices.ContainsFunc(j.Topics, j.exists) && !j.OfCluster() {
		serve(done)
		return
	}
	j.warnings = nil
	backup.Steps(done, j.open,
		func(done func(error)) {
			targets = j.targets()
			j.writeLocal(targets, done)
		},
		func(done func(error)) { j.writeGroups(targets, done) },
		func(done func(error)) { j.advance(protocol.RestoreLoading, done) },
		func(done func(error)) { j.importHeads(targets, done) },
		serve)
}

func (j *job) exists(id protocol.TopicID) bool {
	_, ok := j.Images.Load().TopicByID(id)
	return ok
}

func (j *job) served() bool {
	img := j.Images.Load()
	now := img.Restore(j.ID)
	return now == nil || now.Phase > protocol.RestoreLoading || j.imported(img, now)
}

// targets leaves out the topics that were deleted meanwhile.
func (j *job) targets() (out []target) {
	img := j.Images.Load()
	for _, t := range j.source.selected(j.Restore, j.Secret) {
		if has, ok := img.Topic(t.as); ok && slices.Contains(j.Topics, has.ID) {
			t.rewritten = !awaitsHeads(has) // as decided when the restore began
			out = append(out, target{t, has.ID})
		}
	}
	return out
}

func (j *job) importHeads(targets []target, done func(error)) {
	var logs []backup.Import
	source, id, started := j.source, j.ID, time.UnixMilli(j.Started)
	j.loop.Offload(func() {
		for _, t := range targets {
			for _, p := range t.partitions {
				if !t.local() {
					logs = append(logs, source.Import(p, id, t.id, t.as, started))
				}
			}
		}
	}, func() {
		if len(logs) == 0 {
			done(nil)
			return
		}
		for i := range logs {
			r := &logs[i].Head.Restored
			r.URL, r.Series = j.URL, j.Series
			r.Branch, r.NoCopy = j.Branch, j.NoCopy
		}
		resume := j.loop.Resume
		j.Remote.Import(logs, func(err error) { resume(func() { done(err) }) })
	})
}

func (j *job) writeLocal(targets []target, done func(error)) {
	backup.Each(len(targets), 1, func(i int, next func(error)) {
		t := targets[i]
		if !t.local() {
			next(nil)
			return
		}
		backup.Each(len(t.partitions), logsAtOnce, func(n int, next func(error)) {
			p := t.partitions[n]
			compact := j.source.compacted(t.Topic) && (!t.keepsOffsets || p.Bytes > smallBytes)
			j.source.read(p, compact, func(records []record.Record, err error) {
				if err != nil {
					next(err)
					return
				}
				j.produce(t, int32(n), j.newRewrite(t, p, records), next)
			})
		}, next)
	}, done)
}

func (j *job) newRewrite(t target, p backup.Partition, records []record.Record) *rewrite {
	w := &rewrite{producer: int64(j.ProducerID)}
	w.appendTime = j.source.setting(t.Topic, "message.timestamp.type") == "LogAppendTime"
	if t.keepsOffsets {
		w.records = records
		w.end = p.End
	} else {
		w.add(records)
	}
	if names := connectorsIn(records); j.Branch && len(names) > 0 {
		w.add(pauseRecords(names, j.Started))
		j.warnings = append(j.warnings, pausedConnectors(t.as, names))
	}
	return w
}

// produce writes the remaining records.
func (j *job) produce(t target, number int32, w *rewrite, done func(error)) {
	if len(w.records) == 0 {
		done(nil)
		return
	}
	batch, err := w.nextBatch()
	if err != nil {
		done(permanent{err})
		return
	}
	tp, who := protocol.TopicPartition{Topic: t.id, Partition: number}, fmt.Sprintf("partition %d of %s", number, t.as)
	ask(j.restorer, j.leader(tp), &protocol.Produce{
		Partition: tp, LeaderEpoch: protocol.NoLeaderEpoch, Acks: -1, Deadline: j.ctx.Mono() + requestTimeout/2,
		Batch: batch, Internal: true,
	}, func(reply *protocol.Produced, err error) {
		switch {
		case err != nil:
			done(fmt.Errorf("%s: %w", who, err))
		case reply.Failed() && reply.Code != protocol.DuplicateSequence:
			done(errorOf(who, reply.Fault))
		default:
			j.produce(t, number, w, done)
		}
	})
}

func (j *job) leader(tp protocol.TopicPartition) (none actors.PID) {
	_, p := j.Images.Load().Find(tp)
	switch h := j.Table.Get(tp); {
	case p == nil:
		return none
	case p.Leader != j.Node:
		return j.Reach(p.Leader, protocol.PartitionsRouter)
	case h != nil:
		return h.PID
	}
	return none
}

func (j *job) writeGroups(targets []target, done func(error)) {
	if !j.OfCluster() && !j.Groups {
		done(nil)
		return
	}
	j.source.Groups(func(stored []Group, err error) {
		if err != nil {
			done(err)
			return
		}
		groups := positionsIn(stored, targets)
		backup.Each(len(groups), groupsAtOnce, func(i int, next func(error)) {
			j.writeGroup(groups[i], func(err error) {
				if errors.As(err, &permanent{}) {
					j.ctx.Logger().Error("cannot restore the positions of a group", "group", groups[i].ID, "error", err)
					j.warnings = append(j.warnings, fmt.Sprintf("the positions of %.200v", err))
					err = nil
				}
				next(err)
			})
		}, done)
	})
}

func (j *job) writeGroup(g Group, done func(error)) {
	resume, who := j.loop.Resume, fmt.Sprintf("group %q were not restored", g.ID)
	j.Config.Groups.EnsureGroup(g.ID, requestTimeout, func(node protocol.NodeID, code protocol.Code) {
		resume(func() {
			to := j.Reach(node, protocol.CoordinatorsRouter)
			if node == j.Node && code == protocol.None {
				to, code = j.Config.Groups.Group(g.ID)
			}
			w := groupWriter{j, g, to, who}
			if err := w.check(code, nil); err != nil {
				done(err)
				return
			}
			backup.Steps(done, w.commit, w.startShares, w.saveShares)
		})
	})
}

// groupWriter gives a group its positions as an administrator would.
type groupWriter struct {
	*job
	group Group
	to    actors.PID
	who   string
}

func (w groupWriter) check(code protocol.Code, err error) error {
	f := protocol.Fault{Code: code}
	switch {
	case err != nil:
		return err
	case w.served():
		return errSuperseded
	case code == protocol.UnknownMemberID || code == protocol.NonEmptyGroup:
		f.Reason = "(the group has members)"
	}
	return errorOf(w.who, f)
}

func (w groupWriter) commit(done func(error)) {
	parts := slices.Collect(slices.Chunk(w.group.Offsets, rowsMax))
	backup.Each(len(parts), 1, func(i int, next func(error)) {
		ask(w.restorer, w.to, &protocol.CommitOffsets{
			Member: protocol.Member{GroupID: w.group.ID}, Generation: -1, ProducerID: protocol.NoProducerID,
			Retention: -1, Offsets: parts[i],
		}, func(reply *protocol.OffsetsCommitted, err error) {
			next(w.check(cmp.Or(cmp.Or(reply, &protocol.OffsetsCommitted{}).Codes...), err))
		})
	}, done)
}

func (w groupWriter) startShares(done func(error)) {
	parts := slices.Collect(slices.Chunk(w.group.Shares, rowsMax))
	backup.Each(len(parts), 1, func(i int, next func(error)) {
		m := &protocol.AlterShares{GroupID: w.group.ID}
		for _, s := range parts[i] {
			m.Starts = append(m.Starts, protocol.ShareStart{Partition: s.Partition, Offset: s.Start})
		}
		ask(w.restorer, w.to, m, func(reply *protocol.SharesAltered, err error) {
			next(w.check(cmp.Or(reply, &protocol.SharesAltered{}).Code, err))
		})
	}, done)
}

// saveShares keeps the acknowledgements and delivery counts above the start offsets, as a leader would.
func (w groupWriter) saveShares(done func(error)) {
	backup.Each(len(w.group.Shares), 1, func(i int, next func(error)) {
		s := w.group.Shares[i]
		if len(s.Runs) == 0 {
			next(nil)
			return
		}
		open := &protocol.OpenShare{GroupID: w.group.ID, Partition: s.Partition, LeaderEpoch: protocol.NoLeaderEpoch}
		ask(w.restorer, w.to, open, func(opened *protocol.ShareOpened, err error) {
			if err = w.check(cmp.Or(opened, &protocol.ShareOpened{}).Code, err); err != nil {
				next(err)
				return
			}
			s.StateEpoch = opened.State.StateEpoch
			s.LeaderEpoch = opened.State.LeaderEpoch
			s.Version = 1
			save := &protocol.SaveShare{GroupID: w.group.ID, State: s}
			ask(w.restorer, w.to, save, func(saved *protocol.ShareSaved, err error) {
				next(w.check(cmp.Or(saved, &protocol.ShareSaved{}).Code, err))
			})
		})
	}, done)
}
