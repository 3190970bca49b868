package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// world is two clusters with fake brokers, and a mirror from A to B.
type world struct {
	t      *testing.T
	a, b   *kgo.Client
	fakes  map[string]*kfake.Cluster // source and target
	config connect.Config
	log    *strings.Builder

	mu      sync.Mutex
	offsets map[string]connect.Position // of sources, by their partitions
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, fakes: map[string]*kfake.Cluster{}, offsets: map[string]connect.Position{}, log: &strings.Builder{}, config: connect.Config{
		"source.cluster.alias": "A", "target.cluster.alias": "B", "replication.factor": "1", "offset-syncs.topic.replication.factor": "1",
		"checkpoints.topic.replication.factor": "1", "heartbeats.topic.replication.factor": "1", "emit.checkpoints.interval.seconds": "0",
		"sync.group.offsets.enabled": "true", "sync.group.offsets.interval.seconds": "0", "refresh.topics.interval.seconds": "0",
	}}
	for name, cl := range map[string]**kgo.Client{"source": &w.a, "target": &w.b} {
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ClusterID(name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		w.fakes[name] = c
		w.config[name+".cluster.bootstrap.servers"] = strings.Join(c.ListenAddrs(), ",")
		if *cl, err = kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond)); err != nil {
			t.Fatal(err)
		}
		t.Cleanup((*cl).Close)
	}
	return w
}

func reach(connect.Config) ([]kgo.Opt, error) {
	return []kgo.Opt{kgo.MetadataMinAge(10 * time.Millisecond)}, nil
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) topic(cl *kgo.Client, name string, partitions int32) {
	w.t.Helper()
	_, err := kadm.NewClient(cl).CreateTopic(w.t.Context(), partitions, 1, nil, name)
	w.must(err)
}

// write puts n records into a partition at the source, with a key, a header and a time that tell which each is.
func (w *world) write(topic string, partition int32, from, n int) {
	w.t.Helper()
	for i := from; i < from+n; i++ {
		w.must(w.a.ProduceSync(w.t.Context(), &kgo.Record{
			Topic: topic, Partition: partition, Key: fmt.Append(nil, i), Headers: []kgo.RecordHeader{{Key: "h", Value: fmt.Append(nil, -i)}, {Key: "null"}}, Timestamp: time.UnixMilli(int64(1000 + i)),
		}).FirstErr())
	}
}

// run does what a worker does with a connector: without converters and transforms, and in one process.
func (w *world) run(class string) (stop func()) {
	w.t.Helper()
	plugin, ok := connect.Plugins{Connectors: Login(reach).Plugins()}.Connector(class)
	if !ok {
		w.t.Fatalf("there is no connector %s", class)
	}
	config := plugin.Settings.Filled(w.config)
	if wrong := plugin.Check(w.t.Context(), config); len(wrong) > 0 || len(plugin.Settings.Check(config)) > 0 {
		w.t.Fatal(wrong, plugin.Settings.Check(config))
	}
	tasks, err := plugin.Tasks(w.t.Context(), config, 2)
	w.must(err)
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	if class == "MirrorCheckpoint" {
		running.Go(func() { _ = plugin.Watch(ctx, config, func() {}) })
	}
	for i, c := range tasks {
		task := plugin.Source()
		w.must(task.Start(ctx, connect.SourceTask{Connector: class, ID: i, Config: c, Offset: w.kept, Log: slog.New(slog.NewTextHandler(w, nil))}))
		running.Go(func() {
			defer task.Stop()
			w.loop(ctx, task)
		})
	}
	stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(stop)
	return stop
}

