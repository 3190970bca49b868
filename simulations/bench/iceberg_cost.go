package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	icebergObjects  = "iceberg: 1,000 upserts over 30 days of history"
	icebergMetadata = "iceberg: a commit with 48 partitions and 400 snapshots"

	addedRSS = "added RSS MiB"
)

func icebergCostTargets() []target {
	all := []target{
		{{cellOf{icebergObjects, troupeWriter, "objects"}, "", atMost, 20}},
		{{cellOf{icebergMetadata, troupeWriter, "metadata KB"}, "", atMost, 400}},
	}
	for _, mode := range tableModes {
		all = append(all, target{{cellOf{manyTables(100), mode, addedRSS}, "", atMost, 256}},
			target{{cellOf{manyTables(1000), mode, addedRSS}, "", atMost, 512}})
	}
	return all
}

var tableModes = []string{"append", "upsert"}

func manyTables(count int) string { return fmt.Sprintf("iceberg: %d tables with a backlog", count) }

func (r *run) icebergTables100Row() error  { return r.icebergTablesRow(100) }
func (r *run) icebergTables1000Row() error { return r.icebergTablesRow(1000) }

// icebergTablesRow divides the orders among topics, and turns on all their tables at once in a restarted broker.
func (r *run) icebergTablesRow(count int) error {
	return r.withWarehouse(func(filled *process.Broker, admin *client) error {
		records := max(1, r.icebergMB*1000/int64(count))
		topics, err := fillTopics(admin, count, records)
		if err != nil {
			return err
		}
		filled.Stop()
		var turns []turn
		for _, mode := range tableModes {
			turns = append(turns, turn{label: mode, measure: func() (sample, error) {
				return r.backfillAll(topics, mode, records)
			}})
		}
		return r.interleave(manyTables(count), turns, nil)
	})
}

// fillTopics creates topics of three partitions with some orders each, whose times span the last three hours.
func fillTopics(admin *client, count int, records int64) (topics []string, _ error) {
	const span = 3 * time.Hour
	source, err := newOrders("orders")
	if err != nil {
		return nil, err
	}
	for i := range count {
		topics = append(topics, fmt.Sprint("orders", i))
		if err := admin.createTopic(topics[i], 3, nil); err != nil {
			return nil, err
		}
	}
	start := time.Now().Add(-span)
	return topics, produceAll("", count*int(records), func(i int) (*kgo.Record, error) {
		id := int64(i / count)
		record, err := source.record(id, start.Add(span/time.Duration(records)*time.Duration(id)))
		record.Topic = topics[i%count]
		return record, err
	})
}

func (r *run) backfillAll(topics []string, mode string, records int64) (sample, error) {
	if err := os.RemoveAll(r.warehouse()); err != nil {
		return nil, err
	}
	broker, err := process.Start(r.icebergSubject(), r.data(), r.icebergSettings())
	if err != nil {
		return nil, err
	}
	defer broker.Stop()
	for _, topic := range topics {
		if err := awaitServed(topic); err != nil {
			return nil, err
		}
	}
	before, began, files := broker.RSS(), time.Now(), int64(0)
	if err := alterTopics(topics, map[string]string{"iceberg.enable": "true", "iceberg.mode": mode}); err != nil {
		return nil, err
	}
	for _, topic := range topics {
		if err := r.awaitSummary(broker, topic, "total-records", records); err != nil {
			return nil, err
		}
		files += r.table(topic).snapshot().Get("summary.total-data-files").Int()
	}
	return sample{
		addedRSS: float64(broker.PeakRSS()-before) / (1 << 20), "s": time.Since(began).Seconds(),
		"files per table": float64(files) / float64(len(topics)),
	}, alterTopics(topics, map[string]string{"iceberg.enable": "false"})
}

// awaitSummary waits until a count in the summary of a table's current snapshot has reached a value.
func (r *run) awaitSummary(b *process.Broker, topic, name string, want int64) error {
	return poll(10*time.Minute, 20*time.Millisecond, func() error {
		if got := r.table(topic).snapshot().Get("summary." + name).Int(); got < want {
			return fmt.Errorf("%s of %s is %d instead of %d; the log ends:\n%s", name, topic, got, want, b.Tail())
		}
		return nil
	})
}

