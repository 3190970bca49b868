package archiver

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

var (
	errLeaderChanged = errors.New("its leader has changed")
	errUnsettled     = errors.New("its new leader does not know the committed offsets yet")
	errCompacted     = errors.New("compaction has removed records before their upload")
)

// session is an agent's part in one attempt at a restore point. Only its own rounds upload meanwhile.
type session struct {
	attempt uint64
	base    base
	began   int64         // Unix milliseconds
	expires time.Duration // monotonic, as is patience
	marked  map[protocol.TopicPartition]*marked
	// stuck is that of the response.
	stuck []int64

	// flush is the request for the uploads, until it has its response.
	// Invariant: the session does not expire while flush is set.
	flush    *protocol.BackupStep
	patience time.Duration
	redo     map[string]int64
	pace     int64 // bytes per second
}

// uploadState is how far a session has uploaded a partition: uploadPending -> uploadBegun -> uploadComplete.
type uploadState uint8

const (
	uploadPending  uploadState = iota
	uploadBegun                // the draft was compared with the first mark, and may now pass it
	uploadComplete             // the draft has reached the last mark
)

// marked is a replica in a session.
type marked struct {
	// handle is nil unless the node has led the partition in epoch.
	handle *view.Handle
	epoch  protocol.LeaderEpoch
	// first is the view of the first mark. It still reads records that DeleteRecords has hidden since.
	first     *view.View
	compacted compactions
	window    points.Window
	// reads are those of the transactions that are open at the end of the draft, by producer.
	reads map[int64][]points.Read

	upload  uploadState
	retries int   // Invariant: retries <= retriesMax.
	retried error // of the last read that was to be repeated
	err     error // Invariant: it never becomes nil again.
}

// copied is false for the one topic that no restore needs.
func (m *marked) copied() bool { return m.handle.TopicName != protocol.TransactionsTopic }

func leads(v *view.View) bool { return v.Err == protocol.None && v.Leader && !v.Replaced }

func (s *session) partitions() []protocol.TopicPartition {
	return slices.SortedFunc(maps.Keys(s.marked), protocol.TopicPartition.Compare)
}

// observe takes a mark, unless it is -1, and notes changes of leadership.
func (s *session) observe(table *view.Table, mark int) {
	if s.marked == nil {
		s.marked = map[protocol.TopicPartition]*marked{}
	}
	table.Each(func(h *view.Handle) bool {
		v, m := h.View(), s.marked[h.Partition]
		switch {
		case !leads(v) && m == nil && v.Err == protocol.None && v.LogEndOffset == 0:
			return true // it may be new, and about to lead
		case m == nil:
			m = &marked{}
			// A partition in its first epoch that was not here before has had no records so far.
			s.marked[h.Partition] = m
			if leads(v) && (mark == points.MarkFirst || v.LeaderEpoch == 0) {
				m.handle = h
				m.epoch = v.LeaderEpoch
				m.first = v
			}
			// Any compaction of a partition that is newer than the first mark has happened during the session.
			if m.handle != nil && mark == points.MarkFirst {
				m.compacted = compactionsOf(v)
			}
		}
		m.take(h, v, mark)
		return true
	})
}

func (m *marked) take(h *view.Handle, v *view.View, mark int) {
	switch {
	case m.err != nil:
	case !leads(v) || m.handle != h || m.epoch != v.LeaderEpoch || m.first.Log.Stale():
		m.err = errLeaderChanged
	case v.HighWatermark < v.EpochStartOffset:
		m.err = errUnsettled
	case !knowsStart(m.first):
		m.err = errors.New("its start offset is not known, because tiered storage is unavailable")
	case mark >= 0:
		m.window.Marks[mark] = v.HighWatermark
		m.window.Mirrored = v.Config.Mirrored
		if m.window.Mirrored {
			m.window.Stable = v.LastStableOffset
		}
	}
}

// note adds what a chunk says of transactions.
func (m *marked) note(s points.Summary, ended []points.Ended) {
	for _, t := range ended {
		t.Reads = append(m.reads[t.Producer], t.Reads...)
		delete(m.reads, t.Producer)
		if t.Marker >= m.window.Marks[points.MarkFirst] {
			m.window.Ended = append(m.window.Ended, t)
		}
	}
	for _, t := range s.Transactions {
		if t.Marker >= 0 || len(t.Reads) == 0 {
			continue
		}
		if m.reads == nil {
			m.reads = map[int64][]points.Read{}
		}
		m.reads[t.Producer] = append(m.reads[t.Producer], t.Reads...)
	}
}

// compactions changes whenever compaction has removed records of a replica, in either tier.
type compactions struct {
	local  uint64
	remote int64
}

func compactionsOf(v *view.View) compactions {
	c := compactions{local: v.Log.Compactions()}
	if r := view.OfView(v).Remote; r != nil && r.Head != nil && v.Config.Compact {
		for _, e := range r.Head.Extents {
			if e.Dirty < e.Bytes || e.Bytes == 0 {
				c.remote += e.Bytes - e.Dirty + e.End - e.Base
			}
		}
	}
	return c
}
