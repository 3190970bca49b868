package client

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// Production says how to produce. Zero fields have the defaults named.
type Production struct {
	Routes          Routes
	BatchBytes      int           // of one batch; 512 KiB. A larger record goes alone.
	BufferBytes     int           // of records not yet acknowledged, one ProduceRecords at least; 32 MiB. Beyond it they are refused: THROTTLING_QUOTA_EXCEEDED.
	RequestTimeout  time.Duration // of one attempt; 30 s
	DeliveryTimeout time.Duration // of all attempts together, from ProduceRecords on; 2 min
	// TransactionalID makes it a producer of transactions (protocol.Transact), and ends every other that has the same id. BufferBytes then bounds one of them.
	TransactionalID    string
	TransactionTimeout time.Duration // after which the broker aborts; 1 min
	Owner              actors.PID    // of a producer of transactions: is told ProducerEnded; may be zero
	// Compression is none (the default), gzip, snappy, lz4 or zstd. With any other value, every request fails.
	Compression string
	// IsolateInvalid writes the other records of a batch that has an invalid one, even those of the same request.
	// Otherwise, and in a transaction, the whole batch fails.
	IsolateInvalid bool
}

// Produce is a producer to spawn.
func Produce(s Production) actors.Spec {
	s.BatchBytes, s.BufferBytes = cmp.Or(s.BatchBytes, 512<<10), cmp.Or(s.BufferBytes, 32<<20)
	s.RequestTimeout, s.DeliveryTimeout = cmp.Or(s.RequestTimeout, 30*time.Second), cmp.Or(s.DeliveryTimeout, 2*time.Minute)
	s.TransactionTimeout = cmp.Or(s.TransactionTimeout, time.Minute)
	spec := actors.Spec{Bytes: s.BufferBytes, New: func() actors.Actor { return newProducer(s) }}
	if s.TransactionalID != "" {
		spec.Bytes = transactMailbox * s.BufferBytes
	}
	return spec
}

func newProducer(s Production) *producer {
	p := &producer{Production: s, id: protocol.NoProducerID, queues: map[protocol.TopicPartition]*queue{}, requests: map[uint64]*queue{}}
	p.codec, _ = record.ParseCodec(s.Compression)
	p.invalid = CheckCompression(s.Compression)
	if s.TransactionalID != "" {
		p.txn, p.epoch = &transactions{}, -1
	}
	return p
}

// producer collects the records of a turn by partition and appends them at its end.
type producer struct {
	Production
	id       protocol.ProducerID // NoProducerID: to be asked for
	epoch    protocol.ProducerEpoch
	txn      *transactions // nil: it has no TransactionalID
	asking   uint64
	waits    bool // to ask again
	queues   map[protocol.TopicPartition]*queue
	ready    []*queue // with something to send at the end of the turn
	requests map[uint64]*queue
	buffered int            // bytes
	early    []early        // in the order in which they came
	builder  record.Builder // of every batch, for its memory
	spread   uint32         // of records without key
	spare    [][]pending    // the memory of queues that ran empty

	codec      record.Codec
	invalid    error        // of the configuration
	looking    bool         // topicDue is pending
	explaining []explaining // at most one for each topic
}

// queue is one partition.
type queue struct {
	sequence
	tp      protocol.TopicPartition
	records []pending // the first sent of them are under way
	sent    int
	request uint64
	ready   bool
	waits   bool // for a timer, to try again
	room    int  // bytes of a batch, if the topic has refused one as too large; else 0
	// roomUntil is when larger ones may be tried again.
	roomUntil time.Duration
	cause     protocol.Fault // the last retriable error since a batch was appended
	goneAt    time.Duration  // when its missing topic counts as deleted; 0: it is not missing
	// recordsMax bounds a batch after one had an invalid record, and grows again with each success; 0: no bound.
	recordsMax int
}

// roomWait is how long batches stay small after one was too large: max.message.bytes may be raised.
const roomWait = time.Minute

