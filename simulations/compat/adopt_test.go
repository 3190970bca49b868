package compat

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// Kafka and then troupe listen at homeAddr. A cluster of three Kafka brokers uses all six ports.
var (
	homePort  = testkit.ProcessPorts(6)
	homeAddr  = testkit.Loopback(homePort)
	votesAddr = testkit.Loopback(homePort + 1)
)

// kafkaData is what Apache Kafka left of the data that fillKafka writes, and what clients had found out about it. KAFKA_JARS=DIR KAFKA_KEEP=1 writes them anew.
const (
	kafkaData  = "testdata/kafka.tar.gz"
	kafkaFacts = "testdata/kafka.json"
)

// left is what a client must remember to go on where it was, and what everybody can see.
type left struct {
	Facts    []string
	Producer int64 // an idempotent one, with batches of one record in topic idempotent; the next has this sequence
	Next     int32
	Pending  string // a transaction that has not ended, its topic, and the group that it commits an offset for
	Open     int64  // its producer
	Epoch    int16
}

// forever are settings by which nothing goes that is old.
var forever = map[string]string{
	"offsets.retention.minutes": "2147483647", "transactional.id.expiration.ms": "2147483647", "producer.id.expiration.ms": "2147483647",
	"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
}

// TestAdoptedDataIsWhatKafkaHad: data that Apache Kafka wrote is adopted, and clients see the same as before, byte by byte. The transaction that was open has
// meanwhile reached its timeout.
func TestAdoptedDataIsWhatKafkaHad(t *testing.T) {
	var want left
	text, err := os.ReadFile(kafkaFacts)
	if err == nil {
		err = json.Unmarshal(text, &want)
	}
	old := filepath.Join(t.TempDir(), "kafka")
	if err = errors.Join(err, unpack(kafkaData, old)); err != nil {
		t.Fatal(err)
	}
	_, data := adoptData(t, old)
	startOn(t, process.Troupe(binary, homeAddr, testkit.Address(t)), data)
	same(t, want.Facts, func(line string) bool { return strings.Contains(line, "pending") })
	idempotentGoesOn(t, &want)
}

// adoptData has the binary adopt a directory of Kafka's, and returns what it says and the new one.
func adoptData(t *testing.T, old string) (said, data string) {
	t.Helper()
	data = filepath.Join(t.TempDir(), "data")
	out, err := exec.Command(binary, "adopt", old, "--to", data).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
	return string(out), data
}

func startOn(t *testing.T, s process.Subject, data string) *process.Broker {
	t.Helper()
	b, err := process.Start(s, data, forever)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if b.Stop(); t.Failed() {
			t.Logf("the broker's log ends:\n%s", b.Tail())
		}
	})
	return b
}

// same compares what a broker shows with what was there before, but for lines that do not count. Soon after its start a broker does not show everything.
func same(t *testing.T, want []string, but func(line string) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		got, err := findFacts(t.Context(), homeAddr)
		lost := slices.DeleteFunc(slices.Clone(want), func(line string) bool { return slices.Contains(got, line) || but != nil && but(line) })
		added := slices.DeleteFunc(got, func(line string) bool { return slices.Contains(want, line) || but != nil && but(line) })
		if err == nil && len(lost)+len(added) == 0 {
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("before:\n%s\nnow (%v):\n%s", strings.Join(lost, "\n"), err, strings.Join(added, "\n"))
		case <-time.After(time.Second):
		}
	}
}

