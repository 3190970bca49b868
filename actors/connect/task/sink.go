package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect"
)

// fetchWait is Java's fetch.max.wait.ms. It is also for how long a new partition may wait, where there is nothing in those that the task has.
const fetchWait = 500 * time.Millisecond

// sink runs one task of a sink as a member of the connector's group. One goroutine does all of it; what the group decides waits until it gets there.
type sink struct {
	Spec
	chain  chain
	to     connect.Sink
	client *kgo.Client
	dead   *deadLetters // nil: there is no queue
	gaps   batches.GapDetector
	active activeTopics
	most   int // records at a time

	tracker connect.Tracker // to, if it is one

	moves chan *move
	ended chan struct{} // closed when nobody takes moves any more
	has   map[connect.Partition]*part
	batch []connect.Record // what is being put
	dirty bool             // something was put since the last commit
	rests bool             // the task is paused

	own atomic.Bool // the sink keeps offsets beside what it writes, and may move them in any Put

	mu     sync.Mutex
	opened map[connect.Partition]int64 // guarded by mu: where the sink wants to begin
}

// part is a partition that the task has.
type part struct {
	next int64 // the offset behind what was put, or left out; -1: nothing was yet
	put  int64 // the offset behind the last record that the sink has; -1: unknown
	end  int64 // the high watermark, as far as it is known
}

// runSink puts records until ctx ends or something fails. Source: WorkerSinkTask.
func runSink(ctx context.Context, s Spec) error {
	w := &sink{
		Spec: s, moves: make(chan *move), ended: make(chan struct{}),
		has: map[connect.Partition]*part{}, opened: map[connect.Partition]int64{},
	}
	options, err := w.prepare()
	if w.dead != nil {
		defer w.dead.client.Close()
	}
	if err != nil {
		return err
	}
	late, cancel := s.outlive(ctx)
	defer cancel()
	w.to = s.Plugin.Sink()
	defer w.to.Stop()
	report := func(r connect.Record, err error) error { return w.report(late, r, err) }
	w.tracker, _ = w.to.(connect.Tracker)
	w.to = timedSink{w.to, w.Counters}
	task := connect.SinkTask{
		Connector: s.Connector, ID: s.ID, Config: s.Task, Report: report, Log: s.Log, Topics: topicReader{w},
		OriginalValue: func(r connect.Record) []byte { return r.Raw.(*kgo.Record).Value },
	}
	if err = w.to.Start(late, task); err != nil {
		return unlessEnded(ctx, fmt.Errorf("starting: %w", err))
	}
	if w.client, err = kgo.NewClient(options...); err != nil {
		return err
	}
	defer w.client.CloseAllowingRebalance()
	defer w.leave(late)
	defer close(w.ended)
	if w.dead != nil {
		if err = w.dead.open(ctx); err != nil {
			return unlessEnded(ctx, err)
		}
	}
	s.Turned(false)
	if err = w.run(ctx, late); err == nil {
		err = w.flush(late)
	}
	if errors.Is(err, connect.ErrRedeliver) { // what is already stored need not be delivered again
		err = errors.Join(err, w.flush(late))
	}
	return unlessEnded(ctx, errors.Join(err, w.closeAll(late)))
}

func (w *sink) closeAll(ctx context.Context) error {
	var all []connect.Partition
	for p := range w.has {
		all = append(all, p)
	}
	if len(all) == 0 {
		return nil
	}
	return w.to.Close(ctx, all)
}

// instanceOf is what the task is called in its group, however often it begins. So one whose worker was killed goes on at once, and does not wait until the session of its former
// self ends, which the group shuts out. Source: KIP-345.
func instanceOf(s *Spec) string {
	return cmp.Or(s.overrides("consumer").Text("group.instance.id"), fmt.Sprintf("%s-%d", s.Connector, s.ID))
}

