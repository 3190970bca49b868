package connect_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

const mirrorAnswers = "testdata/mirror.json"

var (
	eastAddr = testkit.ProcessAddress()
	westAddr = testkit.ProcessAddress()
)

var askMirrorMaker = flag.Bool("ask-mirrormaker", false, "have MirrorMaker 2 copy again (needs java and mvn), and write "+mirrorAnswers)

// mirrorFile is one of MirrorMaker's, with short intervals.
var mirrorFile = `clusters = east, west
east.bootstrap.servers = ` + eastAddr + `
west.bootstrap.servers = ` + westAddr + `
east.consumer.isolation.level = read_committed
east->west.enabled = true
east->west.topics = orders, bills.*, gr.w, west.*
east->west.groups.exclude = nobody
east->west.sync.group.offsets.enabled = true
tasks.max = 2
west.offset.flush.interval.ms = 500
replication.factor = 1
refresh.topics.interval.seconds = 1
refresh.groups.interval.seconds = 1
emit.checkpoints.interval.seconds = 1
east->west.sync.group.offsets.interval.seconds = 1
sync.topic.configs.interval.seconds = 1
checkpoints.topic.replication.factor = 1
heartbeats.topic.replication.factor = 1
offset-syncs.topic.replication.factor = 1
offset.storage.replication.factor = 1
status.storage.replication.factor = 1
config.storage.replication.factor = 1
`

// mirrored is what a mirror leaves at its target.
type mirrored struct {
	Topics  map[string]mirroredTopic
	Records map[string][]string // by TOPIC-PARTITION
	Syncs   map[string]string   // the last of each partition: the records at its offsets
	Groups  map[string]string   // by GROUP TOPIC-PARTITION: the record where the group goes on, and after it the one of the checkpoint
}

type mirroredTopic struct {
	Partitions int
	Settings   map[string]string
}

// sites are the clusters of a mirror, and the binary that they run.
func sites(t *testing.T) (binary string, east, west *site) {
	t.Helper()
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	return binary, startSite(t, binary, eastAddr), startSite(t, binary, westAddr)
}

// site is a cluster of a mirror.
type site struct {
	t *testing.T
	*kgo.Client
	adm  *kadm.Client
	b    *process.Broker
	dir  string
	seen map[string][]*kgo.Record // what partitions have, while nothing is written; nil: look each time
}

