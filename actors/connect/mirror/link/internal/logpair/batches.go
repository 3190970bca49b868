package logpair

import (
	"bytes"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/record"
)

type BatchResult uint8

const (
	Identical BatchResult = iota
	Cleaned               // compaction has changed at least one
	Different
)

// CompareBatches ignores what a copy changes: the leader epoch, the mark in the producer ID, and with it the CRC.
func CompareBatches(a, b record.Batch) BatchResult {
	identity := func(b record.Batch) [5]int64 {
		return [...]int64{b.BaseOffset(), b.LastOffset(), b.ProducerID() | record.MirroredProducer,
			int64(b.ProducerEpoch()), int64(b.BaseSequence())}
	}
	content := func(b record.Batch) [4]int64 {
		return [...]int64{int64(b.Attributes()), b.BaseTimestamp(), b.MaxTimestamp(), int64(b.NumRecords())}
	}
	switch {
	case (isFiller(a) || isFiller(b)) && a.LastOffset() == b.LastOffset() && !bytes.Equal(a.Payload(), b.Payload()):
		return Cleaned
	case identity(a) != identity(b):
		return Different
	case content(a) == content(b) && bytes.Equal(a.Payload(), b.Payload()):
		return Identical
	case !clusterapi.Complete(a) || !clusterapi.Complete(b) || a.HasDeleteHorizon() || b.HasDeleteHorizon():
		return Cleaned
	}
	return Different
}

// isFiller reports whether a batch only occupies an offset, after a truncation or a deletion of all records.
func isFiller(b record.Batch) bool { return b.NumRecords() == 0 && b.ProducerID() < 0 }
