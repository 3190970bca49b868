package ensemble

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// commitBytes is after how many bytes of records and of changes to its stores a task commits without waiting.
const commitBytes = 4 << 20

// work is what a task has done since its last commit, beside what is in its stores.
type work struct {
	out          []streams.Output
	steps, bytes int
	committing   bool            // a transaction is in flight with all of it
	positions    []position      // of the lanes, in that transaction
	wrote        *client.Written // the producer's last request for its offsets
	unanswered   bool            // that request

	letters     []client.HandlerFailure // the dead letters of a Keyed application
	changedKeys [][]byte                // of its store, each once
}

// keep takes the results of a call of the streams.Task, and returns its error.
func (w *work) keep(out []streams.Output, err error) error {
	for _, o := range out {
		w.out, w.bytes = append(w.out, o), w.bytes+weigh(o.Key, o.Value, o.Headers)
	}
	return err
}

func (t *task) full() bool {
	return t.steps >= t.most || t.bytes+t.machine.PendingBytes() >= commitBytes
}

// commitDue reports whether there is something to commit now. If there will be later, the alarm is set.
func (t *task) commitDue(ctx *actors.Context) bool {
	if len(t.out) == 0 && !t.machine.Pending() && !t.machine.Cached() && !slices.ContainsFunc(t.lanes, (*lane).moved) {
		t.skips.Add(t.machine.Skipped()) // by timers
		return false
	}
	if !t.finishing && !t.full() && ctx.Mono() < t.commits {
		t.wake(ctx, t.commits)
		return false
	}
	return true
}

// commit begins a transaction.
func (t *task) commit(ctx *actors.Context) error {
	if slices.ContainsFunc(t.logs, t.recreated) {
		t.dropped = true // the member starts the task again, on the new topic
		return nil
	}
	orders, missing, err := t.outputs()
	if err != nil {
		return err
	}
	if missing != "" {
		if missing != t.missing {
			ctx.Logger().Warn("a task is waiting for a missing output topic: create it", "application", t.who.GroupID, "task", t.id.String(), "topic", missing)
		}
		t.missing = missing
		t.wake(ctx, ctx.Mono()+retryWait)
		return nil
	}
	for _, l := range t.logs {
		if l.source {
			continue
		}
		var changes []protocol.Record
		if t.keyed != nil {
			changes = t.keyedChanges(ctx.Now())
		} else {
			changes = changesOf(t.machine.Stores()[l.store.Name])
		}
		if len(changes) > 0 {
			orders = append(orders, protocol.ProduceRecords{Topic: l.topic, Partition: t.id.partition, Records: changes, Stamped: true})
		}
	}
	for _, l := range t.lanes {
		offset := l.position()
		if mutation.Is(mutation.CommitWhatWasRead) {
			offset = l.Next
		}
		t.positions = append(t.positions, position{offset, l.EpochBefore(offset)})
	}
	t.committing, t.commits = true, ctx.Mono()+t.CommitInterval
	// No request, which would end by a timeout: the producer answers in every case, and nothing can be done before.
	ctx.Send(t.producer, &protocol.Transact{Head: protocol.Head{ReplyTo: ctx.Self()}, Produce: orders, Placed: true})
	return nil
}

// recreated reports that a changelog was deleted and created again. Writing to it would make it look complete.
func (t *task) recreated(l *changelog) bool {
	now, known := t.Routes.Topic(l.topic)
	return known && now.ID != l.Partition.Topic
}

// outputs sorts what was made by partitions, or names a topic that is not known. Records without a key go by the number of the task, so that they stay in order.
func (t *task) outputs() (orders []protocol.ProduceRecords, missing string, err error) {
	var topic client.Topic
	order := map[protocol.TopicPartition]int{}
	for _, o := range t.out {
		if known := true; o.Topic != topic.Name {
			if topic, known = t.Routes.Topic(o.Topic); !known {
				return nil, o.Topic, nil
			}
		}
		to := protocol.TopicPartition{Topic: topic.ID, Partition: t.id.partition % topic.Partitions}
		switch {
		case o.Partitioned && (o.Partition < 0 || o.Partition >= topic.Partitions):
			return nil, "", fmt.Errorf("output topic %s has no partition %d", o.Topic, o.Partition)
		case o.Partitioned:
			to.Partition = o.Partition
		case o.PartitionBy == nil:
			to.Partition = client.AvailablePartition(t.Routes, topic, to.Partition)
		case !mutation.Is(mutation.KeysStayInTheirTask):
			to.Partition = client.PartitionOf(o.PartitionBy, topic.Partitions)
		}
		at, ok := order[to]
		if !ok {
			at, order[to] = len(orders), len(orders)
			orders = append(orders, protocol.ProduceRecords{Topic: o.Topic, Partition: to.Partition, Stamped: true})
		}
		r := protocol.Record{Timestamp: o.Timestamp, Key: o.Key, Value: o.Value}
		for _, h := range o.Headers {
			r.Headers = append(r.Headers, protocol.RecordHeader(h))
		}
		orders[at].Records = append(orders[at].Records, r)
	}
	return orders, "", nil
}