// The memory of up to sparesMax empty queues is reused, if it holds at most spareRecordsMax records. Keeping it in each
// queue would grow with the number of partitions.
const sparesMax, spareRecordsMax = 32, 8192

// pending is a record whose fate is not known.
type pending struct {
	of        *order
	row, size int32 // in its order; bytes
}

// order is one ProduceRecords.
type order struct {
	*protocol.ProduceRecords
	answer   *protocol.RecordsProduced
	left     int
	now      int64 // in milliseconds, for records without a timestamp
	deadline time.Duration
}

type (
	againDue struct{ q *queue }
	askDue   struct{}
)

// Receive implements actors.Actor.
func (p *producer) Receive(ctx *actors.Context, msg any) {
	if p.txn != nil && p.transact(ctx, msg) {
		return
	}
	switch m := msg.(type) {
	case *protocol.ProduceRecords:
		p.take(ctx, m)
	case *protocol.Transact:
		ctx.Send(m.ReplyTo, m.Failed(protocol.Fault{Code: protocol.InvalidTxnState, Reason: "the producer has no TransactionalID"}))
	case *protocol.Produced:
		if q := p.requests[m.ID]; q != nil {
			delete(p.requests, m.ID)
			q.request = 0
			p.produced(ctx, q, m)
		}
	case *protocol.ProducerIDTaken:
		switch p.asking = 0; m.Code {
		case protocol.None:
			p.id = m.ProducerID
		case protocol.ClusterAuthorizationFailed:
			reason := "cannot get a producer id: not authorized to write to any topic"
			if m.Reason != "" {
				reason += ", and " + m.Reason
			}
			p.giveUp(ctx, protocol.Fault{Code: m.Code, Reason: reason}, math.MaxInt64)
		default:
			p.askLater(ctx)
		}
	case *protocol.TopicExplained:
		p.explained(ctx, m.ID, m.Fault)
	case actors.RequestTimedOut:
		p.explained(ctx, m.ID, protocol.Fault{Code: protocol.RequestTimedOut})
		if m.ID == p.asking {
			p.asking = 0
			p.askLater(ctx)
		} else if q := p.requests[m.ID]; q != nil {
			delete(p.requests, m.ID)
			q.request = 0
			silent := protocol.Fault{Code: protocol.RequestTimedOut, Reason: "timed out waiting for the partition"}
			if q.cause.Code == protocol.ThrottlingQuotaExceeded && q.timeLeft(ctx.Mono()) == 0 {
				silent, q.uncertain = q.cause, true // the broker was probably delaying this attempt too
			}
			p.failed(ctx, q, silent, q.failed)
		}
	case againDue:
		m.q.waits = false
		p.wake(m.q)
	case askDue:
		p.waits = false
	case topicDue:
		p.lookForTopics(ctx)
	case actors.Stopping:
		p.refuseAll(ctx, protocol.Fault{Code: protocol.UnknownServerError, Reason: "the producer was stopped"})
	}
}

// Failed implements actors.FailureHandler.
func (p *producer) Failed(ctx *actors.Context, cause error) {
	f := protocol.Fault{Code: protocol.UnknownServerError, Reason: cause.Error()}
	if p.txn != nil {
		p.endTransactions(ctx, f)
		return
	}
	p.refuseAll(ctx, f)
}

// EndTurn implements actors.TurnEnder: what came in this turn leaves in one batch per partition.
func (p *producer) EndTurn(ctx *actors.Context) {
	if p.txn != nil {
		p.begin(ctx)
	}
	for len(p.ready) > 0 { // a queue comes again if its batch is given up at once: no answer would bring another turn
		if p.id == protocol.NoProducerID {
			p.ask(ctx)
			return
		}
		q := p.ready[0]
		p.ready, q.ready = p.ready[1:], false
		p.send(ctx, q)
	}
}

func (p *producer) ask(ctx *actors.Context) {
	if p.asking == 0 && !p.waits {
		wait := p.untilExpiry(ctx.Mono(), p.RequestTimeout)
		p.asking = ctx.Request(p.Routes.ProducerIDs(), &protocol.TakeProducerID{}, wait)
	}
}

