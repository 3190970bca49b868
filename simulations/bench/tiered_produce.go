package main

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	tieredThroughput = "tiered: produce 256 KiB"
	tieredLatency    = "tiered: produce at half the maximum without tiering"
	tieredLeadIn     = 2 * time.Second // so that uploads have begun
)

// tieredProduceRow compares tiering on and off. Target: "of local" within 10 %, apart from the store's own use of the
// machine, which the subject troupe memory leaves out. Each turn has a new topic, and for troupe a new broker and
// store. Kafka has one warm broker for both its subjects.
func (r *run) tieredProduceRow() error {
	const fastest = 1.5e9 // bytes per second, for the local log and the store each
	if err := r.requireSpace(int64(2 * fastest * (tieredLeadIn + r.span).Seconds())); err != nil {
		return err
	}
	layout := tieredLayout{nodes: 1, settings: merged(rolling, promptly)}
	err := r.compareProduce([]string{troupeLocal, troupeFile, troupeMinIO, troupeMemory},
		func(label string, measure func(*tieredSubject) error) error {
			return r.withTiered(layout, label, measure)
		})
	return errors.Join(err, r.eachTiered(layout, func(t *tieredSubject) error {
		err := r.warmTiered(tieredThroughput, t, func() (float64, error) {
			s, err := t.produce(0, warmUpStep)
			return s["MB/s"], err
		})
		if err != nil {
			return err
		}
		return r.compareProduce([]string{kafkaLocal, kafkaFile},
			func(label string, measure func(*tieredSubject) error) error {
				t.label = label
				return measure(t)
			})
	}, kafkaFile))
}

// warmTiered warms Kafka up.
func (r *run) warmTiered(workload string, t *tieredSubject, step func() (float64, error)) error {
	if !t.jvm {
		return nil
	}
	return r.warm(workload, t.contender, warmUpPerNode, step)
}

// compareProduce measures the subjects of one product. The first is the reference, which runs if any other does.
func (r *run) compareProduce(labels []string, with func(string, func(*tieredSubject) error) error) error {
	var turns []turn
	var offered float64
	for i, label := range labels {
		if i == 0 || r.wants(label) {
			turns = append(turns, turn{label: label, measure: func() (s sample, err error) {
				err = with(label, func(t *tieredSubject) (err error) {
					s, err = t.produce(offered, r.span)
					return err
				})
				return s, err
			}})
		}
	}
	if len(turns) == 1 {
		return nil
	}
	if err := r.interleave(tieredThroughput, turns, shareOf(labels[0], "MB/s", "of local")); err != nil {
		return err
	}
	maximum, _ := r.report.median(cellOf{tieredThroughput, labels[0], "MB/s"})
	offered = maximum / 2
	return r.interleave(tieredLatency, turns, shareOf(labels[0], "p99 ms", "of local"))
}

// produce measures a new topic at the offered MB/s, or as fast as possible with 0, and deletes it.
func (t *tieredSubject) produce(offered float64, span time.Duration) (s sample, err error) {
	load := largeBatches.produce
	load.Warm, load.For, load.MBps, load.FromDue = tieredLeadIn, span, offered, offered > 0
	var configs map[string]string
	if t.isTiered() {
		configs = tieredTopic(segmentBytes, keepSegments*segmentBytes)
	}
	err = t.during(func(admin *client) (err error) {
		if err := t.createTopic(admin, load.Partitions, configs); err != nil {
			return err
		}
		load.Topic = t.topic
		if s, err = t.produceAndDrain(admin, load); err != nil {
			return err
		}
		if t.label == troupeLocal {
			return nil
		} else if !t.jvm {
			return checkNoProblems()
		}
		defer t.awaitRemoval()
		if err := admin.deleteTopic(t.topic); err != nil {
			return err
		}
		return awaitEmpty(t.store.dir)
	})
	return s, err
}

func (t *tieredSubject) isTiered() bool { return t.label != troupeLocal && t.label != kafkaLocal }

// uploadState is the progress of a topic at one moment, in bytes.
type uploadState struct {
	at                          time.Time
	produced, uploaded, largest float64 // largest is the backlog of one partition
	store                       time.Duration
}

func (t *tieredSubject) uploadState(admin *client, load produceLoad, recordBytes float64) (uploadState, error) {
	state := uploadState{at: time.Now(), store: t.store.cpu()}
	uploaded, err := admin.offsets(load.Topic, load.Partitions, lastUploadedOffset)
	if err != nil {
		return state, err
	}
	ends, err := admin.offsets(load.Topic, load.Partitions, latestOffset)
	for i, end := range ends {
		all, done := float64(end)*recordBytes, float64(uploaded[i]+1)*recordBytes
		state.produced, state.uploaded = state.produced+all, state.uploaded+done
		state.largest = max(state.largest, all-done)
	}
	return state, err
}

// produceAndDrain runs the load, and waits until only an incomplete chunk or segment of each partition is not uploaded.
// "uploaded MB/s" and "backlog MB" are of the measurement and its end. The CPU "with drain" is from the first record to
// the last upload, so a backlog does not lower it.
func (t *tieredSubject) produceAndDrain(admin *client, load produceLoad) (sample, error) {
	batch, records := encodeBatch(load.BatchBytes)
	recordBytes, cpu, storeCPU := float64(len(batch))/float64(records), cpuOf(t.brokers), t.store.cpu()
	var first, last, drained uploadState
	var errs [2]error
	var watching sync.WaitGroup
	watching.Go(func() {
		end := time.Now().Add(load.Warm + load.For)
		time.Sleep(load.Warm)
		first, errs[0] = t.uploadState(admin, load, recordBytes)
		time.Sleep(time.Until(end))
		last, errs[1] = t.uploadState(admin, load, recordBytes)
	})
	got, err := load.run(t.brokers...)
	watching.Wait()
	if err = errors.Join(err, errs[0], errs[1]); err != nil {
		return nil, err
	}
	incomplete := float64(8<<20 + len(batch))
	if t.jvm {
		incomplete = segmentBytes
	}
	err = poll(2*time.Minute, 50*time.Millisecond, func() (err error) {
		drained, err = t.uploadState(admin, load, recordBytes)
		if err == nil && t.isTiered() && drained.largest > incomplete {
			err = fmt.Errorf("a partition has a backlog of %.0f bytes", drained.largest)
		}
		return err
	})
	if acknowledged := got.MBps * 1e6 * load.For.Seconds(); err == nil && drained.produced < acknowledged {
		err = fmt.Errorf("the log has %.0f bytes, but %.0f were acknowledged", drained.produced, acknowledged)
	}
	s := got.throughput.sample()
	if load.MBps > 0 {
		s["offered MB/s"], s["p50 ms"], s["p99 ms"] = load.MBps, got.P50, got.P99
	}
	if t.isTiered() {
		s["uploaded MB/s"] = (last.uploaded - first.uploaded) / 1e6 / last.at.Sub(first.at).Seconds()
		s["backlog MB"], s["drain s"] = (last.produced-last.uploaded)/1e6, drained.at.Sub(last.at).Seconds()
		s["CPU s/GB with drain"] = (cpuOf(t.brokers) - cpu).Seconds() / (drained.produced / 1e9)
	}
	if t.store.server != nil {
		s["store CPU s/GB"] = (drained.store - storeCPU).Seconds() / (drained.uploaded / 1e9)
	}
	return s, err
}
