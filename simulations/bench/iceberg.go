package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	icebergBackfill = "iceberg: backfill of 1 KB Avro records, 8 partitions"
	icebergMemory   = "iceberg: backfill of 100 partitions"
	icebergDelay    = "iceberg: from produce to the table"

	troupeWriter, troupeSink, javaSink = "troupe broker", "troupe connect", "java connect"
	perCPUSecond                       = "MB/CPU s"

	icebergBroker       = "127.0.0.1:24280"
	icebergRegistry     = "http://127.0.0.1:24281"
	icebergHTTP         = "127.0.0.1:24282" // has /debug/pprof
	icebergTroupeWorker = "127.0.0.1:24283"
	icebergJavaWorker   = "127.0.0.1:24284"

	// backfillCommitMs is short, because a writer may wait that long before it commits the end of a backfill.
	backfillCommitMs = "5000"
	// javaWarmUps is the number of backfills before the JVM is measured. "JIT cores" shows whether they sufficed.
	javaWarmUps = 2
)

func icebergTargets() []target {
	return []target{
		{{cellOf{icebergBackfill, troupeWriter, perCPUSecond}, "", atLeast, 50}},
		{{cellOf{icebergBackfill, troupeWriter, perCPUSecond}, javaSink, atLeast, 2}},
		{{cellOf{icebergBackfill, troupeSink, perCPUSecond}, javaSink, atLeast, 2}},
		{{cellOf{icebergJSON, troupeWriter, perCPUSecond}, "", atLeast, 25}},
		{{cellOf{icebergMemory, troupeWriter, "peak RSS MB"}, "", atMost, 256}},
		{{cellOf{icebergDelay, troupeWriter, "max s"}, "", atMost, 65}},
	}
}

func (r *run) warehouse() string {
	dir, _ := filepath.Abs(filepath.Join(r.work, "warehouse"))
	return dir
}

func (r *run) warehouseURL() string { return "file://" + r.warehouse() }

func (r *run) table(name string) hadoopTable {
	return hadoopTable(filepath.Join(r.warehouse(), "kafka", name))
}

func (r *run) icebergSubject() process.Subject {
	return supervised(process.Troupe(r.binary, icebergBroker, icebergHTTP), r.overrides)
}

func (r *run) icebergSettings() map[string]string {
	return merged(atOnce, map[string]string{
		"schema.registry.listeners": icebergRegistry, "iceberg.storage.url": r.warehouseURL(),
	})
}

// withWarehouse runs a new broker with an empty warehouse.
func (r *run) withWarehouse(measure func(*process.Broker, *client) error) error {
	if err := errors.Join(r.requireSpace(2*r.icebergMB*1e6), os.RemoveAll(r.warehouse())); err != nil {
		return err
	}
	return r.with(variant{Subject: r.icebergSubject()}, r.icebergSettings(), measure)
}

// tableWriter is a process that copies a backlog into a new table on request.
type tableWriter struct {
	*process.Broker
	label       string
	start, stop func(table string) error
	tables      int // so far
}

func brokerWriter(b *process.Broker, topic string) *tableWriter {
	start := func(table string) error {
		return alterTopic(topic, map[string]string{
			"iceberg.enable": "true", "iceberg.table.name": table, "iceberg.commit.interval.ms": backfillCommitMs,
		})
	}
	stop := func(string) error { return alterTopic(topic, map[string]string{"iceberg.enable": "false"}) }
	return &tableWriter{Broker: b, label: troupeWriter, start: start, stop: stop}
}

func alterTopic(topic string, settings map[string]string) error {
	return alterTopics([]string{topic}, settings)
}

func alterTopics(topics []string, settings map[string]string) error {
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(icebergBroker))
	if err != nil {
		return err
	}
	defer admin.Close()
	var changes []kadm.AlterConfig
	for name, value := range settings {
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	altered, err := admin.AlterTopicConfigs(context.Background(), changes, topics...)
	for _, a := range altered {
		if err == nil && a.Err != nil {
			err = fmt.Errorf("altering %s: %w: %s", a.Name, a.Err, a.ErrMessage)
		}
	}
	return err
}

// backfill measures from the request until a snapshot has all records. MB are those of the record values, and the CPU
// time is that of the writer's process: for a Connect worker it excludes the broker that serves the records.
func (r *run) backfill(w *tableWriter, b *backlog) (sample, error) {
	w.tables++
	name := fmt.Sprintf("%s_%d_%d", b.topic, w.PID(), w.tables)
	table, began, cpu, compiling := r.table(name), time.Now(), w.ExactCPU(), w.CompilerCPU()
	if err := w.start(name); err != nil {
		return nil, err
	}
	err := poll(time.Minute+time.Duration(b.bytes/2e6)*time.Second, 50*time.Millisecond, func() error {
		if rows := table.rows(); rows < b.records {
			return fmt.Errorf("the table has %d of %d rows; the log ends:\n%s", rows, b.records, w.Tail())
		}
		return nil
	})
	took, mb := time.Since(began).Seconds(), float64(b.bytes)/1e6
	s := sample{"MB/s": mb / took, perCPUSecond: mb / (w.ExactCPU() - cpu).Seconds()}
	if w.label == javaSink {
		s["JIT cores"] = (w.CompilerCPU() - compiling).Seconds() / took
	}
	if err = errors.Join(err, w.stop(name)); err != nil {
		return nil, err
	}
	rows, size, err := table.count()
	s["compression"] = float64(b.bytes) / float64(size)
	if err == nil && rows != b.records {
		err = fmt.Errorf("the table's files have %d rows instead of %d", rows, b.records)
	}
	return s, errors.Join(err, os.RemoveAll(string(table)))
}

