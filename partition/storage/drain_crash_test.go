package storage

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/tail"
)

// busyDirectory is a log directory whose journal has grown to its largest size, and covers enough logs for a delayed
// drain.
type busyDirectory struct {
	t       *testing.T
	fs      *memFS
	journal *Journal
	logs    []*fixture
	// acknowledged is the number of batches of each log that must survive.
	acknowledged []int
}

func busyOptions(files *memFS, partition int) Options {
	o := testOptions(files)
	o.Dir = DirName(protocol.TopicPartition{Topic: protocol.TopicID{15: 1}, Partition: int32(partition)})
	o.Config.SegmentBytes, o.Config.Durability = 24<<10, protocol.DurabilityDisk
	return o
}

func newBusyDirectory(t *testing.T, direct bool) *busyDirectory {
	const journalSize = 16 << 10
	d := &busyDirectory{t: t, fs: newMemFS()}
	disk := &countedFS{FS: d.fs}
	tails := NewTails(TailsConfig{FS: disk, Account: tail.NewPool(16<<20, nil).Account(1), Scale: 8})
	tails.SetDirect(direct)
	for partition := range drainAllFrom {
		o := busyOptions(d.fs, partition)
		o.FS, o.Files = disk, NewFiles(disk, 0)
		l, err := Create(o)
		mustSucceed(t, err)
		l.UseTail(tails, nil)
		x := &fixture{t: t, l: l, ts: 1_600_000_000_000}
		x.mustAppend(100)
		x.flush()
		d.logs, d.acknowledged = append(d.logs, x), append(d.acknowledged, 1)
	}
	for _, name := range journalNames {
		f, err := d.fs.Create(name)
		mustSucceed(t, err)
		_, err = f.WriteAt(make([]byte, journalGrowth*journalSize), 0)
		mustSucceed(t, err)
		mustSucceed(t, f.Close())
	}
	d.journal = NewJournal(d.fs, journalSize, &JournalContent{})
	mustSucceed(t, d.journal.Begin())
	return d
}

// commit appends a batch to a log, and has the journal acknowledge it.
func (d *busyDirectory) commit(partition, size int) {
	x := d.logs[partition]
	x.mustAppend(size)
	task := x.l.CommitTask()
	if task == nil || !d.journal.Fits(1, task.JournalBytes()) {
		d.t.Fatal("the journal cannot take the batch")
	}
	mustSucceed(d.t, d.journal.Write([]*FlushTask{task}))
	if !task.Journaled() {
		d.t.Fatal("the journal has left the batch out")
	}
	mustSucceed(d.t, x.l.Flushed(task, nil))
	d.acknowledged[partition] = len(x.model)
}

// recoverFrom checks that every log has its acknowledged batches, and nothing that was not appended.
func (d *busyDirectory) recoverFrom(files *memFS) {
	content, err := ReadJournal(files, false)
	mustSucceed(d.t, err)
	for partition, x := range d.logs {
		o := busyOptions(files, partition)
		o.Journal = content.Entries[x.l.tp]
		l, _, err := Open(o)
		mustSucceed(d.t, err)
		found := readLog(d.t, l.View(), 1<<20)
		if len(found) < d.acknowledged[partition] || len(found) > len(x.model) {
			d.t.Fatalf("partition %d has %d batches; %d were acknowledged",
				partition, len(found), d.acknowledged[partition])
		}
		sameBatches(d.t, found, x.model[:len(found)])
	}
}

func TestPowerLossAroundADelayedDrainLosesNothing(t *testing.T) {
	for seed, direct := range []bool{false, true} {
		t.Run(fmt.Sprintf("direct=%t", direct), func(t *testing.T) {
			t.Parallel()
			d, random := newBusyDirectory(t, direct), rand.New(rand.NewPCG(uint64(seed), 1))
			d.fs.fail = func(string, string) (int, error) { // before an operation, with the file system locked
				if random.IntN(6) == 0 {
					keep := []func() bool{keepNone, keepAll, keepSome(random.Uint64())}[random.IntN(3)]
					d.recoverFrom(&memFS{root: d.fs.root.afterLoss(keep, 512, map[*node]*node{}), now: d.fs.now})
				}
				return 0, nil
			}
			// After three drains, both journal files have been overwritten.
			for commits, drains, delayed := 0, 0, 0; drains < 3; commits++ {
				d.commit(commits%len(d.logs), 1000+random.IntN(8000))
				if d.journal.Drainable() && !d.journal.DrainDue() {
					delayed++
				}
				if !d.journal.DrainDue() {
					continue
				}
				if delayed == 0 {
					t.Fatal("the drain was not delayed")
				}
				for _, write := range d.journal.DrainWrites() {
					if random.IntN(2) == 0 { // another thread gets there first
						write.Try()
					}
				}
				mustSucceed(t, d.journal.Drain()())
				d.journal.Drained()
				drains, delayed = drains+1, 0
			}
			d.recoverFrom(d.fs.powerLoss(keepNone, 512))
		})
	}
}
