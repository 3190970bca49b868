// Package ledger records what producers have sent, and compares every copy of those records with that.
//
// Records are open until Settle has judged them against their partition's log with the checkers of package check.
// The committed ones are then the truth, which Compare holds against later reads of the log, and against tables,
// mirrors and restore points. So the cost of the checkers does not grow with the length of a run.
//
// [Bulk] feeds the same checkers for a load that is too large to keep a Send for each record.
package ledger

import (
	"sync"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// Partition names a partition. A restored topic has the name of its original, and another ID.
type Partition struct {
	Topic string
	Index int32
}

// Send is one record that a producer has begun to send.
type Send struct {
	ID        int64
	partition Partition
	time      time.Time
	op        check.Op
}

// Entry is a committed record.
type Entry struct{ Offset, ID int64 }

// settled is an entry of the truth.
type settled struct {
	Entry
	time time.Time // not after its timestamp
}

// Ledger is safe for concurrent use.
type Ledger struct {
	mu       sync.Mutex
	number   int64 // the last ID or instant
	open     []*Send
	ends     map[int]*check.Op // of the open transactions
	inFlight int
	truth    map[Partition][]settled
	next     map[Partition]int64 // the end offset at the last Settle
	existed  map[int64]bool      // IDs that were committed, or that a restore may have undone
}

// New returns an empty ledger.
func New() *Ledger {
	return &Ledger{
		ends: map[int]*check.Op{}, truth: map[Partition][]settled{}, next: map[Partition]int64{},
		existed: map[int64]bool{},
	}
}

func (l *Ledger) tick() int64 {
	l.number++
	return l.number
}

// Number returns a new number for a producer or a transaction. It is also an instant for Rewind.
func (l *Ledger) Number() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int(l.tick())
}

// Begin notes a send, in a transaction unless that is 0. The function to returns its partition for its ID.
func (l *Ledger) Begin(producer, transaction int, to func(id int64) Partition) *Send {
	l.mu.Lock()
	defer l.mu.Unlock()
	id := l.tick()
	s := &Send{ID: id, partition: to(id), time: time.Now(), op: check.Op{
		Process: producer, Func: check.Send, Invoked: check.Instant(id), Complete: check.Never, Acks: -1,
		Idempotent: true, LogStart: -1, Offset: -1, Values: []int64{id}, Txn: transaction,
	}}
	l.open = append(l.open, s)
	l.inFlight++
	return s
}

// End notes the result of a send. After an error, the record may still be in the log.
func (l *Ledger) End(s *Send, offset int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inFlight--
	l.complete(&s.op, err)
	if err == nil {
		s.op.Offset = offset
	}
}

// EndTransaction runs end, which commits or aborts a transaction, and notes its result.
func (l *Ledger) EndTransaction(producer, transaction int, commit bool, end func() error) error {
	l.mu.Lock()
	op := &check.Op{
		Process: producer, Func: check.EndTxn, Invoked: check.Instant(l.tick()), Complete: check.Never,
		Txn: transaction, Commit: commit, Offset: -1, LogStart: -1,
	}
	l.ends[transaction] = op
	l.mu.Unlock()

	err := end()

	l.mu.Lock()
	defer l.mu.Unlock()
	l.complete(op, err)
	return err
}

func (l *Ledger) complete(op *check.Op, err error) {
	op.Complete = check.Instant(l.tick())
	op.Life = int(op.Complete) // clients do not tell which broker responded, so no two responses are compared
	op.Outcome = check.OK
	if err != nil {
		op.Outcome, op.Err = check.Info, err.Error()
	}
}

// InFlight is the number of sends without a result.
func (l *Ledger) InFlight() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inFlight
}

// Rewind notes that the cluster was restored to a point that has what was acknowledged before an instant. Later
// records may be gone, unless the restored logs show another record of their transaction.
func (l *Ledger) Rewind(instant int, restored map[Partition]Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	visible := map[int64]bool{}
	for _, log := range restored {
		for _, e := range log.Committed {
			visible[e.ID] = true
		}
	}
	kept := map[int]bool{}
	for _, s := range l.open {
		if s.op.Txn != 0 && visible[s.ID] {
			kept[s.op.Txn] = true
		}
	}
	for transaction, end := range l.ends {
		if end.Complete < check.Instant(instant) {
			kept[transaction] = true
		} else if end.Outcome == check.OK {
			end.Outcome = check.Info
		}
	}
	for _, s := range l.open {
		if s.op.Complete < check.Instant(instant) && s.op.Txn == 0 || kept[s.op.Txn] {
			continue
		}
		s.op.Outcome = check.Info
		if !visible[s.ID] {
			s.op.Offset = -1
		}
		end := l.ends[s.op.Txn]
		l.existed[s.ID] = s.op.Txn == 0 || end != nil && end.Commit
	}
}
