package partition

import (
	"bytes"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/producer"
)

// What a leader does in FuzzFollower.
const (
	sendsBatches = iota
	sendsBytes
	parts
	beginsElsewhere
	isReplaced
	handsOver
	leaderMoves
)

// FuzzFollower is a leader that sends batches with any headers, has the log cut or begun anew, and hands over. Whatever the follower took and was not told to
// drop it has byte for byte, and it can lead with it. moves are pairs: what the leader does, and how much of it.
func FuzzFollower(f *testing.F) {
	some := []byte(slices.Concat(batchOf(producing{pid: 4, records: 2}), record.EndTxnMarker(4, 0, false, 1, 2000)))
	f.Add([]byte{sendsBatches, 0, isReplaced, 0, sendsBatches, 1, parts, 2, handsOver, 0, sendsBatches, 9}, some, []byte(nil))
	f.Add([]byte{sendsBytes, 0, beginsElsewhere, 200, sendsBatches, 0, handsOver, 0}, some, producer.NewState(producer.Config{}).Snapshot())
	fuzztest.Unpacking.Run(f, func(t *testing.T, moves, data, producers []byte) {
		config := diskConfig()
		config.SegmentBytes = 1000
		x := &modelled{stage: newStage(t, config), config: config, epoch: 3}
		defer x.actor.log.Close(false)
		x.elect(2)
		for i := 0; i+1 < min(len(moves), 32) && x.actor.ending == serving; i += 2 {
			x.move(moves[i]%leaderMoves, int64(moves[i+1]), data[:min(len(data), 2000)], producers)
			x.check()
		}
	})
}

// modelled is a replica, and the batches that it should have.
type modelled struct {
	*stage
	config protocol.LogConfig
	epoch  protocol.LeaderEpoch
	model  []record.Batch
}

func (x *modelled) elect(leader protocol.NodeID) {
	x.epoch++
	l := leadOf(tp0, x.config)
	l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = leader, x.epoch, []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
	x.settle(&lead{HostedPartition: l, config: &x.config})
}

// settle delivers a message, and does all flushes and other work that come of it.
func (x *modelled) settle(msg any) {
	for todo := actortest.Messages(x.turn(msg)); len(todo) > 0 || x.Offloads() > 0; {
		if len(todo) == 0 {
			todo = actortest.Messages(append(x.RunOffload(), x.EndTurn()...))
		} else if f, ok := todo[0].(*flush); ok {
			todo = append(todo[1:], actortest.Messages(x.turn(&flushed{task: f.task, err: f.task.Run()}))...)
		} else {
			todo = todo[1:]
		}
	}
}

func (x *modelled) move(what byte, much int64, data, producers []byte) {
	end := x.actor.log.EndOffset()
	m := protocol.PulledPartition{Partition: tp0, LeaderEpoch: x.epoch, From: end}
	switch what {
	case handsOver:
		x.elect(1)
		x.actor.handle.View().Fetch(x.actor.log.StartOffset(), 1000, true)
		fallthrough
	case isReplaced:
		x.elect(2)
		return
	case sendsBatches:
		m.Batches, m.HighWatermark = sealed(data, end, int32(x.epoch))
		m.HighWatermark -= much
	case sendsBytes:
		m.Batches = bytes.Clone(data)
	case parts:
		m.Diverges, m.DivergingEpoch, m.DivergingEnd = true, x.epoch-protocol.LeaderEpoch(much%2), max(0, end-much/2)
	case beginsElsewhere:
		m.Code, m.DivergingEnd, m.Producers = protocol.OffsetOutOfRange, much, bytes.Clone(producers)
		if x.actor.machine.HighWatermark() <= max(much, x.actor.log.StartOffset()) { // else it must refuse
			x.model = nil
		}
	}
	sent := record.Batch(bytes.Clone(m.Batches))
	x.settle(&replication.Pulled{PulledPartition: m})
	now := x.actor.log.EndOffset()
	for now > end && len(sent) > 0 {
		x.model, sent = append(x.model, sent[:sent.Length()]), sent[sent.Length():]
	}
	x.model = slices.DeleteFunc(x.model, func(b record.Batch) bool { return b.NextOffset() > now })
}

func (x *modelled) check() {
	if x.actor.ending != serving {
		x.t.Fatalf("the replica has ended: %s", x.actor.handle.View().Reason)
	}
	log, hw := x.actor.log, x.actor.machine.HighWatermark()
	if hw < log.StartOffset() || hw > log.EndOffset() {
		x.t.Fatalf("committed up to %d in a log from %d to %d", hw, log.StartOffset(), log.EndOffset())
	}
	var has []byte
	err := log.View().EachBatch(log.StartOffset(), log.EndOffset(), nil, func(b record.Batch) error {
		has = append(has, b...)
		return nil
	})
	if want := slices.Concat(x.model...); err != nil || !bytes.Equal(has, want) {
		x.t.Fatalf("the log has %x, %v; it took %x", has, err, want)
	}
}
