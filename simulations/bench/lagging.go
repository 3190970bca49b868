package main

import (
	"bufio"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	laggingLoad = "three tailing consumers and a lagging one"

	laggingBytes     = 4e9
	tailingConsumers = 3
	// The producer has laggingDepth batches in flight, and each consumer asks for up to twice as many.
	laggingBatchBytes = 256 << 10
	laggingDepth      = 8
	// laggingTimeout is how long a connection may take beyond the end of a run.
	laggingTimeout = time.Minute
)

// laggingRow measures one partition that is written and read at its end, while a consumer stays far behind.
func (r *run) laggingRow() error {
	r.report.Notes[laggingLoad] = "One producer keeps eight 256 KiB batches in flight to one partition. " +
		"One consumer stays 4 GB behind.\nLatency runs from the producer to the three others."
	return r.inSharedArena(1, func(a *arena) error {
		all, err := r.contenders(a, defaultSubjects...)
		if err != nil {
			return err
		}
		var turns []turn
		for _, c := range all {
			log := newLaggedLog(c)
			if err := c.during(log.prepare); err != nil {
				return fmt.Errorf("%s: %w", c.label, err)
			}
			turns = append(turns, c.turn(func(*client) (sample, error) { return log.run(r.span) }))
		}
		if err := r.interleave(laggingLoad, turns, nil); err != nil {
			return err
		}
		return deleteTopics(all)
	})
}

// laggedLog is the partition of one subject. Positions count batches.
type laggedLog struct {
	*contender
	batch   []byte
	records int

	acknowledged atomic.Int64
	producing    atomic.Bool

	mu     sync.Mutex
	sentAt []time.Time // of each batch
	// latency is that of the tailing consumers in the current run, in microseconds.
	latency *hdrhistogram.Histogram
}

func newLaggedLog(c *contender) *laggedLog {
	batch, records := encodeBatch(laggingBatchBytes)
	return &laggedLog{contender: c, batch: batch, records: records}
}

func (l *laggedLog) lag() int64 { return laggingBytes / int64(len(l.batch)) }

// prepare runs the load until the lagging consumer reads what was written while it lagged.
func (l *laggedLog) prepare(admin *client) error {
	retention := map[string]string{"retention.bytes": fmt.Sprint(int64(laggingBytes * 1.25))}
	if err := l.createTopic(admin, 1, retention); err != nil {
		return err
	}
	for l.acknowledged.Load() < 2*l.lag() {
		if _, err := l.run(time.Second); err != nil {
			return err
		}
	}
	return nil
}

// run produces for a time, and ends when every consumer has read as much.
func (l *laggedLog) run(span time.Duration) (sample, error) {
	first, before := l.acknowledged.Load(), readUsage(l.brokers)
	until := time.Now().Add(span)
	l.latency = hdrhistogram.New(1, 60_000_000, 3)
	l.producing.Store(true)

	lags := append(make([]int64, tailingConsumers), l.lag())
	errs := make([]error, len(lags))
	var consumers sync.WaitGroup
	for i, lag := range lags {
		consumers.Go(func() { errs[i] = l.consume(max(first-lag, 0), lag, until) })
	}
	err := l.produce(until)
	consumers.Wait()

	used := readUsage(l.brokers).since(before)
	bytes := (l.acknowledged.Load() - first) * int64(len(l.batch))
	s, latency := moved(float64(bytes), used.elapsed, used.brokers).sample(), latencyOf(l.latency)
	s["p50 ms"], s["p99 ms"] = latency.P50, latency.P99
	return s, errors.Join(err, errors.Join(errs...))
}

func (l *laggedLog) produce(until time.Time) error {
	defer l.producing.Store(false)
	conn, err := connect(l.brokers[0].Addr, nil)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(until.Add(laggingTimeout)); err != nil {
		return err
	}
	frame, responses := produceFrame(l.topic, 0, l.batch), bufio.NewReader(conn)
	for l.producing.Load() || l.acknowledged.Load() < l.sent() {
		if l.producing.Load() && l.sent()-l.acknowledged.Load() < laggingDepth {
			l.mu.Lock()
			l.sentAt = append(l.sentAt, time.Now())
			l.mu.Unlock()
			// Consumers learn of the end before the last batch arrives, so that none waits for a further one.
			l.producing.Store(time.Now().Before(until))
			if _, err := conn.Write(frame); err != nil {
				return err
			}
			continue
		}
		body, err := readFrame(responses, nil)
		if err != nil {
			return err
		}
		if code := produceError(body, len(l.topic)); code != 0 {
			return kerr.ErrorForCode(code)
		}
		l.acknowledged.Add(1)
	}
	return nil
}

func (l *laggedLog) sent() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int64(len(l.sentAt))
}

// consume reads from the batch next on, and stays about lag batches behind the producer.
func (l *laggedLog) consume(next, lag int64, until time.Time) error {
	conn, err := connect(l.brokers[0].Addr, nil)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(until.Add(laggingTimeout)); err != nil {
		return err
	}
	responses := bufio.NewReaderSize(conn, laggingBatchBytes)
	for l.producing.Load() || next < l.sent()-lag {
		if lag > 0 && next >= l.sent()-lag {
			time.Sleep(time.Millisecond)
			continue
		}
		request := fetchFrame(l.topic, 0, next*int64(l.records), int32(2*laggingDepth*len(l.batch)))
		if _, err := conn.Write(request); err != nil {
			return err
		}
		bytes, err := fetchLoad{Topic: l.topic}.readAnswer(responses)
		if err != nil {
			return err
		}
		end := next + int64(bytes/len(l.batch))
		if lag == 0 {
			l.received(next, end)
		}
		next = end
	}
	return nil
}

func (l *laggedLog) received(from, to int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, at := range l.sentAt[from:to] {
		_ = l.latency.RecordValue(min(time.Since(at).Microseconds(), l.latency.HighestTrackableValue()))
	}
}