// askLater asks again after a while. Those whose time is over meanwhile are given up.
func (p *producer) askLater(ctx *actors.Context) {
	p.waits = true
	p.giveUp(ctx, p.expired(protocol.Fault{Code: protocol.RequestTimedOut, Reason: "no producer id"}), ctx.Mono())
	ctx.After(p.untilExpiry(ctx.Mono(), retryWait), askDue{})
}

// giveUp fails the records that wait for a producer id and have no more time than until.
func (p *producer) giveUp(ctx *actors.Context, f protocol.Fault, until time.Duration) {
	for _, q := range p.ready {
		for q.request == 0 && len(q.records) > 0 && q.records[0].of.deadline <= until {
			q.sent = max(q.sent, 1) // a batch that was sent may be in the log: no part of it goes again under another id
			p.settle(ctx, q, f, -1)
		}
	}
	p.ready = slices.DeleteFunc(p.ready, func(q *queue) bool { // or an id would be asked for for nothing, again and again
		q.ready = len(q.records) > 0
		return !q.ready
	})
}

// take accepts an order, or answers why not.
func (p *producer) take(ctx *actors.Context, m *protocol.ProduceRecords) {
	t, known := p.Routes.Topic(m.Topic)
	switch {
	case p.invalid != nil:
		fault := protocol.Fault{Code: protocol.UnsupportedCompressionType, Reason: p.invalid.Error()}
		ctx.Send(m.ReplyTo, m.Failed(fault))
	case len(m.Records) == 0:
		ctx.Send(m.ReplyTo, m.Failed(protocol.Fault{}))
	case p.buffered > 0 && p.buffered+m.Size() > p.BufferBytes:
		ctx.Send(m.ReplyTo, m.Failed(protocol.Fault{Code: protocol.ThrottlingQuotaExceeded, Reason: "too many unacknowledged records"}))
	case !p.tooEarly(ctx, m, known):
		p.place(ctx, m, t, ctx.Mono()+p.DeliveryTimeout)
	}
}

// place puts the records of an order into the queues of their partitions. A topic without partitions is none.
func (p *producer) place(ctx *actors.Context, m *protocol.ProduceRecords, t Topic, deadline time.Duration) {
	if t.Partitions == 0 || m.Partition >= t.Partitions || m.Partition < protocol.AnyPartition {
		reason := fmt.Sprintf("topic %q has no partition %d", m.Topic, m.Partition)
		ctx.Send(m.ReplyTo, m.Failed(protocol.Fault{Code: protocol.UnknownTopicOrPartition, Reason: reason}))
		return
	}
	o := &order{m, m.Failed(protocol.Fault{}), len(m.Records), ctx.Now().UnixMilli(), deadline}
	if m.Stamped {
		o.now = 0
	}
	p.spread++
	var q *queue
	keyless := int32(protocol.AnyPartition)
	for i := range m.Records {
		r, n := &m.Records[i], m.Partition
		switch {
		case n != protocol.AnyPartition:
		case r.Key != nil:
			n = PartitionOf(r.Key, t.Partitions)
		case keyless != protocol.AnyPartition:
			n = keyless
		default: // all of an order together, orders by turns
			turn := int32(p.spread % uint32(t.Partitions))
			keyless = AvailablePartition(p.Routes, t, turn)
			n, p.spread = keyless, p.spread+uint32((keyless-turn+t.Partitions)%t.Partitions)
		}
		o.answer.Records[i].Partition = n
		if q == nil || q.tp.Partition != n {
			q = p.queue(protocol.TopicPartition{Topic: t.ID, Partition: n})
		}
		size := r.Size()
		q.records = append(q.records, pending{o, int32(i), int32(size)})
		p.buffered += size
		p.wake(q)
	}
}

