package instance

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/clienttime"
	"github.com/troupe-broker/troupe/actors/streams"
)

const (
	// pollMost is how many records are taken from the client at a time.
	pollMost = 10_000
	// pollWait bounds the wait for records, since timers may be due.
	pollWait = 50 * time.Millisecond
	// fetchWait is for how long a broker keeps a fetch that finds nothing. The partitions of a task that begins are in the next one.
	fetchWait = 200 * time.Millisecond
	// abortWait bounds the attempt to abort what cannot be committed.
	abortWait = 5 * time.Second
)

// worker has the tasks of one member of the group. One goroutine does all of it but restoring, and being heard by the group.
type worker struct {
	Config
	topology    *streams.Topology
	stats       *Stats
	options     []kgo.Opt // for connections
	protocols   []Protocol
	site        *site
	shelf       *shelf
	globals     *globals
	member      *member
	beside      sync.WaitGroup // what ends with the member's seat
	client      *kgo.Client
	batches     *batches.Gate
	gaps        *batches.GapDetector
	can         abilities
	transaction string // its id; empty: at least once
	tasks       map[taskID]*work
	of          map[partition]*work
	paused      map[partition]bool
	open        bool // something happened since the last commit
	sent        bool // and records were written for it
	behind      bool // a task had more to do when the time was over
	apart       bool // no batch has records of two tasks: one was refused, and nobody knows for whose sake
	bytes       int  // of held results and of changes of stores, since the last commit
	turns       uint64
	counts      map[string]partitionCount // of topics that are not in the layout
	last        time.Time
	shown       time.Time
	purged      time.Time
	door        *door
	lag         int64 // what this worker has added to that of the instance

	spareResults [][]result

	promised  sync.WaitGroup // records whose fate is not known yet
	mu        sync.Mutex
	unwritten unwritten        // guarded by mu: the first record that could not be written
	logged    map[*work]logged // guarded by mu
}

type logged map[string]int64

// unwritten says why a record of a task was not written.
type unwritten struct {
	by     *work
	err    error
	shared bool // records of other tasks were not written either
	result bool // it is a result, not a change of a store
}

// refused reports whether the brokers would say the same again.
func (u unwritten) refused() bool {
	return is(u.err, kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp)
}

// run works until ctx is done, and then leaves the group in good order. An error is one of the brokers, the group or the topics: whoever begins again loses nothing.
func (w *worker) run(ctx context.Context) error {
	select { // outside of the group, so that other instances do the work meanwhile
	case <-w.globals.whole:
	case <-ctx.Done():
		return nil
	}
	if err := w.connect(ctx); err != nil {
		return err
	}
	defer w.disconnect()
	w.beside.Go(func() { w.member.seat.outlast(ctx, endWait) })
	for w.last = time.Now(); ctx.Err() == nil; {
		if err := w.turn(w.poll(ctx)); err != nil {
			w.door.state.Store(&WorkerState{Trouble: err.Error()}) // now: leaving may take long
			return err
		}
	}
	return w.commit()
}

// poll waits for records, or for a question, unless there is work already.
func (w *worker) poll(ctx context.Context) kgo.Fetches {
	ctx, cancel := context.WithTimeout(ctx, pollWait)
	defer cancel()
	w.door.wake.Store(&cancel)
	if w.behind {
		ctx, w.behind = nil, false // takes what there is, and does not wait
	}
	return w.client.PollRecords(ctx, pollMost)
}

// turn takes what was read, and works on it until there is nothing left or it is time to commit.
func (w *worker) turn(fetches kgo.Fetches) error {
	gaps := w.gaps.Check(w.member.seat.ctx, w.client, fetches)
	if err := w.sort(fetches); err != nil { // first: whatever has the partitions read from an earlier offset must forget these, too
		return err
	}
	if err := w.reportGaps(gaps); err != nil {
		return err
	}
	w.peek(fetches)
	if err := w.take(); err != nil {
		return err
	}
	deadline := w.last.Add(w.CommitInterval)
	if err := w.processAll(deadline); err != nil {
		return err
	}
	if now := time.Now(); !now.Before(deadline) || w.bytes >= commitBytes {
		if err := w.commit(); err != nil {
			return err
		}
		w.last = time.Now() // not now: a commit that takes as long as the interval would leave no time for work
		w.purge(now)
		w.sweep(now)
	}
	w.answer()
	w.count()
	w.brake()
	w.show(time.Now())
	return nil
}

// sweep closes the stores that no task has had for long.
func (w *worker) sweep(now time.Time) {
	if err := w.shelf.sweep(now.Add(-linger)); err != nil {
		w.Log.Error("cannot close unused stores", "application", w.topology.Name, "error", err)
	}
}

// sort puts records where they are waited for.
func (w *worker) sort(fetches kgo.Fetches) (err error) {
	fetches.EachError(func(topic string, p int32, e error) {
		switch {
		case errors.Is(e, context.DeadlineExceeded) || errors.Is(e, context.Canceled) || err != nil:
		case topic == "":
			err = e
		default:
			err = fmt.Errorf("reading partition %d of %s: %w", p, topic, e)
		}
	})
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		t := w.of[partition{f.Topic, f.Partition}]
		if t == nil {
			return
		}
		l := t.lanes[partition{f.Topic, f.Partition}]
		l.end = max(l.end, f.LastStableOffset)
		l.grow(len(f.Records))
		for _, r := range f.Records {
			if r.Offset < l.next {
				continue // it was here before, or with who had the task: the client goes back to the start if a leader lacks an offset
			}
			if l.from < 0 {
				l.from = r.Offset
			}
			if l.next = r.Offset + 1; !r.Attrs.IsControl() {
				in := input(r)
				l.records, l.bytes = append(l.records, in), l.bytes+weight(in.Key, in.Value, in.Headers)
			}
		}
		if n := len(l.records); n > 0 {
			l.time = l.records[n-1].Timestamp
		}
	})
	return err
}

func input(r *kgo.Record) streams.Input {
	in := streams.Input{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value}
	if clienttime.Check(in.Timestamp) != nil {
		in.Timestamp = -1
	}
	for _, h := range r.Headers {
		in.Headers = append(in.Headers, streams.Header(h))
	}
	return in
}

// count tells the statistics what is not there yet, and what came for nothing.
func (w *worker) count() {
	lag := int64(0)
	for _, t := range w.tasks {
		for _, l := range t.lanes {
			lag += l.lag()
		}
		if t.live() {
			w.stats.Dropped.Add(t.task.Dropped() - t.dropped)
			t.dropped = t.task.Dropped()
		}
		w.logSkips(t, false)
	}
	w.stats.Lag.Add(lag - w.lag)
	w.lag = lag
}

// brake stops reading partitions of which enough waits, and reads them again when it does not.
func (w *worker) brake() {
	stop, on := map[string][]int32{}, map[string][]int32{}
	for p, t := range w.of {
		full := len(t.lanes[p].records) > laneMost || t.lanes[p].bytes > laneBytes || t.atGap
		if full == w.paused[p] {
			continue
		}
		if w.paused[p] = full; full {
			stop[p.topic] = append(stop[p.topic], p.number)
		} else {
			on[p.topic] = append(on[p.topic], p.number)
		}
	}
	if len(stop) > 0 {
		w.client.PauseFetchPartitions(stop)
	}
	if len(on) > 0 {
		w.client.ResumeFetchPartitions(on)
	}
}
