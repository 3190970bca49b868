package restore_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

const key = "0123456789abcdef0123456789abcdef"

// world is a cluster with a store of its own.
type world struct {
	*testing.T
	*troupetest.Cluster
	ctx    context.Context
	bucket string
	client *kgo.Client
	admin  *kadm.Client
}

func launch(t *testing.T, options ...troupetest.Option) *world {
	w := &world{T: t, bucket: t.TempDir()}
	var cancel func()
	w.ctx, cancel = context.WithTimeout(t.Context(), 2*testkit.Timeout)
	t.Cleanup(cancel)
	w.Cluster = troupetest.Start(t, append([]troupetest.Option{
		troupetest.RemoteStorage(w.bucket),
		troupetest.Set("backup.encryption.key", key),
		troupetest.Set("backup.interval.ms", "100"),
		troupetest.Set("log.cleaner.backoff.ms", "20"),
	}, options...)...)
	w.client = w.dial()
	w.admin = kadm.NewClient(w.client)
	return w
}

// start launches a cluster with backups.
func start(t *testing.T, options ...troupetest.Option) *world {
	t.Parallel()
	return launch(t, append(options, troupetest.Set("backup.enable", "true"))...)
}

func (w *world) url() string { return "file://" + w.bucket }

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) dial(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(w.Bootstrap()...), kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.FetchMaxWait(50 * time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(1024), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
	}, options...)...)
	w.must(err)
	w.Cleanup(c.Close)
	return c
}

func (w *world) until(what string, holds func() bool) {
	w.Helper()
	err := testkit.Poll(testkit.Timeout, func() error { return testkit.Expect(holds(), "still waiting: %s", what) })
	if err != nil {
		status, restores := w.Node(1).BackupStatus()
		w.Fatalf("%v: %+v %+v", err, status, restores)
	}
}

func (w *world) create(topic string, partitions int, settings ...string) {
	w.Helper()
	configs := map[string]*string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		configs[name] = &value
	}
	_, err := w.admin.CreateTopic(w.ctx, int32(partitions), -1, configs, topic)
	w.must(err)
}

func (w *world) delete(topic string) {
	w.Helper()
	_, err := w.admin.DeleteTopic(w.ctx, topic)
	w.must(err)
}

func (w *world) setting(topic, name string) string {
	w.Helper()
	described, err := w.admin.DescribeTopicConfigs(w.ctx, topic)
	w.must(errors.Join(err, described[0].Err))
	for _, c := range described[0].Configs {
		if c.Key == name {
			return c.MaybeValue()
		}
	}
	return ""
}

// numbers returns the values for the numbers in [from, to).
func numbers(from, to int) (values []string) {
	for i := from; i < to; i++ {
		values = append(values, fmt.Sprintf("%0100d", i))
	}
	return values
}

// recordsOf makes a record of each value. "k=v" has a key, and "k=" is a tombstone.
func recordsOf(topic string, partition int32, values ...string) (records []*kgo.Record) {
	for _, v := range values {
		r := &kgo.Record{Topic: topic, Partition: partition, Value: []byte(v)}
		if k, v, keyed := strings.Cut(v, "="); keyed && v == "" {
			r.Key, r.Value = []byte(k), nil
		} else if keyed {
			r.Key, r.Value = []byte(k), []byte(v)
		}
		records = append(records, r)
	}
	return records
}

func (w *world) produce(topic string, values ...string) {
	w.Helper()
	w.must(w.client.ProduceSync(w.ctx, recordsOf(topic, 0, values...)...).FirstErr())
}

