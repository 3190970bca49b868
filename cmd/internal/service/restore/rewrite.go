package restore

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition/backup"
)

const (
	// offsetsKeptMax bounds the offsets that can be kept, because they are also the sequence numbers.
	offsetsKeptMax = 1 << 30
	// smallBytes bounds a partition that is held in memory without compacting it.
	smallBytes = 4 << 20
)

// canKeepOffsets is true only for compacted topics, because gaps in any other log look like damage.
func (s *Source) canKeepOffsets(t selection) bool {
	return s.compacted(t.Topic) &&
		!slices.ContainsFunc(t.partitions, func(p backup.Partition) bool { return p.End > offsetsKeptMax })
}

// holdsState reports whether a compacted topic must be readable without the object store. The names that workers
// outside the brokers use are unknown, but those create their topics with tiering turned off.
func (s *Source) holdsState(t selection) bool {
	if s.setting(t.Topic, record.MirrorSource) != "" {
		return false
	}
	tiered, _ := config.Find(entriesOf(t.Config), config.RemoteEnable)
	return config.IsStateTopic(t.Name, s.static) || tiered == "false" &&
		!slices.ContainsFunc(t.partitions, func(p backup.Partition) bool { return p.Start > 0 || p.Bytes > smallBytes })
}

// rewrite is what remains to be written of a partition that stays local. The same records always give the same batches,
// whose sequence numbers are their offsets, so a repetition is a duplicate.
type rewrite struct {
	producer int64
	// Invariant: the offsets of records ascend within [next, end).
	records   []record.Record
	next, end int64
	// appendTime keeps the timestamps in a topic with LogAppendTime.
	appendTime bool
}

// add appends records with new offsets.
func (w *rewrite) add(records []record.Record) {
	for _, r := range records {
		r.Offset = w.end
		w.records = append(w.records, r)
		w.end++
	}
}

// nextBatch removes the first records, and returns their batch.
func (w *rewrite) nextBatch() (record.Batch, error) {
	options := record.Options{Idempotent: true, ProducerID: w.producer, BaseSequence: int32(w.next)}
	first, end := w.records[0], w.end
	invariant.Check(w.next <= first.Offset && first.Offset < end, "offset %d in [%d, %d)", first.Offset, w.next, end)
	measured := record.NewBuilder(options)
	for _, r := range w.records {
		if measured.Size() >= batchBytes || w.appendTime && r.Timestamp != first.Timestamp {
			end = r.Offset
			break
		}
		measured.Append(r.Timestamp, r.Key, r.Value, r.Headers)
	}
	batch, err := record.BuildSparse(options, w.records[:measured.Len()], w.next, end)
	if err == nil && w.appendTime {
		batch.SetLogAppendTime(first.Timestamp)
	}
	w.records = w.records[measured.Len():]
	w.next = end
	return batch, err
}