// leave has others get the partitions: the group would wait for a member with a name of its own.
func (w *sink) leave(ctx context.Context) {
	w.client.LeaveGroup()
	left, err := kadm.NewClient(w.client).LeaveGroup(ctx, kadm.LeaveGroup(groupOf(&w.Spec)).InstanceIDs(instanceOf(&w.Spec)))
	if err = errors.Join(err, left.Error()); err != nil && !errors.Is(err, kerr.UnknownMemberID) {
		w.Log.Warn("cannot leave the group; the rebalance waits for the session timeout", "error", err)
	}
}

// groupOf is the consumer group of a sink. Source: SinkUtils.consumerGroupId.
func groupOf(s *Spec) string {
	return cmp.Or(s.overrides("consumer").Text("group.id"), "connect-"+s.Connector)
}

// Reads reports whether a sink with these settings reads a topic.
func Reads(config connect.Config, topic string) bool {
	e, err := whole(config.Text("topics.regex"))
	return err == nil && e.MatchString(topic) || slices.Contains(config.List("topics"), topic)
}

// prepare does what needs no broker, and has the options of the client.
func (w *sink) prepare() (options []kgo.Opt, err error) {
	if w.chain, err = newChain(&w.Spec); err != nil {
		return nil, err
	}
	if topic := w.Config.Text("errors.deadletterqueue.topic.name"); topic != "" {
		if w.dead, err = newDeadLetters(&w.Spec, topic); err != nil {
			return nil, err
		}
	}
	settings := w.overrides("consumer")
	w.most = int(cmp.Or(settings.Int("max.poll.records"), 500))
	policy := strings.ToLower(strings.TrimSpace(settings.Text("auto.offset.reset")))
	w.gaps.Stop, w.gaps.Latest = policy == "none", policy == "latest"
	own := []kgo.Opt{
		kgo.ConsumerGroup(groupOf(&w.Spec)), kgo.InstanceID(instanceOf(&w.Spec)), kgo.Balancers(kgo.CooperativeStickyBalancer()), kgo.DisableAutoCommit(), kgo.RebalanceTimeout(5 * time.Minute),
		kgo.FetchMaxWait(fetchWait), kgo.KeepControlRecords(),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.OnPartitionsAssigned(w.moved(came)), kgo.OnPartitionsRevoked(w.moved(revoked)), kgo.OnPartitionsLost(w.moved(lost)),
		kgo.AdjustFetchOffsetsFn(w.starts),
	}
	if expression := w.Config.Text("topics.regex"); expression != "" {
		e, err := whole(expression)
		if err != nil {
			return nil, fmt.Errorf("topics.regex: %w", err)
		}
		own = append(own, kgo.ConsumeRegex(), kgo.ConsumeTopics(e.String()))
	} else {
		own = append(own, kgo.ConsumeTopics(w.Config.List("topics")...))
	}
	return w.Spec.client(settings, own...)
}

