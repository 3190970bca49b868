package view

import (
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replica"
)

// Handle is one incarnation of a partition replica on this node: where to send to and what to read. Look it up in the Table for
// every request; when the actor fails and the log is opened again the Table gets a new Handle.
type Handle struct {
	Partition protocol.TopicPartition
	// TopicName is for messages to people and metrics.
	TopicName string
	// Dir is the name of the log directory it lives in (Dir.Name).
	Dir string
	// PID of the actor; zero if the log could not be opened, and then View().Err says why. Fixed for the life of the Handle.
	PID actors.PID
	// Backlog bounds what Kafka connections send to PID.
	Backlog Backlog

	view    atomic.Pointer[View]
	waiters atomic.Pointer[waiters] // nil until a reader waits
	metered atomic.Pointer[Traffic] // traffic, once in a Table; the actor may publish during Put
	traffic *Traffic
	watch   func(*Handle) // of the Table; nil mostly

	internal HandleInternals
}

// HandleInternals are the fields of a Handle that are not public API.
type HandleInternals struct {
	Future atomic.Pointer[Future] // the host's
	// of the last question about who is in sync; it passes to the next Handle of the partition
	Doubt atomic.Pointer[replica.Doubt]
	FS    env.FS // of Dir

	Sealing atomic.Bool // the replica's seal is being written or removed

	Shortage atomic.Uint32 // see Shortage
	Refusal  atomic.Pointer[WriteRefusal]

	Producers atomic.Int64 // see Handle.Producers

	TruncatedEpoch protocol.LeaderEpoch // of the last ordered truncation that the log was opened with, or 0
	CheckCleaned   atomic.Bool          // a truncation may have voided the cleaner's checkpoint
}

// OfHandle returns the internal fields of h.
func OfHandle(h *Handle) *HandleInternals { return &h.internal }

// NewHandle builds a handle that serves v. The partition host builds the real ones; others build them for tests.
func NewHandle(tp protocol.TopicPartition, topicName string, pid actors.PID, v *View) *Handle {
	h := &Handle{Partition: tp, TopicName: topicName, PID: pid, traffic: &Traffic{}}
	h.view.Store(v)
	return h
}

// View is what can be read now: immutable, never nil, good on any goroutine for as long as it is held.
func (h *Handle) View() *View { return h.view.Load() }

// Producers is the number of idempotent producers that the replica remembers.
func (h *Handle) Producers() int64 { return h.internal.Producers.Load() }

// Future is the copy in the log directory that the replica moves to; nil if it stays.
func (h *Handle) Future() *Future { return h.internal.Future.Load() }

// Publish replaces the view and wakes the readers that wait for it. Only the partition's actor calls it (and, once that
// has stopped, the host).
func (h *Handle) Publish(v *View) {
	h.view.Store(v)
	h.metered.Load().markChanged()
	if h.watch != nil {
		h.watch(h)
	}
	if waiting := h.waiters.Load(); waiting != nil {
		waiting.wake(v)
	}
}

// Traffic is what went into a replica here and out of it since the node started; it passes to the next Handle of the partition. Records
// are counted as offsets: what compaction or an abort takes from a reader counts too. The two halves are written by different threads and
// lie apart, so that they do not share a line of the cache.
type Traffic struct {
	RecordsIn, BatchesIn, BytesIn atomic.Int64 // by the actor alone: what it appended as the leader, markers of transactions included
	_                             [128]byte
	RecordsOut, BytesOut          atomic.Int64 // by whoever read for a consumer
	metering
}

// Traffic of the partition; never nil.
func (h *Handle) Traffic() *Traffic { return h.traffic }

// Fetched counts what was given to a consumer.
func (t *Traffic) Fetched(records, bytes int64) {
	t.RecordsOut.Add(records)
	t.BytesOut.Add(bytes)
	t.markChanged()
}

// Future is the copy of a replica in the log directory that it moves to.
type Future struct {
	Dir  string
	Size int64 // bytes
	Lag  int64 // about how many offsets it lacks
}

// Shortage says why a replica cannot keep up with its leader.
type Shortage = uint32

const (
	NoShortage Shortage = iota
	AwaitsRoom          // a move is paused by intake
	DiskFull            // the file system refuses writes
)

// SetShortage records why the replica cannot keep up.
func SetShortage(h *Handle, s Shortage) {
	if h.internal.Shortage.Load() != s {
		h.internal.Shortage.Store(s)
		h.metered.Load().markChanged()
	}
}

// MarkChanged has the next Table.Measure visit the replica.
func MarkChanged(h *Handle) { h.metered.Load().markChanged() }
