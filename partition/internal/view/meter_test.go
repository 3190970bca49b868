package view

import (
	"slices"
	"sync"
	"testing"
)

func TestMeasureVisitsOnlyChangedReplicas(t *testing.T) {
	table := NewTable()
	var all []*Handle
	for i := range 1000 {
		all = append(all, emptyHandle(1, i))
	}
	table.Put(all...)
	table.Measure(2, 2)
	for i, h := range all[:5] {
		h.Traffic().BytesIn.Add(int64(i))
		h.Publish(&View{Leader: i < 4})
		h.Traffic().Fetched(1, 10)
	}
	table.Remove(all[3].Partition)
	visits := 0
	for c := table.meter.changed.Load(); c != nil; c = c.next {
		visits++
	}
	u, want := table.Measure(2, 2), []Ranked{{all[2].Partition, 12}, {all[1].Partition, 11}}
	if visits != 5 || u.Led != 3 || u.BytesIn != 10 || u.BytesOut != 50 || !slices.Equal(u.Busiest, want) {
		t.Errorf("%d visits: %+v", visits, u)
	}
	table.Remove(all[0].Partition)
	table.Put(emptyHandle(1, 1)) // reopened as a follower
	if u := table.Measure(2, 2); u.Led != 1 || u.BytesIn+u.BytesOut != 0 || len(u.Busiest) != 0 {
		t.Errorf("without traffic: %+v", u)
	}
}

func TestMeasureMissesNoConcurrentFetch(t *testing.T) {
	table := NewTable()
	all := []*Handle{emptyHandle(1, 0), emptyHandle(1, 1), emptyHandle(2, 0)}
	table.Put(all...)
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for i := range 10_000 {
				all[i%len(all)].Traffic().Fetched(1, 1)
			}
		})
	}
	var total int64
	for range 1000 {
		total += table.Measure(1, 1).BytesOut
	}
	readers.Wait()
	total += table.Measure(1, 1).BytesOut
	if total != 40_000 {
		t.Errorf("measured %d bytes", total)
	}
}
