package ledger

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// Log is a partition, read to its end while no transaction was open.
type Log struct {
	End            int64
	All, Committed []Entry // with the isolation levels read_uncommitted and read_committed
	Markers        []int64 // the offsets of transaction markers
}

// Settle judges the open records against the logs, adds the committed ones to the truth, and returns those. No send may
// be in flight.
func (l *Ledger) Settle(logs map[Partition]Log) (committed map[string][]int64, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	history, names := l.history(logs, true)
	for _, anomaly := range history.Check() {
		errs = append(errs, fmt.Errorf("%v: %s: %s", names[anomaly.Key], anomaly.Class, anomaly.Text))
	}
	sends := map[int64]*Send{}
	for _, s := range l.open {
		sends[s.ID] = s
	}
	committed = map[string][]int64{}
	for p, log := range logs {
		for _, e := range from(log.Committed, l.next[p]) {
			if s := sends[e.ID]; s != nil {
				l.truth[p] = append(l.truth[p], settled{e, s.time})
				l.existed[e.ID] = true
				committed[p.Topic] = append(committed[p.Topic], e.ID)
			}
		}
		for _, e := range log.All {
			delete(sends, e.ID)
		}
		l.next[p] = log.End
	}
	// A send without a response can still arrive.
	l.open = slices.DeleteFunc(l.open, func(s *Send) bool { return sends[s.ID] == nil || s.op.Outcome == check.OK })
	clear(l.ends)
	return committed, errors.Join(errs...)
}

// history has the open sends, and a final read of what the logs have gained. With transactions, it has a
// read_committed one too.
func (l *Ledger) history(logs map[Partition]Log, transactions bool,
) (*check.History, map[protocol.TopicPartition]Partition) {
	h := &check.History{}
	names := map[protocol.TopicPartition]Partition{}
	key := func(p Partition) protocol.TopicPartition {
		k := protocol.TopicPartition{Partition: p.Index}
		copy(k.Topic[:], p.Topic)
		names[k] = p
		return k
	}
	add := func(op check.Op) {
		op.Index = len(h.Ops)
		h.Ops = append(h.Ops, &op)
	}
	for _, s := range l.open {
		s.op.Key = key(s.partition)
		add(s.op)
	}
	for _, end := range l.ends {
		add(*end)
	}
	for p, log := range logs {
		add(l.finalRead(key(p), l.next[p], log, false))
		if transactions {
			add(l.finalRead(key(p), l.next[p], log, true))
			h.FinishedCommitted = append(h.FinishedCommitted, key(p))
		}
		h.Topics = append(h.Topics, check.Topic{
			ID: key(p).Topic, Name: p.Topic, Durability: protocol.DurabilityDisk, Replicated: true, MinISR: 2,
		})
		h.Finished = append(h.Finished, key(p))
	}
	return h, names
}

func (l *Ledger) finalRead(key protocol.TopicPartition, position int64, log Log, committed bool) check.Op {
	begun := l.tick()
	op := check.Op{
		Process: int(begun), Func: check.Poll, Key: key, Invoked: check.Instant(begun), Position: position, Offset: -1,
		HighWatermark: log.End, LastStable: log.End, Committed: committed, Final: true,
	}
	entries := log.All
	if committed {
		entries = log.Committed
	}
	for _, e := range from(entries, position) {
		op.Reads = append(op.Reads, check.Read{Offset: e.Offset, Value: e.ID})
	}
	for _, offset := range log.Markers {
		if offset >= position {
			op.Markers = append(op.Markers, offset)
		}
	}
	l.complete(&op, nil)
	return op
}

// from returns the entries at or after an offset.
func from(entries []Entry, offset int64) []Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return e.Offset < offset })
}
