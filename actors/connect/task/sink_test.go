package task

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// table is a sink that keeps its offsets beside what it has: what was put since the last Flush is gone when the task ends.
type table struct {
	report func(connect.Record, error) error
	mild   bool                                     // never loses what was put: Close comes after a Flush
	own    bool                                     // begins at its own offsets
	fail   func(call int, r []connect.Record) error // of Put; may be nil

	mu       sync.Mutex
	rows     map[connect.Partition][]string // guarded by mu
	next     map[connect.Partition]int64    // guarded by mu
	put      []connect.Record               // guarded by mu
	open     map[connect.Partition]bool     // guarded by mu
	calls    int                            // guarded by mu
	problems []string                       // guarded by mu
}

func newTable() *table {
	return &table{rows: map[connect.Partition][]string{}, next: map[connect.Partition]int64{}, open: map[connect.Partition]bool{}}
}

func (s *table) Start(_ context.Context, t connect.SinkTask) error {
	s.report = t.Report
	return nil
}

func (s *table) Open(_ context.Context, partitions []connect.Partition) (map[connect.Partition]int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range partitions {
		s.open[p] = true
	}
	if !s.own {
		return nil, nil
	}
	return maps.Clone(s.next), nil
}

func (s *table) Put(_ context.Context, records []connect.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls++
	if s.fail != nil {
		if err := s.fail(s.calls, records); err != nil {
			clear(records) // they are ours
			return err
		}
	}
	for _, r := range records {
		if !s.open[r.Original] {
			s.problems = append(s.problems, fmt.Sprintf("%v was not open", r.Original))
		}
	}
	s.put = append(s.put, records...)
	return nil
}

func (s *table) Flush(context.Context) (map[connect.Partition]int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.put {
		s.rows[r.Original] = append(s.rows[r.Original], fmt.Sprint(r.Value.Value))
		s.next[r.Original] = r.Offset + 1
	}
	s.put = nil
	return nil, nil
}

func (s *table) Close(_ context.Context, partitions []connect.Partition) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range partitions {
		delete(s.open, p)
		if s.mild && slices.ContainsFunc(s.put, func(r connect.Record) bool { return r.Original == p }) {
			s.problems = append(s.problems, fmt.Sprintf("%v was closed before a flush", p))
		}
		s.put = slices.DeleteFunc(s.put, func(r connect.Record) bool { return r.Original == p })
	}
	return nil
}

func (s *table) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.put = nil
}

func (s *table) count() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, rows := range s.rows {
		n += len(rows)
	}
	return n
}

// seen counts what was put, flushed or not.
func (s *table) seen() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.put)
	for _, rows := range s.rows {
		n += len(rows)
	}
	return n
}