func startSite(t *testing.T, binary, addr string) *site {
	t.Helper()
	s := &site{t: t, dir: filepath.Join(t.TempDir(), "data")}
	s.start(binary, addr)
	t.Cleanup(func() { s.b.Kill() })
	var err error
	if s.Client, err = kgo.NewClient(kgo.SeedBrokers(addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(50*time.Millisecond), kgo.MetadataMaxAge(200*time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	s.adm = kadm.NewClient(s.Client)
	return s
}

func (s *site) start(binary, addr string) {
	s.t.Helper()
	var err error
	if s.b, err = process.Start(process.Troupe(binary, addr, ""), s.dir, map[string]string{"group.initial.rebalance.delay.ms": "0", "group.min.session.timeout.ms": "1000"}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) topic(name string, partitions int32, settings ...string) {
	s.t.Helper()
	all := map[string]*string{}
	for i := 0; i < len(settings); i += 2 {
		all[settings[i]] = &settings[i+1]
	}
	_, err := s.adm.CreateTopic(s.t.Context(), partitions, 1, all, name)
	s.must(err)
}

// write puts n records into a partition, each with a key of its own.
func (s *site) write(topic string, partition int32, from, n int) {
	s.t.Helper()
	for i := from; i < from+n; i++ {
		r := &kgo.Record{Topic: topic, Partition: partition, Key: fmt.Appendf(nil, "%s-%d/%d", topic, partition, i), Value: []byte{0, 0xff, byte(i)}, Timestamp: time.UnixMilli(int64(1e12 + i))}
		switch i % 3 {
		case 1:
			r.Headers = []kgo.RecordHeader{{Key: "a", Value: []byte{1, 0}}, {Key: "a", Value: nil}, {Key: "b", Value: []byte{}}}
		case 2:
			r.Value = nil
		}
		s.must(s.ProduceSync(s.t.Context(), r).FirstErr())
	}
}

func (s *site) commit(group string, offsets map[string]int64) {
	s.t.Helper()
	all := kadm.Offsets{}
	for topic, at := range offsets {
		all.Add(kadm.Offset{Topic: topic, At: at, LeaderEpoch: -1, Metadata: "märk"})
	}
	s.must(s.adm.CommitAllOffsets(s.t.Context(), group, all))
}

// fill gives the source what a mirror may make something of.
func (s *site) fill() {
	s.topic("orders", 3, "retention.ms", "987654321", "min.insync.replicas", "1", "cleanup.policy", "compact,delete")
	s.topic("bills.2024", 1)
	s.topic("grow", 1, "segment.bytes", "1048577")
	s.topic("others", 1)
	s.topic("west.returned", 1)
	s.write("orders", 0, 0, 230)
	s.write("orders", 1, 0, 7)
	s.write("bills.2024", 0, 0, 3)
	s.write("grow", 0, 0, 3)
	s.write("others", 0, 0, 1)
	s.write("west.returned", 0, 0, 1)
	s.transactions()
	s.commit("shop", map[string]int64{"orders": 230, "bills.2024": 3, "others": 1})
	s.commit("late", map[string]int64{"orders": 40})
	s.commit("begins", map[string]int64{"orders": 0})
	s.commit("elsewhere", map[string]int64{"others": 1})
	s.commit("nobody", map[string]int64{"orders": 5})
}

// transactions are in a partition of their own: an aborted one lies between two others.
func (s *site) transactions() {
	cl, err := kgo.NewClient(append(s.Opts(), kgo.TransactionalID("t"))...)
	s.must(err)
	defer cl.Close()
	for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		s.must(cl.BeginTransaction())
		s.must(cl.ProduceSync(s.t.Context(), &kgo.Record{Topic: "orders", Partition: 2, Key: fmt.Appendf(nil, "transaction %d", i), Timestamp: time.UnixMilli(1e12)}).FirstErr())
		s.must(cl.EndTransaction(s.t.Context(), end))
	}
}

// left reads what there is of a mirror from east, with offsets replaced by the records that are there: what they are differs with every mirror.
func (s *site) left(east *site) *mirrored {
	s.seen, east.seen = map[string][]*kgo.Record{}, map[string][]*kgo.Record{}
	out := &mirrored{map[string]mirroredTopic{}, map[string][]string{}, map[string]string{}, map[string]string{}}
	topics, err := s.adm.ListTopics(s.t.Context())
	s.must(err)
	for _, name := range topics.Names() {
		if name == "mm2-status.east.internal" || name == "mm2-offsets.east.internal" || name == "mm2-configs.east.internal" || strings.HasPrefix(name, "mm2-offset-syncs") {
			continue // how many partitions these have is the worker's choice
		}
		if name == "mm2-link.east.internal" {
			continue // MirrorMaker keeps no such state
		}
		t := mirroredTopic{len(topics[name].Partitions), map[string]string{}}
		described, err := s.adm.DescribeTopicConfigs(s.t.Context(), name)
		s.must(err)
		for _, c := range described[0].Configs {
			if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				t.Settings[c.Key] = c.MaybeValue()
			}
		}
		out.Topics[name] = t
		for p := range t.Partitions {
			if strings.HasPrefix(name, "east.") && name != "east.heartbeats" && !strings.HasSuffix(name, ".internal") {
				for _, r := range s.records(name, int32(p)) {
					out.Records[fmt.Sprintf("%s-%d", name, p)] = append(out.Records[fmt.Sprintf("%s-%d", name, p)], shown(r))
				}
			}
		}
	}
	for _, r := range east.records("mm2-offset-syncs.west.internal", 0) {
		topic, partition := string(r.Key[2:len(r.Key)-4]), int32(r.Key[len(r.Key)-1])
		if topic != "heartbeats" {
			out.Syncs[fmt.Sprintf("%s-%d", topic, partition)] = east.keyAt(topic, partition, number(r.Value, 0)) + " = " + s.keyAt("east."+topic, partition, number(r.Value, 8))
		}
	}
	groups, err := s.adm.ListGroups(s.t.Context())
	s.must(err)
	for _, o := range s.adm.FetchManyOffsets(s.t.Context(), groups.Groups()...) {
		for _, at := range o.Fetched.Sorted() {
			out.Groups[fmt.Sprintf("%s %s-%d", o.Group, at.Topic, at.Partition)] = s.keyAt(at.Topic, at.Partition, at.At) + " " + at.Metadata
		}
	}
	return out
}

func number(b []byte, at int) (n int64) {
	for _, c := range b[at : at+8] {
		n = n<<8 | int64(c)
	}
	return n
}

func shown(r *kgo.Record) string {
	text := fmt.Sprintf("%s %x %v %d", r.Key, r.Value, r.Value == nil, r.Timestamp.UnixMilli())
	for _, h := range r.Headers {
		text += fmt.Sprintf(" %s=%x %v", h.Key, h.Value, h.Value == nil)
	}
	return text
}

// keyAt is the key of the first record from an offset on.
func (s *site) keyAt(topic string, partition int32, offset int64) string {
	for _, r := range s.records(topic, partition) {
		if r.Offset >= offset {
			return string(r.Key)
		}
	}
	return "the end"
}

// records are all that a partition has, as far as committed.
func (s *site) records(topic string, partition int32) (out []*kgo.Record) {
	s.t.Helper()
	name := fmt.Sprintf("%s-%d", topic, partition)
	if out, ok := s.seen[name]; ok {
		return out
	}
	defer func() {
		if s.seen != nil {
			s.seen[name] = out
		}
	}()
	ends, err := s.adm.ListEndOffsets(s.t.Context(), topic)
	s.must(err)
	end, _ := ends.Lookup(topic, partition)
	if end.Offset <= 0 {
		return nil
	}
	cl, err := kgo.NewClient(append(s.Opts(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))...)
	s.must(err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Second)
	defer cancel()
	for at := int64(0); at < end.Offset; {
		fetches := cl.PollFetches(ctx)
		s.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if at = r.Offset + 1; !r.Attrs.IsControl() {
				out = append(out, r)
			}
		})
	}
	return out
}

