package connecttest

import (
	"errors"
	"log/slog"
	"reflect"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Sink is one task of a sink, with the topics that it reads.
type Sink struct {
	t      testing.TB
	plugin connect.Plugin
	config connect.Config
	task   connect.Sink

	topics    map[connect.Partition][]connect.Record
	next      map[connect.Partition]int64 // behind what was put
	committed map[connect.Partition]int64
	refused   []connect.Record
}

// StartSink starts a task with settings as somebody would configure them. It is stopped when the test ends.
func StartSink(t testing.TB, p connect.Plugin, config connect.Config) *Sink {
	t.Helper()
	s := &Sink{t: t, plugin: p, config: configured(t, p, config), topics: map[connect.Partition][]connect.Record{}, next: map[connect.Partition]int64{}, committed: map[connect.Partition]int64{}}
	s.start()
	t.Cleanup(func() { s.task.Stop() })
	return s
}

func (s *Sink) start() {
	s.t.Helper()
	s.task = s.plugin.Sink()
	if err := s.task.Start(s.t.Context(), connect.SinkTask{Connector: "test", Config: s.config, Report: s.report, Log: slog.New(slog.DiscardHandler)}); err != nil {
		s.t.Fatalf("connecttest: Start: %v", err)
	}
}

func (s *Sink) report(r connect.Record, _ error) error {
	s.refused = append(s.refused, r)
	return nil
}

// Refused are the records that the sink did not want, as a dead letter queue would have them.
func (s *Sink) Refused() []connect.Record { return s.refused }

// Put appends records to their topics, and has the sink take them. Where they stand there is decided here.
func (s *Sink) Put(records ...connect.Record) {
	s.t.Helper()
	for _, r := range records {
		r.Partition = max(r.Partition, 0)
		r.Original = connect.Partition{Topic: r.Topic, Partition: r.Partition}
		r.Offset = int64(len(s.topics[r.Original]))
		if r.Offset == 0 {
			s.open(r.Original)
		}
		s.topics[r.Original] = append(s.topics[r.Original], r)
	}
	s.deliver()
}

// open gives the task a partition, and has it begin where it wants to.
func (s *Sink) open(partitions ...connect.Partition) {
	s.t.Helper()
	starts, err := s.task.Open(s.t.Context(), partitions)
	if err != nil {
		s.t.Fatalf("connecttest: Open: %v", err)
	}
	for _, p := range partitions {
		s.next[p] = s.committed[p]
		if at, ok := starts[p]; ok {
			s.next[p] = at
		}
		if at, end := s.next[p], int64(len(s.topics[p])); at < 0 || at > end {
			s.t.Fatalf("connecttest: Open starts %v at offset %d, but the partition ends at %d", p, at, end)
		}
	}
}

// deliver puts whatever was not, in one call.
func (s *Sink) deliver() {
	s.t.Helper()
	var batch []connect.Record
	for p, all := range s.topics {
		batch = append(batch, all[s.next[p]:]...)
		s.next[p] = int64(len(all))
	}
	for tries := 0; len(batch) > 0; tries++ {
		err := s.task.Put(s.t.Context(), append([]connect.Record(nil), batch...))
		var blamed *connect.RecordError
		switch {
		case err == nil:
			return
		case errors.Is(err, connect.ErrRetriable) && tries < 100:
		case errors.As(err, &blamed):
			batch = s.without(batch, blamed)
		default:
			s.t.Fatalf("connecttest: Put: %v", err)
		}
	}
}

func (s *Sink) without(batch []connect.Record, e *connect.RecordError) []connect.Record {
	s.t.Helper()
	for i, r := range batch {
		if r.Original == e.Record.Original && r.Offset == e.Record.Offset {
			s.refused = append(s.refused, r)
			return append(batch[:i:i], batch[i+1:]...)
		}
	}
	s.t.Fatalf("connecttest: Put reports an error for a record that it was not given: %v", e)
	return nil
}

// Flush has the sink make last what was put, and commits.
func (s *Sink) Flush() {
	s.t.Helper()
	offsets, err := s.task.Flush(s.t.Context())
	for tries := 0; errors.Is(err, connect.ErrRetriable) && tries < 100; tries++ {
		offsets, err = s.task.Flush(s.t.Context())
	}
	if err != nil {
		s.t.Fatalf("connecttest: Flush: %v", err)
	}
	if offsets == nil {
		offsets = s.next
	}
	for p, at := range offsets {
		if next, ok := s.next[p]; !ok || at > next || at < 0 {
			s.t.Errorf("connecttest: Flush commits offset %d of %v, but received records up to %d: commit the offset of the next record", at, p, next)
			continue
		}
		s.committed[p] = at
	}
}

// Restart ends the task in good order, and starts another one.
func (s *Sink) Restart() {
	s.t.Helper()
	s.Flush()
	if err := s.task.Close(s.t.Context(), s.partitions()); err != nil {
		s.t.Errorf("connecttest: Close: %v", err)
	}
	s.Crash()
}

// Crash starts another task, which is given again whatever was not committed.
func (s *Sink) Crash() {
	s.t.Helper()
	s.task.Stop()
	s.start()
	if all := s.partitions(); len(all) > 0 {
		s.open(all...)
	}
	s.deliver()
}

func (s *Sink) partitions() (all []connect.Partition) {
	for p := range s.topics {
		all = append(all, p)
	}
	return all
}

// Target is something that a sink can write to, empty.
type Target struct {
	Plugin connect.Plugin
	Config connect.Config
	// Has is what is there now, in a form that can be compared.
	Has func() any
}

// OnceThroughCrashes puts records one by one, with a flush after every third, and has the task crash behind each of them, before and after what it should have
// committed: the target must have the same in the end as without any crash. fresh makes a new target each time.
func OnceThroughCrashes(t testing.TB, records []connect.Record, fresh func(t testing.TB) Target) {
	t.Helper()
	run := func(crash int) any {
		to := fresh(t)
		s := StartSink(t, to.Plugin, to.Config)
		for i, r := range records {
			s.Put(r)
			if i == crash {
				s.Crash()
			}
			if i%3 == 2 {
				s.flush(i == crash-len(records))
			}
		}
		s.Flush()
		return to.Has()
	}
	want := run(-1)
	for crash := range 2 * len(records) {
		if n := crash - len(records); n >= 0 && n%3 != 2 {
			continue // there is no flush
		}
		if got := run(crash); !reflect.DeepEqual(got, want) {
			t.Fatalf("connecttest: after a task crash following record %d of %d, the target has\n%v\nwant\n%v", crash%len(records), len(records), got, want)
		}
	}
}

// flush is Flush, or its first half: what was written is, and nobody knows.
func (s *Sink) flush(crash bool) {
	s.t.Helper()
	if !crash {
		s.Flush()
		return
	}
	if _, err := s.task.Flush(s.t.Context()); err != nil {
		s.t.Fatalf("connecttest: Flush: %v", err)
	}
	s.Crash()
}
