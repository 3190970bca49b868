package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	tieredHistory = "tiered: one consumer of history; MinIO behind 50 ms"
	tieredTail    = "tiered: a live tail beside four cold readers; MinIO behind 50 ms"
	plainDownload = "plain download"

	tieredHistorySlow = "tiered: one consumer of history; MinIO behind 200 ms"

	// pacedReaderBytes is the rate of a reader that leaves the machine some CPU.
	pacedReaderBytes = 25e6

	coldReaders = 4
	downloads   = 10 // in parallel: the default of remote.log.reader.threads
)

// history is a subject with a log that is only in the store. Cold refers to the broker's cache: the store's files stay
// in the page cache, because the disk that it shares with the broker is not what is measured.
type history struct {
	*tieredSubject
	log      filledLog // the remote part
	settings map[string]string
}

// eachHistory gives troupe a cache of at most a third of the log, and otherwise its default settings.
func (r *run) eachHistory(measure func(*history) error) error {
	bytes := r.tiered.historyMB * 1e6
	if err := r.requireSpace(2 * bytes); err != nil {
		return err
	}
	segment := min(segmentBytes, bytes/20)
	return r.eachTiered(tieredLayout{nodes: 1, proxied: true, settings: promptly}, func(t *tieredSubject) error {
		h := &history{tieredSubject: t, settings: t.store.settings(t.label, storePrefix)}
		h.settings["remote.storage.cache.bytes"] = fmt.Sprint(min(1<<30, bytes/3))
		err := t.during(func(admin *client) (err error) {
			if err := t.createTopic(admin, 1, tieredTopic(segment, segment)); err != nil {
				return err
			}
			h.log, err = admin.fillLog(t.topic, bytes)
			if err != nil {
				return err
			}
			if err := admin.awaitTail(h.log, 2*segment); err != nil {
				return err
			}
			time.Sleep(2 * time.Second) // two task intervals, in which troupe moves chunks into pages
			h.log.batches -= 2 * segment / h.log.batchBytes
			return nil
		})
		if err != nil {
			return err
		}
		if t.store.proxy != nil {
			t.store.proxy.SetLatency(storeLatency)
		}
		return measure(h)
	}, troupeMinIO, troupeFile, kafkaFile)
}

// cold runs work after a restart of troupe, which empties its cache. Kafka caches no remote records.
func (h *history) cold(work func(admin *client) error) error {
	if h.jvm {
		return h.during(work)
	}
	h.brokers[0].Stop()
	b, err := process.Start(h.nodes[0], filepath.Join(h.dir, "node-1"), h.settings)
	if err != nil {
		return err
	}
	h.brokers[0] = b
	return h.during(func(admin *client) error {
		err := poll(time.Minute, 10*time.Millisecond, func() error {
			return admin.expectOffset(h.log.topic, earliestOffset, 0, 0)
		})
		if err != nil {
			return err
		}
		h.store.awaitQuiet()
		unix.Sync() // the deletion of the last cache would delay the first writes
		time.Sleep(time.Second)
		if err := work(admin); err != nil {
			return err
		}
		return checkNoProblems()
	})
}

// awaitQuiet lets the requests of a broker's start end, for at most five seconds.
func (s *objectStore) awaitQuiet() {
	for seen, end := -1, time.Now().Add(5*time.Second); seen != s.requests() && time.Now().Before(end); {
		seen = s.requests()
		time.Sleep(4 * storeLatency)
	}
}

// timed adds the duration of work to s, and the store requests that began meanwhile, read-ahead included.
func (s *objectStore) timed(into sample, name string, work func() error) error {
	requests, began := s.requests(), time.Now()
	err := work()
	into[name+" ms"] = millisecondsSince(began)
	if s.proxy != nil {
		into[name+" requests"] = float64(s.requests() - requests)
	}
	return err
}