// TestWhatCannotBeAdopted: each is refused in a sentence, and nothing is changed.
func TestWhatCannotBeAdopted(t *testing.T) {
	write := func(name, text string) func(string) error {
		return func(dir string) error { return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644) }
	}
	remove := func(name string) func(string) error {
		return func(dir string) error { return os.RemoveAll(filepath.Join(dir, name)) }
	}
	for want, change := range map[string]func(dir string) error{
		"Kafka is running in": func(dir string) error { // as a JVM locks
			f, err := os.OpenFile(filepath.Join(dir, ".lock"), os.O_RDWR|os.O_CREATE, 0o644)
			if err == nil {
				t.Cleanup(func() { f.Close() })
				err = unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
			}
			return err
		},
		"was not shut down cleanly":             remove(".kafka_cleanshutdown"),
		"ZooKeeper mode":                        write("meta.properties", "version=0\nbroker.id=1\ncluster.id=x\n"),
		"it has no meta.properties":             remove("meta.properties"),
		"there is no __cluster_metadata-0":      remove("__cluster_metadata-0"),
		"codecs-1 is in none of":                remove("codecs-1"),
		"must finish an interrupted compaction": write("compacted-0/00000000000000000000.log.swap", ""),
		"the metadata log in":                   write("__cluster_metadata-0/00000000000000000000.log", "nothing"),
		"already a troupe data directory":       write("meta.properties", "version=1\nnode.id=1\ncluster.id=x\ntroupe.format=1\n"),
		"message format 0 or 1":                 write("segments-0/00000000000000000000.log", "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x0e"+strings.Repeat("\x00", 14)),
		"belongs to another topic":              write("codecs-0/partition.metadata", "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAABQ"),
	} {
		t.Run(want, func(t *testing.T) {
			old := filepath.Join(t.TempDir(), "kafka")
			if err := errors.Join(unpack(kafkaData, old), change(old)); err != nil {
				t.Fatal(err)
			}
			isRefused(t, old, want)
		})
	}
}

// TestADiskForTheMetadataStaysThat: it gets the metadata log, and is none of log.dirs.
func TestADiskForTheMetadataStaysThat(t *testing.T) {
	old, apart := filepath.Join(t.TempDir(), "kafka"), filepath.Join(t.TempDir(), "metadata")
	err := errors.Join(unpack(kafkaData, old), os.Mkdir(apart, 0o755), os.Link(old+"/meta.properties", apart+"/meta.properties"),
		os.Rename(old+"/__cluster_metadata-0", apart+"/__cluster_metadata-0"))
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(binary, "adopt", old, apart).CombinedOutput()
	if err != nil || !strings.Contains(string(out), fmt.Sprintf("--set log.dirs=%s-troupe --set metadata.log.dir=%s-troupe", old, apart)) {
		t.Errorf("%v: %s", err, out)
	}
	if _, err := os.Stat(apart + "-troupe/__cluster_metadata-0"); err != nil {
		t.Error(err)
	}
}

// TestAnInterruptedAdoptionBeginsAnew: no broker starts on a part, another adoption takes its place, and none that of a whole one.
func TestAnInterruptedAdoptionBeginsAnew(t *testing.T) {
	old := filepath.Join(t.TempDir(), "kafka")
	if err := unpack(kafkaData, old); err != nil {
		t.Fatal(err)
	}
	_, data := adoptData(t, old)
	text, err := os.ReadFile(filepath.Join(data, "meta.properties"))
	if err = errors.Join(err, os.Remove(filepath.Join(data, "meta.properties")), os.WriteFile(filepath.Join(data, "adoption-checkpoint"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	say := func(args ...string) string {
		out, err := exec.Command(binary, args...).CombinedOutput()
		if err == nil {
			t.Errorf("%v ends well:\n%s", args, out)
		}
		return string(out)
	}
	if said := say("start", "--set", "log.dirs="+data, "--set", "listeners=PLAINTEXT://"+homeAddr, "--set", "http.listener="); !strings.Contains(said, "was interrupted") {
		t.Errorf("a start says: %s", said)
	}
	if out, err := exec.Command(binary, "adopt", old, "--to", data).CombinedOutput(); err != nil {
		t.Errorf("again: %v\n%s", err, out)
	}
	if now, err := os.ReadFile(filepath.Join(data, "meta.properties")); err != nil || bytes.Equal(now, text) {
		t.Errorf("it did not begin anew: %v", err)
	}
	if said := say("adopt", old, "--to", filepath.Join(old, "new")); !strings.Contains(said, "would prevent Kafka from starting") {
		t.Errorf("into Kafka's own directory: %s", said)
	}
	if said := say("adopt", old, "--to", data); !strings.Contains(said, "is not empty") {
		t.Errorf("over a whole one: %s", said)
	}
}

// filler writes data of every kind to a broker.
type filler struct {
	t   *testing.T
	ctx context.Context
	cl  *kgo.Client
	adm *kadm.Client

	replicas int16 // of new topics
}

func newFiller(t *testing.T) *filler {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	f := &filler{t: t, ctx: ctx, replicas: 1}
	f.cl = f.client()
	f.adm = kadm.NewClient(f.cl)
	return f
}

func (f *filler) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func fillKafka(t *testing.T, r release) (out left) {
	f := newFiller(t)
	f.records()
	f.compacted()
	f.transactions()
	f.pending(&out, "pending")
	f.idempotent(&out)
	f.groups(r)
	f.security()
	if r.since(3, 5) {
		f.users()
	}
	if !r.since(4, 0) {
		f.elder()
	}
	return out
}

func (f *filler) client(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(homeAddr), kgo.RecordPartitioner(kgo.ManualPartitioner())}, opts...)...)
	f.must(err)
	f.t.Cleanup(cl.Close)
	return cl
}

