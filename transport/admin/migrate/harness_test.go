package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

// side is one cluster of a test. Its helpers use partition 0.
type side struct {
	*admin.Client
	t      *testing.T
	troupe *troupetest.Cluster
	fake   *kfake.Cluster
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func connect(t *testing.T, brokers []string) side {
	c, err := admin.Connect(t.Context(), admin.Config{Brokers: brokers, Timeout: time.Minute})
	must(t, err)
	t.Cleanup(c.Close)
	return side{Client: c, t: t}
}

// troupe starts a cluster with KEY=VALUE settings.
func troupe(t *testing.T, nodes int, settings ...string) side {
	options := []troupetest.Option{troupetest.Nodes(nodes)}
	for _, s := range append(settings, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1") {
		key, value, _ := strings.Cut(s, "=")
		options = append(options, troupetest.Set(key, value))
	}
	cluster := troupetest.Start(t, options...)
	s := connect(t, cluster.Bootstrap())
	s.troupe = cluster
	return s
}

// kafka starts a broker without troupe's extensions.
func kafka(t *testing.T) side {
	fake, err := kfake.NewCluster(kfake.Ports(testkit.Port(t)))
	must(t, err)
	t.Cleanup(fake.Close)
	s := connect(t, fake.ListenAddrs())
	s.fake = fake
	return s
}

var authorizer = []string{
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
}

func (s side) client(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.Config().Brokers...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(20*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))...)
	must(s.t, err)
	s.t.Cleanup(c.Close)
	return c
}

func (s side) create(name string, settings ...string) {
	s.t.Helper()
	configs := map[string]*string{}
	for _, one := range settings {
		key, value, _ := strings.Cut(one, "=")
		configs[key] = &value
	}
	_, err := s.Admin.CreateTopic(s.t.Context(), 1, int16(len(s.Config().Brokers)), configs, name)
	must(s.t, err)
}

func (s side) delete(name string) {
	s.t.Helper()
	_, err := s.Admin.DeleteTopic(s.t.Context(), name)
	must(s.t, err)
}

// send writes a batch for each word. Its first letter is the key, and a word that ends in - is a tombstone.
func send(ctx context.Context, c *kgo.Client, topic, words string) error {
	for _, w := range strings.Fields(words) {
		r := &kgo.Record{Topic: topic, Key: []byte(w[:1]), Value: []byte(w)}
		if strings.HasSuffix(w, "-") {
			r.Value = nil
		}
		if err := c.ProduceSync(ctx, r).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

func (s side) write(topic, words string) {
	s.t.Helper()
	must(s.t, send(s.t.Context(), s.client(), topic, words))
}

func (s side) readOnly(topic string) {
	s.t.Helper()
	if err := send(s.t.Context(), s.client(), topic, "x"); !errors.Is(err, kerr.PolicyViolation) {
		s.t.Fatalf("writing to %s: %v", topic, err)
	}
}

// begin writes in a transaction, and returns the function that ends it.
func (s side) begin(id, topic, words string) func(commit bool) {
	c := s.client(kgo.TransactionalID(id), kgo.TransactionTimeout(5*time.Minute))
	must(s.t, c.BeginTransaction(), send(s.t.Context(), c, topic, words))
	return func(commit bool) {
		must(s.t, c.EndTransaction(s.t.Context(), kgo.TransactionEndTry(commit)))
		eventually(s.t, func() bool {
			stable, _ := s.Admin.ListCommittedOffsets(s.t.Context(), topic)
			ends, _ := s.Admin.ListEndOffsets(s.t.Context(), topic)
			return stable[topic][0].Offset == ends[topic][0].Offset
		})
	}
}

// read returns the committed records, each as its offset and its word.
func (s side) read(topic string) string {
	s.t.Helper()
	fresh := kadm.NewClient(s.client())
	topics, err := fresh.ListTopics(s.t.Context(), topic)
	must(s.t, err)
	if !topics.Has(topic) {
		return "no topic"
	}
	starts, err := fresh.ListStartOffsets(s.t.Context(), topic)
	must(s.t, err)
	records, err := s.ReadRecords(s.t.Context(), topics[topic], 0, starts[topic][0].Offset, 1<<20, true)
	must(s.t, err)
	var words []string
	for _, r := range records {
		if r.Value == nil {
			r.Value = []byte(string(r.Key) + "-")
		}
		words = append(words, fmt.Sprint(r.Offset, string(r.Value)))
	}
	return strings.Join(words, " ")
}

func (s side) commit(group, topic string, offset int64) {
	s.t.Helper()
	offsets := kadm.Offsets{topic: {0: {Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "m"}}}
	must(s.t, kadm.NewClient(s.client()).CommitAllOffsets(s.t.Context(), group, offsets))
}

// beginCommit leaves an offset of the group in an open transaction that has no records.
func (s side) beginCommit(group, topic string, partition int32) {
	s.t.Helper()
	ctx := s.t.Context()
	c := s.client(kgo.TransactionalID(group), kgo.TransactionTimeout(5*time.Minute), kgo.MaxVersions(kversion.V3_9_0()))
	id, epoch, err := c.ProducerID(ctx)
	must(s.t, err)
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: group, ProducerID: id, ProducerEpoch: epoch, Group: group}
	added, err := add.RequestWith(ctx, c)
	must(s.t, err)
	equal(s.t, added.ErrorCode, 0)
	offsets := []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: partition, LeaderEpoch: -1}}
	commit := kmsg.TxnOffsetCommitRequest{
		TransactionalID: group, ProducerID: id, ProducerEpoch: epoch, Group: group, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, Partitions: offsets}},
	}
	committed, err := commit.RequestWith(ctx, c)
	must(s.t, err)
	equal(s.t, committed.Topics[0].Partitions[0].ErrorCode, 0)
}

