package network

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
)

const (
	recalled    = "recalled" // a group without members, whose offsets are committed and asked for
	recallEvery = 100 * time.Millisecond
)

// commit commits one offset after the other, each with a number of its own.
func (w *world) commit(ctx context.Context) {
	cl, err := w.client("commits")
	if err != nil {
		w.complain("commits: %v", err)
		return
	}
	defer cl.Close()
	rng := rand.New(rand.NewPCG(w.Seed, 9))
	for ; ctx.Err() == nil; w.rest(recallEvery) {
		at := kadm.Offset{Topic: written, Partition: rng.Int32N(partitions), At: rng.Int64N(1 << 40), LeaderEpoch: -1}
		op := w.book.offsetOp(check.CommitOffset, at.Partition)
		op.Number, op.Offset = int64(w.book.next()), at.At
		at.Metadata = strconv.FormatInt(op.Number, 10)
		var all kadm.Offsets
		all.Add(at)
		w.book.offsetDone(op, kadm.NewClient(cl).CommitAllOffsets(w.ctx, recalled, all))
	}
}

// answerer is the node that answered a client's last request for offsets.
type answerer struct{ node atomic.Int32 }

// OnBrokerRead implements kgo.HookBrokerRead.
func (a *answerer) OnBrokerRead(from kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.OffsetFetch) {
		a.node.Store(from.NodeID)
	}
}

// recall asks for those offsets. Each who does has found the coordinator by itself, and may yet speak to one that is none any more: as long as that cannot
// have heard of it, what it says is not judged.
func (w *world) recall(ctx context.Context) {
	from := &answerer{}
	cl, err := w.client("recalls", kgo.WithHooks(from))
	if err != nil {
		w.complain("recalls: %v", err)
		return
	}
	defer cl.Close()
	for ; ctx.Err() == nil; w.rest(recallEvery) {
		var ops []*check.GroupOp
		before := w.suspected()
		for p := range int32(partitions) {
			ops = append(ops, w.book.offsetOp(check.FetchOffset, p))
		}
		found, err := kadm.NewClient(cl).FetchOffsets(w.ctx, recalled)
		err = errors.Join(err, found.Error())
		if node := int(from.node.Load()); before[node] || w.suspected()[node] {
			err = errors.Join(err, errors.New("of a node that may have been replaced"))
		}
		for p, op := range ops {
			if o, ok := found.Lookup(written, int32(p)); ok && err == nil {
				op.Offset = o.At
				op.Number, err = strconv.ParseInt(o.Metadata, 10, 64)
			}
			w.book.offsetDone(op, err)
		}
	}
}

func (b *book) offsetOp(what check.GroupFunc, partition int32) *check.GroupOp {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rec.InvokeGroup(check.GroupOp{
		Func: what, Group: recalled, Key: protocol.TopicPartition{Topic: b.topics[written], Partition: partition}, Generation: -1,
	})
}

func (b *book) offsetDone(op *check.GroupOp, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	outcome := check.OK
	if err != nil {
		op.Err, outcome = err.Error(), check.Info
	}
	b.rec.CompleteGroup(op, outcome)
}
