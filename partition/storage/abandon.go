package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// Loss is what a log of a stopped broker lacks.
type Loss struct {
	Holes []Hole

	absent bool // the directory itself is lost
	o      Options
	log    *inventory
	epochs history
}

// FindLoss reads a whole log in the log directory fsys, and changes nothing. Blocks.
func FindLoss(fsys env.FS, tp protocol.TopicPartition) (*Loss, error) {
	l := &Loss{o: Options{Dir: DirName(tp), FS: fsys, Files: NewFiles(fsys, 0)}}
	positions, err := ReadPositions(fsys)
	if err != nil && !errors.Is(err, ErrCorrupt) { // a broker also starts without a corrupt checkpoint
		return nil, err
	}
	for _, e := range positions {
		if e.Partition == tp {
			l.o.Checkpoint = &e.Position
		}
	}
	starts, err := ReadOffsets(fsys, LogStartsName)
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return nil, err
	}
	for _, e := range starts {
		if e.Partition == tp {
			l.o.StartOffset = e.Offset
		}
	}
	files, err := listSegments(fsys, l.o.Dir)
	// Without a checkpoint, a missing directory is a mistyped name.
	l.absent = errors.Is(err, fs.ErrNotExist) && l.o.Checkpoint != nil
	if err != nil && !l.absent {
		return nil, err
	}
	l.log, err = inventoryOf(l.o, files)
	if err != nil {
		return nil, err
	}
	l.epochs, l.log.history = l.log.history, history{} // a wrong epoch checkpoint must not cost records
	l.Holes, err = l.log.holes(0, true)
	return l, err
}

// Accept fills each hole with an empty batch, as compaction leaves them, so that the log opens and no offset is used
// twice. Corrupt bytes are set aside, and the next Open rebuilds the indexes. Blocks.
func (l *Loss) Accept() error {
	if l.absent {
		if err := l.o.FS.Mkdir(l.o.Dir); err != nil {
			return err
		}
		if err := l.o.FS.SyncDir("."); err != nil {
			return err
		}
	}
	if err := forceRescan(l.o); err != nil {
		return err
	}
	for _, h := range slices.Backward(l.Holes) { // a splice moves the bytes behind it
		if h.To-h.segment > math.MaxInt32 {
			return fmt.Errorf("offsets %d to %d do not fit into one segment", h.segment, h.To-1)
		}
		p := l.log.patch(l.o, h)
		if h.To > h.From {
			epoch := max(h.before, min(l.epochs.at(h.From), h.after), min(0, h.after))
			if err := p.stage([]record.Batch{emptyBatch(h.From, h.To, epoch)}); err != nil {
				return err
			}
		}
		if err := p.splice(); err != nil {
			return err
		}
	}
	return nil
}

// emptyBatch covers the offsets [from, to), without records, timestamps or producer.
func emptyBatch(from, to int64, epoch int32) record.Batch {
	b := make(record.Batch, record.HeaderSize)
	b.SetBaseOffset(from)
	b.SetLeaderEpoch(epoch)
	b[record.MagicAt] = record.Magic2
	binary.BigEndian.PutUint32(b[record.BatchLengthAt:], record.HeaderSize-record.LeaderEpochAt)
	binary.BigEndian.PutUint32(b[record.LastOffsetDeltaAt:], uint32(to-from-1))
	for i := record.BaseTimestampAt; i < record.NumRecordsAt; i++ {
		b[i] = 0xff
	}
	binary.BigEndian.PutUint32(b[record.CRCAt:], b.ComputeCRC())
	return b
}
