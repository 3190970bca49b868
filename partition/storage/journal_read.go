package storage

import (
	"errors"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Continuation returns the batches that a start would append to a log whose files end at an offset. It is for tools
// that read the directory of a running or crashed broker, and changes nothing. Blocks.
func (c *JournalContent) Continuation(files env.FS, tp protocol.TopicPartition, end int64) ([]record.Batch, error) {
	if batches, err := continuation(c.Entries[tp], 0, end); len(batches) == 0 {
		return nil, err
	}
	positions, err := ReadPositions(files)
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return nil, err
	}
	lowered := uint32(0)
	for _, p := range positions {
		if p.Partition == tp {
			lowered = p.Position.Lowered
		}
	}
	if b, err := ReadFile(files, DirName(tp)+"/"+loweredName); err == nil {
		if p, _, err := format.ParseLowered(b); err == nil {
			lowered = max(lowered, p.Lowered)
		}
	}
	return continuation(c.Entries[tp], lowered, end)
}

// continuation returns the batches that follow end without a gap, in the entries that no truncation has voided.
func continuation(entries []format.JournalEntry, lowered uint32, end int64) (all []record.Batch, err error) {
	for _, e := range entries {
		if e.Lowered < lowered || e.From > end {
			continue
		}
		batches, err := journalBatches(e.Bytes, end)
		if err != nil {
			return nil, err
		}
		if len(batches) > 0 {
			all, end = append(all, batches...), batches[len(batches)-1].NextOffset()
		}
	}
	return all, nil
}
