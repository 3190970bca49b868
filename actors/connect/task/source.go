package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/clienttime"
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/zombies"
	"github.com/troupe-broker/troupe/actors/mutation"
)

const (
	// bufferMemory is how many bytes of records may be on their way unless producer.override.buffer.memory says otherwise.
	bufferMemory = 32 << 20
	// pollPause and pollPauseMax bound the pause after a Poll that failed and may pass.
	pollPause, pollPauseMax = 100 * time.Millisecond, 30 * time.Second
)

// source runs one task of a source. Its goroutine reads; what is written is looked after by another, see keep.
type source struct {
	Spec
	chain   chain
	from    connect.Source
	client  *kgo.Client
	topics  topics
	active  activeTopics
	batches *batches.Gate
	limits  map[string]int64 // caches batchLimit
	window  *window
	places  places
	asked   chan chan struct{} // wants a commit, and to hear when it is done

	due  atomic.Bool // it is time for a commit
	once bool        // in transactions
	// boundary is how much is in one: zero for what was read at a time.
	boundary time.Duration
	// open is held by who writes into the transaction, and by who ends it.
	open  sync.Mutex
	begun bool // guarded by open
	torn  bool // guarded by open: the transaction has a part of what was read at a time

	round    round
	happened int64 // connect.Progress.Time of what was read last

	moved map[string]connect.SourceOffset // offsets to write, by keyOf; guarded by open in transactions, and otherwise keep's
	fail  context.CancelCauseFunc
}

// runSource reads until ctx ends or something fails. Source: AbstractWorkerSourceTask.execute.
func runSource(ctx context.Context, s Spec) (err error) {
	w := &source{Spec: s, asked: make(chan chan struct{}), moved: map[string]connect.SourceOffset{}, once: ExactlyOnce(&s)}
	w.from, w.limits = s.Plugin.Source(), map[string]int64{}
	if err = w.prepare(); err != nil {
		return err
	}
	defer w.client.Close()
	defer w.places.close()
	if err = w.begin(ctx); err != nil {
		return unlessEnded(ctx, err)
	}
	running, fail := context.WithCancelCause(ctx)
	w.fail = fail
	defer fail(nil)
	defer w.from.Stop()
	offset := func(p connect.Position) connect.Position { return w.places.get(p) }
	own := connect.SourceTask{
		Connector: s.Connector, ID: s.ID, Config: s.Task, Offset: offset, Log: s.Log, Checkpoints: true,
		CountDeleted: func(offsets int64) { s.Counters.Deleted.Add(offsets) }, Copies: copiesOf(s),
		TopicIDs: topicIDsOf(s, w.client),
	}
	if err = w.from.Start(running, own); err != nil {
		return unlessEnded(ctx, fmt.Errorf("starting: %w", err))
	}
	defer s.measuring(running, w.from, retainedInterval)()
	s.Turned(false)
	defer w.keeping(ctx)() // also when a plugin panics
	return unlessEnded(ctx, w.read(running))
}

// unlessEnded is err, if it is not only that the task was to end.
func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil && (errors.Is(err, context.Canceled) || errors.Is(err, context.Cause(ctx))) {
		return nil
	}
	return err
}

// ExactlyOnce reports whether a source writes each record once: where the worker can, the plugin too, and the configuration does not choose otherwise.
func ExactlyOnce(s *Spec) bool {
	return strings.EqualFold(s.Worker.Text("exactly.once.source.support"), "enabled") && s.Plugin.ExactlyOnce
}

