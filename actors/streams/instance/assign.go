package instance

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// connect makes the worker a member of the group.
func (w *worker) connect() (err error) {
	w.tasks, w.of, w.paused, w.logged = map[taskID]*work{}, map[partition]*work{}, map[partition]bool{}, map[*work]logged{}
	var topics []string
	for _, p := range w.topology.Parts {
		topics = append(topics, p.Sources...)
	}
	options := append([]kgo.Opt{
		kgo.ConsumerGroup(w.topology.Name), kgo.ConsumeTopics(topics...), kgo.Balancers(newAssignor(w.topology)), kgo.BlockRebalanceOnPoll(), kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(w.moved(true)), kgo.OnPartitionsRevoked(w.moved(false)), kgo.OnPartitionsLost(w.moved(false)),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.RecordPartitioner(partitioner), kgo.ProducerLinger(0),
	}, w.options...)
	if w.AtLeastOnce {
		w.client, err = kgo.NewClient(options...)
		return err
	}
	w.session, err = kgo.NewGroupTransactSession(append(options, kgo.TransactionalID(w.topology.Name+"-"+unique()), kgo.TransactionTimeout(w.TransactionTimeout))...)
	if err != nil {
		return err
	}
	w.client = w.session.Client()
	return w.session.Begin()
}

// take does what the group has decided. Nothing is open then, or the group gave the member up and what is open cannot be committed.
func (w *worker) take() error {
	w.mu.Lock()
	moves := w.moves
	w.moves = nil
	w.mu.Unlock()
	went := false
	for _, m := range moves {
		for topic, numbers := range m.partitions {
			for _, n := range numbers {
				if p := (partition{topic, n}); m.came {
					w.add(p)
				} else if t := w.of[p]; t != nil {
					went = true
					w.drop(t)
				}
			}
		}
	}
	for _, t := range w.tasks {
		if err := w.tend(t); err != nil {
			return err
		}
	}
	if went && w.session != nil {
		return w.abort() // the session wants to hear of the end of a transaction before it commits the next one
	}
	return nil
}

// tend begins a task that has not begun, and one that has failed when its rest is over.
func (w *worker) tend(t *work) (err error) {
	switch {
	case t.ready != nil || t.task != nil:
	case t.failed.IsZero():
		w.begin(t)
	case w.RetryAfter > 0 && time.Since(t.failed) >= w.RetryAfter:
		t.failed, t.dropped = time.Time{}, 0
		t.task, err = t.part.NewTask(t.backend, t.globals)
	}
	return err
}

// add gives a partition to its task. All partitions of a task come together.
func (w *worker) add(at partition) {
	for _, p := range w.topology.Parts {
		for _, topic := range p.Sources {
			if topic != at.topic {
				continue
			}
			id := taskID{p.Number, at.number}
			t := w.tasks[id]
			if t == nil {
				t = &work{taskID: id, part: p, globals: w.globals, queue: queue{lanes: map[partition]*lane{}}, logged: map[string]int64{}}
				w.tasks[id] = t
			}
			t.lanes[at], w.of[at] = &lane{from: -1}, t
		}
	}
}

func (w *worker) begin(t *work) {
	ctx, cancel := context.WithCancel(context.Background())
	t.ready, t.stop = make(chan error, 1), cancel
	go func() { t.ready <- t.restore(ctx, w.stores, w.options) }()
	w.stats.Tasks.Add(1)
}

// ready reports whether a task can work.
func (w *worker) ready(t *work) (bool, error) {
	select {
	case err := <-t.ready:
		t.ready = nil
		if err != nil {
			return false, fmt.Errorf("starting task %s: %w", t.taskID, err)
		}
		w.measured(t)
		w.Log.Info("a task begins", "task", t.taskID.String(), "application", w.topology.Name)
	default:
	}
	return t.live(), nil
}

// measured has the queue of a task know what there is to come.
func (w *worker) measured(t *work) {
	committed := w.client.CommittedOffsets()
	for p, l := range t.lanes {
		b := t.bounds[p]
		if l.end = max(l.end, b.end); l.from < 0 {
			l.next = max(b.start, committed[p.topic][p.number].Offset)
		}
	}
}

func (w *worker) drop(t *work) {
	for p := range t.lanes {
		delete(w.of, p)
		delete(w.paused, p)
	}
	delete(w.tasks, t.taskID)
	w.close(t)
}

// close ends a task. What it did since the last commit is forgotten.
func (w *worker) close(t *work) {
	if t.stop == nil {
		return // it had not begun
	}
	t.stop()
	if t.ready != nil {
		<-t.ready
	}
	if err := t.backend.Close(); err != nil {
		w.Log.Error("closing the stores of a task", "task", t.taskID.String(), "err", err)
	}
	w.stats.Tasks.Add(-1)
}