func (s side) offset(group, topic string) int64 {
	offsets, _ := s.Admin.FetchOffsets(s.t.Context(), group)
	if o, ok := offsets.Lookup(topic, 0); ok && o.Metadata == "m" {
		return o.At
	}
	return -1
}

func (s side) setting(topic, key string) string {
	described, err := s.Admin.DescribeTopicConfigs(s.t.Context(), topic)
	must(s.t, err, described[0].Err)
	all := described[0].Configs
	return all[slices.IndexFunc(all, func(c kadm.Config) bool { return c.Key == key })].MaybeValue()
}

func (s side) set(topic, key, value string) {
	done, err := s.Admin.AlterTopicConfigs(s.t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	must(s.t, err, done[0].Err)
}

// journey runs each step as a new process would.
type journey struct {
	t        *testing.T
	old, new side
	change   func(*Options)
}

func (j journey) open(accept ...string) *Migration {
	j.t.Helper()
	m, err := Open(j.t.Context(), Config{Source: j.old.Client, Target: j.new.Client, Change: func(o *Options) {
		o.Accept = accept
		if j.change != nil {
			j.change(o)
		}
	}})
	must(j.t, err)
	j.t.Cleanup(m.Close)
	return m
}

// copy expects these differences, and no others.
func (j journey) copy(differences ...string) link.Items {
	j.t.Helper()
	s, err := j.open().Run(j.t.Context(), RunOptions{Once: true})
	if s == nil {
		j.t.Fatal(err)
	}
	expect(j.t, s.Items, err, differences)
	return s.Items
}

func (j journey) verify(differences ...string) {
	j.t.Helper()
	r, err := j.open().Verify(j.t.Context(), nil)
	if r == nil {
		j.t.Fatal(err)
	}
	expect(j.t, r.Items, err, differences)
}

func (j journey) move(step func(context.Context, link.Move) (*link.Outcome, error), m link.Move,
	differences ...string,
) *link.Outcome {
	j.t.Helper()
	if len(differences) == 0 {
		m.Wait = time.Minute
	}
	out, err := step(j.t.Context(), m)
	if out == nil {
		j.t.Fatal(err)
	}
	expect(j.t, out.Items, err, differences)
	equal(j.t, out.Moved, err == nil && !m.DryRun)
	return out
}

func expect(t *testing.T, items link.Items, err error, differences []string) {
	t.Helper()
	if len(items.Differences()) != len(differences) || (err == nil) != (len(differences) == 0) {
		t.Fatalf("got %q and error %v, want %q", items.Differences(), err, differences)
	}
	contains(t, items.Differences(), differences...)
}

func contains(t *testing.T, items link.Items, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !slices.ContainsFunc(items, func(i link.Item) bool { return strings.Contains(i.String(), text) }) {
			t.Fatalf("no %q in %q", text, items)
		}
	}
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	testkit.Until(t, "the condition holds", condition)
}
