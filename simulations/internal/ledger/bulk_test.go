package ledger

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

// twoProducers returns a log of n records, to which two producers have written runs of 100 in turn.
func twoProducers(n int) (acks []ack, log []Entry) {
	for i := range n {
		e := Entry{Offset: int64(i), ID: int64(i)}
		acks, log = append(acks, ack{e, i / 100 % 2}), append(log, e)
	}
	return acks, log
}

func judgeBulk(acks []ack, log []Entry) error {
	b := Bulk{Partition: first}
	for _, a := range acks {
		b.Ack(a.producer, a.Entry)
	}
	for _, e := range log {
		b.Read(e)
	}
	return errors.Join(b.Finish()...)
}

func TestBulkFindsEachFault(t *testing.T) {
	const n = 2*stepRecords + 50
	type history struct {
		acks []ack
		log  []Entry
	}
	insert := func(h *history, at int, id int64) {
		h.log = slices.Insert(h.log, at, Entry{int64(at), id})
		for i := at; i < n; i++ {
			h.log[i+1].Offset++
			h.acks[i].Offset++
		}
	}
	for _, test := range []struct {
		name, want string
		fault      func(h *history, at int)
	}{
		{"none", "", func(h *history, _ int) { slices.Reverse(h.acks) }},
		{"lost tail", "unseen", func(h *history, at int) { h.log = h.log[:at] }},
		{"empty log", "unseen", func(h *history, _ int) { h.log = nil }},
		{"lost record", "unseen", func(h *history, at int) { h.log = slices.Delete(h.log, at, at+1) }},
		{"changed", "inconsistent-offsets", func(h *history, at int) { h.log[at].ID = -1 }},
		{"never sent", "phantom", func(h *history, at int) { insert(h, at, n) }},
		{"near duplicate", "duplicate", func(h *history, at int) { insert(h, at, int64(at-1)) }},
		{"far duplicate", "duplicate", func(h *history, at int) { insert(h, at, 0) }},
		{"swapped", "inconsistent-offsets", func(h *history, at int) {
			h.log[at-1].ID, h.log[at].ID = h.log[at].ID, h.log[at-1].ID
		}},
		{"swapped and acknowledged so", "nonmonotonic-send", func(h *history, at int) {
			h.log[at-1].ID, h.log[at].ID = h.log[at].ID, h.log[at-1].ID
			h.acks[at-1].Entry, h.acks[at].Entry = h.log[at-1], h.log[at]
		}},
		{"gap", "follows", func(h *history, at int) {
			insert(h, at, n)
			h.log = slices.Delete(h.log, at, at+1)
		}},
		{"offset read twice", "follows", func(h *history, at int) { h.log = slices.Insert(h.log, at, h.log[at-1]) }},
		{"offset acknowledged twice", "ack-offsets", func(h *history, at int) {
			h.acks = append(h.acks, ack{Entry{int64(at), n}, 2})
		}},
		{"no offset acknowledged", "at offset -1", func(h *history, at int) { h.acks[at].Offset = -1 }},
	} {
		for _, at := range []int{10, stepRecords - 1, stepRecords, stepRecords + 1, n - 1} {
			t.Run(fmt.Sprint(test.name, " at ", at), func(t *testing.T) {
				var h history
				h.acks, h.log = twoProducers(n)
				test.fault(&h, at)
				expect(t, judgeBulk(h.acks, h.log), test.want)
			})
		}
	}
}

func BenchmarkBulkOfAMillionRecords(b *testing.B) {
	acks, log := twoProducers(1e6)
	for b.Loop() {
		if err := judgeBulk(acks, log); err != nil {
			b.Fatal(err)
		}
	}
}
