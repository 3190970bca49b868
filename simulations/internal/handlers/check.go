package handlers

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
)

// stalls reports whether partition 0 may wait for Cure.
func (p Plan) stalls() bool { return !p.DeadLetters() }

// Unfinished describes work that is still to be done after Heal, or a result that differs from the model. Before Cure
// it leaves out a stalled partition, which must not hold up the others. A queue has one credit for all partitions.
func (w *Workload) Unfinished() error {
	for partition := range w.records {
		if !w.cured && w.stalls() && (partition == 0 || w.Kind == Queue) {
			continue
		}
		if err := cmp.Or(w.unhandled(partition), w.wrongCopies(partition), w.wrongState(partition)); err != nil {
			return err
		}
	}
	return nil
}

func (w *Workload) unhandled(partition int) error {
	records := w.records[partition]
	for _, r := range records {
		if !r.handled && !r.deadLettered {
			return fmt.Errorf("completion: %v is neither handled nor dead-lettered (cured: %v)", r, w.cured)
		}
	}
	if at := w.committed[partition]; w.Kind != Queue && at != int64(len(records)) {
		return fmt.Errorf("completion: partition %d is committed to %d of %d", partition, at, len(records))
	}
	return nil
}

// mayExpire reports whether faults may have used up the last deliveries that a share group allows.
func (w *Workload) mayExpire(r *record) bool { return w.Faults && r.acquisitions >= w.DeliveryLimit-2 }

// wrongCopies requires each copy once and in order. Each seek may go back once.
func (w *Workload) wrongCopies(partition int) error {
	if w.Kind != Copier {
		return nil
	}
	records, output, seeks := w.records[partition], w.output[partition], w.seeks[partition]
	previous, repeats := -1, 0
	for _, value := range output {
		at := slices.IndexFunc(records, func(r *record) bool { return r.String() == value })
		if at <= previous {
			repeats++
			if repeats > len(seeks) || int64(at) < slices.Min(seeks) {
				return fmt.Errorf("model: %s is out of order in %v, with seeks to %v", value, output, seeks)
			}
		}
		previous = at
	}
	for _, r := range records {
		if !r.filtered && !r.deadLettered && !slices.Contains(output, r.String()) {
			return fmt.Errorf("model: %v is missing from %v", r, output)
		}
	}
	return nil
}

// wrongState compares the output of durable actors with that of a sequential run without the dead letters.
func (w *Workload) wrongState(partition int) error {
	if w.Kind != Durable {
		return nil
	}
	var want []string
	states := map[string][]byte{}
	for _, r := range w.records[partition] {
		if !r.deadLettered {
			state, output := apply(states[string(r.key)], r)
			states[string(r.key)], want = state, append(want, string(output))
		}
	}
	if got := w.output[partition]; !slices.Equal(got, want) {
		return fmt.Errorf("model: the durable actors wrote %v, want %v", got, want)
	}
	return nil
}

func (w *Workload) checkCommitted(partition int32, offset int64) {
	for _, r := range w.records[partition][:offset] {
		if !r.handled && !r.reported && !w.hasNoActor(r) {
			w.world.Fail("commit: offset %d passes the unhandled record %v", offset, r)
		}
	}
}

func (w *Workload) hasNoActor(r *record) bool { return w.Kind == Durable && r.key == nil }

// checkDeadLetter requires that a record has failed alone, and that it was rejected or has failed often enough.
func (w *Workload) checkDeadLetter(r *record) {
	if r.deadLettered && w.Kind == Durable {
		w.world.Fail("model: %v has two dead letters", r)
	}
	r.deadLettered = true
	w.seen["records dead-lettered"]++
	failures, alone, rejected := 0, false, false
	for _, a := range r.attempts {
		if a.overdue(w.now()) || a.outcome.Blame >= client.BlameFailed {
			failures++
			alone = alone || len(a.records) == 1
			rejected = rejected || a.outcome.Blame == client.BlameRejected
		}
	}
	enough := rejected || failures >= w.Rules.DeliveriesMax || w.Kind == Queue // where the broker counts
	deserved := alone && enough || w.hasNoActor(r) || w.mayExpire(r)
	if !deserved || !w.DeadLetters() {
		w.world.Fail("dead letter: %v has failed %d times (alone: %v)", r, failures, alone)
	}
}

func (w *Workload) backoff(deliveries int) time.Duration {
	return min(w.Rules.Backoff<<min(deliveries-1, 20), w.Rules.BackoffMax)
}

func (w *Workload) checkBackoff(r *record, notBefore time.Duration) {
	if w.now() < notBefore {
		w.world.Fail("backoff: %v is delivered %v early", r, notBefore-w.now())
	}
}

// checkRestarts counts a panic against the limit of protoactor's default strategy.
func (w *Workload) checkRestarts(h *handler) {
	const fatal, window = 11, 10 * time.Second
	h.panics = append(h.panics, w.now())
	if n := len(h.panics); n >= fatal && w.now()-h.panics[n-fatal] <= window {
		w.world.Fail("restarts: %s has panicked %d times within %v", h.name, fatal, window)
	}
}