func fill(t *testing.T, client []kgo.Opt, topic string, from, to int) {
	t.Helper()
	cl, err := kgo.NewClient(append(client[:len(client):len(client)], kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for v := from; v < to; v++ {
		for p := range int32(3) {
			cl.Produce(t.Context(), &kgo.Record{Topic: topic, Partition: p, Value: []byte(strconv.Itoa(v))}, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
			})
		}
	}
	if err := cl.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// TestSinkHasEachRecordOnceThroughFailures fails at every k-th put, and starts again.
func TestSinkHasEachRecordOnceThroughFailures(t *testing.T) {
	t.Parallel()
	client := fake(t, "in")
	fill(t, client, "in", 0, 300)
	to := newTable()
	to.own = true
	to.fail = func(call int, _ []connect.Record) error {
		switch {
		case call%7 == 0:
			return errors.New("the database is gone")
		case call%10 == 3:
			return connect.Retriable(errors.New("the database is busy"))
		}
		return nil
	}
	s := spec(t, client, "topics", "in", "consumer.override.max.poll.records", "20", "consumer.override.fetch.max.wait.ms", "20")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	for life := 0; to.count() < 900; life++ {
		if life == 100 {
			t.Fatalf("after %d lives there are %d rows", life, to.count())
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- Run(ctx, s) }()
		testkit.Until(t, "all rows, or an end", func() bool { return to.count() == 900 || len(ended) > 0 })
		cancel()
		<-ended
	}
	to.fail = nil
	if err := ResetOffsets(t.Context(), s); err != nil { // the sink knows better
		t.Fatal(err)
	}
	fill(t, client, "in", 300, 310)
	stop := running(t, s)
	testkit.Until(t, "the last rows", func() bool { return to.count() >= 930 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	for p, rows := range to.rows {
		if !slices.Equal(rows, sequence(310)) {
			t.Errorf("%v has %v", p, rows)
		}
	}
	if to.problems != nil {
		t.Error(to.problems)
	}
}

// The session of a task that was killed lasts 45 s. Who begins it again does not wait for that.
func TestATaskTakesOverFromItsFormerSelf(t *testing.T) {
	client, wire := fake(t, "in"), &network{}
	before, after := newTable(), newTable()
	s := spec(t, client, "topics", "in")
	s.Client, s.Plugin = append(client[:len(client):len(client)], kgo.Dialer(wire.dial)), connect.Plugin{Sink: func() connect.Sink { return before }}
	stop := running(t, s)
	fill(t, client, "in", 0, 10)
	testkit.Until(t, "all rows so far", func() bool { return before.seen() == 30 })
	wire.cut(true)
	s.Client, s.Plugin = client, connect.Plugin{Sink: func() connect.Sink { return after }}
	fill(t, client, "in", 10, 20)
	again := running(t, s)
	testkit.Until(t, "the rows behind", func() bool { return after.seen() >= 30 })
	if err := again(); err != nil {
		t.Error(err)
	}
	_ = stop()
}

func TestSinksShareWithoutLoss(t *testing.T) {
	t.Parallel()
	client := fake(t, "in")
	to := []*table{newTable(), newTable()}
	stops := make([]func() error, 2)
	for i := range to {
		to[i].mild = true
		s := spec(t, client, "topics.regex", "i.", "consumer.override.heartbeat.interval.ms", "50", "consumer.override.fetch.max.wait.ms", "20")
		with(s.Worker, "offset.flush.interval.ms", "3600000")
		s.ID, s.Plugin = i, connect.Plugin{Sink: func() connect.Sink { return to[i] }}
		stops[i] = running(t, s)
		testkit.Until(t, "the task has a share", func() bool {
			to[i].mu.Lock()
			defer to[i].mu.Unlock()
			return len(to[i].open) > 0
		})
		fill(t, client, "in", 100*i, 100*i+100)
		testkit.Until(t, "all rows so far", func() bool { return to[0].seen()+to[1].seen() >= 300*(i+1) })
	}
	if err := stops[0](); err != nil {
		t.Fatal(err)
	}
	fill(t, client, "in", 200, 300)
	testkit.Until(t, "all rows", func() bool { return to[0].seen()+to[1].seen() >= 900 })
	if err := stops[1](); err != nil {
		t.Fatal(err)
	}
	for p := range int32(3) {
		at := connect.Partition{Topic: "in", Partition: p}
		all := slices.Concat(to[0].rows[at], to[1].rows[at])
		slices.SortFunc(all, func(a, b string) int { x, _ := strconv.Atoi(a); y, _ := strconv.Atoi(b); return x - y })
		if !slices.Equal(all, sequence(300)) {
			t.Errorf("%v: %v and %v", at, to[0].rows[at], to[1].rows[at])
		}
	}
	if to[0].problems != nil || to[1].problems != nil {
		t.Error(to[0].problems, to[1].problems)
	}
}

// TestWhatASinkCannotHaveGoesToTheDeadLetterQueue for each way in which a record can be wrong.
func TestWhatASinkCannotHaveGoesToTheDeadLetterQueue(t *testing.T) {
	client := fake(t, "in")
	values := []string{"a", "unreadable", "blamed", "b", "reported", "dropped", "c"}
	cl, err := kgo.NewClient(append(client[:len(client):len(client)], kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for _, v := range values {
		r := &kgo.Record{Topic: "in", Key: []byte("k"), Value: []byte(v), Headers: []kgo.RecordHeader{{Key: "own", Value: []byte("h")}}}
		if err := cl.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for _, tolerance := range []string{"none", "all"} {
		to := newTable()
		s := spec(t, client, "topics", "in", "errors.tolerance", tolerance, "errors.deadletterqueue.topic.name", "dead", "errors.deadletterqueue.topic.replication.factor", "1",
			"errors.deadletterqueue.context.headers.enable", "true", "transforms", "d", "transforms.d.type", "drop", "transforms.d.predicate", "p", "predicates", "p",
			"predicates.p.type", "value", "predicates.p.is", "dropped")
		s.ID, s.Hide = 4, strings.NewReplacer("s3cret", "room").Replace
		to.fail = func(_ int, records []connect.Record) error {
			for _, r := range records {
				if r.Value.Value == "blamed" {
					return &connect.RecordError{Record: r, Err: errors.New("no s3cret")}
				}
			}
			for _, r := range records {
				if r.Value.Value == "reported" {
					if err := to.report(r, errors.New("no sense")); err != nil {
						return err
					}
				}
			}
			return nil
		}
		s.Plugin = connect.Plugin{Class: "table", Sink: func() connect.Sink { return to }}
		if tolerance == "none" {
			if err := Run(t.Context(), s); err == nil || err.Error() != "the record at offset 1 of in-0: VALUE_CONVERTER (plain): this cannot be read" {
				t.Errorf("errors.tolerance=none: %v", err)
			}
			continue
		}
		stop := running(t, s)
		testkit.Until(t, "all rows", func() bool { return to.count() == 4 })
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		if got := to.rows[connect.Partition{Topic: "in"}]; !slices.Equal(got, []string{"a", "b", "reported", "c"}) {
			t.Errorf("the sink has %v", got)
		}
		if c := s.Counters; c.DeadLetters.Load() != 3 || c.Skipped.Load() != 3 || c.Errors.Load() != 3 || c.Filtered.Load() != 1 {
			t.Errorf("%d dead letters, %d skipped, %d errors, %d filtered", c.DeadLetters.Load(), c.Skipped.Load(), c.Errors.Load(), c.Filtered.Load())
		}
		var got []string
		for _, r := range records(t, client, "dead", 3) {
			line := string(r.Key) + " " + string(r.Value)
			for _, h := range r.Headers {
				line += " " + strings.TrimPrefix(h.Key, "__connect.errors.") + "=" + string(h.Value)
			}
			got = append(got, line)
		}
		want := func(value string, offset int, stage, class, why string) string {
			return fmt.Sprintf("k %s own=h topic=in partition=0 offset=%d connector.name=c task.id=4 stage=%s class.name=%s exception.class.name=*errors.errorString exception.message=%s exception.stacktrace=%[3]s (%[4]s): %[5]s",
				value, offset, stage, class, why)
		}
		if all := []string{want("unreadable", 1, "VALUE_CONVERTER", "plain", "this cannot be read"), want("blamed", 2, "TASK_PUT", "table", "no room"), want("reported", 4, "TASK_PUT", "table", "no sense")}; !slices.Equal(got, all) {
			t.Errorf("the queue has\n%s\nand not\n%s", strings.Join(got, "\n"), strings.Join(all, "\n"))
		}
		if got, err := ReadOffsets(t.Context(), s); err != nil || len(got) != 1 || fmt.Sprint(got[0].Offset["kafka_offset"]) != "7" {
			t.Errorf("committed: %v, %v", got, err)
		}
	}
}

// TestOffsetsWaitForTheDeadLetterQueue when it cannot be written to.
func TestOffsetsWaitForTheDeadLetterQueue(t *testing.T) {
	client := fake(t, "in")
	raw(t, client, &kgo.Record{Topic: "in", Value: []byte("unreadable"), Headers: []kgo.RecordHeader{{Key: "large", Value: make([]byte, 4000)}}})
	to := newTable()
	s := spec(t, client, "topics", "in", "errors.tolerance", "all", "errors.deadletterqueue.topic.name", "dead", "errors.deadletterqueue.topic.replication.factor", "1",
		"producer.override.max.request.size", "2000")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if err := Run(ctx, s); err == nil || !strings.Contains(err.Error(), "dead letter") {
		t.Errorf("the task ended with %v", err)
	}
	if got, err := ReadOffsets(t.Context(), s); err != nil || len(got) != 0 {
		t.Errorf("committed: %v, %v", got, err)
	}
}

func TestAPausedTaskStaysInItsGroup(t *testing.T) {
	t.Parallel()
	client := fake(t, "in")
	to := newTable()
	s := spec(t, client, "topics", "in")
	with(s.Worker, "offset.flush.interval.ms", "3600000") // so that nothing else ends its wait for records
	s.Plugin, s.Pause = connect.Plugin{Sink: func() connect.Sink { return to }}, &Pause{}
	turns := make(chan bool, 10)
	s.Turned = func(paused bool) { turns <- paused }
	stop := running(t, s)
	fill(t, client, "in", 0, 10)
	testkit.Until(t, "the rows before the pause", func() bool { return to.seen() == 30 })
	s.Pause.Set(true)
	testkit.Until(t, "it has turned", func() bool { return len(turns) == 2 })
	if <-turns || !<-turns {
		t.Fatal("the task did not say that it runs, and then that it pauses")
	}
	fill(t, client, "in", 10, 20)
	time.Sleep(100 * time.Millisecond)
	if n := to.seen(); n != 30 || len(to.open) != 3 {
		t.Errorf("while it paused it came to %d rows, and has %d partitions", n, len(to.open))
	}
	s.Pause.Set(false)
	testkit.Until(t, "the rows after the pause", func() bool { return to.seen() == 60 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
}

// TestRecordsOfPartitionsThatGoAreNotPutAgain has one task fail for as long as it takes another one to join and get a share.
func TestRecordsOfPartitionsThatGoAreNotPutAgain(t *testing.T) {
	t.Parallel()
	client := fake(t, "in")
	fill(t, client, "in", 0, 5)
	stuck, other := newTable(), newTable()
	stuck.fail = func(int, []connect.Record) error {
		if len(stuck.open) == 3 {
			return connect.Retriable(errors.New("not yet"))
		}
		return nil
	}
	start := func(id int, to *table) func() error {
		s := spec(t, client, "topics", "in", "consumer.override.heartbeat.interval.ms", "50", "consumer.override.fetch.max.wait.ms", "20")
		s.ID, s.Plugin = id, connect.Plugin{Sink: func() connect.Sink { return to }}
		return running(t, s)
	}
	stop := start(0, stuck)
	testkit.Until(t, "a first attempt", func() bool {
		stuck.mu.Lock()
		defer stuck.mu.Unlock()
		return stuck.calls > 0
	})
	stopOther := start(1, other)
	testkit.Until(t, "all rows", func() bool { return stuck.count()+other.count() >= 15 })
	if err := errors.Join(stop(), stopOther()); err != nil {
		t.Fatal(err)
	}
	if stuck.count()+other.count() != 15 || other.count() == 0 || stuck.problems != nil {
		t.Errorf("%v and %v, %v", stuck.rows, other.rows, stuck.problems)
	}
}

// TestOffsetsDoNotPassRecordsOfAPartitionThatWentAndCameBack while they were in hand: they are read again, and until they are put they do not count.
func TestOffsetsDoNotPassRecordsOfAPartitionThatWentAndCameBack(t *testing.T) {
	t.Parallel()
	client := fake(t, "in")
	fill(t, client, "in", 0, 5)
	to, other := newTable(), newTable()
	lent, back := false, 0
	to.fail = func(int, []connect.Record) error {
		if lent = lent || len(to.open) < 3; !lent || back == 0 && len(to.open) < 3 {
			return connect.Retriable(errors.New("not yet"))
		}
		if back++; back > 1 {
			return errors.New("enough")
		}
		return nil
	}
	other.fail = func(int, []connect.Record) error { return connect.Retriable(errors.New("never")) }
	s := spec(t, client, "topics", "in", "consumer.override.heartbeat.interval.ms", "50", "consumer.override.fetch.max.wait.ms", "20")
	start := func(id int, to *table) func() error {
		s.ID, s.Plugin = id, connect.Plugin{Sink: func() connect.Sink { return to }}
		return running(t, s)
	}
	stop := start(0, to)
	testkit.Until(t, "a first attempt", func() bool { to.mu.Lock(); defer to.mu.Unlock(); return to.calls > 0 })
	stopOther := start(1, other)
	testkit.Until(t, "a loan", func() bool { to.mu.Lock(); defer to.mu.Unlock(); return lent })
	if err := stopOther(); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "the end", func() bool { to.mu.Lock(); defer to.mu.Unlock(); return back > 1 })
	if err := stop(); err == nil {
		t.Error("the task ended without an error")
	}
	committed, err := ReadOffsets(t.Context(), s)
	if err != nil || len(committed) == 0 {
		t.Errorf("committed: %v, %v", committed, err)
	}
	for _, o := range committed {
		p := connect.Partition{Topic: "in", Partition: o.Partition["kafka_partition"].(int32)}
		if at := o.Offset["kafka_offset"].(int64); at != int64(len(to.rows[p])) {
			t.Errorf("%v has %d rows, and offset %d is committed", p, len(to.rows[p]), at)
		}
	}
}

func TestATaskThatIsStoppedDoesNotCommitWhatItCouldNotPut(t *testing.T) {
	client := fake(t, "in")
	fill(t, client, "in", 0, 5)
	to, first := newTable(), 0
	to.fail = func(call int, records []connect.Record) error {
		if call > 1 {
			return connect.Retriable(errors.New("never again"))
		}
		first = len(records) // six, or five if the first fetch was for one partition alone
		return nil
	}
	s := spec(t, client, "topics", "in", "consumer.override.max.poll.records", "6")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	stop := running(t, s)
	testkit.Until(t, "a second attempt", func() bool { to.mu.Lock(); defer to.mu.Unlock(); return to.calls > 1 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	committed, err := ReadOffsets(t.Context(), s)
	sum := int64(0)
	for _, o := range committed {
		sum += o.Offset["kafka_offset"].(int64)
	}
	if err != nil || first < 5 || sum != int64(first) || to.count() != first {
		t.Errorf("%d rows, and committed is %v, %v", to.count(), committed, err)
	}
}

// ahead is a sink that can begin only at offset 4 of each partition, as s3-sink can where an object ends.
type ahead struct{ *table }

func (ahead) Flush(context.Context) (map[connect.Partition]int64, error) {
	return map[connect.Partition]int64{{Topic: "in"}: 4, {Topic: "in", Partition: 1}: 4, {Topic: "in", Partition: 2}: 4}, nil
}

// TestNoOffsetIsCommittedThatASinkHasNotNamed, which may have got further in a Put that failed than in the last one that did not.
func TestNoOffsetIsCommittedThatASinkHasNotNamed(t *testing.T) {
	client := fake(t, "in")
	fill(t, client, "in", 0, 5)
	to := newTable()
	to.fail = func(call int, _ []connect.Record) error {
		if call > 1 {
			return connect.Retriable(errors.New("a part of it is written"))
		}
		return nil
	}
	s := spec(t, client, "topics", "in", "consumer.override.max.poll.records", "2")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return ahead{to} }}
	stop := running(t, s)
	testkit.Until(t, "a second attempt", func() bool { to.mu.Lock(); defer to.mu.Unlock(); return to.calls > 1 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	if committed, err := ReadOffsets(t.Context(), s); err != nil || len(committed) > 0 {
		t.Errorf("committed is %v, %v", committed, err)
	}
}

// TestASinkWaitsForItsTopic that is not there yet.
func TestASinkWaitsForItsTopic(t *testing.T) {
	t.Parallel()
	client := fake(t)
	to := newTable()
	s := spec(t, client, "topics", "in")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	stop := running(t, s)
	time.Sleep(200 * time.Millisecond)
	cl, err := kgo.NewClient(client...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), 3, 1, nil, "in"); err != nil {
		t.Fatal(err)
	}
	fill(t, client, "in", 0, 10)
	testkit.Until(t, "the rows", func() bool { return to.count() == 30 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
}

// TestASinkThatLostItsPlaceBeginsAtTheEarliestOffset: what the partition has now may be other records, with any timestamps.
func TestASinkThatLostItsPlaceBeginsAtTheEarliestOffset(t *testing.T) {
	t.Parallel()
	for override, want := range map[string]kgo.Offset{"": kgo.NewOffset().AtStart(), "latest": kgo.NewOffset().AtEnd()} {
		w := &sink{Spec: spec(t, fake(t, "in"), "topics", "in").filled()}
		if override != "" {
			with(w.Config, "consumer.override.auto.offset.reset", override)
		}
		options, err := w.prepare()
		if err != nil {
			t.Fatal(err)
		}
		client, err := kgo.NewClient(append(options, kgo.ConsumeTopics())...) // so that it joins no group
		if err != nil {
			t.Fatal(err)
		}
		if start := client.OptValue(kgo.ConsumeStartOffset); start != want || w.gaps.Latest != (override == "latest") {
			t.Errorf("auto.offset.reset=%s: it starts at %v, and resets to the end: %v", override, start, w.gaps.Latest)
		}
		client.Close()
	}
	client, to := fake(t, "in"), newTable()
	to.own, to.next[connect.Partition{Topic: "in"}] = true, 100
	fill(t, client, "in", 0, 5)
	s := sinkSpec(t, client, to, "earliest")
	if runUntil(t, s, func() bool { return to.count() == 15 }); s.Counters.Deleted.Load() != 0 {
		t.Error("an offset beyond the end is counted as deleted")
	}
}

// TestASinkThatItsGroupRefusesFails since it would wait for ever.
func TestASinkThatItsGroupRefusesFails(t *testing.T) {
	kafka, client := cluster(t, "in")
	kafka.ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		kafka.KeepControl()
		answer := r.ResponseKind().(*kmsg.JoinGroupResponse)
		answer.ErrorCode = kerr.GroupAuthorizationFailed.Code
		return answer, nil, true
	})
	s := spec(t, client, "topics", "in")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return newTable() }}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := Run(ctx, s); !errors.Is(err, kerr.GroupAuthorizationFailed) || !strings.Contains(err.Error(), "connect-c") {
		t.Errorf("the task ended with %v", err)
	}
}

// TestASinkWithItsOwnOffsetsDoesNotPassADeadLetterThatIsNotWritten: it would never be given that record again.
func TestASinkWithItsOwnOffsetsDoesNotPassADeadLetterThatIsNotWritten(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"unreadable", "blamed", "reported"} {
		client := fake(t, "in")
		raw(t, client, &kgo.Record{Topic: "in", Key: []byte("k"), Value: []byte(value), Headers: []kgo.RecordHeader{{Key: "large", Value: make([]byte, 4000)}}},
			&kgo.Record{Topic: "in", Key: []byte("k"), Value: []byte("behind")})
		to, passed := newTable(), false
		to.own = true
		to.fail = func(_ int, records []connect.Record) (err error) {
			switch r := records[0]; r.Value.Value {
			case "blamed":
				err = &connect.RecordError{Record: r, Err: errors.New("no room")}
			case "reported":
				err = to.report(r, errors.New("no sense"))
			}
			passed = passed || err == nil
			return err
		}
		s := spec(t, client, "topics", "in", "errors.tolerance", "all", "errors.deadletterqueue.topic.name", "dead", "errors.deadletterqueue.topic.replication.factor", "1",
			"producer.override.max.request.size", "2000")
		s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
		defer cancel()
		if err := Run(ctx, s); passed || err == nil || !strings.Contains(err.Error(), "dead letter") {
			t.Errorf("%s: the sink has passed it: %v; the task ended with %v", value, passed, err)
		}
	}
}

func TestSettingsOfTheProducerOfASinkAreForItsDeadLettersAlone(t *testing.T) {
	t.Parallel()
	client := fake(t, "in")
	other, elsewhere := cluster(t, "dead")
	fill(t, client, "in", 0, 1)
	to := newTable()
	to.fail = func(call int, r []connect.Record) error {
		if call == 1 {
			return &connect.RecordError{Record: r[0], Err: errors.New("not this one")}
		}
		return nil
	}
	s := spec(t, client, "topics", "in", "errors.tolerance", "all", "errors.deadletterqueue.topic.name", "dead", "errors.deadletterqueue.topic.replication.factor", "1",
		"producer.override.bootstrap.servers", other.ListenAddrs()[0])
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	stop := running(t, s)
	testkit.Until(t, "the rows of the worker's cluster", func() bool { return to.count() == 2 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	if got := values(t, elsewhere, "dead", 1); len(got) != 1 {
		t.Errorf("dead letters: %v", got)
	}
}

// TestASinkWaitsForRoomForDeadLetters instead of keeping them all in memory, and can be stopped meanwhile.
func TestASinkWaitsForRoomForDeadLetters(t *testing.T) {
	t.Parallel()
	brokers, client := cluster(t, "in", "dead")
	cl, err := kgo.NewClient(client...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var all []*kgo.Record
	for range 50 {
		all = append(all, &kgo.Record{Topic: "in", Key: make([]byte, 10_000), Value: []byte("unreadable")})
	}
	if err := batches.ProduceSync(t.Context(), cl, all...); err != nil {
		t.Fatal(err)
	}
	s := spec(t, client, "topics", "in", "errors.tolerance", "all", "errors.deadletterqueue.topic.name", "dead", "errors.deadletterqueue.topic.replication.factor", "1",
		"producer.override.buffer.memory", "105000")
	with(s.Worker, "task.shutdown.graceful.timeout.ms", "200")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return newTable() }}
	brokers.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		brokers.KeepControl()
		return nil, errors.New("nothing is taken"), true
	})
	stop := running(t, s)
	const fit = 10
	testkit.Until(t, "one more than fit", func() bool { return s.Counters.Skipped.Load() > fit })
	if err := stop(); err != nil || s.Counters.Skipped.Load() != fit+1 {
		t.Errorf("%d records were skipped, %v", s.Counters.Skipped.Load(), err)
	}
	if got, err := ReadOffsets(t.Context(), s); err != nil || len(got) > 0 {
		t.Errorf("offsets: %v, %v", got, err)
	}
}
