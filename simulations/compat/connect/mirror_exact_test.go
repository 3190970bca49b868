package connect_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

var (
	sourceAddr = testkit.ProcessAddress()
	targetAddr = testkit.ProcessAddress()
)

// end is a cluster of a mirror.
type end struct {
	t *testing.T
	*kadm.Client
	cl *kgo.Client
}

func endAt(t *testing.T, addr string, opts ...kgo.Opt) end {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return end{t, kadm.NewClient(cl), cl}
}

func (e end) write(topic string, partition int32, n int, key func(i int) string) {
	e.t.Helper()
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Key: []byte(key(i)), Value: fmt.Appendf(nil, "%s-%d-%d", topic, partition, i)})
	}
	if err := e.cl.ProduceSync(e.t.Context(), records...).FirstErr(); err != nil {
		e.t.Fatal(err)
	}
}

// transactions writes some, of which every third is aborted.
func (e end) transactions(topic string, n int) {
	e.t.Helper()
	for i := range n {
		if err := e.cl.BeginTransaction(); err != nil {
			e.t.Fatal(err)
		}
		e.write(topic, int32(i%2), 5, func(int) string { return "k" })
		if err := e.cl.EndTransaction(e.t.Context(), kgo.TransactionEndTry(i%3 != 0)); err != nil {
			e.t.Fatal(err)
		}
	}
}

// batches are those of a partition from an offset on, as they are stored.
func (e end) batches(topic string, partition int32, from int64) (out []record.Batch) {
	e.t.Helper()
	ctx, cancel := context.WithTimeout(e.t.Context(), 20*time.Second)
	defer cancel()
	details, err := e.ListTopics(ctx, topic)
	if err != nil {
		e.t.Fatal(err)
	}
	ends, err := e.ListEndOffsets(ctx, topic)
	if err != nil {
		e.t.Fatal(err)
	}
	upTo, _ := ends.Lookup(topic, partition)
	for from < upTo.Offset {
		req := kmsg.NewPtrFetchRequest()
		req.MaxWaitMillis, req.MaxBytes, req.SessionEpoch = 100, 10<<20, -1
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, from, 10<<20
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: details[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		resp, err := req.RequestWith(ctx, e.cl.Broker(int(details[topic].Partitions[partition].Leader)))
		if err != nil {
			e.t.Fatal(err)
		}
		got := resp.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
			e.t.Fatal(err)
		}
		for rest := record.Batch(got.RecordBatches); len(rest) > 0; {
			size, err := record.Peek(rest)
			if err != nil {
				break // cut off
			}
			out, from, rest = append(out, rest[:size]), rest[:size].NextOffset(), rest[size:]
		}
	}
	return out
}

// same compares a partition with its copy: bytes, offsets and gaps. Only the epoch of the leader is the copy's own, and ids of producers are marked.
func same(t *testing.T, a, b end, topic string, partition int32, from int64) {
	t.Helper()
	want, got := a.batches(topic, partition, from), b.batches(topic, partition, from)
	if len(want) != len(got) || len(want) == 0 {
		t.Fatalf("%s-%d: %d batches, and %d in the copy", topic, partition, len(want), len(got))
	}
	for i, w := range want {
		g := got[i]
		w.SetLeaderEpoch(g.LeaderEpoch())
		if w.ProducerID() >= 0 {
			w.SetProducerID(w.ProducerID() | 1<<62)
		}
		if !bytes.Equal(w, g) {
			t.Fatalf("%s-%d: the batch at %d is another one in the copy, at %d", topic, partition, w.BaseOffset(), g.BaseOffset())
		}
	}
}

// clusters are the one that is copied, Apache Kafka's if KAFKA_JARS names its jars, and the one with the copies.
func clusters(t *testing.T) (source, target process.Subject) {
	second := testkit.Address(t)
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	source, target = process.Troupe(binary, sourceAddr, second), process.Troupe(binary, targetAddr, testkit.Address(t))
	if jars := os.Getenv("KAFKA_JARS"); jars != "" {
		source = process.Kafka(jars, sourceAddr, second, "-Xmx512m")
	}
	return source, target
}