// prepare does what needs no broker.
func (w *source) prepare() (err error) {
	if strings.EqualFold(w.Config.Text("exactly.once.support"), "required") && !w.once {
		return fmt.Errorf("exactly.once.support=required needs exactly.once.source.support=enabled on the worker, and a connector that supports it")
	}
	if w.chain, err = newChain(&w.Spec); err != nil {
		return err
	}
	if w.topics.groups, err = groupsOf(w.Worker, w.Config); err != nil {
		return err
	}
	overrides := w.overrides("producer")
	w.window = newWindow(cmp.Or(overrides.Int("buffer.memory"), bufferMemory))
	own := []kgo.Opt{
		kgo.RecordPartitioner(batches.Partitioner()), kgo.MaxBufferedRecords(1 << 30), kgo.AllowAutoTopicCreation(),
	}
	if w.once {
		if strings.EqualFold(w.Config.Text("transaction.boundary"), "interval") {
			w.boundary = cmp.Or(w.Config.Millis("transaction.boundary.interval.ms"), w.flushInterval())
		}
		own = append(own, kgo.TransactionalID(w.transactionalID(w.ID)), kgo.TransactionTimeout(w.boundary+time.Minute))
	}
	if w.inRounds() {
		own = append(own, kgo.ManualFlushing())
	}
	if w.isolates() {
		own = append(own, kgo.ManualFlushing(), kgo.ProducerBatchMaxBytesFn(w.isolatedBatchLimit))
	}
	options, err := w.Spec.client(overrides, own...)
	if err != nil {
		return err
	}
	w.client, err = kgo.NewClient(options...)
	w.topics.client, w.topics.seen, w.batches = w.client, map[string]bool{}, batches.NewGate(w.client)
	return err
}

// read moves records until ctx ends, which is no error, or one cannot be moved.
func (w *source) read(ctx context.Context) error {
	for pause := pollPause; ctx.Err() == nil; {
		if !w.rest(ctx) {
			break
		}
		records, err := w.poll(ctx)
		switch {
		case ctx.Err() != nil && err != nil:
			return context.Cause(ctx)
		case errors.Is(err, connect.ErrRetriable):
			w.Log.Warn("poll failed; retrying", "error", err, "after", pause)
			w.retry(err)
			w.Pause.interrupts(ctx, func(ctx context.Context) { sleep(ctx, pause) })
			pause = min(2*pause, pollPauseMax)
			continue
		case err != nil:
			return fmt.Errorf("reading: %w", err)
		}
		pause = pollPause
		w.note(records)
		if err := w.write(ctx, records); err != nil {
			return err
		}
		w.Counters.holds.Store(0)
	}
	return context.Cause(ctx)
}

// note says how far the source is with what it has just read.
func (w *source) note(records []connect.Record) {
	w.Counters.Retrying.Store(nil)
	w.happened = 0
	if r, ok := w.from.(connect.Reporter); ok {
		p := r.Progress()
		w.happened = p.Time
		w.Counters.Snapshot.Store(&p.Snapshot)
	}
	if len(records) > 0 && records[0].Topic != "" {
		w.Counters.holds.Store(cmp.Or(w.happened, records[0].Timestamp, time.Now().UnixMilli()))
	} else {
		w.Counters.holds.Store(0)
		w.Counters.late.Store(0)
	}
}