// run takes records as long as ctx lasts. What it does with them may last as long as late.
func (w *sink) run(ctx, late context.Context) error {
	every := w.flushInterval()
	if w.tracker != nil {
		every = w.tracker.FlushInterval()
	}
	for next := time.Now().Add(every); ctx.Err() == nil; {
		records, err := w.poll(ctx, late, time.Until(next))
		if err == nil {
			err = w.deliver(ctx, late, records)
		}
		if err == nil && !time.Now().Before(next) {
			err, next = w.commit(ctx, late), time.Now().Add(every)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// poll waits for records, but no longer than that, and does what the group decides meanwhile. It has none while the task is paused.
func (w *sink) poll(ctx, late context.Context, wait time.Duration) ([]*kgo.Record, error) {
	paused, changed := w.Pause.get()
	if paused != w.rests {
		w.rests = paused
		w.Turned(paused)
	}
	if paused {
		return nil, w.wait(ctx, late, wait, changed)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	polled := make(chan kgo.Fetches, 1)
	go func() { polled <- w.client.PollRecords(ctx, w.most) }()
	var fetches kgo.Fetches
	var err error
	select {
	case fetches = <-polled:
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && fetches.NumRecords() == 0 && wait > fetchWait { // what seemed to wait was aborted
			w.Counters.late.Store(0)
			w.Counters.holds.Store(0)
		}
	case <-changed:
		cancel()
		fetches = <-polled
	case m := <-w.moves:
		cancel()
		fetches = <-polled
		err = w.move(late, m)
	}
	if err == nil {
		err = w.checkGaps(late, fetches)
	}
	var records []*kgo.Record
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		p := w.has[connect.Partition{Topic: f.Topic, Partition: f.Partition}]
		if p == nil {
			return // it went while we waited
		}
		p.end = f.HighWatermark
		records = append(records, f.Records...)
	})
	return records, errors.Join(err, w.failure(fetches))
}

// failure is what the client does not get over by itself.
func (w *sink) failure(fetches kgo.Fetches) (err error) {
	fetches.EachError(func(topic string, partition int32, e error) {
		var gone *kgo.ErrDataLoss
		var group *kgo.ErrGroupSession
		switch {
		case errors.Is(e, context.Canceled), errors.Is(e, context.DeadlineExceeded):
		case errors.As(e, &group) && forGood(e):
			err = errors.Join(err, fmt.Errorf("joining the consumer group %s: %w", groupOf(&w.Spec), group.Err))
		case errors.As(e, &gone), errors.As(e, &group):
			w.Log.Warn("the consumer had to reset its position or rejoin the group", "topic", topic, "partition", partition, "error", e)
		default:
			err = errors.Join(err, fmt.Errorf("reading partition %d of topic %s: %w", partition, topic, e))
		}
	})
	return err
}

// forGood reports whether a group refuses a member for what only people change.
func forGood(err error) bool {
	for _, e := range []error{kerr.GroupAuthorizationFailed, kerr.InconsistentGroupProtocol, kerr.InvalidSessionTimeout, kerr.GroupMaxSizeReached} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// wait does what the group decides until the time is over, ctx ends or something is changed.
func (w *sink) wait(ctx, late context.Context, d time.Duration, changed <-chan struct{}) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
			return nil
		case <-changed:
			return nil
		case m := <-w.moves:
			if err := w.move(late, m); err != nil {
				return err
			}
		}
	}
}

// deliver has records put. Offsets move when all of them are, or are left out for a reason.
func (w *sink) deliver(ctx, late context.Context, records []*kgo.Record) error {
	if len(records) == 0 {
		return nil
	}
	w.Counters.holds.Store(records[0].Timestamp.UnixMilli())
	had := maps.Clone(w.has) // a partition may go and come back meanwhile
	w.batch = make([]connect.Record, 0, len(records))
	bytes := int64(0)
	w.active.refresh(&w.Spec)
	for _, raw := range records {
		if raw.Attrs.IsControl() {
			continue
		}
		w.active.report(&w.Spec, raw.Topic)
		r, f := w.chain.read(late, raw)
		keep := f == nil
		if keep {
			r, keep, f = w.chain.transform(late, r)
		}
		if f != nil && !w.refuse(late, raw, f) {
			return cmp.Or(late.Err(), fmt.Errorf("the record at offset %d of %s-%d: %w", raw.Offset, raw.Topic, raw.Partition, f))
		}
		if keep {
			bytes += batches.Size(raw)
			w.batch = append(w.batch, r)
		}
	}
	if err := w.secure(late); err != nil {
		return err
	}
	put, err := w.put(ctx, late)
	if err != nil || !put {
		return err
	}
	w.Counters.Bytes.Add(bytes)
	w.dirty = true
	for _, r := range w.batch {
		if p := w.has[r.Original]; p != nil && p == had[r.Original] {
			p.put = r.Offset + 1
		}
	}
	for _, r := range records {
		at := connect.Partition{Topic: r.Topic, Partition: r.Partition}
		if p := w.has[at]; p != nil && p == had[at] {
			p.next = r.Offset + 1
		}
	}
	for at, p := range w.has {
		if w.tracker != nil && p.next >= 0 {
			w.tracker.Advance(at, p.next)
		}
	}
	w.note(records[len(records)-1])
	return nil
}