// read appends a record to a partition, and returns the committed ones before it in the form of recordsOf.
func (w *world) read(topic string, partition int32) (values []string) {
	w.Helper()
	last, err := w.dial().ProduceSync(w.ctx, recordsOf(topic, partition, "end=end")...).First()
	w.must(err)
	c := w.dial(kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	defer c.Close()
	for {
		fetches := c.PollFetches(w.ctx)
		w.must(fetches.Err())
		for _, r := range fetches.Records() {
			switch {
			case r.Offset == last.Offset:
				return values
			case string(r.Key) == "end":
			case r.Key == nil:
				values = append(values, string(r.Value))
			default:
				values = append(values, string(r.Key)+"="+string(r.Value))
			}
		}
	}
}

func (w *world) expect(topic string, want ...string) {
	w.Helper()
	if got := w.read(topic, 0); !slices.Equal(got, want) {
		w.Fatalf("%s has %d records, want %d: %.600s", topic, len(got), len(want),
			strings.ReplaceAll(fmt.Sprint(got), "0000", ""))
	}
}

func (w *world) status() backup.Status {
	status, _ := w.Node(1).BackupStatus()
	return status
}

// awaitPoint returns a restore point that has everything so far.
func (w *world) awaitPoint() backup.Ref {
	w.Helper()
	// The attempt of the first may have begun before now.
	for range 2 {
		now := time.Now().UnixMilli()
		w.until("there is a new restore point", func() bool { return w.status().Latest.Time > now })
	}
	return w.status().Latest
}

func (w *world) plan(req restore.Request, keys ...string) (*restore.Planned, error) {
	store, err := objectstore.Open(objectstore.Config{URL: w.url()})
	w.must(err)
	defer store.Close()
	req.URL, req.Now = w.url(), time.Now()
	if keys == nil {
		keys = []string{key}
	}
	return restore.Await(w.ctx, store, keys, func(r *backup.Reader, done func(*restore.Planned, error)) {
		restore.Plan(r, req, done)
	})
}

// restored launches another cluster from a restore point.
func (w *world) restored(point backup.Ref, options ...troupetest.Option) *world {
	w.Helper()
	p, err := w.plan(restore.Request{Selector: backup.Selector{Point: point.Point},
		ID: restore.NewID(uint64(point.Point))})
	w.must(err)
	return launch(w.T, append(options, troupetest.Restore(p.Restore))...)
}

func (w *world) restoreTopic(r backup.TopicRequest) (*backup.Plan, protocol.Fault) {
	var plan *backup.Plan
	done := make(chan protocol.Fault, 1)
	w.Node(1).RestoreTopic(r, protocol.Requester{}, func(p *backup.Plan, f protocol.Fault) {
		plan = p
		done <- f
	})
	fault := <-done
	return plan, fault
}

func (w *world) mustRestoreTopic(r backup.TopicRequest) *backup.Plan {
	w.Helper()
	plan, fault := w.restoreTopic(r)
	if fault.Failed() {
		w.Fatal(fault)
	}
	return plan
}

func (w *world) progress() backup.Progress {
	_, all := w.Node(1).BackupStatus()
	return all[len(all)-1]
}

func (w *world) awaitIndependent() {
	w.Helper()
	w.until("the restore is independent", func() bool { return w.progress().Independent })
}

// objects returns the content of the backup's objects by path.
func (w *world) objects() map[string]string {
	return testkit.ReadFiles(filepath.Join(w.bucket, "backups"))
}

// objectWith returns the path of an object whose path or content has a text, or nothing.
func (w *world) objectWith(text string) string {
	for path, content := range w.objects() {
		if strings.Contains(path, text) || strings.Contains(content, text) {
			return path
		}
	}
	return ""
}

func (w *world) commit(group, topic string, offset int64) {
	w.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "of " + group})
	w.must(w.admin.CommitAllOffsets(w.ctx, group, offsets))
}

// committed returns a group's offset in partition 0, or -1.
func (w *world) committed(group, topic string) int64 {
	w.Helper()
	offsets, err := w.admin.FetchOffsets(w.ctx, group)
	w.must(err)
	if o, ok := offsets.Lookup(topic, 0); ok {
		return o.At
	}
	return -1
}
