package instance

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/sticky"
)

// connect makes the worker a member of the group, if the topics are as the application needs them.
func (w *worker) connect(ctx context.Context) (err error) {
	w.sweep(time.Now()) // also while there are no brokers: stores that stay open are taken for as fresh as the changelogs
	w.tasks, w.of, w.paused, w.logged = map[taskID]*work{}, map[partition]*work{}, map[partition]bool{}, map[*work]logged{}
	w.counts = map[string]partitionCount{}
	options := slices.Concat([]kgo.Opt{
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(fetchWait),
		kgo.RecordPartitioner(partitioner{}), kgo.ProducerBatchMaxBytes(batches.RequestMax),
	}, w.options)
	if options, err = w.detectGaps(options); err != nil {
		return err
	}
	if !w.AtLeastOnce {
		w.transaction = w.topology.Name + "-" + unique()
		options = append(options, kgo.TransactionalID(w.transaction), kgo.TransactionTimeout(w.TransactionTimeout))
	}
	if w.client, err = newSizedClient(options); err != nil {
		return err
	}
	found, err := w.site.survey(ctx, w.client)
	if err == nil {
		w.can, err = abilitiesOf(ctx, w.client)
	}
	if err == nil && !w.AtLeastOnce {
		err = w.client.BeginTransaction()
	}
	if err != nil {
		w.client.Close()
		return err
	}
	w.batches = batches.NewGate(w.client)
	m := w.member
	m.coordinator, m.seat, m.found = &coordinator{client: w.client, group: w.topology.Name}, newSeat(), found
	w.door.seat.Store(m.seat)
	w.door.coordinator.Store(m.coordinator)
	w.beside.Go(func() { m.run(w.protocols) })
	w.beside.Go(func() { m.seat.end(w.site.watch(m.seat.ctx, w.client, found)) })
	return nil
}

// disconnect ends the tasks, and then the membership: until then the group gives them to nobody else.
func (w *worker) disconnect() {
	if w.sent && !w.AtLeastOnce { // or others would wait for the transaction to time out
		ctx, cancel := context.WithTimeout(context.Background(), abortWait)
		_ = w.undo(ctx)
		cancel()
	}
	for _, t := range w.tasks {
		w.close(t)
	}
	w.stats.Lag.Add(-w.lag)
	w.member.seat.end(nil)
	w.beside.Wait()
	w.member.leave()
	w.client.Close()
}

// take does what the group has decided. What a task that goes has done is committed first, so that nobody does it again. One that changes its role ends and begins anew,
// with the stores that it had.
func (w *worker) take() error {
	seat := w.member.seat
	if err := context.Cause(seat.ctx); err != nil {
		return err
	}
	wanted, fresh := seat.next()
	if !fresh {
		return nil
	}
	for id, t := range w.tasks {
		if role, ok := wanted[id]; ok && role == t.role {
			continue
		}
		if t.live() {
			if err := w.commit(); err != nil {
				return err
			}
		}
		w.drop(t)
	}
	for id, role := range wanted {
		if id.part < 0 || id.part >= len(w.topology.Parts) || id.partition >= w.member.layout.width(w.topology.Parts[id.part]) {
			return fmt.Errorf("assigned task %s did not exist when this worker started: partitions were added to a topic", id)
		}
		if w.tasks[id] == nil {
			w.begin(id, role)
		}
	}
	seat.has(wanted)
	return nil
}

func (w *worker) begin(id taskID, role sticky.Role) {
	ctx, cancel := context.WithCancel(context.Background())
	t := &work{
		taskID: id, role: role, part: w.topology.Parts[id.part], queue: queue{lanes: map[partition]*lane{}},
		logged: map[string]int64{}, ready: make(chan struct{}), life: ctx, stop: cancel,
		env: streams.Environment{
			Globals: w.globals, Partition: id.partition, Partitions: w.partitions, OnDeserializationError: w.Poison,
		},
	}
	w.tasks[id] = t
	go func(done chan struct{}) {
		defer close(done)
		if role == sticky.Active || len(t.part.Stores) > 0 {
			(&restorer{work: t, by: w}).run(ctx)
		}
	}(t.ready)
	if role == sticky.Active {
		w.stats.Tasks.Add(1)
	}
}

// ready reports whether a task can work: once it is restored, and after a failure when its rest is over.
func (w *worker) ready(t *work) (ready bool, err error) {
	if t.role != sticky.Active {
		return false, nil
	}
	select {
	case <-t.ready:
		t.ready = nil
		w.read(t)
		w.awaitUpstream(t.life, t)
		w.Log.Info("starting task", "task", t.taskID.String(), "application", w.topology.Name)
	default:
	}
	if !t.failed.IsZero() && w.RetryAfter > 0 && time.Since(t.failed) >= w.RetryAfter {
		t.failed, t.dropped = time.Time{}, 0
		t.trouble.Store(nil)
		t.atGap = false
		err = t.renew()
	}
	return t.live(), err
}

// read has the partitions of a task read from where the group is, and its queue know what there is to come.
func (w *worker) read(t *work) {
	from := map[string]map[int32]kgo.Offset{}
	for p, b := range t.bounds {
		at, _ := w.client.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)
		if b.committed.offset >= 0 {
			at = kgo.NewOffset().At(b.committed.offset)
		} else if slices.Contains(t.part.Internal, p.topic) { // all that is there was made of input that counts
			at = kgo.NewOffset().AtStart()
		}
		t.lanes[p], w.of[p] = &lane{from: -1, next: max(b.start, b.committed.offset), end: b.end}, t
		from[p.topic] = map[int32]kgo.Offset{p.number: at}
		w.gaps.Expect(p.topic, p.number, b.committed.offset)
	}
	w.client.AddConsumePartitions(from)
}

func (w *worker) drop(t *work) {
	read := map[string][]int32{}
	for p := range t.lanes {
		read[p.topic] = []int32{p.number}
		delete(w.of, p)
		delete(w.paused, p)
	}
	if len(read) > 0 {
		w.client.RemoveConsumePartitions(read)
		w.client.ResumeFetchPartitions(read) // or they would be paused when they come back
	}
	delete(w.tasks, t.taskID)
	w.close(t)
}

// close ends a task. What it did since the last commit is forgotten.
func (w *worker) close(t *work) {
	if t.stop(); t.ready != nil {
		<-t.ready
	}
	w.logSkips(t, true)
	if t.backend != nil && len(t.part.Stores) > 0 {
		w.shelf.put(t.taskID, t.part)
	}
	if t.role == sticky.Active {
		w.stats.Tasks.Add(-1)
	}
}
