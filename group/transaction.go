package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/txn"
)

const (
	// markerWait is how long a partition may take to write a marker; then it is sent again.
	markerWait = 10 * time.Second
	// producerIDWait is how long the node's allocator may take.
	producerIDWait = 10 * time.Second
)

// transactionState is one transactional id as a coordinator: no transaction of others is in its log.
type transactionState struct{ *txn.Transaction }

func newTransactionState(id string, p *place, epoch protocol.LeaderEpoch) transactionState {
	b := p.settings()
	return transactionState{txn.New(id, txn.Config{
		CoordinatorEpoch: int32(epoch), MaxTimeout: b.Duration("transaction.max.timeout.ms"),
		ExpireAfter: b.Duration("transactional.id.expiration.ms"),
	})}
}

// Replay implements coordinator.
func (t transactionState) Replay(key, value []byte, _ protocol.ProducerID, _ int64) error {
	return t.Transaction.Replay(key, value)
}

// Written implements coordinator. A transaction's records have their own time.
func (transactionState) Written([]byte, time.Time) {}

// EndTxn implements coordinator.
func (t transactionState) EndTxn(protocol.ProducerID, bool) {}

// Gone implements coordinator.
func (t transactionState) Gone() bool { return !t.Known() }

// transactionActor is one transactional id: it writes markers for its machine, and fetches producer ids.
type transactionActor struct {
	transactionState
	core
	sent []sentMarker // not answered
}

func newTransactionActor(state transactionState, c core) *transactionActor {
	t := &transactionActor{transactionState: state, core: c}
	t.owner = t
	return t
}

// sentMarker is a marker under way.
type sentMarker struct {
	request   uint64
	partition protocol.NamedPartition
}

// Receive implements actors.Actor.
func (t *transactionActor) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.Produced:
		t.marked(ctx, m.ID, m.Code)
	case *settled:
		t.settle(ctx, m)
		t.reportTimeout(ctx)
		t.resume(ctx)
	case *protocol.OffsetsEnded:
		t.marked(ctx, m.ID, m.Code)
	case *cluster.ProducerIDTaken:
		t.ProducerID(t.now(ctx), m.ProducerID, m.Code, &t.out)
		t.finish(ctx)
	case actors.RequestTimedOut:
		t.timedOut(ctx, m)
	case step.Command:
		t.seen++
		t.command(ctx, m)
	case *recount:
		t.seen = m.sent
	case *suspend:
		t.seen++
		t.offerState(ctx)
	case wake:
		t.woken(ctx)
	case actors.Started:
		t.Loaded(t.now(ctx), &t.out)
		t.finish(ctx)
	case actors.Stopping:
		t.end(ctx, protocol.NotCoordinator)
	}
	if t.idle() && len(t.sent) == 0 && !t.Known() && t.Idle() {
		ctx.Send(t.shard, &retire{from: t.self, seen: t.seen})
	}
}

// Failed implements actors.FailureHandler.
func (t *transactionActor) Failed(ctx *actors.Context, _ error) {
	t.end(ctx, protocol.CoordinatorNotAvailable)
}

func (t *transactionActor) command(ctx *actors.Context, m step.Command) {
	if t.busy || len(t.held) > 0 {
		t.hold(ctx, m)
		return
	}
	t.step(ctx, m)
}

// resume takes up what was held back, in one append: leaders of several partitions add to a transaction at the same time.
func (t *transactionActor) resume(ctx *actors.Context) {
	if t.busy || len(t.held) == 0 {
		return
	}
	held := t.held
	t.held = nil
	for _, m := range held {
		t.stepInto(ctx, m)
	}
	t.finish(ctx)
}

// reportTimeout logs and counts an abort at the transaction timeout, once it is committed.
func (t *transactionActor) reportTimeout(ctx *actors.Context) {
	if timeout, ok := t.TakeTimeout(); ok {
		ctx.Logger().Info("aborted a transaction that exceeded transaction.timeout.ms",
			"transactional_id", t.self.id, "timeout", timeout.String())
		t.place.Metrics.timedOut()
	}
}

// appended implements owner.
func (t *transactionActor) appended(*handed) {}