// command runs something until the test or stop ends it.
func command(t *testing.T, name string, args ...string) (c *exec.Cmd, stop func(syscall.Signal)) {
	t.Helper()
	c = exec.Command(name, args...)
	log := &strings.Builder{}
	c.Stdout, c.Stderr = log, log
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	ended := false
	stop = func(s syscall.Signal) {
		if !ended {
			ended = true
			_ = c.Process.Signal(s)
			_ = c.Wait()
		}
	}
	t.Cleanup(func() {
		if stop(syscall.SIGTERM); t.Failed() {
			t.Logf("%s %v says:\n%s", name, args, log.String()[max(0, log.Len()-4000):])
		}
	})
	return c, stop
}

func writeMirrorFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mm2.properties")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// copied has a mirror copy what fill makes, and one partition that comes later. Without a command it is ours.
func copied(t *testing.T, mirror ...string) *mirrored {
	binary, east, west := sites(t)
	east.fill()
	if len(mirror) == 0 {
		mirror = []string{binary, "mirror", writeMirrorFile(t, mirrorFile)}
	}
	command(t, mirror[0], mirror[1:]...)
	testkit.Until(t, "the group is at the end", func() bool { return west.at("shop", "east.orders") == "the end" })
	_, err := east.adm.UpdatePartitions(t.Context(), 2, "grow")
	east.must(err)
	testkit.Until(t, "the new partition is there", func() bool {
		topics, err := west.adm.ListTopics(t.Context(), "east.grow")
		return err == nil && len(topics["east.grow"].Partitions) == 2
	})
	east.PurgeTopicsFromProducing("grow") // the client knows one partition
	east.write("grow", 1, 0, 2)
	east.write("orders", 0, 230, 1) // makes the last offset syncs due
	testkit.Until(t, "and what is in it", func() bool {
		return len(west.records("east.grow", 1)) == 2 && len(west.records("east.orders", 0)) == 231
	})
	testkit.Until(t, "all groups are there", func() bool {
		return west.at("late", "east.orders") != "" && west.at("begins", "east.orders") != "" && west.at("shop", "east.bills.2024") != ""
	})
	time.Sleep(3 * time.Second) // for what comes in intervals
	return west.left(east)
}

func (s *site) at(group, topic string) string {
	offsets, err := s.adm.FetchOffsets(s.t.Context(), group)
	if at, ok := offsets.Lookup(topic, 0); err == nil && ok {
		return s.keyAt(topic, 0, at.At)
	}
	return ""
}

// TestAMirrorLeavesWhatMirrorMakerLeaves runs MirrorMaker's file, and compares with what MirrorMaker 2 made of the same source.
func TestAMirrorLeavesWhatMirrorMakerLeaves(t *testing.T) {
	if *askMirrorMaker {
		cache, err := os.UserCacheDir()
		if err != nil {
			t.Fatal(err)
		}
		jars, err := process.KafkaAppJars(t.Context(), filepath.Join(cache, "troupe-suites", "app"))
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.MarshalIndent(copied(t, "java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", jars+"/*", "org.apache.kafka.connect.mirror.MirrorMaker", writeMirrorFile(t, mirrorFile)), "", " ")
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(mirrorAnswers, append(text, '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	text, err := os.ReadFile(mirrorAnswers)
	if err != nil {
		t.Fatal(err)
	}
	want := &mirrored{}
	if err := json.Unmarshal(text, want); err != nil {
		t.Fatal(err)
	}
	got := copied(t)
	differ(t, "topic", got.Topics, want.Topics)
	differ(t, "partition", got.Records, want.Records)
	differ(t, "offset sync", got.Syncs, want.Syncs)
	differ(t, "group", got.Groups, want.Groups)
}

func differ[V any](t *testing.T, what string, got, want map[string]V) {
	t.Helper()
	all := maps.Clone(got)
	maps.Copy(all, want)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if g, w := fmt.Sprintf("%+v", got[name]), fmt.Sprintf("%+v", want[name]); g != w {
			t.Errorf("%s %s:\n got %.600s\nwant %.600s", what, name, g, w)
		}
	}
}
