package network

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// writeEvery is the pause between two words of one client: steady work, and processors left for what is broken.
const writeEvery = 20 * time.Millisecond

// write produces a few records at a time to partitions by chance, many under way, until ctx ends.
func (w *world) write(ctx context.Context, cl *kgo.Client, by int) {
	rng := rand.New(rand.NewPCG(w.Seed, uint64(by)))
	for tick := time.NewTicker(writeEvery); ctx.Err() == nil; <-tick.C {
		p := rng.Int32N(partitions)
		for range 1 + rng.IntN(5) {
			op, r := w.book.send(by, written, p, 0)
			cl.Produce(w.ctx, r, func(r *kgo.Record, err error) {
				w.book.sent(op, r.Offset, err)
				if err != nil {
					w.complain("producer %d, %s: %v", by, r.Value, err)
					return
				}
				w.silence.Heard(int(r.Partition))
			})
		}
	}
	if err := cl.Flush(w.ctx); err != nil {
		w.complain("producer %d: the rest: %v", by, err)
	}
}

// transact writes to several partitions in each transaction and aborts some. Where it does not hear how one ended it begins anew, as after a restart.
func (w *world) transact(ctx context.Context) {
	by := w.book.next()
	for ctx.Err() == nil {
		cl, err := w.client("transactions", kgo.TransactionalID("transactions"), kgo.TransactionTimeout(transactionMax))
		if err != nil {
			w.complain("transactions: %v", err)
			return
		}
		rng := rand.New(rand.NewPCG(w.Seed, uint64(by)))
		for err == nil && ctx.Err() == nil {
			err = w.transaction(cl, by, rng)
			w.rest(writeEvery)
		}
		if err != nil {
			fmt.Fprintln(w.said, time.Now().UTC().Format("15:04:05.000"), "transactions begin anew:", err)
		}
		cl.Close()
	}
}

func (w *world) transaction(cl *kgo.Client, by int, rng *rand.Rand) error {
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	txn, commit := w.book.next(), rng.IntN(5) > 0
	var mu sync.Mutex
	var failed error
	for range 1 + rng.IntN(8) {
		op, r := w.book.send(by, written, rng.Int32N(partitions), txn)
		cl.Produce(w.ctx, r, func(r *kgo.Record, err error) {
			w.book.sent(op, r.Offset, err)
			mu.Lock()
			defer mu.Unlock()
			failed = errors.Join(failed, err)
		})
	}
	flushed := cl.Flush(w.ctx)
	mu.Lock()
	failed = errors.Join(failed, flushed)
	mu.Unlock()
	commit = commit && failed == nil
	end := w.book.ending(by, txn, commit)
	if err := cl.EndTransaction(w.ctx, kgo.TransactionEndTry(commit)); err != nil {
		w.book.ended(end, check.Info, err)
		return errors.Join(failed, err)
	}
	w.book.ended(end, check.OK, nil)
	return failed
}

// copyAll copies what is written, exactly once: a group's offsets and the copies are one transaction.
func (w *world) copyAll(ctx context.Context) {
	by := w.book.next()
	for ctx.Err() == nil {
		s, err := kgo.NewGroupTransactSession(append(w.options("copier"), kgo.TransactionalID(copier), kgo.ConsumerGroup(copier), kgo.ConsumeTopics(written),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.SessionTimeout(6*time.Second), kgo.TransactionTimeout(transactionMax))...)
		for err == nil && ctx.Err() == nil {
			err = w.copySome(ctx, s, by)
		}
		if s != nil {
			s.Close()
		}
		if err != nil {
			fmt.Fprintln(w.said, time.Now().UTC().Format("15:04:05.000"), "the copier begins anew:", err)
		}
	}
}

const (
	copier         = "copier"
	transactionMax = 10 * time.Second // after which the broker aborts what nobody ended
)

func (w *world) copySome(ctx context.Context, s *kgo.GroupTransactSession, by int) error {
	polled := s.PollRecords(ctx, 200)
	if polled.NumRecords() == 0 {
		return nil
	}
	if err := s.Begin(); err != nil {
		return err
	}
	txn, failed := w.book.next(), kgo.AbortingFirstErrPromise(s.Client())
	polled.EachRecord(func(source *kgo.Record) {
		op, r := w.book.send(by, copied, source.Partition, txn)
		w.book.copyOf(op, source)
		promise := failed.Promise()
		s.Produce(w.ctx, r, func(r *kgo.Record, err error) { w.book.sent(op, r.Offset, err); promise(r, err) })
	})
	commit := failed.Err() == nil
	end := w.book.ending(by, txn, commit)
	committed, err := s.End(w.ctx, kgo.TransactionEndTry(commit))
	switch {
	case err != nil:
		w.book.ended(end, check.Info, err)
	case committed || !commit:
		w.book.ended(end, check.OK, nil)
	default:
		w.book.ended(end, check.Fail, nil) // it was asked to commit, and aborted: the group had given partitions to others
	}
	return err
}
