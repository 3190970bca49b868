package connecttest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

const (
	// patience is for how long records may take to come.
	patience = 10 * time.Second
	// soon is for how long a connector may take that is to end.
	soon = time.Second
)

// Source is one task of a source.
type Source struct {
	t       testing.TB
	plugin  connect.Plugin
	config  connect.Config
	task    connect.Source
	cancel  context.CancelFunc
	polled  chan polled
	offsets map[string][]byte // committed, as JSON by JSON, which is what a topic would have
	read    []connect.Record  // since the last commit
	ahead   []connect.Record  // polled, and not asked for yet
}

// StartSource starts a task with settings as somebody would configure them. It is stopped when the test ends.
func StartSource(t testing.TB, p connect.Plugin, config connect.Config) *Source {
	t.Helper()
	s := &Source{t: t, plugin: p, config: configured(t, p, config), offsets: map[string][]byte{}}
	s.start()
	t.Cleanup(s.stop)
	return s
}

// configured is the configuration of the connector's only task.
func configured(t testing.TB, p connect.Plugin, config connect.Config) connect.Config {
	t.Helper()
	config = p.Keys.Rename(config)
	for name, wrong := range p.Settings.Check(config) {
		t.Fatalf("connecttest: the setting %s: %s", name, strings.Join(wrong, " "))
	}
	config = p.Settings.Filled(config)
	if p.Check != nil {
		for name, wrong := range p.Check(t.Context(), config) {
			t.Fatalf("connecttest: the setting %s: %s", name, strings.Join(wrong, " "))
		}
	}
	if p.Tasks == nil {
		return config
	}
	tasks, err := p.Tasks(t.Context(), config, 1)
	if err != nil || len(tasks) != 1 {
		t.Fatalf("connecttest: Tasks returned %d tasks, but at most 1 was allowed (%v)", len(tasks), err)
	}
	return tasks[0]
}

func (s *Source) start() {
	s.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	s.task, s.cancel, s.polled = s.plugin.Source(), cancel, make(chan polled)
	if err := s.task.Start(ctx, connect.SourceTask{Connector: "test", Config: s.config, Offset: s.offset, Log: slog.New(slog.DiscardHandler)}); err != nil {
		close(s.polled)
		s.t.Fatalf("connecttest: Start: %v", err)
	}
	go keepPolling(ctx, s.task, s.polled)
}

func (s *Source) offset(partition connect.Position) connect.Position {
	kept, ok := s.offsets[string(s.json(partition))]
	if !ok {
		return nil
	}
	offset, err := Offset(string(kept))
	if err != nil {
		s.t.Errorf("connecttest: the offset %s: %v", kept, err)
	}
	return offset
}

// Offset is what a task is given of one that is kept as this JSON.
func Offset(kept string) (offset connect.Position, err error) {
	d := json.NewDecoder(strings.NewReader(kept))
	d.UseNumber()
	err = d.Decode(&offset)
	return offset, err
}

func (s *Source) json(p connect.Position) []byte {
	b, err := json.Marshal(p)
	if err != nil {
		s.t.Errorf("connecttest: cannot store %v as JSON: %v", p, err)
	}
	return b
}

// Read polls until there are n records more.
func (s *Source) Read(n int) []connect.Record {
	s.t.Helper()
	for end := time.Now().Add(patience); len(s.ahead) < n; {
		if time.Now().After(end) {
			s.t.Fatalf("connecttest: received %d records in %v, want %d", len(s.ahead), patience, n)
		}
		s.poll(patience)
	}
	out := s.ahead[:n:n]
	s.ahead = s.ahead[n:]
	s.read = append(s.read, out...)
	return out
}

// Rest reads what there is, until nothing has come for that long.
func (s *Source) Rest(quiet time.Duration) []connect.Record {
	s.t.Helper()
	for s.poll(quiet) {
	}
	return s.Read(len(s.ahead))
}

// poll is false if there was nothing for that long.
func (s *Source) poll(wait time.Duration) bool {
	s.t.Helper()
	select {
	case p := <-s.polled:
		if p.err != nil {
			s.t.Fatalf("connecttest: Poll: %v", p.err)
		}
		for _, r := range p.records {
			s.check(r)
		}
		s.ahead = append(s.ahead, p.records...)
		return true
	case <-time.After(wait):
		return false
	}
}

type polled struct {
	records []connect.Record
	err     error
}