func (p *producer) queue(tp protocol.TopicPartition) *queue {
	q := p.queues[tp]
	if q == nil {
		q = &queue{tp: tp, sequence: sequence{id: protocol.NoProducerID}}
		p.queues[tp] = q
	}
	if last := len(p.spare) - 1; q.records == nil && last >= 0 {
		q.records, p.spare[last], p.spare = p.spare[last], nil, p.spare[:last]
	}
	return q
}

// wake has a queue looked at when the turn ends.
func (p *producer) wake(q *queue) {
	if !q.ready && len(q.records) > 0 {
		q.ready = true
		p.ready = append(p.ready, q)
	}
}

// send sends the next batch of a partition, or the one under way again: the same records under the same sequence.
func (p *producer) send(ctx *actors.Context, q *queue) {
	if q.request != 0 || q.waits || len(q.records) == 0 {
		return
	}
	left := q.timeLeft(ctx.Mono())
	if left == 0 {
		p.expire(ctx, q)
		return
	}
	if q.sent == 0 {
		q.use(p.id, p.epoch)
		q.sent = fill(q.records, cmp.Or(q.room, p.BatchBytes))
		q.sent = min(q.sent, cmp.Or(q.recordsMax, q.sent))
	}
	leader, code := p.Routes.Leader(q.tp)
	if code != protocol.None {
		p.failed(ctx, q, protocol.Fault{Code: code}, q.unsent)
		return
	}
	batch, memory, err := p.build(q)
	if err != nil {
		p.failed(ctx, q, protocol.Fault{Code: protocol.InvalidRecord, Reason: err.Error()}, q.unsent)
		return
	}
	admitted, fault := p.Routes.Admit(q.tp, batch, ctx.Now())
	if fault.Failed() {
		memory.Release()
		p.failed(ctx, q, fault, q.unsent)
		return
	}
	m := &protocol.Produce{
		Partition: q.tp, LeaderEpoch: protocol.NoLeaderEpoch, Acks: -1, Batch: admitted, Release: memory,
		Deadline: ctx.Mono() + min(p.RequestTimeout, left-left/4), // leaves time for the broker's own error
	}
	if p.txn != nil {
		m.TransactionalID, m.TransactionVersion = p.TransactionalID, transactionVersion
	}
	q.request = ctx.Request(leader, m, min(p.RequestTimeout+answerGrace, left))
	p.requests[q.request] = q
}

// build makes the batch that is under way.
func (p *producer) build(q *queue) (record.Batch, *buffer.Buffer, error) {
	p.builder.Begin(record.Options{
		Idempotent: true, ProducerID: int64(q.id), Epoch: int16(q.epoch), BaseSequence: q.next, Transactional: p.txn != nil,
		Codec: p.codec,
	})
	var headers []record.Header
	for _, at := range q.records[:q.sent] {
		r := &at.of.Records[at.row]
		headers = headers[:0]
		for _, h := range r.Headers {
			headers = append(headers, record.Header{Key: h.Key, Value: h.Value})
		}
		p.builder.Append(cmp.Or(r.Timestamp, at.of.now), r.Key, r.Value, headers)
	}
	memory := buffer.Get(p.builder.Size(), nil)
	batch, err := p.builder.BuildIn(memory.Bytes())
	return batch, memory, err
}

// fill is how many records make the next batch: at least one.
func fill(records []pending, bytesMax int) int {
	n, bytes := 1, int(records[0].size)
	for n < len(records) && bytes+int(records[n].size) <= bytesMax {
		bytes += int(records[n].size)
		n++
	}
	return n
}

func (p *producer) produced(ctx *actors.Context, q *queue, m *protocol.Produced) {
	if m.Failed() {
		p.failed(ctx, q, m.Fault, q.failed)
		return
	}
	q.appended(q.sent)
	if q.sent == q.recordsMax {
		q.recordsMax *= 2
	}
	q.cause, q.goneAt = protocol.Fault{}, 0
	if len(q.records) > q.sent && ctx.Mono() >= q.roomUntil { // while the leader is known to answer: a batch of unknown fate cannot be split
		q.room = 0
	}
	if p.txn != nil {
		p.txn.ends[q.tp], p.txn.epochs[q.tp] = m.BaseOffset+int64(q.sent), m.LeaderEpoch
	}
	p.settle(ctx, q, protocol.Fault{}, m.BaseOffset)
}