func (f *filler) topic(name string, partitions int32, configs ...string) {
	f.t.Helper()
	all := map[string]*string{"retention.ms": kadm.StringPtr("-1")}
	for i := 0; i < len(configs); i += 2 {
		all[configs[i]] = &configs[i+1]
	}
	_, err := f.adm.CreateTopic(f.ctx, partitions, f.replicas, all, name)
	f.must(err)
}

func (f *filler) produce(cl *kgo.Client, records ...*kgo.Record) {
	f.t.Helper()
	f.must(cl.ProduceSync(f.ctx, records...).FirstErr())
}

// records are those of every codec, of a log with several segments, of one whose first are deleted, and of a topic with the longest name there can be.
func (f *filler) records() {
	f.topic("codecs", int32(len(codecs)))
	begin, partition := time.Now().Add(-time.Hour), int32(0)
	for _, name := range slices.Sorted(func(yield func(string) bool) {
		for name := range codecs {
			if !yield(name) {
				return
			}
		}
	}) {
		cl := f.client(kgo.ProducerBatchCompression(codecs[name]))
		for i := range 50 {
			r := &kgo.Record{Topic: "codecs", Partition: partition, Value: line(i), Timestamp: begin.Add(time.Duration(i) * time.Second)}
			if i%3 > 0 {
				r.Key, r.Headers = fmt.Append(nil, i), []kgo.RecordHeader{{Key: "codec", Value: []byte(name)}, {Key: "null"}}
			}
			f.produce(cl, r)
		}
		partition++
	}
	f.topic("segments", 1, "segment.ms", "20")
	f.topic("trimmed", 1, "segment.ms", "20")
	f.topic(strings.Repeat("n", 249), 1)
	f.topic("gone", 1)
	for i := range 30 {
		if i%5 == 0 {
			time.Sleep(30 * time.Millisecond)
		}
		f.produce(f.cl, &kgo.Record{Topic: "segments", Value: line(i)}, &kgo.Record{Topic: "trimmed", Value: line(i)}, &kgo.Record{Topic: strings.Repeat("n", 249), Value: line(i)})
	}
	var until kadm.Offsets
	until.AddOffset("trimmed", 0, 12, -1)
	_, err := f.adm.DeleteRecords(f.ctx, until)
	f.must(err)
	_, err = f.adm.DeleteTopic(f.ctx, "gone")
	f.must(err)
}

// compacted is a log that the cleaner has been at, and is to leave alone from then on.
func (f *filler) compacted() {
	f.topic("compacted", 1, "cleanup.policy", "compact", "segment.ms", "20", "min.cleanable.dirty.ratio", "0.01")
	for i := range 30 {
		if i%5 == 0 {
			time.Sleep(30 * time.Millisecond)
		}
		f.produce(f.cl, &kgo.Record{Topic: "compacted", Key: fmt.Append(nil, i%4), Value: line(i)})
	}
	topics, err := f.adm.ListTopics(f.ctx, "compacted")
	f.must(err)
	look := &facts{ctx: f.ctx, cl: f.cl, adm: f.adm, ids: map[string]kadm.TopicID{"compacted": topics["compacted"].ID}}
	for count := 30; count > 9; time.Sleep(200 * time.Millisecond) { // four keys, and five records at most that are too new
		count, err = look.log("compacted", 0, 0)
		f.must(err)
	}
	_, err = f.adm.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "min.cleanable.dirty.ratio", Value: kadm.StringPtr("0.9")}}, "compacted")
	f.must(err)
}

// transactions are committed ones and aborted ones.
func (f *filler) transactions() {
	f.topic("copies", 1)
	cl := f.client(kgo.TransactionalID("copier"))
	for i := range 4 {
		f.must(cl.BeginTransaction())
		f.produce(cl, &kgo.Record{Topic: "copies", Value: line(i)}, &kgo.Record{Topic: "copies", Value: line(i)})
		f.must(cl.EndTransaction(f.ctx, kgo.TransactionEndTry(i%2 == 0)))
	}
}