// objects returns the sizes of the files in a directory of a table, by path.
func (t hadoopTable) objects(directory string) (map[string]int64, error) {
	sizes := map[string]int64{}
	directory = filepath.Join(string(t), directory)
	return sizes, filepath.WalkDir(directory, func(path string, d fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil && !d.IsDir() {
			if info, err = d.Info(); err == nil {
				sizes[path] = info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // a temporary file, or an old version
			return nil
		}
		return err
	})
}

// written returns the files that change adds to a directory of a table, and their bytes.
func (t hadoopTable) written(directory string, change func() error) (files, bytes int64, _ error) {
	before, err := t.objects(directory)
	if err = errors.Join(err, change()); err != nil {
		return 0, 0, err
	}
	after, err := t.objects(directory)
	for path, size := range after {
		if _, old := before[path]; !old {
			files, bytes = files+1, bytes+size
		}
	}
	return files, bytes, err
}

// icebergObjectsRow updates random keys of a compacted topic whose table has the default settings, apart from its
// commit interval. It counts all new objects: data, deletes and metadata.
func (r *run) icebergObjectsRow() error {
	const topic, updates, history = "users", 1000, 30 * 24 * time.Hour
	return r.withWarehouse(func(b *process.Broker, admin *client) error {
		source, err := newOrders(topic)
		err = errors.Join(err, admin.readyWith(topic, 1, map[string]string{"cleanup.policy": "compact"}))
		if err != nil {
			return err
		}
		keys, start := max(updates, int(r.icebergMB)*1000), time.Now().Add(-history)
		err = produceAll(topic, keys, func(i int) (*kgo.Record, error) {
			return source.record(int64(i), start.Add(history/time.Duration(keys)*time.Duration(i)))
		})
		if err != nil {
			return err
		}
		err = alterTopic(topic, map[string]string{"iceberg.enable": "true", "iceberg.commit.interval.ms": "5000"})
		if err = errors.Join(err, r.awaitSummary(b, topic, "total-records", int64(keys))); err != nil {
			return err
		}
		table, updated := r.table(topic), rand.New(rand.NewPCG(1, 1)).Perm(keys)[:updates]
		dataFiles := table.snapshot().Get("summary.total-data-files").Float()
		files, _, err := table.written("", func() error {
			err := produceAll(topic, updates, func(i int) (*kgo.Record, error) {
				return source.record(int64(updated[i]), time.Now())
			})
			return errors.Join(err, r.awaitSummary(b, topic, "total-position-deletes", updates))
		})
		r.report.add(icebergObjects, troupeWriter, sample{"objects": float64(files), "data files before": dataFiles})
		return err
	})
}

// icebergMetadataRow adds a record to each partition for every commit, and measures the new files in metadata/.
func (r *run) icebergMetadataRow() error {
	const topic, partitions, snapshots = "events", 48, 400
	return r.withWarehouse(func(b *process.Broker, admin *client) error {
		settings := map[string]string{"iceberg.enable": "true", "iceberg.commit.interval.ms": "100"}
		if err := admin.readyWith(topic, partitions, settings); err != nil {
			return err
		}
		producer, err := kgo.NewClient(kgo.SeedBrokers(icebergBroker), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			return err
		}
		defer producer.Close()
		table, rows := r.table(topic), int64(0)
		commit := func() error {
			var records []*kgo.Record
			for p := range int32(partitions) {
				records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte("x")})
			}
			rows += partitions
			err := producer.ProduceSync(context.Background(), records...).FirstErr()
			return errors.Join(err, r.awaitSummary(b, topic, "total-records", rows))
		}
		sequence := func() int64 { return table.snapshot().Get("sequence-number").Int() }
		for err == nil && sequence() < snapshots {
			err = commit()
		}
		if err != nil {
			return err
		}
		before := sequence()
		_, bytes, err := table.written("metadata", commit)
		r.report.add(icebergMetadata, troupeWriter, sample{"metadata KB": float64(bytes/(sequence()-before)) / 1e3})
		return err
	})
}

func produceAll(topic string, count int, record func(i int) (*kgo.Record, error)) error {
	producer, err := orderProducer(topic)
	if err != nil {
		return err
	}
	defer producer.Close()
	produced := kgo.AbortingFirstErrPromise(producer)
	for i := range count {
		next, err := record(i)
		if err != nil {
			return err
		}
		producer.Produce(context.Background(), next, produced.Promise())
	}
	return produced.Err()
}