// tieredHistoryRow has these targets: "of download" at least 0.8, and the first record within three round trips.
func (r *run) tieredHistoryRow() error {
	return r.eachHistory(func(h *history) error {
		err := r.warmTiered(tieredHistory, h.tieredSubject, func() (float64, error) {
			s, err := h.consume()
			return s["MB/s"], err
		})
		if err != nil {
			return err
		}
		turns := []turn{{label: h.label, measure: h.consume}}
		if h.store.proxy != nil {
			turns = append(turns, turn{label: plainDownload, measure: h.download})
		}
		share := shareOf(plainDownload, "MB/s", "of download")
		if err := r.interleave(tieredHistory, turns, share); err != nil || h.store.proxy == nil {
			return err
		}
		h.store.proxy.SetLatency(4 * storeLatency) // now the store is the limit, and not the CPU that it shares
		return r.interleave(tieredHistorySlow, turns, share)
	})
}

// consume times the first record at 3/8 of the log, which is behind a page in a long one, and then the whole log.
func (h *history) consume() (sample, error) {
	s, end := sample{}, h.log.end()
	err := h.cold(func(admin *client) error {
		reader := logReader{client: admin, topic: h.log.topic, next: h.log.batches * 3 / 8 * h.log.batchRecords}
		return h.store.timed(s, "first record", func() error { return reader.advance(end) })
	})
	if err != nil {
		return nil, err
	}
	return s, h.cold(func(admin *client) error {
		reader := logReader{client: admin, topic: h.log.topic}
		before, store := readUsage(h.brokers), h.store.cpu()
		for reader.next < end {
			if err := reader.advance(end); err != nil {
				return err
			}
		}
		used, bytes := readUsage(h.brokers).since(before), float64(reader.bytes)
		s["MB/s"], s["CPU s/GB"] = bytes/1e6/used.elapsed.Seconds(), used.brokers.Seconds()/(bytes/1e9)
		if h.store.server != nil {
			s["store CPU s/GB"] = (h.store.cpu() - store).Seconds() / (bytes / 1e9)
		}
		return h.checkDownloaded(reader.bytes)
	})
}

// checkDownloaded fails if troupe has served more than a tenth of the bytes without downloading them since its start.
func (h *history) checkDownloaded(read int64) error {
	if h.jvm {
		return nil
	}
	downloaded, err := remoteMetric("downloaded_bytes_total")
	if err == nil && downloaded < 0.9*float64(read) {
		err = fmt.Errorf("the reads were not cold: %d bytes read, %.0f downloaded", read, downloaded)
	}
	return err
}

// download fetches the objects that the consumer needs through the same proxy, and discards them.
func (h *history) download() (sample, error) {
	transport := &http.Transport{MaxIdleConnsPerHost: downloads, DisableCompression: true}
	defer transport.CloseIdleConnections()
	client, err := s3Client(h.store.endpoint(), transport)
	if err != nil {
		return nil, err
	}
	chunks, err := h.store.chunks()
	if err != nil {
		return nil, err
	}
	queue, bytes := make(chan minio.ObjectInfo, len(chunks)), int64(0)
	for _, o := range chunks {
		if path.Base(o.Key) < fmt.Sprintf("%020d", h.log.end()) { // a name begins with the base offset
			queue <- o
			bytes += o.Size
		}
	}
	close(queue)
	if need := h.log.batches * h.log.batchBytes; bytes < need*9/10 {
		return nil, fmt.Errorf("the chunks have %d of %d bytes", bytes, need)
	}
	began, store := time.Now(), h.store.cpu()
	err = inParallel(downloads, downloads, func(int) error {
		buffer := make([]byte, 256<<10)
		for o := range queue {
			if err := downloadObject(client, o, buffer); err != nil {
				return err
			}
		}
		return nil
	})
	got := moved(float64(bytes), time.Since(began), h.store.cpu()-store)
	return sample{"MB/s": got.MBps, "store CPU s/GB": got.CPUPerGB}, err
}