// TestMirrorKeepsOffsets copies topics with transactions, compaction and deleted beginnings, by two tasks at a time that do not know of each other, while the target is
// killed. The copies are the same to the byte, groups go on where they are, and after the promotion the copies are topics like others.
func TestMirrorKeepsOffsets(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	settings := map[string]string{"group.initial.rebalance.delay.ms": "0", "log.cleaner.backoff.ms": "100"}
	source, target := clusters(t)
	start := func(s process.Subject, dir string) *process.Broker {
		b, err := process.Start(s, dir, settings)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	first := start(source, filepath.Join(t.TempDir(), "source"))
	defer first.Stop()
	dir := filepath.Join(t.TempDir(), "target")
	second := start(target, dir)
	defer func() { second.Stop() }()
	up, down := endAt(t, sourceAddr), endAt(t, targetAddr)
	must := func(what any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	text := func(s string) *string { return &s }
	must(up.CreateTopics(ctx, 2, 1, nil, "plain", "money"))
	must(up.CreateTopics(ctx, 1, 1, map[string]*string{"cleanup.policy": text("compact"), "segment.bytes": text("1048576"), "min.cleanable.dirty.ratio": text("0.01")}, "table"))
	must(up.CreateTopics(ctx, 1, 1, nil, "emptied"))
	up.write("plain", 0, 20_000, func(i int) string { return fmt.Sprint(i) })
	up.write("plain", 1, 100, func(i int) string { return fmt.Sprint(i) })
	up.write("emptied", 0, 10, func(i int) string { return fmt.Sprint(i) })
	for range 4 {
		up.write("table", 0, 20_000, func(i int) string { return fmt.Sprint(i % 100) })
	}
	endAt(t, sourceAddr, kgo.TransactionalID("bank")).transactions("money", 30)
	deleted := kadm.Offsets{}
	deleted.AddOffset("plain", 1, 37, -1)
	deleted.AddOffset("emptied", 0, 10, -1)
	must(up.DeleteRecords(ctx, deleted))
	readers := kadm.Offsets{}
	readers.AddOffset("plain", 0, 12_345, -1)
	readers.AddOffset("money", 1, 20, -1)
	must(nil, up.CommitAllOffsets(ctx, "readers", readers))

	login := mirror.Login(func(connect.Config) ([]kgo.Opt, error) { return nil, nil })
	plugin := login.Plugins()[0]
	config := plugin.Settings.Filled(connect.Config{
		"source.cluster.alias": "up", "target.cluster.alias": "down", "source.cluster.bootstrap.servers": sourceAddr, "target.cluster.bootstrap.servers": targetAddr,
		"replication.policy.class": "IdentityReplicationPolicy", "keep.offsets": "true", "replication.factor": "1", "topics": "plain,money,table,emptied",
	})
	tasks, err := plugin.Tasks(ctx, config, 2)
	must(nil, err)
	copying, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 4)
	for i := range 4 {
		go func() { ended <- copyOn(copying, plugin, tasks[i%len(tasks)]) }() // each task twice
	}
	refused := down.cl.ProduceSync(ctx, &kgo.Record{Topic: "plain", Value: []byte("mine")}).FirstErr()
	if !errors.Is(refused, kerr.PolicyViolation) {
		t.Errorf("a producer writes to a copy: %v", refused)
	}
	for range 3 { // while the source is written to
		up.write("plain", 0, 5_000, func(i int) string { return fmt.Sprint(i) })
		second.Kill()
		second = start(target, dir)
	}
	level(ctx, t, up, down, "plain", "money", "table", "emptied")
	same(t, up, down, "plain", 0, 0)
	same(t, up, down, "plain", 1, 37)
	same(t, up, down, "money", 0, 0)
	same(t, up, down, "money", 1, 0)
	same(t, up, down, "table", 0, 0)
	for topic, want := range map[string]int64{"plain": 37, "emptied": 10} {
		for begins := int64(-1); begins != want; time.Sleep(50 * time.Millisecond) { // a copy ends where its topic does before it begins there
			if ctx.Err() != nil {
				t.Fatalf("the copy of %s begins at %d, its topic at %d", topic, begins, want)
			}
			if starts, err := down.ListStartOffsets(ctx, topic); err == nil {
				got, _ := starts.Lookup(topic, map[string]int32{"plain": 1}[topic])
				begins = got.Offset
			}
		}
	}

	// A transaction that its producer never ends: the source dies.
	open := endAt(t, sourceAddr, kgo.TransactionalID("never"), kgo.TransactionTimeout(time.Minute))
	must(nil, open.cl.BeginTransaction())
	open.write("money", 0, 3, func(int) string { return "open" })
	level(ctx, t, up, down, "money")
	must(nil, login.Carry(ctx, config))
	stop()
	for range 4 {
		must(nil, <-ended)
	}
	madeAnew(ctx, t, login, config, up, down)
	must(nil, login.Promote(ctx, config))
	has, err := down.FetchOffsets(ctx, "readers")
	must(nil, err)
	if at, _ := has.Lookup("plain", 0); at.At != 12_345 {
		t.Errorf("the group goes on at %d", at.At)
	}
	before, err := down.ListEndOffsets(ctx, "money")
	must(nil, err)
	down.write("money", 0, 1, func(int) string { return "mine" })
	stable, err := down.ListCommittedOffsets(ctx, "money")
	must(nil, err)
	was, _ := before.Lookup("money", 0)
	if now, _ := stable.Lookup("money", 0); now.Offset != was.Offset+1 {
		t.Errorf("readers of committed records see up to %d, after one more than %d", now.Offset, was.Offset)
	}
}

// madeAnew has the topic emptied be another one, and longer than its copy: that takes nothing of it, and the
// status says why.
func madeAnew(ctx context.Context, t *testing.T, login mirror.Login, config connect.Config, up, down end) {
	if _, err := up.DeleteTopic(ctx, "emptied"); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "it is recreated", func() bool {
		_, err := up.CreateTopic(ctx, 1, 1, nil, "emptied")
		return err == nil
	})
	endAt(t, sourceAddr).write("emptied", 0, 20, func(int) string { return "other" })
	plugin := login.Plugins()[0]
	tasks, err := plugin.Tasks(ctx, config, 1)
	if err != nil {
		t.Fatal(err)
	}
	tasks[0]["task.assigned.partitions"] = "emptied-0" // as before the connector noticed
	s := plugin.Source()
	defer s.Stop()
	none := func(connect.Position) connect.Position { return nil }
	if err := s.Start(ctx, connect.SourceTask{Config: tasks[0], Offset: none, Log: slog.Default()}); err != nil {
		t.Fatal(err)
	}
	while, cancel := context.WithTimeout(ctx, time.Second) // it has no records to return with
	defer cancel()
	s.Poll(while)
	ends, _ := down.ListEndOffsets(ctx, "emptied")
	if end, _ := ends.Lookup("emptied", 0); end.Offset != 10 {
		t.Errorf("the copy ends at %d", end.Offset)
	}
	p, err := login.ProgressOf(ctx, config, nil, nil)
	if err != nil || p.Partitions[0].Topic != "emptied" || p.Partitions[0].Anew != 1 ||
		!strings.Contains(fmt.Sprint(p.Items), "deleted and recreated") {
		t.Errorf("%+v, %v", p, err)
	}
}

// copyOn runs a task until ctx ends, as a worker would.
func copyOn(ctx context.Context, plugin connect.Plugin, config connect.Config) error {
	s := plugin.Source()
	defer s.Stop()
	if err := s.Start(ctx, connect.SourceTask{Connector: "m", Config: config, Offset: func(connect.Position) connect.Position { return nil }, Log: slog.Default()}); err != nil {
		return err
	}
	for ctx.Err() == nil {
		if _, err := s.Poll(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, connect.ErrRetriable) {
			return err
		}
	}
	return nil
}

// level waits until topics end where their copies do.
func level(ctx context.Context, t *testing.T, up, down end, topics ...string) {
	t.Helper()
	for {
		want, err := up.ListEndOffsets(ctx, topics...)
		if err != nil {
			t.Fatal(err)
		}
		got, err := down.ListEndOffsets(ctx, topics...)
		if ctx.Err() != nil {
			t.Fatalf("the copies are behind: %v, their topics %v", got, want)
		}
		done := err == nil
		want.Each(func(w kadm.ListedOffset) {
			g, _ := got.Lookup(w.Topic, w.Partition)
			done = done && g.Err == nil && g.Offset == w.Offset
		})
		if done {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}
