package tiered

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
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

const topic = "t"

// world is a cluster with one tiered partition.
type world struct {
	*testing.T
	*troupetest.Cluster
	ctx    context.Context
	bucket string
	client *kgo.Client
	admin  *kadm.Client
}

func start(t *testing.T, bucket string, options ...troupetest.Option) *world {
	w := &world{T: t, bucket: bucket}
	var cancel func()
	w.ctx, cancel = context.WithTimeout(t.Context(), 2*testkit.Timeout)
	t.Cleanup(cancel)
	w.Cluster = troupetest.Start(t, append([]troupetest.Option{
		troupetest.RemoteStorage(w.bucket),
	}, options...)...)
	w.client = w.dial()
	w.admin = kadm.NewClient(w.client)
	return w
}

// create starts a cluster with the topic, whose records leave the local disks as soon as they are uploaded.
func create(t *testing.T, settings []string, options ...troupetest.Option) *world {
	t.Parallel()
	w := start(t, t.TempDir(), options...)
	w.CreateTopic(topic, 1)
	w.set("remote.storage.enable=true", "local.retention.ms=1")
	if len(settings) > 0 {
		w.set(settings...)
	}
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) dial(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(w.Bootstrap()...), kgo.DefaultProduceTopic(topic),
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.FetchMaxWait(100 * time.Millisecond),
		kgo.ProducerBatchMaxBytes(1024), kgo.ProducerBatchCompression(kgo.NoCompression()),
	}, options...)...)
	w.must(err)
	w.Cleanup(c.Close)
	return c
}

func (w *world) set(settings ...string) {
	w.Helper()
	var changes []kadm.AlterConfig
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	results, err := w.admin.AlterTopicConfigs(w.ctx, changes, topic)
	w.must(err)
	w.must(results[0].Err)
}

// numbered returns records whose values are the numbers in [from, to).
func numbered(from, to int) (records []*kgo.Record) {
	for i := from; i < to; i++ {
		records = append(records, kgo.StringRecord(fmt.Sprintf("%0100d", i)))
	}
	return records
}

func (w *world) produce(records ...*kgo.Record) {
	w.Helper()
	w.must(w.client.ProduceSync(w.ctx, records...).FirstErr())
}

// offset is the result of ListOffsets for a timestamp, once there is one.
func (w *world) offset(timestamp int64) (offset int64) {
	w.Helper()
	testkit.Until(w, "ListOffsets succeeds", func() bool {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Timestamp = timestamp
		req := kmsg.NewPtrListOffsetsRequest()
		req.Topics = []kmsg.ListOffsetsRequestTopic{
			{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}},
		}
		resp, err := req.RequestWith(w.ctx, w.client)
		if err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			return false
		}
		offset = resp.Topics[0].Partitions[0].Offset
		return true
	})
	return offset
}

const latest, earliest, maxTimestamp, earliestLocal, latestTiered = -1, -2, -3, -4, -5

func (w *world) awaitRemoteOnly() {
	w.Helper()
	testkit.Until(w, "the local log is empty", func() bool { return w.offset(earliestLocal) == w.offset(latest) })
}

// read returns the committed records from the start up to the one at an offset.
func (w *world) read(last int64) (records []*kgo.Record) {
	w.Helper()
	c := w.dial(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer c.Close()
	for len(records) == 0 || records[len(records)-1].Offset < last {
		fetches := c.PollFetches(w.ctx)
		w.must(fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

// expect requires that the log is the numbers in [from, to) at those offsets.
func (w *world) expect(from, to int) {
	w.Helper()
	got, want := w.read(int64(to-1)), numbered(from, to)
	if !slices.EqualFunc(got, want, func(a, b *kgo.Record) bool { return string(a.Value) == string(b.Value) }) {
		w.Fatalf("read %d records from offset %d, want %d from %d", len(got), got[0].Offset, len(want), from)
	}
}

// objects returns the content of the chunks and pages by path.
func (w *world) objects() map[string]string {
	return testkit.ReadFiles(filepath.Join(w.bucket, "topics"), filepath.Join(w.bucket, "shared"))
}

// stores reports whether the path or the content of an object has a text.
func (w *world) stores(text string) bool { return strings.Contains(fmt.Sprint(w.objects()), text) }

func (w *world) awaitProblem(kind string) {
	w.Helper()
	testkit.Until(w, "a problem of kind "+kind+" is reported", func() bool {
		for _, p := range w.status(1).Problems {
			if string(p.Kind) == kind {
				return true
			}
		}
		return false
	})
}

func (w *world) claim() {
	w.Helper()
	testkit.Until(w, "the claim succeeds", func() bool {
		done := make(chan error, 1)
		w.Node(1).RemoteStorage().Claim(func(err error) { done <- err })
		return <-done == nil
	})
}

func (w *world) discard() {
	w.Helper()
	t, _ := w.Node(1).Images().Load().Topic(topic)
	done := make(chan error, 1)
	w.Node(1).RemoteStorage().Discard(t.ID, func(err error) { done <- err })
	w.must(<-done)
}

func (w *world) status(node int) partition.RemoteStatus {
	n := w.Node(node)
	return n.RemoteStorage().Status(n.Table())
}

func (w *world) expectNoProblem() {
	w.Helper()
	if problems := w.status(1).Problems; len(problems) > 0 {
		w.Errorf("the broker reports %+v", problems)
	}
}

func (w *world) awaitUploaded() {
	w.Helper()
	testkit.Until(w, "all records are uploaded", func() bool { return w.offset(latestTiered) == w.offset(latest)-1 })
}

// awaitRounds waits for as long as the leader's periodic tasks need to run a few times, however slow the machine is.
func (w *world) awaitRounds() {
	w.Helper()
	leader := w.Leader(topic, 0)
	want := w.status(leader).Sequence + 5
	testkit.Until(w, "the catalog has five more entries", func() bool { return w.status(leader).Sequence >= want })
}

func (w *world) deleteBefore(offset int64) {
	w.Helper()
	var before kadm.Offsets
	before.AddOffset(topic, 0, offset, -1)
	deleted, err := w.admin.DeleteRecords(w.ctx, before)
	w.must(errors.Join(err, deleted.Error()))
}