// icebergBackfillRow has each writer copy the same topic of one troupe broker into hourly partitions of zstd Parquet.
func (r *run) icebergBackfillRow() error {
	return r.withWarehouse(func(broker *process.Broker, admin *client) error {
		b, err := fillOrders(admin, "orders", 8, r.icebergMB*1e6)
		if err != nil {
			return err
		}
		r.progress("%d records of %d bytes on average", b.records, b.bytes/b.records)
		turns := []turn{b.zstdTurn(1), b.zstdTurn(3)}
		add := func(w *tableWriter) {
			turns = append(turns, turn{label: w.label, measure: func() (sample, error) { return r.backfill(w, b) }})
		}
		if r.wants(troupeWriter) {
			add(brokerWriter(broker, b.topic))
		}
		if r.wants(troupeSink) {
			w, err := r.startTroupeSink(b)
			if err != nil {
				return err
			}
			defer w.Kill()
			add(w)
		}
		if r.wants(javaSink) && r.jars != "" {
			w, err := r.startJavaSink(b)
			if err != nil {
				return err
			}
			defer w.Kill()
			for range javaWarmUps {
				s, err := r.backfill(w, b)
				if err != nil {
					return fmt.Errorf("warming up %s: %w", javaSink, err)
				}
				r.progress("%s, warm-up: %s", javaSink, s)
			}
			add(w)
		}
		return r.interleave(icebergBackfill, turns, nil)
	})
}

// zstdTurn is the machine's limit: it only compresses the first values, in blocks of the size of a Parquet page.
func (b *backlog) zstdTurn(level int) turn {
	return turn{label: fmt.Sprint("zstd level ", level), measure: func() (sample, error) {
		encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(level)),
			zstd.WithEncoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		var page []byte
		began, cpu, size, mb := time.Now(), ownCPU(), 0, float64(len(b.head))/1e6
		for block := range slices.Chunk(b.head, 1<<20) {
			page = encoder.EncodeAll(block, page[:0])
			size += len(page)
		}
		return sample{
			"MB/s": mb / time.Since(began).Seconds(), perCPUSecond: mb / (ownCPU() - cpu).Seconds(),
			"compression": float64(len(b.head)) / float64(size),
		}, encoder.Close()
	}}
}

// icebergMemoryRow restarts the broker before each backfill, so that its peak RSS is not that of earlier work.
func (r *run) icebergMemoryRow() error {
	return r.withWarehouse(func(filled *process.Broker, admin *client) error {
		b, err := fillOrders(admin, "wide", 100, r.icebergMB*1e6)
		if err != nil {
			return err
		}
		filled.Stop()
		return r.interleave(icebergMemory, []turn{{label: troupeWriter, measure: func() (sample, error) {
			broker, err := process.Start(r.icebergSubject(), r.data(), r.icebergSettings())
			if err != nil {
				return nil, err
			}
			defer broker.Stop()
			if err := awaitServed(b.topic); err != nil {
				return nil, err
			}
			before := broker.RSS()
			s, err := r.backfill(brokerWriter(broker, b.topic), b)
			if err == nil {
				s["RSS before MB"], s["peak RSS MB"] = float64(before)/1e6, float64(broker.PeakRSS())/1e6
			}
			return s, err
		}}}, nil)
	})
}

func awaitServed(topic string) error {
	admin, err := dial(icebergBroker)
	if err != nil {
		return err
	}
	defer admin.Close()
	return poll(time.Minute, 50*time.Millisecond, func() error { return admin.checkServed(topic) })
}

// icebergDelayRow produces 20 records per second to one partition with the default settings, until those of the first
// two commit intervals are in the table. It has one round.
func (r *run) icebergDelayRow() error {
	const topic, pause, measured = "live", 50 * time.Millisecond, 2400
	return r.withWarehouse(func(b *process.Broker, admin *client) error {
		source, err := newOrders(topic)
		err = errors.Join(err, admin.readyWith(topic, 1, map[string]string{"iceberg.enable": "true"}))
		if err != nil {
			return err
		}
		producer, err := orderProducer(topic)
		if err != nil {
			return err
		}
		defer producer.Close()
		var sent []time.Time
		var delays []float64
		for tick := time.Tick(pause); len(delays) < measured; <-tick {
			if len(sent) > 3*measured {
				return fmt.Errorf("the table has %d of %d rows; the log ends:\n%s", len(delays), len(sent), b.Tail())
			}
			record, err := source.record(int64(len(sent)), time.Now())
			sent = append(sent, time.Now())
			if err = errors.Join(err, producer.ProduceSync(context.Background(), record).FirstErr()); err != nil {
				return err
			}
			for rows := min(int(r.table(topic).rows()), measured); len(delays) < rows; {
				delays = append(delays, time.Since(sent[len(delays)]).Seconds())
			}
		}
		r.report.add(icebergDelay, troupeWriter, sample{"median s": quantile(delays, 0.5), "max s": slices.Max(delays)})
		return nil
	})
}
