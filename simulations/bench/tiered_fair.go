package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	tieredFair = "tiered: a new reader beside 20 slow ones; MinIO behind 50 ms"

	slowReaders, newReaders = 20, 5
	slowReaderBytes         = 500e3 // per second
	// Objects and the cache are an eighth of their defaults, so that 2 GB fill 1,000 partitions.
	fairObjectBytes, fairCacheBytes = 1 << 20, 128 << 20
)

// tieredFairRow has the target "worst first record ms" at most 1,000. All readers have partitions of the same topic.
func (r *run) tieredFairRow() error {
	bytes, partitions := r.tiered.historyMB*1e6, int32(max(r.tiered.partitions, slowReaders)+newReaders)
	if err := r.requireSpace(2 * bytes); err != nil {
		return err
	}
	sizes := map[string]string{
		"remote.storage.object.bytes": fmt.Sprint(fairObjectBytes),
		"remote.storage.cache.bytes":  fmt.Sprint(fairCacheBytes),
	}
	layout := tieredLayout{nodes: 1, proxied: true, settings: merged(promptly, sizes)}
	return r.eachTiered(layout, func(t *tieredSubject) error {
		h := &history{tieredSubject: t, settings: merged(t.store.settings(t.label, storePrefix), sizes)}
		if err := t.during(func(admin *client) error { return h.fillWide(admin, partitions, bytes) }); err != nil {
			return err
		}
		t.store.proxy.SetLatency(storeLatency)
		return r.interleave(tieredFair, []turn{{label: t.label, measure: func() (sample, error) {
			s := sample{}
			return s, h.cold(func(*client) error { return h.compete(s, partitions-newReaders, r.span) })
		}}}, nil)
	}, troupeMinIO)
}

// fillWide creates a topic whose records are all remote. h.log describes each of its partitions.
func (h *history) fillWide(admin *client, partitions int32, bytes int64) error {
	settings := map[string]string{"remote.storage.enable": "true", "retention.ms": "-1", "local.retention.ms": "1000"}
	if err := h.createTopic(admin, partitions, settings); err != nil {
		return err
	}
	batch, records := encodeBatch(64 << 10)
	size := int64(len(batch))
	h.log = filledLog{h.topic, max(1, bytes/size/int64(partitions)), size, int64(records)}
	for p := range partitions {
		if err := admin.fill(h.topic, [][]byte{produceFrame(h.topic, p, batch)}, h.log.batches); err != nil {
			return err
		}
	}
	return poll(5*time.Minute, time.Second, func() error {
		starts, err := admin.offsets(h.topic, partitions, localStartOffset)
		if err == nil && slices.Min(starts) < h.log.end() {
			err = errors.New("some records are still local")
		}
		return err
	})
}

// compete runs the slow readers on the first partitions, and after span starts a new reader every second.
func (h *history) compete(s sample, partitions int32, span time.Duration) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var read [slowReaders]atomic.Int64
	var waits []float64
	err := inParallel(slowReaders+1, slowReaders+1, func(i int) error {
		if i < slowReaders {
			return h.readSlowly(ctx, int32(i), partitions, &read[i])
		}
		defer stop()
		time.Sleep(span)
		for n := range int32(newReaders) {
			began := time.Now()
			if err := h.readFirst(partitions + n); err != nil {
				return err
			}
			waits = append(waits, millisecondsSince(began))
			time.Sleep(time.Second)
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.Sort(waits)
	s["first record ms"], s["worst first record ms"] = waits[newReaders/2], waits[newReaders-1]
	least := read[0].Load()
	for i := range read {
		least = min(least, read[i].Load())
		s["read MB"] += float64(read[i].Load()) / 1e6
	}
	downloaded, err := remoteMetric("downloaded_bytes_total")
	s["slowest reader MB"], s["downloaded MB"] = float64(least)/1e6, downloaded/1e6
	return err
}

func (h *history) readFirst(partition int32) error {
	c, err := dial(h.brokers[0].Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	return (&logReader{client: c, topic: h.topic, partition: partition}).advance(h.log.end())
}

// readSlowly consumes one reader's part of the partitions until ctx ends.
func (h *history) readSlowly(ctx context.Context, first, partitions int32, read *atomic.Int64) error {
	offsets := map[int32]kgo.Offset{}
	for p := first; p < partitions; p += slowReaders {
		offsets[p] = kgo.NewOffset().At(0)
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(h.brokers[0].Addr), kgo.FetchMaxPartitionBytes(fairObjectBytes/8),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{h.topic: offsets}))
	if err != nil {
		return err
	}
	defer c.Close()
	for {
		fetches := c.PollRecords(ctx, int(h.log.batchRecords))
		if ctx.Err() != nil {
			return nil
		}
		if err := fetches.Err(); err != nil {
			return err
		}
		bytes := int64(fetches.NumRecords()) * h.log.batchBytes / h.log.batchRecords
		read.Add(bytes)
		time.Sleep(time.Duration(bytes) * time.Second / slowReaderBytes)
	}
}
