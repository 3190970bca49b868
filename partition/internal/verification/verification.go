// Package verification is how a log asks transaction coordinators whether a transaction is going on with this partition in it (KIP-890).
//
// Whoever appends for transactional producers asks before the first batch of a transaction: else a batch that was delayed until after the
// end of its transaction would begin one that nobody ends, and readers of committed records would stop at it for ever. This package
// decides who is asked what and how long an answer may take, keeps in order what waits meanwhile, and knows which refusals pass. What an
// answer allows is decided by who asked: he alone knows whether the producer's marker came between question and answer.
//
// It is pure: requests and times go in and out as values. There is one question at a time about each producer; HeldMax and HeldBytesMax
// bound what waits in one log.
//
// Source: KIP-890; AddPartitionsToTxnManager, ReplicaManager.maybeSendPartitionsToTransactionCoordinator.
package verification

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// HeldMax and HeldBytesMax bound what waits for answers in one log, in number and in bytes.
	HeldMax      = 10_000
	HeldBytesMax = 32 << 20
	// patienceMax is how long an answer may take, patienceMin how long it is waited for even if the producer does not any more.
	patienceMax = 30 * time.Second
	patienceMin = time.Second
)

// Coordinators is how the logs of a node find transaction coordinators and ask them. Immutable; its functions are called on any goroutine
// and do not block.
type Coordinators struct {
	// Find is the coordinator of a transactional id, or why there is none now. Nil: nobody is asked.
	Find func(transactionalID string) (actors.PID, protocol.Code)
	// Verify is transaction.partition.verification.enable as of now; nil means true.
	Verify func() bool
	// Backoff is add.partitions.to.txn.retry.backoff.ms, BackoffMax add.partitions.to.txn.retry.backoff.max.ms.
	Backoff, BackoffMax time.Duration
}

// Asked reports whether the coordinators of transactions of the version are asked. From version 2 on they are whatever Verify says:
// nobody else would add the partition to the transaction.
func (c *Coordinators) Asked(version int16) bool {
	if mutation.Is(mutation.BeginUnverified) && version < 2 {
		return false
	}
	return c.Find != nil && (version >= 2 || c.Verify == nil || c.Verify())
}

// Transaction is what a question is about.
type Transaction struct {
	ID         string // transactional id
	ProducerID protocol.ProducerID
	Epoch      protocol.ProducerEpoch
	Version    int16 // from 2 on the coordinator adds the partition, below it only says whether it was added
}

// Request is a question that is to be sent; Questions.Sent is told its id.
type Request struct {
	To       actors.PID
	Message  *protocol.AddPartitions
	Patience time.Duration // for the answer
}

// Question is what a log asks about one producer, and what waits for that, in order of arrival. M is what waits.
type Question[M any] struct {
	Transaction Transaction // that was asked about last
	// Guard is that of the producer when it was asked; see producer.State.Guard.
	Guard uint64
	// Granted says that the answer was yes.
	Granted bool

	producer protocol.ProducerID
	id       uint64        // of the request under way, 0 while there is none
	since    time.Duration // monotonic, of the first request about the transaction
	held     []held[M]
}

type held[M any] struct {
	what M
	size int // bytes
}

// First is what the question is about; there is one as long as Waiting.
func (q *Question[M]) First() M { return q.held[0].what }

// Waiting reports whether anything waits for the question.
func (q *Question[M]) Waiting() bool { return len(q.held) > 0 }

// Questions are those of one log. The zero value is ready.
type Questions[M any] struct {
	about map[protocol.ProducerID]*Question[M]
	asked map[uint64]*Question[M] // by the request under way
	held  int
	bytes int
}

// About is the question about a producer, nil if there is none.
func (s *Questions[M]) About(id protocol.ProducerID) *Question[M] { return s.about[id] }

// Full reports whether something of a size, in bytes, is too much to wait as well.
func (s *Questions[M]) Full(size int) bool { return s.held >= HeldMax || s.bytes+size > HeldBytesMax }

