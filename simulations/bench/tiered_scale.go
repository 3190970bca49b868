package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	fewObjects   = 1000
	chunkRecords = 8192 // of 1,000 bytes: a chunk of the default size
	objectsTopic = "objects"
	generator    = "github.com/troupe-broker/troupe/partition/internal/remote/synthetic"
)

// syntheticLog is a stopped broker whose only partition has a generated remote log.
type syntheticLog struct {
	node   process.Subject
	dir    string
	chunks int
}

func (l syntheticLog) prefix() string { return fmt.Sprint(l.chunks) }
func (l syntheticLog) label() string  { return fmt.Sprint(l.chunks, " objects") }

// offsetAt is the base offset of the chunk at a percentage of the log.
func (l syntheticLog) offsetAt(percent int) int64 { return int64(l.chunks*percent/100) * chunkRecords }

const fetchAt, lookupAt = 35, 65

// tieredObjectsRow has these targets: each "ratio" at most 2, and "more RSS MB" at most 100. Each turn starts the
// broker, so the fetch and the timestamp lookup are cold. It runs `go run`, so it needs the source tree. Most chunks
// do not exist, so background work that visits every object is not measured.
func (r *run) tieredObjectsRow() (err error) {
	dir := r.fresh()
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	files, err := r.startStore(troupeFile, filepath.Join(dir, "store"), false)
	if err != nil {
		return err
	}
	var logs []syntheticLog
	for _, chunks := range []int{fewObjects, r.tiered.objects} {
		l := syntheticLog{r.nodesOf("troupe", 1)[0], filepath.Join(dir, fmt.Sprint(chunks)), chunks}
		if err := l.generate(files); err != nil {
			return fmt.Errorf("generating %s: %w", l.label(), err)
		}
		logs = append(logs, l)
	}
	if err := r.compareObjects("tiered: objects in one partition; a directory", files, logs); err != nil {
		return err
	}
	memory, err := r.startStore(troupeMemory, files.dir, true)
	if err != nil {
		return err
	}
	defer memory.stop()
	memory.proxy.SetLatency(storeLatency)
	return r.compareObjects("tiered: objects in one partition; S3 in memory behind 50 ms", memory, logs)
}

func (r *run) compareObjects(workload string, store *objectStore, logs []syntheticLog) error {
	var turns []turn
	for _, l := range logs {
		turns = append(turns, turn{label: l.label(), measure: func() (sample, error) { return l.measure(store) }})
	}
	compare := func(round map[string]sample) {
		few, many := round[logs[0].label()], round[logs[1].label()]
		for _, name := range []string{"start", "fetch", "lookup"} {
			many[name+" ratio"] = many[name+" ms"] / few[name+" ms"]
		}
		many["more RSS MB"] = many["RSS MB"] - few["RSS MB"]
	}
	for range 3 { // a round has only one sample of a few milliseconds
		if err := r.interleave(workload, turns, compare); err != nil {
			return err
		}
	}
	return nil
}

// with starts the broker, and stops it cleanly after work.
func (l syntheticLog) with(store *objectStore, work func(*process.Broker, *client) error) error {
	b, err := process.Start(l.node, l.dir, store.settings(troupeFile, l.prefix()))
	if err != nil {
		return err
	}
	defer b.Stop()
	c, err := dial(b.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := work(b, c); err != nil {
		return fmt.Errorf("%w; the broker's log ends:\n%s", err, b.Tail())
	}
	return nil
}

// generate lets the broker create the catalog, replaces the remote log, and lets the broker continue after that.
func (l syntheticLog) generate(files *objectStore) error {
	err := l.with(files, func(_ *process.Broker, c *client) error {
		configs := tieredTopic(segmentBytes, segmentBytes)
		configs["local.retention.ms"] = "1000" // also the upload interval
		if err := c.readyWith(objectsTopic, 1, configs); err != nil {
			return err
		}
		log, err := c.fillLog(objectsTopic, tieredBatchBytes)
		if err != nil {
			return err
		}
		return poll(time.Minute, 50*time.Millisecond, func() error {
			return c.expectOffset(objectsTopic, lastUploadedOffset, log.end()-1, log.end()-1)
		})
	})
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "run", generator, filepath.Join(files.dir, l.prefix()), fmt.Sprint(l.chunks),
		fmt.Sprint(chunkRecords), fmt.Sprint(l.offsetAt(fetchAt)), fmt.Sprint(l.offsetAt(lookupAt)))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	_, err = l.measure(files)
	return err
}