// pending is a transaction that stays open, with a record and the offset of a group in it.
func (f *filler) pending(out *left, name string) {
	f.topic(name, 1)
	open := f.client(kgo.TransactionalID(name), kgo.TransactionTimeout(20*24*time.Hour))
	f.produce(f.cl, &kgo.Record{Topic: name, Value: []byte("before")})
	f.must(open.BeginTransaction())
	f.produce(open, &kgo.Record{Topic: name, Value: []byte("in it")})
	f.produce(f.cl, &kgo.Record{Topic: name, Value: []byte("after")})
	id, epoch, err := open.ProducerID(f.ctx)
	f.must(err)
	out.Pending, out.Open, out.Epoch = name, id, epoch
	added, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: name, ProducerID: id, ProducerEpoch: epoch, Group: name}).RequestWith(f.ctx, open)
	f.must(err)
	f.must(kerr.ErrorForCode(added.ErrorCode))
	topics, err := f.adm.ListTopics(f.ctx, name)
	f.must(err)
	committed, err := (&kmsg.TxnOffsetCommitRequest{TransactionalID: name, ProducerID: id, ProducerEpoch: epoch, Group: name, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: name, TopicID: topics[name].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}}},
	}).RequestWith(f.ctx, open)
	f.must(err)
	f.must(kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode))
}

func (f *filler) idempotent(out *left) {
	f.topic("idempotent", 1)
	f.retry(func() error { // a new broker may have no block of producer IDs yet
		resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(f.ctx, f.cl)
		if err != nil {
			return err
		}
		out.Producer = resp.ProducerID
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	for ; out.Next < 7; out.Next++ {
		offset, err := produceAs(f.ctx, f.cl, out.Producer, out.Next)
		for kerr.IsRetriable(err) && f.ctx.Err() == nil { // the topic is new
			offset, err = produceAs(f.ctx, f.cl, out.Producer, out.Next)
		}
		if err != nil || offset != int64(out.Next) {
			f.t.Fatalf("sequence %d is at offset %d, %v", out.Next, offset, err)
		}
	}
}

// produceAs sends one record of an idempotent producer.
func produceAs(ctx context.Context, cl *kgo.Client, producer int64, sequence int32) (offset int64, err error) {
	b := record.NewBuilder(record.Options{Idempotent: true, ProducerID: producer, BaseSequence: sequence})
	b.Append(time.Now().UnixMilli(), nil, line(int(sequence)), nil) // by its time an idle producer is forgotten
	batch, err := b.Build()
	if err != nil {
		return 0, err
	}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 30_000
	rt, rp := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	rp.Records = batch
	topics, err := kadm.NewClient(cl).ListTopics(ctx, "idempotent")
	if err != nil {
		return 0, err
	}
	rt.Topic, rt.TopicID, rt.Partitions = "idempotent", topics["idempotent"].ID, append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	leader := topics["idempotent"].Partitions[0].Leader
	if leader <= 0 {
		return 0, kerr.LeaderNotAvailable
	}
	resp, err := cl.Broker(int(leader)).Request(ctx, req)
	if err != nil {
		return 0, err
	}
	p := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	return p.BaseOffset, kerr.ErrorForCode(p.ErrorCode)
}

// idempotentGoesOn: the producer's last batch is known as a duplicate, a gap is refused, the next one is taken.
func idempotentGoesOn(t *testing.T, w *left) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(homeAddr))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if offset, err := produceAs(ctx, cl, w.Producer, w.Next-1); err != nil || offset != int64(w.Next-1) {
		t.Errorf("a duplicate of the batch before: offset %d, %v", offset, err)
	}
	if _, err := produceAs(ctx, cl, w.Producer, w.Next+1); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
		t.Errorf("a batch with one missing before it: %v", err)
	}
	if offset, err := produceAs(ctx, cl, w.Producer, w.Next); err != nil || offset != int64(w.Next) {
		t.Errorf("the next batch: offset %d, %v", offset, err)
	}
}