// listing implements owner.
func (t *transactionActor) listing() listing {
	row, start, ok := t.Listed()
	return listing{exists: ok, state: row.State, producer: row.ProducerID, start: start}
}

// carryOut implements owner: markers and producer ids. A marker that cannot be sent now is tried again by the machine, later.
func (t *transactionActor) carryOut(ctx *actors.Context) {
	for {
		markers := t.Markers(nil)
		if len(markers) == 0 {
			break
		}
		for i := range markers {
			if code := t.send(ctx, &markers[i]); code != protocol.None {
				t.Marked(t.now(ctx), markers[i].Partition, code, &t.out)
			}
		}
	}
	if t.WantsProducerID() {
		ctx.Request(t.place.ProducerIDs, &cluster.TakeProducerID{}, producerIDWait)
	}
}

// send writes one marker: to the partition's leader or, for offsets, to the shard that owns the partition. One whose fate is not known is
// sent again as one that was refused: the second ends nothing (producer.State.ApplyMarker). Nor can the first come late and meet the producer's
// next transaction, which begins when all markers are answered: both go the same way, on which nothing is overtaken, also between nodes.
func (t *transactionActor) send(ctx *actors.Context, m *txn.Marker) protocol.Code {
	to, msg, code := t.markerFor(ctx, m)
	if code == protocol.None {
		t.sent = append(t.sent, sentMarker{ctx.Request(to, msg, markerWait+appendGrace), m.Partition})
	}
	return code
}

// markerFor is the command that writes a marker, and who takes it: on whatever node the partition is led now.
func (t *transactionActor) markerFor(ctx *actors.Context, m *txn.Marker) (actors.PID, actors.Command, protocol.Code) {
	topic, ok := t.place.Images.Load().Topic(m.Partition.Topic)
	if !ok {
		return actors.PID{}, nil, protocol.UnknownTopicOrPartition
	}
	p, ok := topic.Partition(m.Partition.Partition)
	if !ok {
		return actors.PID{}, nil, protocol.UnknownTopicOrPartition
	}
	if topic.Name == protocol.OffsetsTopic {
		to := t.place.groupShard(m.Partition.Partition, p.Leader)
		if to.IsZero() {
			return to, nil, protocol.NotCoordinator
		}
		return to, &protocol.EndOffsets{
			Partition: m.Partition.Partition, ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, CoordinatorEpoch: m.CoordinatorEpoch, Commit: m.Commit,
			TransactionVersion: m.TransactionVersion, Timestamp: m.Timestamp,
		}, protocol.None
	}
	tp := protocol.TopicPartition{Topic: topic.ID, Partition: m.Partition.Partition}
	to := t.place.partition(tp, p.Leader)
	if to.IsZero() {
		return to, nil, protocol.NotLeaderOrFollower
	}
	batch := record.EndTxnMarker(int64(m.ProducerID), int16(m.ProducerEpoch), m.Commit, m.CoordinatorEpoch, m.Timestamp)
	return to, &protocol.Produce{
		Partition: tp, LeaderEpoch: protocol.NoLeaderEpoch, Acks: -1, Deadline: ctx.Mono() + markerWait, Batch: batch, Internal: true,
		TransactionVersion: m.TransactionVersion,
	}, protocol.None
}

// marked tells the machine what became of a marker.
func (t *transactionActor) marked(ctx *actors.Context, request uint64, code protocol.Code) {
	i := slices.IndexFunc(t.sent, func(s sentMarker) bool { return s.request == request })
	if i < 0 {
		return
	}
	p := t.sent[i].partition
	if t.sent = slices.Delete(t.sent, i, i+1); len(t.sent) == 0 {
		t.sent = nil
	}
	t.Marked(t.now(ctx), p, code, &t.out)
	t.finish(ctx)
}

func (t *transactionActor) timedOut(ctx *actors.Context, m actors.RequestTimedOut) {
	if m.To.Equal(t.place.ProducerIDs) {
		t.ProducerID(t.now(ctx), protocol.NoProducerID, protocol.CoordinatorNotAvailable, &t.out)
		t.finish(ctx)
		return
	}
	t.marked(ctx, m.ID, protocol.RequestTimedOut)
}