// measure times the start until the broker serves both ends of the log.
func (l syntheticLog) measure(store *objectStore) (sample, error) {
	s, began, end := sample{}, time.Now(), l.offsetAt(100)
	return s, l.with(store, func(b *process.Broker, c *client) error {
		err := poll(time.Minute, time.Millisecond, func() error {
			return errors.Join(c.expectOffset(objectsTopic, earliestOffset, 0, 0),
				c.expectOffset(objectsTopic, latestOffset, end, end))
		})
		s["start ms"] = millisecondsSince(began)
		if err != nil {
			return err
		}
		store.awaitQuiet()
		reader := logReader{client: c, topic: objectsTopic, next: l.offsetAt(fetchAt)}
		if err := store.timed(s, "fetch", func() error { return reader.advance(reader.next + 1) }); err != nil {
			return err
		}
		store.awaitQuiet()
		wanted := l.offsetAt(lookupAt) + chunkRecords/2 // a record's timestamp is its offset
		err = store.timed(s, "lookup", func() error { return c.expectOffset(objectsTopic, wanted, wanted, wanted) })
		s["RSS MB"] = float64(b.RSS()) / 1e6
		return err
	})
}

// requestPrices are those of S3 Standard, in dollars for 1,000 requests.
var requestPrices = map[process.ObjectRequest]float64{
	process.ObjectPut: 0.005, process.ObjectList: 0.005, process.ObjectGet: 0.0004, process.ObjectDelete: 0,
	process.ObjectOther: 0.0004,
}

// tieredRequestsRow has the target "per s" at most 10, for one broker with default settings.
//
// Shared chunks are merged every 32 upload intervals. The row counts the requests of intervals 8 to 40, which is one
// such cycle, and fails unless each partition was merged once in it. -speedup N compresses time: the upload and task
// intervals are divided by N, the partitions get N times the bytes per second, and the request rate is divided by N.
// Objects keep their sizes. The broker's tick of at most a second is not compressed, so it delays commits more.
func (r *run) tieredRequestsRow() error {
	const intervalsBefore, cycle, bytesPerSecond = 8, 32, 1000
	const month = 30 * 24 * 3600 // seconds
	n, partitions := r.tiered.speedup, r.tiered.partitions
	if err := r.requireSpace(int64(partitions) * bytesPerSecond * 60 * (intervalsBefore + cycle)); err != nil {
		return err
	}
	interval := (time.Minute / time.Duration(n)).Truncate(time.Millisecond)
	load := produceLoad{
		Partitions: int32(partitions), BatchBytes: 10 * bytesPerSecond, Conns: 1, Depth: 256,
		Warm: intervalsBefore * interval, For: cycle * interval, MBps: float64(partitions*n) * bytesPerSecond / 1e6,
	}
	layout := tieredLayout{nodes: 1, proxied: true, settings: map[string]string{
		"remote.storage.upload.interval.ms":   fmt.Sprint(interval.Milliseconds()),
		"remote.log.manager.task.interval.ms": fmt.Sprint(interval.Milliseconds() / 2),
	}}
	workload := fmt.Sprintf("tiered: requests for %d partitions at 1 KB/s, time compressed %d x", partitions, n)
	return r.eachTiered(layout, func(t *tieredSubject) error {
		return t.during(func(admin *client) error {
			err := t.createTopic(admin, load.Partitions, map[string]string{"remote.storage.enable": "true"})
			if err != nil {
				return err
			}
			load.Topic = t.topic
			counts, err := t.countRequests(admin, load)
			if err != nil {
				return err
			}
			total := sample{}
			for kind, price := range requestPrices {
				rate := float64(counts[kind]) / load.For.Seconds() / float64(n)
				s := sample{"per s": rate, "counted": float64(counts[kind]), "$/month": rate * month * price / 1000}
				for metric, v := range s {
					total[metric] += v
				}
				r.report.add(workload, string(kind), s)
			}
			r.report.add(workload, "total", total)
			return nil
		})
	}, troupeMemory)
}

// countRequests returns those during the load, after its warm-up.
func (t *tieredSubject) countRequests(admin *client, load produceLoad) (map[process.ObjectRequest]int, error) {
	counts, merges := map[process.ObjectRequest]int{}, 0
	note := func(after time.Duration, sign int) error {
		time.Sleep(after)
		for kind := range requestPrices {
			counts[kind] += sign * t.store.proxy.Count(kind)
		}
		chunks, err := t.store.chunks()
		merges += sign * len(chunks)
		return err
	}
	var got produceResult
	err := inParallel(2, 2, func(i int) (err error) {
		if i == 0 {
			return errors.Join(note(load.Warm, -1), note(load.For, 1))
		}
		got, err = load.run(t.brokers...)
		return err
	})
	if err != nil {
		return nil, err
	}
	batch, records := encodeBatch(load.BatchBytes)
	state, err := t.uploadState(admin, load, float64(len(batch))/float64(records))
	switch sent := load.MBps * 1e6 * (load.Warm + load.For).Seconds(); {
	case err != nil:
		return nil, err
	case got.MBps < 0.95*load.MBps || state.uploaded < 0.9*sent:
		return nil, fmt.Errorf("%.3g of %.3g MB/s produced and %.0f of %.0f bytes uploaded: lower -speedup",
			got.MBps, load.MBps, state.uploaded, sent)
	case merges != int(load.Partitions):
		return nil, fmt.Errorf("%d merges for %d partitions is not one cycle: lower -speedup", merges, load.Partitions)
	}
	return counts, checkNoProblems()
}