func (w *world) loop(ctx context.Context, task connect.Source) {
	for ctx.Err() == nil {
		records, err := task.Poll(ctx)
		if err != nil {
			fmt.Fprintln(w, err)
			pause(ctx, 50*time.Millisecond)
			continue
		}
		var offsets []connect.SourceOffset
		for i, r := range records {
			made := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Key: raw(r.Key), Value: raw(r.Value), Timestamp: time.UnixMilli(r.Timestamp)}
			for _, h := range r.Headers {
				made.Headers = append(made.Headers, kgo.RecordHeader{Key: h.Key, Value: raw(h.Value)})
			}
			if err := w.b.ProduceSync(ctx, made).FirstErr(); err != nil {
				return // only when the test is over
			}
			if records[i].Offset = made.Offset; r.SourceOffset != nil {
				offsets = append(offsets, connect.SourceOffset{Partition: r.SourcePartition, Offset: r.SourceOffset})
				w.keep(r.SourcePartition, r.SourceOffset)
			}
		}
		if mirror, ok := task.(*sourceTask); ok && len(records) > 0 {
			mirror.Written(records)
			w.must(mirror.Committed(ctx, offsets))
		}
	}
}

func raw(d connect.Data) []byte {
	b, _ := d.Value.([]byte)
	return b
}

// Write takes the log.
func (w *world) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.log.Write(p)
}

func (w *world) said(what string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Contains(w.log.String(), what)
}

// keep and kept go through JSON as offsets do.
func (w *world) keep(partition, offset connect.Position) {
	w.mu.Lock()
	defer w.mu.Unlock()
	name, _ := json.Marshal(partition)
	text, _ := json.Marshal(offset)
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.UseNumber()
	var back connect.Position
	_ = d.Decode(&back)
	w.offsets[string(name)] = back
}

func (w *world) kept(partition connect.Position) connect.Position {
	w.mu.Lock()
	defer w.mu.Unlock()
	name, _ := json.Marshal(partition)
	return w.offsets[string(name)]
}

// copies reads n records of a partition at the target.
func (w *world) copies(topic string, partition int32, n int) (out []*kgo.Record) {
	w.t.Helper()
	cl, err := kgo.NewClient(append(w.b.Opts(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))...)
	w.must(err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	for len(out) < n {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { out = append(out, r) })
		if ctx.Err() != nil {
			w.t.Fatalf("%s-%d has %d records, not %d; the log begins: %.2000s", topic, partition, len(out), n, w.log)
		}
	}
	return out
}

func (w *world) until(what string, done func() bool) {
	w.t.Helper()
	err := testkit.Poll(testkit.Timeout, func() error { return testkit.Expect(done(), "still waiting: %s", what) })
	if err != nil {
		w.t.Fatalf("%v; the log begins: %.2000s", err, w.log)
	}
}

func (w *world) commit(cl *kgo.Client, group, topic string, offset int64) {
	w.t.Helper()
	o := kadm.Offsets{}
	o.AddOffset(topic, 0, offset, -1)
	w.must(kadm.NewClient(cl).CommitAllOffsets(w.t.Context(), group, o))
}

func (w *world) at(group, topic string) int64 {
	o, _ := kadm.NewClient(w.b).FetchOffsets(w.t.Context(), group)
	if at, ok := o.Lookup(topic, 0); ok {
		return at.At
	}
	return -1
}

func TestRecordsArriveAsTheyAre(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.topic(w.a, "orders", 3)
	w.write("orders", 1, 0, 300)
	w.write("orders", 2, 300, 5)
	stop := w.run("MirrorSource")
	for i, r := range w.copies("A.orders", 1, 300) {
		if string(r.Key) != fmt.Sprint(i) || r.Value != nil || len(r.Headers) != 2 || string(r.Headers[0].Value) != fmt.Sprint(-i) || r.Headers[1].Value != nil || r.Timestamp.UnixMilli() != int64(1000+i) {
			t.Fatalf("record %d is %+v", i, r)
		}
	}
	w.copies("A.orders", 2, 5)
	stop()
	w.write("orders", 1, 300, 10)
	w.run("MirrorSource")
	if all := w.copies("A.orders", 1, 310); len(all) != 310 || string(all[309].Key) != "309" {
		t.Errorf("after a restart there are %d records", len(all))
	}
}

