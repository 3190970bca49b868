package scenarios

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// pipeline is a transactional producer. With an input, each transaction also commits the offset of what it has read.
type pipeline struct {
	*script
	input   *modelLog
	outputs []*modelLog
	tv2     bool

	id        record.Options
	sequences map[*modelLog]int32
	next      int64 // of the input
	last      *modelTxn
}

// runTransactions takes a new producer epoch after every failure, which fences the requests that are still in flight.
func (s *script) runTransactions(input *modelLog, outputs []*modelLog) {
	p := &pipeline{script: s, input: input, outputs: outputs, tv2: s.rng.Chance(0.5)}
	for s.active() && s.retry(p.initialize) {
		for s.active() && p.transactOnce() == nil {
			if input == nil && s.rng.Chance(0.7) {
				s.think(2 * s.pace)
			}
		}
		s.pause(20 * time.Millisecond)
	}
}

func (p *pipeline) initialize() error {
	req := &kmsg.InitProducerIDRequest{Version: 2, TransactionalID: &p.name, TransactionTimeoutMillis: 3000}
	err := coordinate(p.script, transactionKey, req, func(r *kmsg.InitProducerIDResponse) int16 {
		p.become(r.ProducerID, r.ProducerEpoch)
		return r.ErrorCode
	})
	if err == nil && p.input != nil {
		p.next, err = p.position(p.name, p.input.topic.name, p.input.key.Partition)
		p.next = max(p.next, 0)
	}
	return err
}

func (p *pipeline) become(id int64, epoch int16) {
	p.id = record.Options{Idempotent: true, Transactional: true, ProducerID: id, Epoch: epoch}
	p.sequences = map[*modelLog]int32{}
}

// step repeats a request while the markers of the previous transaction are being written.
func (p *pipeline) step(send func() error) (err error) {
	p.retry(func() error {
		if err = send(); err == kerr.ConcurrentTransactions {
			return err
		}
		return nil
	})
	if !p.alive() {
		return errNoResponse
	}
	return err
}

func (p *pipeline) transactOnce() (err error) {
	t := &modelTxn{previous: p.last, committing: never, committed: never}
	batches := 2 + p.rng.IntN(2)
	if p.input != nil {
		t.commit, err = p.poll(p.input, p.next, t)
		if t.commit == nil {
			p.pause(10 * time.Millisecond)
			return err
		}
		batches = 1
	}
	for range batches {
		if err := p.append(t, p.outputs[p.rng.IntN(len(p.outputs))]); err != nil {
			return err
		}
	}
	if t.commit != nil {
		if err := p.commitOffset(t.commit); err != nil {
			return err
		}
	}
	if p.rng.Chance(0.15) { // so that it is open in a restore point
		p.pause(p.interval)
	}
	return p.end(t, p.rng.Chance(0.8))
}

func (p *pipeline) append(t *modelTxn, l *modelLog) error {
	version := int16(13)
	if !p.tv2 {
		version = 9
		req := &kmsg.AddPartitionsToTxnRequest{
			Version: 3, TransactionalID: p.name, ProducerID: p.id.ProducerID, ProducerEpoch: p.id.Epoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: l.topic.name, Partitions: []int32{l.key.Partition}}},
		}
		if err := p.step(func() error {
			return coordinate(p.script, transactionKey, req, func(r *kmsg.AddPartitionsToTxnResponse) int16 {
				return r.Topics[0].Partitions[0].ErrorCode
			})
		}); err != nil {
			return err
		}
	}
	writes := p.compose(l, t)
	t.records, p.id.BaseSequence = append(t.records, writes...), p.sequences[l]
	p.sequences[l] += int32(len(writes))
	req := p.batchOf(writes, p.id, version)
	return p.step(func() error { return p.deliver(writes, req) })
}

func (p *pipeline) commitOffset(c *write) error {
	row := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	row.Partition, row.Offset, row.Metadata = c.log.key.Partition, c.offset, new(fmt.Sprint(c.serial))
	req := &kmsg.TxnOffsetCommitRequest{
		Version: 5, TransactionalID: p.name, Group: p.name, ProducerID: p.id.ProducerID, ProducerEpoch: p.id.Epoch,
		Generation: -1, Topics: []kmsg.TxnOffsetCommitRequestTopic{{
			Topic: c.log.topic.name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{row},
		}},
	}
	if !p.tv2 {
		req.Version = 3
		add := &kmsg.AddOffsetsToTxnRequest{
			Version: 3, TransactionalID: p.name, ProducerID: p.id.ProducerID, ProducerEpoch: p.id.Epoch, Group: p.name,
		}
		if err := coordinate(p.script, transactionKey, add, func(r *kmsg.AddOffsetsToTxnResponse) int16 {
			return r.ErrorCode
		}); err != nil {
			return err
		}
	}
	return p.step(func() error {
		return coordinate(p.script, groupKey, req, func(r *kmsg.TxnOffsetCommitResponse) int16 {
			return r.Topics[0].Partitions[0].ErrorCode
		})
	})
}

func (p *pipeline) end(t *modelTxn, commit bool) error {
	req := &kmsg.EndTxnRequest{
		Version: 3, TransactionalID: p.name, ProducerID: p.id.ProducerID, ProducerEpoch: p.id.Epoch, Commit: commit,
	}
	if p.tv2 {
		req.Version = 5
	}
	if commit {
		t.committing = p.world.Now()
	}
	err := coordinate(p.script, transactionKey, req, func(r *kmsg.EndTxnResponse) int16 {
		if p.tv2 && r.ErrorCode == 0 {
			p.become(r.ProducerID, r.ProducerEpoch)
		}
		return r.ErrorCode
	})
	p.world.Trace.Printf("%s: ends the transaction of %v, commit=%v: %v", p.name, t.records[0], commit, err)
	if err == nil && commit {
		p.count(fmt.Sprintf("transactions committed, TV2=%v, with offsets=%v", p.tv2, t.commit != nil))
		t.committed, p.last = p.world.Now(), t
		if t.commit != nil {
			p.next = t.commit.offset
		}
	}
	return err
}
