package ledger

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Compare returns an error unless a copy has the committed records of a topic once, at their offsets, and no others.
// A partition may lack its first records if those were sent before expired.
func (l *Ledger) Compare(topic string, copied map[int32][]Entry, expired time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var indexes []int32
	for index := range copied {
		indexes = append(indexes, index)
	}
	for p := range l.truth {
		if p.Topic == topic {
			indexes = append(indexes, p.Index)
		}
	}
	slices.Sort(indexes)
	var errs []error
	for _, index := range slices.Compact(indexes) {
		got := slices.Clone(copied[index])
		slices.SortFunc(got, func(a, b Entry) int { return cmp.Compare(a.Offset, b.Offset) })
		if err := comparePartition(l.truth[Partition{topic, index}], got, expired); err != nil {
			errs = append(errs, fmt.Errorf("%s-%d: %w", topic, index, err))
		}
	}
	return errors.Join(errs...)
}

func comparePartition(want []settled, got []Entry, expired time.Time) error {
	for len(want) > 0 && want[0].time.Before(expired) && (len(got) == 0 || want[0].Offset < got[0].Offset) {
		want = want[1:]
	}
	for i := range max(len(want), len(got)) {
		switch {
		case i == len(got) || i < len(want) && want[i].Offset < got[i].Offset:
			return fmt.Errorf("record %d at offset %d is missing; there are %d records instead of %d", want[i].ID,
				want[i].Offset, len(got), len(want))
		case i == len(want) || got[i].Offset < want[i].Offset:
			return fmt.Errorf("record %d at offset %d is a duplicate, or was not committed", got[i].ID, got[i].Offset)
		case got[i].ID != want[i].ID:
			return fmt.Errorf("offset %d has record %d instead of %d", got[i].Offset, got[i].ID, want[i].ID)
		}
	}
	return nil
}

// Existed reports whether a read_committed consumer may have received a settled record.
func (l *Ledger) Existed(id int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.existed[id]
}

// DropUnsettled removes the committed records from some logs that are newer than the last Settle.
func (l *Ledger) DropUnsettled(logs map[Partition]Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p, log := range logs {
		log.Committed = slices.DeleteFunc(log.Committed, func(e Entry) bool { return e.Offset >= l.next[p] })
		logs[p] = log
	}
}

// Describe says where a settled record is.
func (l *Ledger) Describe(id int64) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p, entries := range l.truth {
		if i := slices.IndexFunc(entries, func(e settled) bool { return e.ID == id }); i >= 0 {
			sent := entries[i].time.UTC().Format("15:04:05.000")
			return fmt.Sprintf("record %d at offset %d of %s-%d, sent at %s", id, entries[i].Offset,
				p.Topic, p.Index, sent)
		}
	}
	return fmt.Sprint("record ", id)
}
