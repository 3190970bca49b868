package storage

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/partition/storage/format"
)

// A killed process leaves its truncation in the page cache. What the next start does not find must stay gone after a
// power loss, or it would be mixed with new batches at the same offsets.
func TestInterruptedTruncationIsDurableAfterTheNextStart(t *testing.T) {
	cases := map[string]func(x *fixture, offset int64, o Options) (truncate func() error){
		"a follower's": func(x *fixture, offset int64, _ Options) func() error {
			return func() error { return x.l.TruncateTo(offset) }
		},
		"of a torn tail": func(x *fixture, offset int64, o Options) func() error {
			x.corruptBatch(offset)
			return func() error {
				_, _, err := Open(o)
				return err
			}
		},
	}
	for name, prepare := range cases {
		t.Run(name, func(t *testing.T) {
			for kill, finished := 1, false; !finished; kill++ {
				x := newFixture(t)
				x.mustAppend(100, 100)
				x.flush()
				checkpoint := x.l.Position()
				x.mustAppend(slices.Repeat([]int{400}, 8)...)
				mustSucceed(t, x.fs.SyncAll())
				truncate := prepare(x, checkpoint.Offset, optionsAt(x.fs, checkpoint))
				x.fs.stopAt = x.fs.ops + kill
				finished = truncate() == nil
				x.fs.stopAt = 0

				restarted, _, err := Open(optionsAt(x.fs, checkpoint))
				mustSucceed(t, err)
				l, found, err := Open(optionsAt(x.fs.powerLoss(keepNone, 512), checkpoint))
				mustSucceed(t, err)
				if l.EndOffset() != restarted.EndOffset() || found.TruncatedBytes > 0 {
					t.Errorf("killed at operation %d, the log ended at %d; after a power loss at %d plus %d bytes",
						kill, restarted.EndOffset(), l.EndOffset(), found.TruncatedBytes)
				}
			}
		})
	}
}

func optionsAt(files *memFS, checkpoint format.Position) Options {
	o := testOptions(files)
	o.Checkpoint = &checkpoint
	return o
}

// corruptBatch durably changes the last byte of a batch in the first segment.
func (x *fixture) corruptBatch(offset int64) {
	end := int64(0)
	for _, b := range x.model {
		if b.BaseOffset() <= offset {
			end += int64(len(b))
		}
	}
	f, err := x.fs.Open(testDir+"/"+offsetName(0, logSuffix), true)
	mustSucceed(x.t, err)
	_, err = f.WriteAt([]byte{0xff}, end-1)
	mustSucceed(x.t, err)
	mustSucceed(x.t, f.Sync())
	mustSucceed(x.t, f.Close())
}
