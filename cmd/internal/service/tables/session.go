package tables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

const (
	// fetchesMax is how many partitions are fetched at once.
	fetchesMax = 4
	// staleRounds is for how many rounds an end may be older than the last fetch.
	staleRounds = 2
	// electionWait is for how long a partition may be unreadable before the status says so.
	electionWait = 5 * time.Second
)

// session feeds one sink, from the table's offsets on.
type session struct {
	*runner
	sink       *iceberg.TableSink
	partitions []*cursor
	records    []connect.Record // empty; its memory is reused
}

// cursor is the position in a partition.
type cursor struct {
	partition  int32
	next, goal int64
	epoch      *protocol.LeaderEpoch // of the offset before next, once that has been read
	timestamp  int64                 // of the last record
	beyond     int                   // rounds without a record in which next was beyond the end
	failure    error
	failedAt   time.Time // when failure began
}

// run reads in rounds, each up to the ends that were known at its start. It commits at every interval, and once as
// soon as it has caught up.
func (s *session) run(ctx context.Context) error {
	due, caughtUp := time.Now().Add(s.interval), false
	for {
		lagging := s.lagging()
		if lagging == nil && !caughtUp && s.hasRead() {
			due, caughtUp = time.Now(), true
		}
		var err error
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case !time.Now().Before(due) && s.partitions != nil:
			due, err = time.Now().Add(s.interval), s.flush(ctx)
		case lagging != nil:
			err = s.read(ctx, lagging)
		default:
			err = s.beginRound(ctx, due)
		}
		if err != nil {
			return err
		}
	}
}

// hasRead reports whether a round has ended in a topic that is not empty.
func (s *session) hasRead() bool {
	return slices.ContainsFunc(s.partitions, func(c *cursor) bool { return c.goal > 0 })
}

// lagging returns the partitions to fetch next. Taking the oldest records first keeps few hours open in a backfill.
func (s *session) lagging() (cursors []*cursor) {
	for _, c := range s.partitions {
		if c.next < c.goal {
			cursors = append(cursors, c)
		}
	}
	slices.SortFunc(cursors, func(a, b *cursor) int { return cmp.Compare(a.timestamp, b.timestamp) })
	return cursors[:min(len(cursors), fetchesMax)]
}

// beginRound waits for new ends, but not beyond due.
func (s *session) beginRound(ctx context.Context, due time.Time) error {
	select {
	case <-s.polled:
	case <-time.After(max(time.Until(due), time.Millisecond)):
	case <-ctx.Done():
	}
	var ends []int64
	var offline int32
	s.report.update(func() { ends, offline = s.report.ends, s.report.offline })
	if err := s.open(ctx, int32(len(ends))); err != nil {
		return err
	}
	var unread error
	for i, end := range ends {
		c := s.partitions[i]
		c.goal = end
		if c.partition == offline {
			c.fail(fmt.Errorf("cannot read partition %d: it has no available leader", i))
		} else if c.next >= end {
			c.failure = nil
		}
		c.beyond++
		if end < 0 || end >= c.next {
			c.beyond = 0
		} else if c.beyond > staleRounds && c.partition != offline {
			c.goal = c.next + 1 // the fetch finds out whether the log has lost what was read
		}
		if c.failure != nil && time.Since(c.failedAt) > electionWait {
			unread = cmp.Or(unread, c.failure)
		}
	}
	s.report.update(func() { s.report.unread = unread })
	return nil
}

// fail ends the partition's round.
func (c *cursor) fail(err error) {
	if c.failure == nil {
		c.failedAt = time.Now()
	}
	c.failure, c.goal = err, c.next
}

// open gives the sink the partitions that it lacks.
func (s *session) open(ctx context.Context, count int32) error {
	var added []connect.Partition
	for p := int32(len(s.partitions)); p < count; p++ {
		added = append(added, connect.Partition{Topic: s.topic, Partition: p})
	}
	if added == nil {
		return nil
	}
	starts, err := s.sink.Open(ctx, added)
	s.report.setTable(s.sink.Status(s.topic))
	if err != nil {
		return err
	}
	for _, p := range added {
		s.partitions = append(s.partitions, &cursor{partition: p.Partition, next: starts[p], timestamp: math.MinInt64})
	}
	return nil
}

