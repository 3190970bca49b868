package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	backupRestore = "backup: troupe restore from a directory, cold"

	restoredTopic      = "restored"
	restoredBatchBytes = 64 << 10
)

// filledBackup is a directory with the backup of one topic, whose partitions are equal.
type filledBackup struct {
	dir        string
	partitions int32
	end        int64 // offset
}

// backupRestoreRow has the target "first record s" at most 10, and no more with the large backup than with the small.
// Times are from the start of the process. "all partitions s" is until ten connections have fetched the first batch of
// every partition, while the broker copies the backup in the background. A plain copy, measured once, is the least that
// a restore would take if it copied before it served.
func (r *run) backupRestoreRow() (err error) {
	if r.backupMB*1e6 < int64(r.tiered.partitions)*restoredBatchBytes {
		return errors.New("-backup-mb must give each of -partitions a batch of 64 KiB")
	}
	// Both backups, and the original or a copy of the large one.
	if err := r.requireSpace(r.backupMB * 22.5e6); err != nil {
		return err
	}
	root, err := filepath.Abs(filepath.Join(r.work, "backup"))
	if err = errors.Join(err, os.RemoveAll(root)); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(root)); unix.Sync() }()
	scratch := filepath.Join(root, "scratch")
	var restores, copies []turn
	for _, mb := range []int64{r.backupMB, 10 * r.backupMB} {
		b := &filledBackup{dir: filepath.Join(root, fmt.Sprint(mb)), partitions: int32(r.tiered.partitions)}
		began := time.Now()
		if err := b.fill(r.nodesOf("troupe", 1), scratch, mb*1e6); err != nil {
			return fmt.Errorf("backing up %d MB: %w", mb, err)
		}
		r.progress("produced and backed up %d MB in %.0f s", mb, time.Since(began).Seconds())
		restores = append(restores, turn{label: fmt.Sprintf("troupe, %d MB", mb), measure: func() (sample, error) {
			return b.cold(scratch, func() (sample, error) { return b.restore(r.nodesOf("troupe", 1)[0], scratch) })
		}})
		label := fmt.Sprintf("plain copy, %d MB", mb)
		copies = append(copies, turn{label: label, rounds: 1, measure: func() (sample, error) {
			return b.cold(scratch, func() (sample, error) { return b.copy(scratch) })
		}})
	}
	ofSmall := shareOf(restores[0].label, "first record s", "of small")
	if err := r.interleave(backupRestore, restores, ofSmall); err != nil {
		return err
	}
	return r.interleave(backupRestore, copies, nil)
}

// fill produces about the given bytes to a broker with backups, and then deletes the broker.
func (b *filledBackup) fill(nodes []process.Subject, scratch string, bytes int64) error {
	d, err := deploy(nodes, scratch, merged(backupSettings(10*time.Second), map[string]string{
		"remote.storage.url": "file://" + b.dir,
	}))
	if err != nil {
		return err
	}
	defer d.close()
	return d.during(func(admin *client) error {
		if err := admin.ready(restoredTopic, b.partitions); err != nil {
			return err
		}
		batch, records := encodeBatch(restoredBatchBytes)
		each := bytes / int64(b.partitions) / int64(len(batch))
		b.end = each * int64(records)
		frames := produceLoad{Topic: restoredTopic, Partitions: b.partitions}.frames(0, batch)
		if err := admin.fill(restoredTopic, frames, each*int64(b.partitions)); err != nil {
			return err
		}
		return awaitBackupOf(float64(each * int64(b.partitions) * int64(len(batch))))
	})
}

// cold measures with the backup outside the page cache, and deletes what the measurement has written.
func (b *filledBackup) cold(scratch string, measure func() (sample, error)) (sample, error) {
	unix.Sync()
	if err := errors.Join(b.eachFile(evictFile), os.MkdirAll(scratch, 0o755)); err != nil {
		return nil, err
	}
	s, err := measure()
	return s, errors.Join(err, os.RemoveAll(scratch))
}

func (b *filledBackup) eachFile(visit func(name string) error) error {
	return filepath.WalkDir(b.dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return visit(name)
	})
}

func (b *filledBackup) restore(node process.Subject, scratch string) (s sample, err error) {
	began := time.Now()
	broker, err := process.Start(node.Restoring("file://"+b.dir), filepath.Join(scratch, "node"), map[string]string{
		"backup.encryption.key": backupKey, "remote.storage.url": "file://" + filepath.Join(scratch, "store"),
	})
	if err != nil {
		return nil, err
	}
	defer broker.Kill()
	if err := b.readFirstBatches(broker.Addr, 0, b.partitions); err != nil {
		return nil, fmt.Errorf("%w; the log ends:\n%s", err, broker.Tail())
	}
	s = sample{"first record s": time.Since(began).Seconds()}
	errs := make([]error, downloads)
	var reading sync.WaitGroup
	for i := range errs {
		reading.Go(func() { errs[i] = b.readFirstBatches(broker.Addr, int32(i), downloads) })
	}
	reading.Wait()
	s["all partitions s"], s["RSS MB"] = time.Since(began).Seconds(), float64(broker.PeakRSS())/1e6
	return s, errors.Join(errors.Join(errs...), b.checkEnds(broker.Addr))
}

// readFirstBatches reads from every step-th partition, and retries while one is not served.
func (b *filledBackup) readFirstBatches(addr string, first, step int32) error {
	c, err := dial(addr)
	if err != nil {
		return err
	}
	defer c.Close()
	for p := first; p < b.partitions && err == nil; p += step {
		reader := logReader{client: c, topic: restoredTopic, partition: p, fetchBytes: restoredBatchBytes}
		err = poll(2*time.Minute, 10*time.Millisecond, func() error { return reader.advance(b.end) })
	}
	return err
}

func (b *filledBackup) checkEnds(addr string) error {
	c, err := dial(addr)
	if err != nil {
		return err
	}
	defer c.Close()
	ends, err := c.offsets(restoredTopic, b.partitions, latestOffset)
	if p := slices.IndexFunc(ends, func(end int64) bool { return end != b.end }); p >= 0 {
		return fmt.Errorf("partition %d ends at %d, expected %d", p, ends[p], b.end)
	}
	return err
}

// copy appends all objects to one file, and syncs that.
func (b *filledBackup) copy(scratch string) (sample, error) {
	began := time.Now()
	to, err := os.Create(filepath.Join(scratch, "copy"))
	if err != nil {
		return nil, err
	}
	var bytes int64
	err = b.eachFile(func(name string) error {
		from, err := os.Open(name)
		if err != nil {
			return err
		}
		n, err := io.Copy(struct{ io.Writer }{to}, from) // copy_file_range might share the blocks
		bytes += n
		return errors.Join(err, from.Close())
	})
	err = errors.Join(err, to.Sync(), to.Close())
	return sample{"copy s": time.Since(began).Seconds(), "copied MB": float64(bytes) / 1e6}, err
}
