package tables

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg"
)

// Tables take turns, so that their memory does not grow with their number. In a turn a table reads its new records and
// commits them. Until then they wait in the log, where they cost nothing, so many tables do not make files smaller.
const (
	// turnsMax bounds the turns at once, most of which wait for the store. Half may be in the background.
	turnsMax = 16
	// readersMax bounds those that read records, and so take ever more memory.
	readersMax = 2
	// stallAfter is the time without progress after which a turn lets another one read.
	stallAfter = time.Second
	// turnLength is how long a table reads while others wait.
	turnLength = 5 * time.Second
	// patienceMin is the time without progress after which a turn is cancelled if the tables are crowded. It doubles
	// each time, so that a table that is merely slow gets its work done.
	patienceMin, patienceMax = 10 * time.Second, 10 * time.Minute
)

var errEvicted = connect.Retriable(errors.New("the store, the catalog or the schema registry does not respond, " +
	"and other tables are waiting"))

// turns is the queue of a broker's tables. It is safe for concurrent use.
type turns struct {
	mu               sync.Mutex
	waiting, running []*turn // oldest first
	// large is held by the one turn that has a large batch of records in memory.
	large chan struct{}
}

// turn is one table's. The mutex of its queue guards it.
type turn struct {
	reads bool // it reads records, or will
	// background is for a table that is behind or has failed. The others need not wait for all of those.
	background bool
	memory     func() iceberg.Memory
	patience   time.Duration
	cancel     context.CancelCauseFunc // ends its session

	progress time.Time // when it began, or last completed a step
	granted  chan struct{}
}

func newTurns() *turns { return &turns{large: make(chan struct{}, 1)} }

// update changes the queue or a turn, and starts the turns that can run then.
func (q *turns) update(now time.Time, change func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	change()
	for len(q.running) < turnsMax {
		l := q.load(now)
		i := slices.IndexFunc(q.waiting, l.admits)
		if i < 0 {
			return
		}
		t := q.waiting[i]
		q.waiting, q.running = slices.Delete(q.waiting, i, i+1), append(q.running, t)
		t.progress = now
		close(t.granted)
	}
}

// load counts the turns of a queue, by their kind.
type load struct{ running, readers, waitingReaders [2]int }

// kind is 1 in the background, and otherwise 0.
func (t *turn) kind() int {
	if t.background {
		return 1
	}
	return 0
}

func (q *turns) load(now time.Time) (l load) {
	for _, t := range q.running {
		l.running[t.kind()]++
		if t.reads && now.Sub(t.progress) < stallAfter {
			l.readers[t.kind()]++
		}
	}
	for _, t := range q.waiting {
		if t.reads {
			l.waitingReaders[t.kind()]++
		}
	}
	return l
}

// admits reports whether a turn can start. While both kinds wait to read, neither takes all the readers.
func (l load) admits(t *turn) bool {
	switch {
	case t.background && l.running[1] >= turnsMax/2:
		return false
	case !t.reads:
		return true
	case l.readers[0]+l.readers[1] >= readersMax:
		return false
	case l.readers[t.kind()] >= readersMax/2 && l.waitingReaders[1-t.kind()] > 0:
		return false
	}
	m := t.memory()
	limit := m.Budget / 4 * 3
	if t.background {
		limit = m.Budget / 2
	}
	return m.Batches < limit || l.running[0]+l.running[1] == 0
}

// begin waits until the turn runs. It must be ended also after an error.
func (q *turns) begin(ctx context.Context, t *turn) error {
	t.granted = make(chan struct{})
	q.update(time.Now(), func() { q.waiting = append(q.waiting, t) })
	select {
	case <-t.granted:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// tryBegin starts a turn only if no other one waits, and it can run at once.
func (q *turns) tryBegin(t *turn) (began bool) {
	now := time.Now()
	q.update(now, func() {
		began = len(q.waiting) == 0 && len(q.running) < turnsMax && q.load(now).admits(t)
		if began {
			t.progress, q.running = now, append(q.running, t)
		}
	})
	return began
}

// advance notes that a turn has completed a step, and whether it reads on. It reports whether others wait to read.
func (q *turns) advance(t *turn, reads bool) (awaited bool) {
	now := time.Now()
	q.update(now, func() {
		t.progress, t.reads = now, reads
		awaited = slices.ContainsFunc(q.waiting, func(other *turn) bool { return other.reads })
	})
	return awaited
}

func (q *turns) end(t *turn) {
	q.update(time.Now(), func() {
		is := func(other *turn) bool { return other == t }
		q.waiting, q.running = slices.DeleteFunc(q.waiting, is), slices.DeleteFunc(q.running, is)
	})
}

// isCrowded reports whether tables wait for turns or for memory that others hold.
func (q *turns) isCrowded() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.crowded()
}

func (q *turns) crowded() bool {
	if len(q.waiting) == 0 {
		return false
	}
	m := q.waiting[0].memory()
	return len(q.running) >= turnsMax/2 || m.Batches >= m.Budget/2
}

// tick lets others pass the turns that make no progress.
func (q *turns) tick(now time.Time) {
	q.update(now, func() {
		for _, t := range q.running {
			if now.Sub(t.progress) > t.patience && q.crowded() {
				t.cancel(errEvicted)
			}
		}
	})
}