func TestGroupsGoOnAtTheTarget(t *testing.T) {
	t.Parallel()
	for _, location := range []string{"source", "target"} {
		t.Run("offset syncs at the "+location, func(t *testing.T) {
			w := newWorld(t)
			w.config["offset-syncs.topic.location"] = location
			w.topic(w.a, "orders", 1)
			w.topic(w.b, "A.orders", 1) // with records that the source does not have
			w.sync()
			for range 7 {
				w.must(w.b.ProduceSync(t.Context(), &kgo.Record{Topic: "A.orders"}).FirstErr())
			}
			w.write("orders", 0, 0, 250)
			w.commit(w.a, "shop", "orders", 250)
			w.commit(w.a, "late", "orders", 100)
			w.commit(w.a, "console-consumer-1", "orders", 5)
			w.run("MirrorSource")
			w.copies("A.orders", 0, 257)
			w.run("MirrorCheckpoint")
			w.until("the group is at the end", func() bool { return w.at("shop", "A.orders") == 257 })
			w.until("the other one is not far back", func() bool { at := w.at("late", "A.orders"); return at > 7 && at <= 107 })
			if at := w.at("console-consumer-1", "A.orders"); at != -1 {
				t.Errorf("a group that is excluded is at %d", at)
			}
			w.commit(w.a, "shop", "orders", 20)
			w.write("orders", 0, 250, 50)
			w.commit(w.a, "late", "orders", 300)
			w.until("the late one has caught up", func() bool { return w.at("late", "A.orders") == 307 })
			w.until("the rewind follows", func() bool { at := w.at("shop", "A.orders"); return at > 7 && at <= 27 })
		})
	}
}

// TestACheckpointOfACopyThatWasMadeAnewIsNotCarried: offset 10 of the source was at 10 in the old copy, and is the first of the new one.
func TestACheckpointOfACopyThatWasMadeAnewIsNotCarried(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.topic(w.a, "orders", 1)
	w.write("orders", 0, 0, 30)
	w.commit(w.a, "shop", "orders", 10)
	w.topic(w.b, "A.orders", 1)
	for range 20 {
		w.must(w.b.ProduceSync(t.Context(), &kgo.Record{Topic: "A.orders"}).FirstErr())
	}
	old, anew := &kgo.Record{Topic: "A.checkpoints.internal"}, &kgo.Record{Topic: "mm2-offset-syncs.B.internal"}
	old.Key, old.Value = Checkpoint{"shop", connect.Partition{Topic: "A.orders"}, Place{10, 10}, ""}.record()
	anew.Key, anew.Value = OffsetSync{connect.Partition{Topic: "orders"}, Place{10, 0}}.record()
	for cl, r := range map[*kgo.Client]*kgo.Record{w.b: old, w.a: anew} {
		w.topic(cl, r.Topic, 1)
		w.must(cl.ProduceSync(t.Context(), r).FirstErr())
	}
	if p := w.progress(); len(p.Groups) != 1 || p.Groups[0].Down != 0 {
		t.Errorf("it is said to go on there: %+v", p.Groups)
	}
	w.run("MirrorCheckpoint")
	w.until("the group is at the target", func() bool { return w.at("shop", "A.orders") >= 0 })
	if at := w.at("shop", "A.orders"); at != 0 {
		t.Errorf("the group misses %d records", at)
	}
}

func TestHeartbeatsAreWritten(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.config["emit.heartbeats.interval.seconds"] = "0"
	w.run("MirrorHeartbeat")
	if r := w.copies("heartbeats", 0, 2)[1]; string(r.Key) != "\x00\x01A\x00\x01B" || len(r.Value) != 10 {
		t.Errorf("%q: %q", r.Key, r.Value)
	}
}

