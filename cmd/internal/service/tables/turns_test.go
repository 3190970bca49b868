package tables

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/iceberg"
)

// queue drives turns with its own clock.
type queue struct {
	*turns
	now     time.Time
	batches int64
	evicted int
}

func (q *queue) add(n int, reads, background bool) (added []*turn) {
	for range n {
		t := &turn{
			reads: reads, background: background, patience: patienceMin, granted: make(chan struct{}),
			memory: func() iceberg.Memory { return iceberg.Memory{Budget: 100, Batches: q.batches} },
			cancel: func(err error) {
				if errors.Is(err, errEvicted) {
					q.evicted++
				}
			},
		}
		q.update(q.now, func() { q.waiting = append(q.waiting, t) })
		added = append(added, t)
	}
	return added
}

func (q *queue) pass(d time.Duration) {
	q.now = q.now.Add(d)
	q.tick(q.now)
}

func started(turns []*turn) (n int) {
	for _, t := range turns {
		select {
		case <-t.granted:
			n++
		default:
		}
	}
	return n
}

func newQueue() *queue { return &queue{turns: newTurns(), now: time.Now().Add(time.Hour)} }

func TestFewTablesReadAndTheOthersWaitInOrder(t *testing.T) {
	q := newQueue()
	readers, idle := q.add(100, true, false), q.add(100, false, false)
	if started(readers) != readersMax || started(idle) != turnsMax-readersMax {
		t.Fatalf("%d readers and %d others have started", started(readers), started(idle))
	}
	q.end(readers[0])
	if started(readers[:readersMax+1]) != readersMax+1 || started(readers) != readersMax+1 {
		t.Errorf("the next reader has not followed")
	}
}

func TestBacklogsDoNotKeepATableWaiting(t *testing.T) {
	q := newQueue()
	backlogs, live := q.add(100, true, true), q.add(100, true, false)
	q.end(backlogs[0])
	if started(live) != 1 {
		t.Fatal("the live table waits for all backlogs")
	}
	q.end(backlogs[1])
	if started(backlogs) != 3 {
		t.Error("the backlogs wait for all live tables")
	}
}

func TestTablesThatHangMakeWay(t *testing.T) {
	q := newQueue()
	q.add(readersMax, true, false)
	healthy := q.add(1, true, false)
	q.pass(stallAfter)
	if started(healthy) != 1 {
		t.Fatal("a table waits for those that hang")
	}
	q.pass(time.Hour)
	if q.evicted != 0 {
		t.Fatal("a slow table was cancelled although none waits")
	}
	q.batches = 80
	if starved := q.add(1, true, false); started(starved) != 0 {
		t.Fatal("a table reads although others hold the memory")
	}
	q.pass(time.Second)
	if q.evicted != readersMax+1 {
		t.Errorf("%d of the tables that hold the memory were cancelled", q.evicted)
	}
}

func TestFailedTablesTakeHalfOfTheTurns(t *testing.T) {
	q := newQueue()
	if failed := q.add(100, false, true); started(failed) != turnsMax/2 || started(q.add(1, true, false)) != 1 {
		t.Errorf("%d failed tables have a turn", started(failed))
	}
}
