package tables

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// samplesMax bounds report.samples. Beyond it, the lag time of the newest offsets is too high.
const samplesMax = 4096

// report collects the status of a table from its runner's goroutines.
type report struct {
	mu        sync.Mutex
	table     protocol.TableStatus
	earlier   protocol.TableStatus // the counters of earlier sessions
	committed map[int32]int64      // nil until the table has been opened
	ends      []int64              // the last stable offsets that were seen last
	offline   int32                // a partition whose end is not known, or -1
	samples   []sample             // of ends beyond committed, oldest first
	problem   error                // of the writer
	unread    error                // of a partition
}

// sample says when the sum of the ends was first seen.
type sample struct {
	sum  int64
	time time.Time
}

func (r *report) update(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

// setEnds takes -1 for a partition that did not respond.
func (r *report) setEnds(ends []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.offline = int32(slices.Index(ends, -1))
	var sum int64
	for i := range ends {
		if ends[i] < 0 && i < len(r.ends) {
			ends[i] = r.ends[i]
		}
		sum += max(0, ends[i])
	}
	if n := len(r.samples); n == samplesMax {
		r.samples[n-1].sum = sum
	} else if n == 0 || sum > r.samples[n-1].sum {
		r.samples = append(r.samples, sample{sum, time.Now()})
	}
	r.ends = ends
}

func (r *report) setTable(s protocol.TableStatus, committed map[int32]int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Commits, s.CommitFailures = s.Commits+r.earlier.Commits, s.CommitFailures+r.earlier.CommitFailures
	r.table, r.committed = s, committed
	var sum int64
	for _, offset := range committed {
		sum += offset
	}
	r.samples = slices.DeleteFunc(r.samples, func(s sample) bool { return s.sum <= sum })
}

func (r *report) status() protocol.TableStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.table
	for partition, end := range r.ends {
		s.Lag += max(0, end-r.committed[int32(partition)])
	}
	if i := slices.IndexFunc(r.samples, func(s sample) bool { return s.sum > 0 }); s.Lag > 0 && i >= 0 {
		s.LagTime = time.Since(r.samples[i].time).Milliseconds()
	}
	if r.ends == nil || len(r.committed) == 0 || r.offline >= 0 {
		s.Lag = -1
	}
	stop, stopped := errors.AsType[*iceberg.StopError](r.problem)
	switch {
	case stopped:
		s.State, s.Problem, s.Advice = protocol.TableStopped, stop.Problem, stop.Advice
	case isTransient(r.problem):
		s.State, s.Problem = protocol.TableRetrying, describe(r.problem)
		s.Advice = "check the store, the catalog and the schema registry; the table continues by itself"
	case r.problem != nil:
		s.State, s.Problem = protocol.TableStopped, r.problem.Error()
		s.Advice = "remove the cause, or run 'troupe topic rebuild'"
	case r.unread != nil:
		s.State, s.Problem, s.Advice = protocol.TableRetrying, r.unread.Error(), "run 'troupe cluster health'"
	}
	return s
}

func isTransient(err error) bool {
	return errors.Is(err, connect.ErrRetriable) || errors.Is(err, connect.ErrRedeliver)
}

// describe leaves out what the state says.
func describe(err error) string {
	retriable, redeliver := " ("+connect.ErrRetriable.Error()+")", ": "+connect.ErrRedeliver.Error()
	return strings.NewReplacer(retriable, "", redeliver, "", "\n", "; ").Replace(err.Error())
}