func TestAMirrorNeedsNoRightToCreateItsTopicsIfTheyAreThere(t *testing.T) {
	w := newWorld(t)
	w.topic(w.b, "heartbeats", 1)
	w.fakes["target"].ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.fakes["target"].KeepControl()
		resp := r.ResponseKind().(*kmsg.CreateTopicsResponse)
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: r.(*kmsg.CreateTopicsRequest).Topics[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return resp, nil, true
	})
	w.run("MirrorHeartbeat")
	w.copies("heartbeats", 0, 1)
	one := connect.Config{"replicas": "1"}
	if err := ensure(t.Context(), cluster{Client: kadm.NewClient(w.b)}, "missing", one, "replicas"); !errors.Is(
		err, kerr.TopicAuthorizationFailed) {
		t.Errorf("a topic that is not there: %v", err)
	}
}

func TestATopicMadeAnewIsCopiedFromItsStart(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.topic(w.a, "orders", 1)
	w.write("orders", 0, 0, 10)
	w.run("MirrorSource")
	w.copies("A.orders", 0, 10)
	_, err := kadm.NewClient(w.a).DeleteTopics(t.Context(), "orders")
	w.must(err)
	w.a.PurgeTopicsFromClient("orders")
	w.topic(w.a, "orders", 1)
	w.write("orders", 0, 500, 20) // more than the old one had
	if all := w.copies("A.orders", 0, 30); string(all[10].Key) != "500" || !w.said("recreated") {
		t.Errorf("goes on with %s: %s", all[10].Key, w.log)
	}
}

func TestWhatRetentionTookIsSaidAndKept(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.topic(w.a, "orders", 1)
	w.write("orders", 0, 0, 10)
	stop := w.run("MirrorSource")
	w.copies("A.orders", 0, 10)
	stop()
	w.write("orders", 0, 10, 10)
	gone := kadm.Offsets{}
	gone.AddOffset("orders", 0, 15, -1)
	_, err := kadm.NewClient(w.a).DeleteRecords(t.Context(), gone)
	w.must(err)
	strict := maps.Clone(w.config)
	strict["source.consumer.auto.offset.reset"] = "none"
	easy := w.config
	w.config = strict
	stop = w.run("MirrorSource")
	w.until("it stops", func() bool { return w.said("continues with the remaining records") })
	stop()
	w.config = easy
	w.run("MirrorSource")
	if all := w.copies("A.orders", 0, 15); string(all[10].Key) != "15" || !w.said("offsets 10 to 14 were deleted") {
		t.Errorf("goes on with %s: %s", all[10].Key, w.log)
	}
	w.until("the offset says it", func() bool {
		return readPosition(w.kept(sourcePartition("A", connect.Partition{Topic: "orders"}))).lost == 5
	})
}

func TestTopicsGrowAndNewOnesAreFound(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.topic(w.a, "orders", 1)
	w.run("MirrorSource")
	plugin := Login(reach).Plugins()[0]
	found := make(chan struct{}, 100)
	ctx, cancel := context.WithCancel(t.Context())
	watched := make(chan error)
	go func() { watched <- plugin.Watch(ctx, plugin.Settings.Filled(w.config), func() { found <- struct{}{} }) }()
	defer func() { cancel(); w.must(<-watched) }()
	<-found // what may have come while the tasks were made
	_, err := kadm.NewClient(w.a).UpdatePartitions(t.Context(), 3, "orders")
	w.must(err)
	w.topic(w.a, "bills", 2)
	<-found
	w.until("the target has them", func() bool {
		there, err := kadm.NewClient(w.b).ListTopics(t.Context())
		return err == nil && len(there["A.orders"].Partitions) == 3 && len(there["A.bills"].Partitions) == 2
	})
}

// TestACopyBeginsWhereItsTopicDoes also if the target ended between writing records and deleting them, and nothing comes any more.
func TestACopyBeginsWhereItsTopicDoes(t *testing.T) {
	w, task := exactWorld(t, 1)
	w.letters(0, "abcdef", "abcdef")
	w.must(w.fakes["source"].DeleteRecords("orders", 0, 4))
	w.catchUp(task)
	starts, err := kadm.NewClient(w.b).ListStartOffsets(t.Context(), "A.orders")
	w.must(err)
	if start, _ := starts.Lookup("A.orders", 0); start.Offset != 4 {
		t.Errorf("it begins at %d", start.Offset)
	}
}