// keepPolling is what the goroutine of a task does.
func keepPolling(ctx context.Context, task connect.Source, out chan<- polled) {
	defer close(out)
	for ctx.Err() == nil {
		records, err := task.Poll(ctx)
		if errors.Is(err, connect.ErrRetriable) || err == nil && len(records) == 0 {
			continue
		}
		select {
		case out <- polled{records, err}:
		case <-ctx.Done():
		}
	}
}

// stop ends the task as a worker does.
func (s *Source) stop() {
	s.t.Helper()
	s.cancel()
	for late := time.After(soon); ; {
		select {
		case _, more := <-s.polled:
			if more {
				continue
			}
		case <-late:
			s.t.Errorf("connecttest: Poll still blocks %v after its context was cancelled: it must return promptly", soon)
		}
		break
	}
	s.task.Stop()
}

func (s *Source) check(r connect.Record) {
	s.t.Helper()
	if r.Topic == "" {
		s.t.Errorf("connecttest: a record has no Topic: %+v", r)
	}
	if (r.SourcePartition == nil) != (r.SourceOffset == nil) {
		s.t.Errorf("connecttest: SourcePartition is %v and SourceOffset %v: set both or neither", r.SourcePartition, r.SourceOffset)
	}
	s.json(r.SourcePartition)
	s.json(r.SourceOffset)
	checkRecord(s.t, r)
}

// Commit keeps the offsets of what was read, and tells the source.
func (s *Source) Commit() {
	s.t.Helper()
	if w, ok := s.task.(connect.Witness); ok && len(s.read) > 0 {
		w.Written(s.read)
	}
	newest := map[string]connect.SourceOffset{}
	for _, r := range s.read {
		if r.SourcePartition != nil {
			newest[string(s.json(r.SourcePartition))] = connect.SourceOffset{Partition: r.SourcePartition, Offset: r.SourceOffset}
		}
	}
	var offsets []connect.SourceOffset
	for key, o := range newest {
		s.offsets[key] = s.json(o.Offset)
		offsets = append(offsets, o)
	}
	s.read = nil
	if c, ok := s.task.(connect.Committer); ok && len(offsets) > 0 {
		if err := c.Committed(s.t.Context(), offsets); err != nil {
			s.t.Errorf("connecttest: Committed: %v", err)
		}
	}
}

// Restart commits and starts another task, which goes on behind what was read.
func (s *Source) Restart() {
	s.t.Helper()
	s.Commit()
	s.Crash()
}

// Crash starts another task, which goes on behind the last commit.
func (s *Source) Crash() {
	s.t.Helper()
	s.stop()
	s.read, s.ahead = nil, nil
	s.start()
}

// ResumesAnywhere reads n records of something that does not change, and then begins again behind each of them: what follows must be what followed the first time.
// That is what makes records count once, in transactions and otherwise.
func ResumesAnywhere(t testing.TB, p connect.Plugin, config connect.Config, n int) {
	t.Helper()
	all := StartSource(t, p, config).Read(n)
	for k := range n {
		s := StartSource(t, p, config)
		s.read = all[:k:k]
		for _, r := range s.read {
			s.offsets[string(s.json(r.SourcePartition))] = s.json(r.SourceOffset)
		}
		s.Crash()
		if got := s.Read(n - k); !sameRecords(got, all[k:]) {
			t.Fatalf("connecttest: after a restart following record %d of %d, at %v, the source returns\n%s\nwant\n%s", k, n, all[max(k-1, 0)].SourceOffset, shown(got), shown(all[k:]))
		}
	}
}

// sameRecords compares the records of each part of the system by themselves, as far as both go, since nothing is promised about the order between them.
func sameRecords(a, b []connect.Record) bool {
	x, y := byPartition(a), byPartition(b)
	for key := range x {
		n := min(len(x[key]), len(y[key]))
		if !reflect.DeepEqual(x[key][:n], y[key][:n]) {
			return false
		}
	}
	return len(a) == len(b)
}

func byPartition(all []connect.Record) map[string][]connect.Record {
	out := map[string][]connect.Record{}
	for _, r := range all {
		key := fmt.Sprint(r.SourcePartition)
		r.Timestamp = 0 // may be that of reading
		out[key] = append(out[key], r)
	}
	return out
}

func shown(all []connect.Record) string {
	var b strings.Builder
	for _, r := range all {
		fmt.Fprintf(&b, "  %v %v: %s %s=%s\n", r.SourcePartition, r.SourceOffset, r.Topic, connect.TextOf(r.Key.Value), connect.TextOf(r.Value.Value))
	}
	return b.String()
}
