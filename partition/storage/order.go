package storage

import (
	"bytes"
	"fmt"
	"hash/crc32"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/removal"
)

// The files of a log that has had a protocol.Truncation.
const (
	// orderName has one line: the version 0, the fields of orderState, and the CRC-32 of the text before it.
	orderName   = "truncation-checkpoint"
	orderFormat = "0 %d %d %d "
	// recleanName is empty. It exists until the cleaner has dropped its checkpoint of the log.
	recleanName = "cleaner-checkpoint-void"
)

type orderState struct {
	// applied is the leader epoch of the last finished order. Batches cannot show it, because a log may be empty.
	applied protocol.LeaderEpoch
	// gapEnd is the end offset of an unfinished order if no batch has the offset before it, else 0.
	gapEnd   int64
	gapEpoch int32
}

func (s orderState) encode() []byte {
	b := fmt.Appendf(nil, orderFormat, s.applied, s.gapEnd, s.gapEpoch)
	return fmt.Appendf(b, "%08x\n", crc32.ChecksumIEEE(b))
}

func (l *Log) readOrder() (s orderState, err error) {
	b, err := ReadFile(l.files.fs, l.dir+"/"+orderName)
	if err != nil {
		return s, ignoreMissing(err)
	}
	_, _ = fmt.Sscanf(string(b), orderFormat, &s.applied, &s.gapEnd, &s.gapEpoch)
	if !bytes.Equal(b, s.encode()) {
		l.log.Warn("ignoring a corrupt "+orderName+": the leader epochs of the batches decide", "dir", l.dir)
		return orderState{}, nil
	}
	return s, nil
}

// AppliedOrder returns the leader epoch of the last FinishOrder, or 0. Blocks.
func (l *Log) AppliedOrder() (protocol.LeaderEpoch, error) {
	s, err := l.readOrder()
	return s.applied, err
}

// TruncateByOrder sets the batches from end on aside and removes them, from a log that was just opened. A shorter log
// is unchanged. At or below the log start offset it is Restart, with these producers. It can be repeated after a crash.
// The caller then closes the log cleanly, lowers its checkpoints and calls FinishOrder. Blocks.
//
// If end lies in a compaction gap, the log gets an empty batch at the offset before it. An empty segment would not do:
// a new follower could never reach the leader's end offset.
func (l *Log) TruncateByOrder(end int64, producers []byte) error {
	s, err := l.readOrder()
	if err == nil && end < l.end {
		err = l.prepareOrder(end, &s)
	}
	inGap := l.start < end && end <= s.gapEnd
	switch {
	case err != nil || end >= l.end:
	case end <= l.start:
		err = l.Restart(end, producers)
	case inGap:
		err = l.TruncateTo(end - 1)
	default:
		err = l.TruncateTo(end)
	}
	if err == nil && inGap && l.end < end {
		err = l.Append([]record.Batch{emptyBatch(end-1, end, s.gapEpoch)})
	}
	return err
}

// prepareOrder persists what the truncation will destroy: the tail, and the knowledge that the log reached end.
func (l *Log) prepareOrder(end int64, s *orderState) error {
	s.gapEnd = 0
	if end > l.start {
		span, err := l.View().Locate(end-1, l.end, 1)
		if err != nil {
			return err
		}
		span.Release()
		if span.Len == 0 || span.FirstOffset >= end {
			s.gapEnd, s.gapEpoch = end, l.epochs.At(end-1)
		}
	}
	if err := ReplaceFile(l.files.fs, l.dir, orderName, s.encode()); err != nil {
		return err
	}
	l.published = max(l.published, l.end) // the journal may have the tail from before the log was opened
	if l.start == l.end || removal.Decide(removal.Ordered{}) == removal.Delete {
		return nil
	}
	return l.SetAsideAs(max(end, l.start), HoldMissing)
}

// FinishOrder durably records that the orders up to a leader epoch are applied. Blocks.
func (l *Log) FinishOrder(epoch protocol.LeaderEpoch) error {
	if err := ReplaceFile(l.files.fs, l.dir, recleanName, nil); err != nil {
		return err
	}
	return ReplaceFile(l.files.fs, l.dir, orderName, orderState{applied: epoch}.encode())
}

// ResetCleaning calls forget if the log in dir has finished an order since forget last succeeded. Blocks.
func ResetCleaning(fsys env.FS, dir string, forget func() error) error {
	if _, err := fsys.Stat(dir + "/" + recleanName); err != nil {
		return ignoreMissing(err)
	}
	if err := forget(); err != nil {
		return err
	}
	return fsys.Remove(dir + "/" + recleanName)
}