// rest waits while the task is paused. It is false if ctx ended first.
func (w *source) rest(ctx context.Context) bool {
	paused, changed := w.Pause.get()
	if !paused {
		return true
	}
	w.Turned(true)
	for ; paused; paused, changed = w.Pause.get() {
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
	w.Turned(false)
	return true
}

// write sends what was read at a time. In transactions bounded by that, all of it is committed when it returns.
func (w *source) write(ctx context.Context, records []connect.Record) error {
	if len(records) == 0 {
		return nil
	}
	err := w.send(ctx, records)
	if err != nil || !w.once || w.boundary > 0 && !w.due.Load() {
		return err
	}
	done := make(chan struct{})
	select {
	case w.asked <- done:
		select {
		case <-done:
		case <-ctx.Done():
		}
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// send has records on their way when it returns, in their order.
func (w *source) send(ctx context.Context, records []connect.Record) error {
	if w.once {
		w.open.Lock()
		defer w.open.Unlock()
	}
	w.torn = true
	if w.once && !w.begun {
		if err := w.client.BeginTransaction(); err != nil {
			return fmt.Errorf("beginning a transaction: %w", err)
		}
		w.begun = true
	}
	w.active.refresh(&w.Spec)
	if w.isolates() {
		return w.sendIsolated(ctx, records)
	}
	_, witnessed := w.from.(connect.Witness)
	all := make([]*sent, 0, len(records))
	for _, r := range records {
		out, err := w.make(ctx, r)
		if err != nil {
			return err
		}
		s := &sent{record: r, absent: out == nil, bytes: overhead, happened: w.happened}
		if !witnessed {
			s.record = connect.Record{SourcePartition: r.SourcePartition, SourceOffset: r.SourceOffset}
		}
		if out != nil {
			s.bytes += batches.Size(out)
		}
		all = append(all, s)
		if err := w.window.add(ctx, s); err != nil {
			return err
		}
		if out == nil {
			w.window.settle(s, nil)
			continue
		}
		if err := w.topics.ensure(ctx, out.Topic); err != nil {
			return err
		}
		w.active.report(&w.Spec, out.Topic)
		if w.inRounds() {
			w.round.add(attempt{sent: s, record: out})
			signal(w.window.settled)
			continue
		}
		if mutation.Is(mutation.OffsetsBeforeRecords) && !w.once {
			w.window.settle(s, nil)
			w.client.Produce(context.WithoutCancel(ctx), out, nil)
			continue
		}
		wrote := func(k *kgo.Record, err error) { w.wrote(s, k, err) }
		if err := w.batches.Produce(ctx, out, func() { w.client.Produce(context.WithoutCancel(ctx), out, wrote) }); err != nil {
			return err
		}
	}
	return w.sentAll(all)
}

// sentAll completes send.
func (w *source) sentAll(all []*sent) error {
	if w.once {
		if err := w.move(all); err != nil {
			return err
		}
	}
	w.torn = false
	return nil
}

// overhead is what a record takes beside its bytes, roughly.
const overhead = 256

// make has the record for the topic, or nil if there is none: it was left out, or it cannot be made and that is tolerated.
func (w *source) make(ctx context.Context, r connect.Record) (*kgo.Record, error) {
	if r.Topic == "" && r.Key.Value == nil && r.Value.Value == nil { // a checkpoint
		return nil, nil
	}
	r, keep, f := w.chain.transform(ctx, r)
	if f == nil && !keep {
		return nil, nil
	}
	var out *kgo.Record
	if f == nil {
		out, f = w.chain.write(ctx, r)
	}
	switch {
	case f == nil && (r.Timestamp != 0 || r.Stamped):
		if err := clienttime.Check(r.Timestamp); err != nil {
			return nil, fmt.Errorf("a record from %v, at %v: %w", r.SourcePartition, r.SourceOffset, err)
		}
		out.Timestamp = time.UnixMilli(r.Timestamp)
	case f != nil && !w.chain.take(ctx, f, w.chain.about(r)...):
		return nil, fmt.Errorf("a record for topic %s from %v, at %v, %w", r.Topic, r.SourcePartition, r.SourceOffset, f)
	}
	return out, nil
}

// wrote hears what became of a record. It must not wait: it is called by the producer.
func (w *source) wrote(s *sent, k *kgo.Record, err error) {
	if err == nil {
		w.Counters.Records.Add(1)
		w.Counters.Bytes.Add(batches.Size(k))
		w.Counters.late.Store(time.Now().UnixMilli() - cmp.Or(s.happened, k.Timestamp.UnixMilli()))
		s.record.Topic, s.record.Partition, s.record.Offset = k.Topic, k.Partition, k.Offset
	} else {
		err = fmt.Errorf("writing to topic %s: %w", k.Topic, advised(err))
		w.fail(err)
	}
	w.window.settle(s, err)
}

// transactionalID is that of a task. Source: Worker.taskTransactionalId.
func (s *Spec) transactionalID(task int) string {
	return fmt.Sprintf("%s-%s-%d", s.Worker.Text("group.id"), s.Connector, task)
}

// begin shuts out who ran this task before, and then reads where to go on.
func (w *source) begin(ctx context.Context) (err error) {
	if w.once {
		if err = zombies.Fence(ctx, w.client); err != nil {
			return fmt.Errorf("fencing previous instances of the task: %w", err)
		}
		if w.Mine != nil {
			if err = w.Mine(ctx); err != nil {
				return err
			}
		}
	}
	w.places, err = openPlaces(ctx, &w.Spec)
	return err
}
