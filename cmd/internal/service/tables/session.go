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
	// A batch of records is large beyond largeBatch bytes, decompressed. One table at a time has such a batch in
	// memory, and the others wait for largeWait before they end their round.
	largeBatch = 4 << 20
	largeWait  = 5 * time.Second
	// electionWait is for how long a partition may be unreadable before the status says so.
	electionWait = 5 * time.Second
)

// session feeds one sink, from the table's offsets on.
type session struct {
	*runner
	lake       *iceberg.Lake
	sink       *iceberg.TableSink
	evict      context.CancelCauseFunc
	partitions []*cursor
	turn       *turn     // nil between turns
	large      bool      // it holds turns.large
	due        time.Time // of the next commit
	behind     bool      // the last turn ended before its goals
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

// run reads in rounds, each up to the ends that were known at its start. It commits at every interval, and as soon as
// it has caught up with a backlog.
func (s *session) run(ctx context.Context) error {
	s.due = time.Now().Add(s.interval)
	for started := false; ; s.endTurn() {
		var err error
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case s.behind, !started && s.hasRead(), !time.Now().Before(s.due) && s.partitions != nil:
			started = started || s.hasRead()
			err = s.commit(ctx)
		case s.lagging() != nil && s.beginReadingAhead():
			err = s.read(ctx, s.lagging())
		default:
			err = s.beginRound(ctx)
		}
		if err != nil {
			return err // with its turn, which stands for the memory of the sink
		}
	}
}

func (s *session) newTurn(reads bool) *turn {
	return &turn{
		reads: reads, background: s.behind || s.failed, memory: s.lake.Memory, patience: s.patience, cancel: s.evict,
	}
}

func (s *session) beginTurn(ctx context.Context, reads bool) error {
	s.turn = s.newTurn(reads)
	return s.service.turns.begin(ctx, s.turn)
}

// beginReadingAhead takes a turn before the commit is due, if the other tables leave one and the memory for it.
func (s *session) beginReadingAhead() bool {
	m, t := s.lake.Memory(), s.newTurn(true)
	if m.Batches-s.sink.Held() < m.Budget/4 && s.service.turns.tryBegin(t) {
		s.turn = t
	}
	return s.turn != nil
}

func (s *session) endTurn() {
	if s.turn != nil {
		s.service.turns.end(s.turn)
		s.turn = nil
	}
}

