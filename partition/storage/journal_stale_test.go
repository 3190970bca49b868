package storage

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// A record may contain anything, a journal frame included. Once the start of the frame around it is overwritten,
// recovery must not take it for the newest frame of the file.
func TestRecordContentNeverPassesAsAJournalFrame(t *testing.T) {
	inner := format.AppendFrameHeader(nil, 1<<40, 0)
	format.SealFrame(inner, 0)
	for page := 2; page <= 4; page++ {
		x := newJournaled(t, 64<<10)
		x.l.config.SegmentBytes = 1 << 20
		b := batch(t, x.l.EndOffset(), 1, x.epoch, x.ts, 5*journalPage)
		copy(b[page*journalPage-format.FrameHeaderSize-format.FrameEntrySize:], inner)
		b.SealCRC()
		if err := x.l.Append([]record.Batch{b}); err != nil {
			t.Fatal(err)
		}
		x.model = append(x.model, b)
		task := x.l.RecordsTask()
		err := x.j.Write([]*FlushTask{task})
		if err == nil && !task.Journaled() {
			err = task.Run()
		}
		if err := x.l.Flushed(task, err); err != nil {
			t.Fatal(err)
		}
		x.flush()

		x.begin(64 << 10) // the file is reused
		x.mustAppend(100)
		x.write()
		x.crash()
		x.check()
	}
}
