package streams

import (
	"fmt"
	"reflect"

	"github.com/troupe-broker/troupe/actors/streams/internal/lossy"
)

// An application made with New may use a serde that omits fields, because the type alone does not say whether a field
// is derived or holds state. The probes in this file look at a task's first records, and fail the task once they prove
// that results depend on an omitted field.
const (
	probeRecordsMax = 4096 // records that a probe looks at
	probeTrialsMax  = 16   // updates of an aggregate that are computed a second time
	probeRepeats    = 20   // how often a difference must recur, since the function may use randomness or a clock
)

// aggregateProbe compares the update of a stored aggregate with the update of the aggregate before it was stored.
type aggregateProbe[A, V any] struct {
	task            *Task
	store           string
	serde           Serde[A]
	intact          map[probedRow]A
	records, trials int
}

type probedRow struct{ key, value string }

// newAggregateProbe returns nil if the serde omits nothing.
func newAggregateProbe[A, V any](t *Task, store string, serde Serde[A]) *aggregateProbe[A, V] {
	if serde.loss() == nil {
		return nil
	}
	return &aggregateProbe[A, V]{task: t, store: store, serde: serde, intact: map[probedRow]A{}}
}

func (p *aggregateProbe[A, V]) active() bool { return p != nil && p.intact != nil }

// update returns apply(old, value). apply may modify its arguments, so every other call gets copies.
func (p *aggregateProbe[A, V]) update(key []byte, old A, had bool, value V, apply func(A, V) (A, bool)) (A, bool) {
	var before probedRow
	if had {
		before = p.row(key, old)
	}
	intact, known := p.intact[before]
	delete(p.intact, before)
	spare, copied := lossy.Clone(value, false)
	result, has := apply(old, value)
	if had && has && known && copied {
		p.trials++
		stored, err := p.serde.Parse([]byte(before.value))
		if err == nil && p.provesLoss(stored, intact, spare, result, apply) {
			p.task.fail(fmt.Errorf("the aggregates of store %s depend on data that their serde loses: %w",
				p.store, p.serde.loss()))
		}
	}
	if kept, ok := lossy.Clone(result, true); has && ok {
		p.intact[p.row(key, result)] = kept
	}
	p.records++
	if p.records >= probeRecordsMax || p.trials >= probeTrialsMax {
		p.intact = nil
	}
	return result, has
}

func (p *aggregateProbe[A, V]) row(key []byte, aggregate A) probedRow {
	return probedRow{string(key), string(bytesOf(p.task, p.serde, aggregate))}
}

// provesLoss reports whether apply always gives result for the stored aggregate, and never for the intact one.
func (p *aggregateProbe[A, V]) provesLoss(stored, intact A, value V, result A, apply func(A, V) (A, bool)) bool {
	defer func() { _ = recover() }() // apply may rely on omitted fields being zero
	differsFor := func(aggregate A) bool {
		aggregate, _ = lossy.Clone(aggregate, false)
		value, _ := lossy.Clone(value, false)
		other, _ := apply(aggregate, value)
		return lossy.DifferingScalar(result, other) || !reflect.DeepEqual(p.asStored(result), p.asStored(other))
	}
	for range probeRepeats {
		if !differsFor(intact) || differsFor(stored) {
			return false
		}
	}
	return true
}

func (p *aggregateProbe[A, V]) asStored(aggregate A) A {
	stored, err := p.serde.Parse(bytesOf(p.task, p.serde, aggregate))
	p.task.reject(err)
	return stored
}

// probed returns f with a probe on its updates, for one task.
func (f fold[K, V, A]) probed(t *Task, store string, key Serde[K], value Serde[A]) fold[K, V, A] {
	probe := newAggregateProbe[A, V](t, store, value)
	if probe == nil {
		return f
	}
	add := f.add
	f.add = func(t *Task, old A, had bool, r *Record[K, V]) (A, bool) {
		if !probe.active() {
			return add(t, old, had, r)
		}
		return probe.update(bytesOf(t, key, r.Key), old, had, r.Value, func(aggregate A, v V) (A, bool) {
			own := *r
			own.Value = v
			return add(t, aggregate, had, &own)
		})
	}
	return f
}

// probeKeys fails a task that writes two different keys of s to a repartition topic as the same bytes.
func probeKeys[K, V any](s *Stream[K, V], topic string) {
	loss := s.key.loss()
	if loss == nil {
		return
	}
	s.at.taps = append(s.at.taps, func(t *Task) any {
		first, records := map[string]K{}, 0
		return receiver[K, V](func(r Record[K, V]) {
			if r.NoKey || records >= probeRecordsMax {
				return
			}
			records++
			written, err := s.key.Append(nil, r.Key)
			key, copied := lossy.Clone(r.Key, false)
			if err != nil || !copied { // the sink reports the error
				return
			}
			if other, seen := first[string(written)]; !seen {
				first[string(written)] = key
			} else if lossy.DifferingScalar(key, other) && lossy.DifferingScalar(other, key) {
				t.fail(fmt.Errorf("different keys are written to topic %s as %q: %w", topic, written, loss))
			}
		})
	})
}
