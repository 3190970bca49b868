package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// StopError is a condition that only an operator can resolve.
type StopError struct{ Problem, Advice string }

func (e *StopError) Error() string { return e.Problem + "; " + e.Advice }

// The remedies for a table that cannot continue, and for one that is not the writer's to rebuild.
const (
	startOver = "rebuild the table from the topic's earliest record ('troupe topic rebuild', or a higher " +
		rebuildSetting + " for iceberg-sink)"
	newTable = "set another " + tableName + " to build a new table from the topic's earliest record"
)

// TableSink is a connect.Sink and a connect.Tracker with a table for each topic.
type TableSink struct {
	lake     *Lake
	ownsLake bool
	task     connect.SinkTask
	writers  map[string]*writer
	held     int64 // bytes of their batches
	// failed is returned by every call. It is set once rows are dropped that the offsets have passed.
	failed error
}

// NewSink returns a sink that uses the lake, and takes only the settings of tables from its task.
func (l *Lake) NewSink() *TableSink { return &TableSink{lake: l} }

// Start implements connect.Sink.
func (s *TableSink) Start(_ context.Context, task connect.SinkTask) (err error) {
	task.Config = tableSettings.Filled(task.Config)
	s.task, s.writers = task, map[string]*writer{}
	if s.lake == nil {
		s.lake, err = NewLake(LakeConfig{Settings: task.Config, Store: accessOf(task.Config)})
		s.ownsLake = err == nil
	}
	return err
}

// Stop implements connect.Sink.
func (s *TableSink) Stop() {
	for _, w := range s.writers {
		s.release(w)
	}
	if s.ownsLake {
		s.lake.Close()
	}
}

// FlushInterval implements connect.Tracker.
func (s *TableSink) FlushInterval() time.Duration {
	return time.Duration(intervalOf(s.task.Config)) * time.Millisecond
}

// classify restarts the task at the table's offsets after a stale commit.
func (s *TableSink) classify(err error) error {
	if errors.Is(err, rules.ErrLostCommit) {
		connect.Warn(s.task.Log, "the Iceberg catalog has lost a commit; its records are written again. "+
			"If the catalog was not restored, it does not commit atomically: use tasks.max=1 and no other writer")
	}
	switch {
	case errors.Is(err, rules.ErrPositionLost):
		err = &StopError{err.Error(), startOver}
	case errors.Is(err, rules.ErrFenced):
		err = fmt.Errorf("%s: %w", err.Error(), connect.ErrRedeliver)
	}
	if err != nil && !errors.Is(err, connect.ErrRetriable) {
		s.failed = err
	}
	return err
}

// Open implements connect.Sink. An offset may be that of the last record in the table, which Put then verifies.
func (s *TableSink) Open(ctx context.Context, partitions []connect.Partition) (map[connect.Partition]int64, error) {
	byTopic := map[string][]int32{}
	for _, p := range partitions {
		byTopic[p.Topic] = append(byTopic[p.Topic], p.Partition)
	}
	starts := map[connect.Partition]int64{}
	for topic, numbers := range byTopic {
		if s.writers[topic] == nil {
			s.writers[topic] = newWriter(s.lake, s.task, topic)
		}
		err := s.writers[topic].open(ctx, numbers, starts)
		s.settle(s.writers[topic])
		if errors.Is(err, connect.ErrRetriable) { // a worker does not repeat Open
			return nil, fmt.Errorf("%w: %w", err, connect.ErrRedeliver)
		} else if err != nil {
			return nil, s.classify(err)
		}
	}
	return starts, nil
}

// Put implements connect.Sink.
func (s *TableSink) Put(ctx context.Context, records []connect.Record) error {
	if s.failed != nil {
		return s.failed
	}
	for i := range records {
		r := &records[i]
		if r.Topic != r.Original.Topic {
			return s.classify(fmt.Errorf("a transform has renamed the topic %s: use %s", r.Original.Topic, tableName))
		}
		if err := s.put(ctx, records[i:]); err != nil {
			return s.classify(err)
		}
	}
	return nil
}

// put takes the first of the records, within the budget of memory.
func (s *TableSink) put(ctx context.Context, records []connect.Record) error {
	if err := s.lake.memory.checkSize(&records[0]); err != nil {
		return err
	} else if err := s.relieve(ctx); err != nil {
		return err
	}
	w := s.writers[records[0].Topic]
	defer s.settle(w)
	if err := w.noteTombstone(ctx, &records[0]); err != nil {
		return err
	}
	return w.put(ctx, records)
}

// Advance implements connect.Tracker.
func (s *TableSink) Advance(p connect.Partition, next int64) {
	if w := s.writers[p.Topic]; w != nil && w.partitions[p.Partition] != nil {
		at := w.partitions[p.Partition]
		at.read.Next = max(at.read.Next, next)
	}
}

// Deleted implements connect.Tracker.
func (s *TableSink) Deleted(p connect.Partition, start int64) error {
	return s.writers[p.Topic].deleted(p.Partition, start)
}

// loadedMax is how many tables may keep their snapshots in memory from their flush to their maintenance.
const loadedMax = 8

// Flush implements connect.Sink. It also maintains the tables.
func (s *TableSink) Flush(ctx context.Context) (map[connect.Partition]int64, error) {
	if s.failed != nil {
		return nil, s.failed
	}
	offsets := map[connect.Partition]int64{}
	for _, topic := range slices.Sorted(maps.Keys(s.writers)) {
		w := s.writers[topic]
		err := w.flush(ctx)
		if err == nil {
			err = w.advanceRebuild(ctx)
		}
		if err != nil || len(s.writers) > loadedMax {
			s.settle(w)
		}
		if err != nil {
			return nil, s.classify(fmt.Errorf("table %s: %w", w.name, err))
		}
		for partition, at := range w.partitions {
			offsets[connect.Partition{Topic: topic, Partition: partition}] = at.committed
		}
	}
	for _, w := range s.writers {
		w.maintain(ctx)
		w.upserts.trimCaches()
		w.trimBinding()
		s.settle(w)
	}
	return offsets, nil
}

// Close implements connect.Sink.
func (s *TableSink) Close(_ context.Context, partitions []connect.Partition) error {
	for _, p := range partitions {
		w := s.writers[p.Topic]
		if w == nil || w.partitions[p.Partition] == nil {
			continue
		}
		if at := w.partitions[p.Partition]; at.read.Next != at.committed && s.failed == nil {
			s.failed = fmt.Errorf("partitions were lost before their commit: %w", connect.ErrRedeliver)
		}
		delete(w.partitions, p.Partition)
		if len(w.partitions) == 0 {
			s.release(w)
			delete(s.writers, p.Topic)
		}
	}
	return nil
}

// Status describes the table of a topic that has been opened, apart from its lag and problems. It also returns the
// offsets that the table has reached.
func (s *TableSink) Status(topic string) (protocol.TableStatus, map[int32]int64) {
	status, offsets := s.writers[topic].status()
	s.writers[topic].rebuildStatus(&status, offsets)
	return status, offsets
}