func TestATopicThatCouldNotBeMadeAtOnceGetsItsTasks(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.topic(w.a, "orders", 1)
	w.fakes["target"].ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) { // once
		if req := r.(*kmsg.CreateTopicsRequest); req.ValidateOnly || req.Topics[0].Topic != "A.orders" {
			return nil, nil, false
		}
		resp := r.ResponseKind().(*kmsg.CreateTopicsResponse)
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: "A.orders", ErrorCode: kerr.PolicyViolation.Code}}
		return resp, nil, true
	})
	plugin, found := Login(reach).Plugins()[0], 0
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	changed := func() {
		if found++; found == 2 { // first without the topic
			cancel()
		}
	}
	if w.must(plugin.Watch(ctx, plugin.Settings.Filled(w.config), changed)); found < 2 {
		t.Error("nobody hears of the topic")
	}
}

// TestATopicWhoseSettingsAreNotToldIsNotOneWithoutAny: its copy would not be compacted, or not be promoted.
func TestATopicWhoseSettingsAreNotToldIsNotOneWithoutAny(t *testing.T) {
	w := newWorld(t)
	w.topic(w.a, "orders", 1)
	w.topic(w.b, "A.payments", 1)
	for _, fake := range w.fakes {
		fake.ControlKey(int16(kmsg.DescribeConfigs), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
			for _, of := range r.(*kmsg.DescribeConfigsRequest).Resources {
				resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{ResourceType: of.ResourceType, ResourceName: of.ResourceName, ErrorCode: kerr.UnknownServerError.Code})
			}
			return resp, nil, true
		})
	}
	if got := w.sync(); !strings.Contains(got, "UNKNOWN_SERVER_ERROR") || w.fakes["target"].TopicInfo("A.orders") != nil {
		t.Errorf("making the copy: %s", got)
	}
	w.config[keepOffsets] = "true"
	if err := Login(reach).Promote(t.Context(), w.config); !errors.Is(err, kerr.UnknownServerError) {
		t.Errorf("promoting: %v", err)
	}
}

// TestAPromotionThatFailedHalfWayCanBeFinished has a copy with a transaction of the source that is still open, and one of the target.
func TestAPromotionThatFailedHalfWayCanBeFinished(t *testing.T) {
	w := newWorld(t)
	w.config[keepOffsets] = "true"
	w.copyOfOrders(1)
	target := w.fakes["target"]
	var away atomic.Bool
	var aborted atomic.Int64 // the sum of the ids
	target.ControlKey(int16(kmsg.DescribeProducers), func(r kmsg.Request) (kmsg.Response, error, bool) {
		target.KeepControl()
		p := kmsg.DescribeProducersResponseTopicPartition{ActiveProducers: []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{{ProducerID: record.MirroredProducer | 1}, {ProducerID: 2}}}
		if away.Load() {
			p = kmsg.DescribeProducersResponseTopicPartition{ErrorCode: kerr.UnknownServerError.Code}
		}
		resp := r.ResponseKind().(*kmsg.DescribeProducersResponse)
		resp.Topics = []kmsg.DescribeProducersResponseTopic{{Topic: "A.orders", Partitions: []kmsg.DescribeProducersResponseTopicPartition{p}}}
		return resp, nil, true
	})
	target.ControlKey(int16(kmsg.WriteTxnMarkers), func(r kmsg.Request) (kmsg.Response, error, bool) {
		target.KeepControl()
		aborted.Add(r.(*kmsg.WriteTxnMarkersRequest).Markers[0].ProducerID)
		return r.ResponseKind(), nil, true
	})
	away.Store(true)
	if err := Login(reach).Promote(t.Context(), w.config); err == nil {
		t.Error("a partition does not say what is open, and all is well")
	}
	away.Store(false)
	if w.must(Login(reach).Promote(t.Context(), w.config)); aborted.Load() != record.MirroredProducer|1 {
		t.Errorf("aborted: %x", aborted.Load())
	}
}