// changesOf are the records for the changelog of a store. Those that come in no order get that of their keys, so that the same input makes the same bytes.
func changesOf(s *state.Store) (out []protocol.Record) {
	out = slices.Grow(out, s.Pending())
	for c := range s.Changes() {
		out = append(out, protocol.Record{Timestamp: c.Timestamp, Key: c.Key, Value: c.Value})
	}
	if s.Kind != state.Versioned {
		slices.SortFunc(out, func(a, b protocol.Record) int { return bytes.Compare(a.Key, b.Key) })
	}
	return out
}

// written is told that the records of the transaction are in their logs.
func (t *task) written(ctx *actors.Context, m *client.Written) error {
	t.wrote, t.unanswered = m, true
	for _, l := range t.logs {
		if err := l.written(ctx, &t.reader, m); err != nil {
			return err
		}
	}
	return nil
}

// commitOffsets gives the transaction its offsets once the changelogs are verified. Those that have not moved are
// included, because by them the coordinator fences a task that has been reassigned.
func (t *task) commitOffsets(ctx *actors.Context) {
	if !t.unanswered || !t.dropped && slices.ContainsFunc(t.logs, func(l *changelog) bool { return !l.verified }) {
		return
	}
	if t.unanswered = false; t.dropped {
		ctx.Send(t.wrote.Refused(actors.RefusedStopped))
		return
	}
	var offsets []protocol.CommitOffset
	metadata := t.part.NoteShapes(note(t.logs, t.wrote), t.changelogInfo)
	if t.keyed != nil {
		metadata += " " + t.nextMark()
	}
	for i, l := range t.lanes {
		if at := t.positions[i]; at.offset >= 0 {
			offsets = append(offsets, protocol.CommitOffset{
				Topic: l.topic, TopicID: l.Partition.Topic, Partition: t.id.partition,
				Offset: at.offset, LeaderEpoch: at.epoch, Metadata: metadata,
			})
		}
	}
	who, epoch := t.who, t.epoch
	if mutation.Is(mutation.TaskCommitsAsNobody) {
		who.MemberID, epoch = "", -1
	}
	t.wrote.Commit(ctx, t.Routes, who, epoch, offsets)
}

// transacted has stores and lanes know what became of the transaction.
func (t *task) transacted(ctx *actors.Context, f protocol.Fault) error {
	done := t.work
	t.work = work{}
	ctx.Logger().Debug("the transaction of a task has ended", "application", t.who.GroupID, "task", t.id.String(), "offsets", done.positions, "code", f.Code.Name())
	if f.Failed() {
		return t.aborted(ctx, f, done.steps)
	}
	offsets := map[string]int64{}
	for _, l := range t.logs {
		l.committed = l.after(done.wrote)
		offsets[l.store.Name] = l.committed.offset
	}
	for i, l := range t.lanes {
		l.keep(done.positions[i].offset)
	}
	t.skips.Add(t.machine.Skipped()) // only now, or an abort would count them twice
	for _, letter := range done.letters {
		t.keyed.OnFailure(letter)
	}
	t.most = min(2*t.most, t.CommitRecords)
	t.purge(ctx)
	return t.machine.Commit(offsets)
}

// aborted goes back to the last commit, to do the same again after a while. An error if the brokers would say the same again.
func (t *task) aborted(ctx *actors.Context, f protocol.Fault, steps int) error {
	handles := t.machine.HandlesRejections()
	if !mutation.Is(mutation.AbortKeepsChanges) {
		t.machine = nil
	}
	for _, l := range t.lanes {
		l.rewind()
	}
	first := t.calls.first
	t.calls = calls{}
	t.rest, t.stalled = ctx.Mono()+retryWait, false
	switch f.Code {
	case protocol.ThrottlingQuotaExceeded:
		t.most = max(1, steps/2)
	case protocol.MessageTooLarge, protocol.InvalidRecord, protocol.InvalidTimestamp:
		if t.keyed != nil && t.keyedRejected(ctx.Mono(), f, steps, first) {
			return nil
		}
		if handles {
			return fmt.Errorf("writing output records: %w: %s (package ensemble does not call the production error "+
				"handler for records that the broker rejects; package instance can skip them)", f.Code, f.Reason)
		}
		fallthrough
	case protocol.InvalidTopic, protocol.OffsetMetadataTooLarge, protocol.TopicAuthorizationFailed:
		return fmt.Errorf("writing output records: %w: %s", f.Code, f.Reason)
	}
	return nil
}

// purge deletes from repartition topics what is processed: nobody reads it again, and they keep everything otherwise. Whatever fails is deleted the next time.
// Source: TaskManager.maybePurgeCommittedRecords.
func (t *task) purge(ctx *actors.Context) {
	if ctx.Mono() < t.purges {
		return
	}
	t.purges = ctx.Mono() + t.PurgeInterval
	for _, l := range t.lanes {
		if l.Truncated > 0 { // the log may have new records below the committed offset
			continue
		}
		before := l.committed
		if mutation.Is(mutation.PurgeWhatWasRead) {
			before = l.Next
		}
		if leader, code := t.Routes.Leader(l.Partition); code == protocol.None && before > 0 && slices.Contains(t.part.Internal, l.topic) {
			ctx.Request(leader, &protocol.DeleteRecords{Partition: l.Partition, Before: before}, answerWait)
		}
	}
}