// transactionGoesOn: the producer whose transaction is open commits it, readers of committed records get on, and its offset counts.
func transactionGoesOn(t *testing.T, w *left) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(homeAddr), kgo.ConsumeTopics(w.Pending), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = w.Pending, w.Open, w.Epoch, true
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		t.Fatalf("ending the open transaction: %v", err)
	}
	var got []string
	for len(got) < 3 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %q: %v", got, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, []string{"before", "in it", "after"}) {
		t.Errorf("read %q", got)
	}
	for ; ; time.Sleep(50 * time.Millisecond) { // the group's marker may come later than the topic's
		offsets, err := kadm.NewClient(cl).FetchOffsets(ctx, w.Pending)
		if o, _ := offsets.Lookup(w.Pending, 0); o.At == 1 {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("the offsets of the transaction: %v, %v", offsets, err)
		}
	}
}

// groups are one of each protocol, which consumed and committed, one whose member does not leave, and offsets that somebody committed without being a member.
func (f *filler) groups(r release) {
	all := map[string][]kgo.Opt{"classic": nil, "staying": {kgo.InstanceID("static"), kgo.SessionTimeout(30 * time.Minute)}}
	if r.since(4, 0) {
		all["modern"] = []kgo.Opt{kgo.ServerSideBalancer()}
	}
	for name, opts := range all {
		cl := f.client(append(opts, kgo.ConsumerGroup(name), kgo.ConsumeTopics("codecs", "segments"), kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
		for n := 0; n < 200; {
			fetches := cl.PollFetches(f.ctx)
			f.must(fetches.Err())
			n += fetches.NumRecords()
		}
		f.must(cl.CommitUncommittedOffsets(f.ctx))
		cl.LeaveGroup()
	}
	var at kadm.Offsets
	at.Add(kadm.Offset{Topic: "segments", Partition: 0, At: 17, LeaderEpoch: 0, Metadata: "by hand"})
	f.must(f.adm.CommitAllOffsets(f.ctx, "plain", at))
}

func (f *filler) users() {
	_, err := f.adm.AlterUserSCRAMs(f.ctx, nil, []kadm.UpsertSCRAM{
		{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "wonderland"}, {User: "bob", Mechanism: kadm.ScramSha512, Iterations: 5000, Password: "builder"},
	})
	f.must(err)
	_, err = f.adm.AlterUserSCRAMs(f.ctx, nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "wonderland"}})
	f.must(err)
}

func (f *filler) security() {
	_, err := f.adm.CreateACLs(f.ctx, kadm.NewACLs().Topics("codecs").Groups("classic").ResourcePatternType(kadm.ACLPatternPrefixed).
		Allow("User:alice").AllowHosts("*").Deny("User:bob").DenyHosts("10.0.0.1").Operations(kadm.OpRead, kadm.OpDescribe))
	f.must(err)
	_, err = f.adm.AlterClientQuotas(f.ctx, []kadm.AlterClientQuotaEntry{
		{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: kadm.StringPtr("alice")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1_000_000}}},
		{Entity: kadm.ClientQuotaEntity{{Type: "user"}, {Type: "client-id", Name: kadm.StringPtr("app")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "request_percentage", Value: 50}}},
	})
	f.must(err)
	_, err = f.adm.AlterBrokerConfigs(f.ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "message.max.bytes", Value: kadm.StringPtr("2000000")}})
	f.must(err)
}

// pack writes a directory of Kafka's into a file, without the blocks that it reserved for indexes: it makes those anew.
func pack(dir, name string) error {
	var out bytes.Buffer
	z, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		return err
	}
	files := tar.NewWriter(z)
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil || len(text) >= 10<<20-8 {
			return err
		}
		rel, err := filepath.Rel(dir, path)
		if err == nil {
			err = files.WriteHeader(&tar.Header{Name: filepath.ToSlash(rel), Mode: 0o644, Size: int64(len(text))})
		}
		if err == nil {
			_, err = files.Write(text)
		}
		return err
	})
	if err = errors.Join(err, files.Close(), z.Close()); err != nil {
		return err
	}
	return os.WriteFile(name, out.Bytes(), 0o644)
}

func unpack(name, dir string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	for files := tar.NewReader(z); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if !fs.ValidPath(h.Name) {
			return fmt.Errorf("%q in %s", h.Name, name)
		}
		at := filepath.Join(dir, h.Name)
		text, err := io.ReadAll(files)
		if err = errors.Join(err, os.MkdirAll(filepath.Dir(at), 0o755)); err == nil {
			err = os.WriteFile(at, text, 0o644)
		}
		if err != nil {
			return err
		}
	}
}
