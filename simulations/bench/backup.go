package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	backupThroughput = "backup: produce 256 KiB; troupe memory has backups"
	backupHalf       = "backup: produce at half the maximum without backups"

	backupKey = "a-key-for-the-backups-of-the-benchmarks"
	// backupIntervals is the number of backup.interval.ms in one measurement.
	backupIntervals = 4
)

func backupSettings(interval time.Duration) map[string]string {
	return map[string]string{
		"backup.enable": "true", "backup.encryption.key": backupKey,
		"backup.interval.ms": fmt.Sprint(interval.Milliseconds()),
	}
}

// backupProduceRow compares backups on and off, with a store that discards the records. Target: "of off" at least 0.9
// at half the maximum, where the row fails unless the backup keeps up. Each turn has a new broker and store. No record
// expires, so the backup must upload all of them.
func (r *run) backupProduceRow() error {
	const fastest = 1.5e9 // bytes per second
	if err := r.requireSpace(int64(fastest * (tieredLeadIn + r.span).Seconds())); err != nil {
		return err
	}
	load := largeBatches.produce
	load.Warm, load.For = tieredLeadIn, r.span
	turnOf := func(label string, settings map[string]string) turn {
		return turn{label: label, measure: func() (s sample, err error) {
			err = r.withTiered(tieredLayout{nodes: 1, settings: settings}, label, func(t *tieredSubject) error {
				return t.during(func(admin *client) (err error) {
					s, err = t.produceWithBackup(admin, load)
					return err
				})
			})
			return s, err
		}}
	}
	turns := []turn{turnOf(troupeLocal, nil), turnOf(troupeMemory, backupSettings(r.span/backupIntervals))}
	ofOff := shareOf(troupeLocal, "MB/s", "of off")
	if err := r.interleave(backupThroughput, turns, ofOff); err != nil {
		return err
	}
	maximum, _ := r.report.median(cellOf{backupThroughput, troupeLocal, "MB/s"})
	load.MBps, load.FromDue = maximum/2, true
	return r.interleave(backupHalf, turns, ofOff)
}

// produceWithBackup runs the load, and waits until a restore point has all of it. "CPU s/GB with drain" is from the
// first record to that point, so a backlog does not lower it.
func (t *tieredSubject) produceWithBackup(admin *client, load produceLoad) (sample, error) {
	if err := t.createTopic(admin, load.Partitions, nil); err != nil {
		return nil, err
	}
	load.Topic = t.topic
	cpu, storeCPU, on := cpuOf(t.brokers), t.store.cpu(), t.label != troupeLocal
	var progress backupProgress
	var unwatched error
	var watching sync.WaitGroup
	if on {
		watching.Go(func() { unwatched = progress.watch(load) })
	}
	got, err := load.run(t.brokers...)
	watching.Wait()
	ended := time.Now()
	ends, unlisted := admin.offsets(load.Topic, load.Partitions, latestOffset)
	if err = errors.Join(err, unwatched, unlisted); err != nil {
		return nil, err
	}
	batch, records := encodeBatch(load.BatchBytes)
	var produced float64
	for _, end := range ends {
		produced += float64(end / int64(records) * int64(len(batch)))
	}
	s := got.throughput.sample()
	s["p50 ms"], s["p99 ms"] = got.P50, got.P99
	if load.MBps > 0 {
		s["offered MB/s"] = load.MBps
	}
	if on {
		if err = errors.Join(awaitBackupOf(produced), t.store.checkBackupHas(produced)); err == nil && load.MBps > 0 {
			err = progress.checkKeptUp(produced, load)
		}
		s["points"], s["not in a point MB"] = float64(progress.points), (produced-progress.bytes)/1e6
		s["drain s"] = time.Since(ended).Seconds()
		s["store CPU s/GB"] = (t.store.cpu() - storeCPU).Seconds() / (produced / 1e9)
	}
	s["CPU s/GB with drain"] = (cpuOf(t.brokers) - cpu).Seconds() / (produced / 1e9)
	return s, err
}

// backupProgress is what a backup has achieved during a measurement.
type backupProgress struct {
	points int     // restore points with new records
	bytes  float64 // in the last one
}

// watch reads the size of the last restore point twice in each interval, until the load ends.
func (p *backupProgress) watch(load produceLoad) error {
	const readings = 2 * backupIntervals
	start := time.Now().Add(load.Warm)
	for i := range readings + 1 {
		time.Sleep(time.Until(start.Add(load.For * time.Duration(i) / readings)))
		bytes, err := brokerMetric("troupe_backup_size_bytes")
		if err != nil {
			return err
		}
		if i > 0 && bytes > p.bytes {
			p.points++
		}
		p.bytes = bytes
	}
	return nil
}

// checkKeptUp requires all points but one, and that the last lacks at most two intervals of the load.
func (p *backupProgress) checkKeptUp(produced float64, load produceLoad) error {
	allowed := 2 * load.MBps * 1e6 * load.For.Seconds() / backupIntervals
	if p.points < backupIntervals-1 || produced-p.bytes > allowed {
		return fmt.Errorf("the backup has not kept up: %d restore points in %d intervals have %.0f of %.0f MB",
			p.points, backupIntervals, p.bytes/1e6, produced/1e6)
	}
	return nil
}

// awaitBackupOf waits until a restore point has the given bytes of records.
func awaitBackupOf(bytes float64) error {
	return poll(time.Minute+time.Duration(bytes/50e6)*time.Second, 200*time.Millisecond, func() error {
		got, err := brokerMetric("troupe_backup_size_bytes")
		if err == nil && got < bytes {
			err = fmt.Errorf("the last restore point has %.0f of %.0f bytes", got, bytes)
		}
		return err
	})
}

// checkBackupHas confirms the broker's metric with the sizes of the objects that the server has received.
func (s *objectStore) checkBackupHas(bytes float64) error {
	client, err := s3Client(s.endpoint(), nil)
	if err != nil {
		return err
	}
	var stored float64
	options := minio.ListObjectsOptions{Prefix: storePrefix + "/backups/", Recursive: true}
	for o := range client.ListObjectsIter(context.Background(), process.ObjectBucket, options) {
		stored += float64(o.Size)
		if o.Err != nil {
			return o.Err
		}
	}
	if stored < bytes {
		return fmt.Errorf("the store has %.0f of %.0f bytes", stored, bytes)
	}
	return nil
}