// failed tries the batch again or gives it up.
func (p *producer) failed(ctx *actors.Context, q *queue, f protocol.Fault, judge func(code protocol.Code, late bool) verdict) {
	left, gone := q.timeLeft(ctx.Mono()), p.topicGone(ctx.Mono(), q)
	if gone {
		f.Reason = fmt.Sprintf("topic %q was deleted, or the principal lost access to it", q.records[0].of.Topic)
	} else if left == 0 && f.Code.Retriable() {
		f = p.expired(f)
	}
	switch judge(f.Code, left == 0 || gone || p.txn != nil && p.txn.fault.Failed()) {
	case again:
		q.waits, q.cause = true, f
		ctx.After(retryAfter(left), againDue{q})
	case lost:
		if q.id == p.id && p.txn == nil { // the next transaction has another epoch
			p.id = protocol.NoProducerID
		}
		p.settle(ctx, q, f, -1)
	case refused:
		if f.Code == protocol.MessageTooLarge && q.sent > 1 {
			p.split(ctx, q)
			return
		}
		if f.Code == protocol.InvalidRecord && q.sent > 1 && p.txn == nil && p.IsolateInvalid {
			q.recordsMax, q.sent = q.sent/2, 0
			p.wake(q)
			return
		}
		p.settle(ctx, q, f, -1)
	}
}

// split has the records of a batch that is not in the log go in batches of half its size, and later ones for a while: only a record that is too large by itself
// is given up. Source: KIP-126.
func (p *producer) split(ctx *actors.Context, q *queue) {
	bytes := 0
	for _, r := range q.records[:q.sent] {
		bytes += int(r.size)
	}
	q.room, q.roomUntil, q.sent = bytes/2, ctx.Mono()+roomWait, 0
	p.wake(q)
}

// settle ends the batch under way.
func (p *producer) settle(ctx *actors.Context, q *queue, f protocol.Fault, base int64) {
	for i, r := range q.records[:q.sent] {
		offset := int64(-1)
		if !f.Failed() {
			offset = base + int64(i)
		}
		p.answer(ctx, r, f, offset)
	}
	if 4*q.sent >= len(q.records) { // the memory is kept where moving the rest costs little
		q.records = slices.Delete(q.records, 0, q.sent)
	} else {
		clear(q.records[:q.sent])
		q.records = q.records[q.sent:]
	}
	if q.sent = 0; len(q.records) == 0 {
		if len(p.spare) < sparesMax && cap(q.records) <= spareRecordsMax {
			p.spare = append(p.spare, q.records)
		}
		q.records = nil
	}
	p.wake(q)
}

func (p *producer) answer(ctx *actors.Context, r pending, f protocol.Fault, offset int64) {
	p.buffered -= int(r.size)
	a := r.of.answer
	a.Records[r.row].Offset, a.Records[r.row].Code = offset, f.Code
	if !a.Failed() {
		a.Fault = f
	}
	if r.of.left--; r.of.left == 0 {
		ctx.Send(r.of.ReplyTo, a)
	}
}

// refuseAll ends everything. What is under way may yet be appended.
func (p *producer) refuseAll(ctx *actors.Context, f protocol.Fault) {
	p.refuseEarly(ctx, f)
	all := make([]*queue, 0, len(p.queues))
	for _, q := range p.queues {
		all = append(all, q)
	}
	slices.SortFunc(all, func(a, b *queue) int { return a.tp.Compare(b.tp) })
	for _, q := range all {
		q.sent = len(q.records)
		for _, r := range q.records {
			p.answer(ctx, r, f, -1)
		}
		q.records, q.sent = nil, 0
	}
}