// Hold keeps something that weighs size bytes behind what waits for the producer already; first says that nothing did.
func (s *Questions[M]) Hold(id protocol.ProducerID, what M, size int) (q *Question[M], first bool) {
	if q = s.about[id]; q == nil {
		if s.about == nil {
			s.about, s.asked = map[protocol.ProducerID]*Question[M]{}, map[uint64]*Question[M]{}
		}
		q, first = &Question[M]{producer: id}, true
		s.about[id] = q
	}
	s.held++
	s.bytes += size
	q.held = append(q.held, held[M]{what, size})
	return q, first
}

// LetGo ends the waiting of the first.
func (s *Questions[M]) LetGo(q *Question[M]) M {
	first := q.held[0]
	q.held[0] = held[M]{}
	q.held = q.held[1:]
	s.held--
	s.bytes -= first.size
	return first.what
}

// End forgets a question for which nothing waits any more.
func (s *Questions[M]) End(q *Question[M]) { delete(s.about, q.producer) }

// EndAll forgets every question and hands over what waited, by producer and in order.
func (s *Questions[M]) EndAll(yield func(M)) {
	for _, id := range slices.Sorted(maps.Keys(s.about)) {
		for q := s.about[id]; q.Waiting(); {
			yield(s.LetGo(q))
		}
	}
	*s = Questions[M]{}
}

// Ask begins to ask about a transaction.
func (q *Question[M]) Ask(t Transaction, guard uint64, now time.Duration) {
	q.Transaction, q.Guard, q.Granted, q.since = t, guard, false, now
}

// Request is the question as it is sent, also again, or why nobody can be asked. The first that waits does so until the deadline.
func (q *Question[M]) Request(c *Coordinators, partitions []protocol.NamedPartition, now, deadline time.Duration) (Request, protocol.Fault) {
	t := &q.Transaction
	if t.ID == "" {
		return Request{}, protocol.Fault{Code: protocol.InvalidTxnState, Reason: "a transactional batch without a transactional id"}
	}
	to, code := c.Find(t.ID)
	if code != protocol.None {
		return Request{}, protocol.Fault{Code: code, Reason: "cannot reach the transaction coordinator to verify that the partition is in the transaction"}
	}
	return Request{To: to, Patience: max(patienceMin, min(patienceMax, deadline-now)), Message: &protocol.AddPartitions{
		TransactionalID: t.ID, ProducerID: t.ProducerID, ProducerEpoch: t.Epoch, VerifyOnly: t.Version < 2, ByLeader: t.Version >= 2,
		Partitions: partitions,
	}}, protocol.Fault{}
}

// Sent says under which id the question about a producer is under way.
func (s *Questions[M]) Sent(producer protocol.ProducerID, id uint64) {
	q := s.about[producer]
	q.id, s.asked[id] = id, q
}

// Answered is the question that an answer is for, and what the answer refuses; nil if nobody waits for it any more.
func (s *Questions[M]) Answered(m *protocol.PartitionsAdded) (*Question[M], protocol.Fault) {
	q := s.asked[m.ID]
	if q == nil {
		return nil, protocol.Fault{}
	}
	delete(s.asked, m.ID)
	q.id = 0
	fault := m.Fault
	if !fault.Failed() && len(m.Codes) > 0 {
		fault.Code = m.Codes[0]
	}
	return q, fault
}

// Again reports whether to ask the same once more, after the backoff: the transaction before is still ending, and to wait here for a short
// time is quicker than if the producer came again. Only for partitions that the coordinator is to add; the others were added before.
func (q *Question[M]) Again(c *Coordinators, code protocol.Code, now time.Duration) bool {
	return code == protocol.ConcurrentTransactions && q.Transaction.Version >= 2 && now-q.since+c.Backoff <= c.BackoffMax
}

// Idle reports whether the question still stands and no request is under way for it.
func (s *Questions[M]) Idle(q *Question[M]) bool { return s.about[q.producer] == q && q.id == 0 }

// Passes reports a refusal after which producers send the same again.
func Passes(code protocol.Code) bool {
	switch code {
	case protocol.ConcurrentTransactions, protocol.CoordinatorLoadInProgress, protocol.CoordinatorNotAvailable, protocol.NotCoordinator,
		protocol.NetworkException:
		return true
	}
	return false
}