// note says how far the sink is when it has taken a record. One offset at the end of a partition is no reason to be behind: it may be the marker of a transaction.
func (w *sink) note(last *kgo.Record) {
	var lag, late int64
	for _, p := range w.has {
		if p.next < 0 {
			continue
		}
		if lag += max(0, p.end-p.next); p.end-p.next > 1 {
			late = time.Since(last.Timestamp).Milliseconds()
		}
	}
	w.Counters.Lag.Store(lag)
	w.Counters.late.Store(late)
	w.Counters.holds.Store(0)
}

// put has the sink take the batch. It is false if ctx ended before it did.
func (w *sink) put(ctx, late context.Context) (bool, error) {
	for pause := pollPause; len(w.batch) > 0; {
		err := w.to.Put(late, slices.Clone(w.batch)) // which is the sink's then: it may change it, and fail after that
		var blamed *connect.RecordError
		switch {
		case err == nil:
			w.Counters.Records.Add(int64(len(w.batch)))
			w.Counters.Retrying.Store(nil)
			return true, nil
		case errors.Is(err, connect.ErrRetriable):
			w.Log.Warn("cannot deliver records to the sink; retrying", "error", err, "after", pause)
			w.retry(err)
			if err := w.wait(ctx, late, pause, nil); err != nil || ctx.Err() != nil {
				return false, err
			}
			pause = min(2*pause, pollPauseMax)
		case errors.As(err, &blamed):
			if err := w.without(late, blamed); err != nil {
				return false, err
			}
		default:
			return false, fmt.Errorf("delivering records: %w", err)
		}
	}
	return true, nil
}

// without takes a record out of the batch that the sink blames.
func (w *sink) without(ctx context.Context, e *connect.RecordError) error {
	i := slices.IndexFunc(w.batch, func(r connect.Record) bool { return r.Original == e.Record.Original && r.Offset == e.Record.Offset })
	if i < 0 {
		return fmt.Errorf("delivering records: %w", e)
	}
	if err := w.report(ctx, w.batch[i], e.Err); err != nil {
		return fmt.Errorf("delivering records: %w", &connect.RecordError{Record: e.Record, Err: err})
	}
	w.batch = slices.Delete(w.batch, i, i+1)
	return nil
}

// report is connect.SinkTask's.
func (w *sink) report(ctx context.Context, r connect.Record, err error) error {
	raw, ok := r.Raw.(*kgo.Record)
	if !ok {
		return fmt.Errorf("a record was reported without its Raw field: %w", err)
	}
	if !w.refuse(ctx, raw, &fault{taskPut, w.Plugin.Class, err}) {
		return cmp.Or(ctx.Err(), err)
	}
	return w.secure(ctx)
}

// secure waits for dead letters if the sink keeps its own offsets: once these have passed a record it never comes again. Those of the group wait in flush.
func (w *sink) secure(ctx context.Context) error {
	if w.dead == nil || !w.own.Load() {
		return nil
	}
	return w.dead.flush(ctx)
}

// refuse has a record go to the dead letter queue, or be left out. It is false if the task must not go on.
func (w *sink) refuse(ctx context.Context, raw *kgo.Record, f *fault) bool {
	about := w.chain.about(connect.Record{Topic: raw.Topic, Partition: raw.Partition, Offset: raw.Offset, Timestamp: raw.Timestamp.UnixMilli()})
	if !w.chain.take(ctx, f, about...) {
		return false
	}
	if w.dead != nil {
		w.dead.add(ctx, raw, f)
	}
	return true
}