// persist repeats a call of the sink while its error is retriable.
func (s *session) persist(ctx context.Context, call func() error) error {
	for backoff, failed := backoffMin, false; ; backoff, failed = min(2*backoff, backoffMax), true {
		err := call()
		if err == nil && failed {
			s.setProblem(nil)
		}
		if !errors.Is(err, connect.ErrRetriable) || ctx.Err() != nil {
			return err
		}
		s.report.setTable(s.sink.Status(s.topic))
		s.setProblem(err)
		sleep.For(ctx, backoff)
	}
}

func (s *session) flush(ctx context.Context) error {
	err := s.persist(ctx, func() error {
		_, err := s.sink.Flush(ctx)
		return err
	})
	s.report.setTable(s.sink.Status(s.topic))
	if err == nil {
		s.setProblem(nil)
	}
	return err
}

func (s *session) read(ctx context.Context, cursors []*cursor) error {
	responses := eachPartition(int32(len(cursors)), func(i int32) *protocol.RecordsFetched {
		c := cursors[i]
		return s.source.fetch(ctx, c.partition, protocol.FetchRecords{
			Offset: c.next, MaxBytes: fetchBytes, Committed: true, LastEpoch: c.epoch,
		})
	})
	for i, m := range responses {
		var err error
		switch c := cursors[i]; {
		case m.Code == protocol.OffsetOutOfRange:
			err = s.outOfRange(ctx, c, m)
		case m.Failed():
			c.fail(fetchError(c.partition, m.Fault))
		case m.Next <= c.next:
			c.fail(fmt.Errorf("cannot read partition %d: the fetch of offset %d has timed out", c.partition, c.next))
		default:
			err = s.put(ctx, c, m)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// outOfRange leaves a log that has lost records to the next session, which compares it with the table.
func (s *session) outOfRange(ctx context.Context, c *cursor, m *protocol.RecordsFetched) error {
	start := s.source.lookup(ctx, c.partition, protocol.OffsetEarliest, false)
	switch {
	case m.DivergingEnd != nil || start >= 0 && start <= c.next:
		return fmt.Errorf("partition %d no longer has the records before offset %d: %w", c.partition, c.next,
			connect.ErrRedeliver)
	case start < 0:
		c.fail(fetchError(c.partition, m.Fault))
		return nil
	}
	if err := s.sink.Deleted(connect.Partition{Topic: s.topic, Partition: c.partition}, start); err != nil {
		return cmp.Or(s.flush(ctx), err) // the batch may have the only copy of earlier records
	}
	c.next, c.epoch = start, nil
	return nil
}

func (s *session) put(ctx context.Context, c *cursor, m *protocol.RecordsFetched) error {
	decoded, next, err := client.Decode(m)
	if err != nil {
		c.fail(fmt.Errorf("cannot read partition %d at offset %d: %w", c.partition, c.next, err))
		return nil
	}
	at := connect.Partition{Topic: s.topic, Partition: c.partition}
	records := slices.Grow(s.records, len(decoded))[:len(decoded)]
	s.records = records[:0]
	defer clear(records)
	for i, r := range decoded {
		records[i] = connect.Record{
			Topic: s.topic, Partition: c.partition, Original: at, Offset: r.Offset,
			Timestamp: r.Timestamp, Stamped: true, Key: dataOf(r.Key), Value: dataOf(r.Value),
		}
		for _, h := range r.Headers {
			records[i].Headers = append(records[i].Headers, connect.Header{Key: h.Key, Value: dataOf(h.Value)})
		}
		c.timestamp = r.Timestamp
	}
	if err := s.persist(ctx, func() error { return s.sink.Put(ctx, records) }); err != nil {
		return err
	}
	s.sink.Advance(at, next)
	c.next, c.epoch, c.failure, c.beyond = next, epochBefore(m, next), nil, 0
	return nil
}

func dataOf(b []byte) connect.Data {
	if b == nil {
		return connect.Data{}
	}
	return connect.Data{Value: b}
}

// epochBefore returns the leader epoch of the offset before next, or nil. The batches of m have been decoded.
func epochBefore(m *protocol.RecordsFetched, next int64) *protocol.LeaderEpoch {
	for rest := m.Batches; len(rest) > 0; {
		size, _ := record.Peek(rest)
		if b := record.Batch(rest); b.NextOffset() == next {
			return new(protocol.LeaderEpoch(b.LeaderEpoch()))
		}
		rest = rest[size:]
	}
	return m.LastEpoch
}