func downloadObject(client *minio.Client, o minio.ObjectInfo, buffer []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	body, _, _, err := minio.Core{Client: client}.GetObject(ctx, process.ObjectBucket, o.Key, minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, buffer)
	if err == nil && n != o.Size {
		err = fmt.Errorf("%s: got %d of %d bytes", o.Key, n, o.Size)
	}
	return errors.Join(err, body.Close())
}

// tieredTailRow has the target "of alone" at most 2, for p99. The tail's topic is tiered too.
func (r *run) tieredTailRow() error {
	return r.eachHistory(func(h *history) error {
		err := h.during(func(admin *client) error {
			return h.createTopic(admin, 8, map[string]string{"remote.storage.enable": "true"})
		})
		if err != nil {
			return err
		}
		err = r.warmTiered(tieredTail, h.tieredSubject, func() (float64, error) {
			s, err := h.tail(coldReaders, 0, warmUpStep)
			return s["MB/s"], err
		})
		if err != nil {
			return err
		}
		alone := h.label + ", alone"
		turns := []turn{
			{label: alone, measure: func() (sample, error) { return h.tail(0, 0, r.span) }},
			{label: h.label + ", 25 MB/s each", measure: func() (sample, error) {
				return h.tail(coldReaders, pacedReaderBytes, r.span)
			}},
		}
		if h.label != troupeFile { // its readers would pass their parts so often that the cache serves too much
			turns = append(turns, turn{label: h.label, measure: func() (sample, error) {
				return h.tail(coldReaders, 0, r.span)
			}})
		}
		return r.interleave(tieredTail, turns, shareOf(alone, "p99 ms", "of alone"))
	})
}

// tail times records from producer to consumer, while each reader repeats its own part of the log: at rate
// bytes per second, or as fast as it can with 0.
func (h *history) tail(readers int, rate float64, span time.Duration) (s sample, err error) {
	err = h.cold(func(*client) error {
		var stop atomic.Bool
		var read atomic.Int64
		var got latencyResult
		began := time.Now()
		err := inParallel(readers+1, readers+1, func(i int) (err error) {
			if i < readers {
				part := h.log.batches / int64(readers) * h.log.batchRecords
				return h.reread(int64(i)*part, int64(i+1)*part, rate, &stop, &read)
			}
			defer stop.Store(true)
			got, err = tailApart(tailJob{h.brokers[0].Addr, h.topic, span})
			return err
		})
		s = (sample{"p50 ms": got.P50, "p99 ms": got.P99})
		if readers > 0 {
			s["MB/s"] = float64(read.Load()) / 1e6 / time.Since(began).Seconds()
		}
		return errors.Join(err, h.checkDownloaded(read.Load()))
	})
	return s, err
}

func (h *history) reread(from, end int64, rate float64, stop *atomic.Bool, read *atomic.Int64) error {
	c, err := dial(h.brokers[0].Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	reader := logReader{client: c, topic: h.log.topic, next: from}
	for began := time.Now(); err == nil && !stop.Load(); {
		if rate > 0 {
			time.Sleep(time.Duration(float64(reader.bytes)/rate*float64(time.Second)) - time.Since(began))
		}
		err = reader.advance(end)
		if reader.next == end {
			reader.next = from
		}
	}
	read.Add(reader.bytes)
	return err
}

// tailJob is the argument of the helper "tail".
type tailJob struct {
	Addr, Topic string
	Span        time.Duration
}

// tailApart measures in another process, so that the tail does not wait for the goroutines of the proxy and readers.
func tailApart(job tailJob) (got latencyResult, _ error) {
	self, err := os.Executable()
	argument, failure := json.Marshal(job)
	if err = errors.Join(err, failure); err != nil {
		return got, err
	}
	cmd := exec.Command(self, "tail", string(argument))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &got)
	}
	return got, err
}

func tailHelper(argument string) error {
	var job tailJob
	if err := json.Unmarshal([]byte(argument), &job); err != nil {
		return err
	}
	b := &process.Broker{Name: "the broker", Addr: job.Addr}
	got, err := endToEnd(b, job.Topic, tailRate, time.Second, job.Span)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(got)
}