// commit takes a turn, reads up to the latest ends or for as long as the turn lasts, and flushes.
func (s *session) commit(ctx context.Context) error {
	if err := s.open(ctx); err != nil {
		return err
	}
	s.followPoll()
	reads := s.lagging() != nil
	if err := s.beginTurn(ctx, reads); err != nil {
		return err
	} else if reads {
		s.followPoll()
	}
	began := time.Now()
	for over := false; !over && s.lagging() != nil && ctx.Err() == nil; {
		if err := s.read(ctx, s.lagging()); err != nil {
			return err
		}
		if took := time.Since(began); s.service.turns.advance(s.turn, true) {
			over = took >= turnLength
		} else {
			over = took >= min(s.interval, turnLength) && !time.Now().Before(s.due)
		}
	}
	s.service.turns.advance(s.turn, false)
	s.due, s.behind = time.Now().Add(s.interval), s.lagging() != nil
	return s.flush(ctx)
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

// beginRound waits for new ends, but not beyond the next commit.
func (s *session) beginRound(ctx context.Context) error {
	select {
	case <-s.polled:
	case <-time.After(max(time.Until(s.due), time.Millisecond)):
	case <-ctx.Done():
	}
	if err := s.open(ctx); err != nil {
		return err
	}
	s.setGoals()
	return nil
}

// followPoll sets the goals if there are new ends.
func (s *session) followPoll() {
	select {
	case <-s.polled:
		s.setGoals()
	default:
	}
}

// setGoals leaves out partitions that have yet to be opened.
func (s *session) setGoals() {
	var ends []int64
	var offline int32
	s.report.update(func() { ends, offline = s.report.ends, s.report.offline })
	var unread error
	for i, end := range ends[:min(len(ends), len(s.partitions))] {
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
}

// fail ends the partition's round.
func (c *cursor) fail(err error) {
	if c.failure == nil {
		c.failedAt = time.Now()
	}
	c.failure, c.goal = err, c.next
}

// open gives the sink the partitions that it lacks.
func (s *session) open(ctx context.Context) error {
	var count int32
	s.report.update(func() { count = int32(len(s.report.ends)) })
	var added []connect.Partition
	for p := int32(len(s.partitions)); p < count; p++ {
		added = append(added, connect.Partition{Topic: s.topic, Partition: p})
	}
	if added == nil {
		return nil
	}
	defer s.endTurn()
	if err := s.beginTurn(ctx, false); err != nil {
		return err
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

// persist repeats a call of the sink while its error is retriable, unless other tables need what the session holds.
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
		if s.large || s.service.turns.isCrowded() {
			return err
		}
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
		s.failed = false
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

// put gives the sink the records of a fetch. It repeats some after a large batch, which the sink ignores.
func (s *session) put(ctx context.Context, c *cursor, m *protocol.RecordsFetched) error {
	err := record.ErrTooLarge
	if len(m.Batches) <= largeBatch {
		err = s.decode(ctx, c, m, largeBatch)
	}
	if !errors.Is(err, record.ErrTooLarge) {
		return err
	}
	select {
	case s.service.turns.large <- struct{}{}:
		s.large = true
		defer func() { s.large = false; <-s.service.turns.large }()
	case <-time.After(largeWait):
		c.goal = c.next
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
	limit := s.lake.Memory().RecordBatchMax
	if err = s.decode(ctx, c, m, int(limit)); errors.Is(err, record.ErrTooLarge) {
		return &iceberg.StopError{
			Problem: fmt.Sprintf("a batch of partition %d from offset %d on decompresses to more than %d bytes, which "+
				"the memory of tables does not allow", c.partition, c.next, limit),
			Advice: "raise iceberg.memory.bytes",
		}
	}
	return err
}

// decode is put for batches of up to batchMax bytes. It returns record.ErrTooLarge for others.
func (s *session) decode(ctx context.Context, c *cursor, m *protocol.RecordsFetched, batchMax int) error {
	at := connect.Partition{Topic: s.topic, Partition: c.partition}
	var records []connect.Record
	var failure error // of the sink
	next, err := client.DecodeInSteps(m, batchMax, func(decoded []protocol.Record) error {
		records = slices.Grow(records[:0], len(decoded))
		for _, r := range decoded {
			records, c.timestamp = append(records, recordOf(at, r)), r.Timestamp
		}
		failure = s.persist(ctx, func() error { return s.sink.Put(ctx, records) })
		s.service.turns.advance(s.turn, true)
		return cmp.Or(failure, ctx.Err())
	})
	switch {
	case err == nil:
		s.sink.Advance(at, next)
		c.next, c.epoch, c.failure, c.beyond = next, epochBefore(m, next), nil, 0
	case failure != nil || ctx.Err() != nil || errors.Is(err, record.ErrTooLarge):
		return err
	default:
		c.fail(fmt.Errorf("cannot read partition %d at offset %d: %w", c.partition, c.next, err))
	}
	return nil
}

func recordOf(at connect.Partition, r protocol.Record) connect.Record {
	converted := connect.Record{
		Topic: at.Topic, Partition: at.Partition, Original: at, Offset: r.Offset,
		Timestamp: r.Timestamp, Stamped: true, Key: dataOf(r.Key), Value: dataOf(r.Value),
	}
	for _, h := range r.Headers {
		converted.Headers = append(converted.Headers, connect.Header{Key: h.Key, Value: dataOf(h.Value)})
	}
	return converted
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
