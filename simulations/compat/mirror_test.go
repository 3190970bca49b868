package compat

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// mirror is a file of MirrorMaker 2 by which it copies from Kafka to troupe.
var mirror = `clusters=kafka,troupe
kafka.bootstrap.servers=` + homeAddr + `
troupe.bootstrap.servers=` + newAddr + `
kafka->troupe.enabled=true
kafka->troupe.topics=.*
kafka->troupe.groups=.*
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
kafka->troupe.sync.group.offsets.enabled=true
kafka->troupe.sync.group.offsets.interval.seconds=5
kafka->troupe.emit.checkpoints.interval.seconds=5
kafka->troupe.offset.lag.max=0
refresh.topics.interval.seconds=10
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
`

var newAddr = testkit.ProcessAddress()

// TestConsumersMoveWhileKafkaRuns: MirrorMaker copies a topic from Apache Kafka, and the group that read it there until it was at the end reads
// here what is written to Kafka from then on. It takes a JVM, Kafka's jars and those of MirrorMaker.
func TestConsumersMoveWhileKafkaRuns(t *testing.T) {
	jars, mirrorJars := need.KafkaJars(t), need.MirrorMakerJars(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	for _, s := range []process.Subject{process.Kafka(jars, homeAddr, votesAddr, "-Xmx512m"),
		process.Troupe(binary, newAddr, testkit.Address(t))} {
		b, err := process.Start(s, filepath.Join(t.TempDir(), s.Name), map[string]string{"group.initial.rebalance.delay.ms": "0"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Stop)
	}
	file := filepath.Join(t.TempDir(), "mirror.properties")
	if err := os.WriteFile(file, []byte(mirror), 0o600); err != nil {
		t.Fatal(err)
	}
	maker := exec.Command("java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dlog4j2.level=WARN", "-cp", mirrorJars+"/*", "org.apache.kafka.connect.mirror.MirrorMaker", file)
	log := &strings.Builder{}
	maker.Stdout, maker.Stderr = log, log
	f := &filler{t: t, ctx: ctx, replicas: 1}
	f.cl = f.client()
	f.adm = kadm.NewClient(f.cl)
	f.topic("orders", 1)
	f.must(maker.Start())
	t.Cleanup(func() {
		_ = maker.Process.Signal(syscall.SIGTERM)
		if _ = maker.Wait(); t.Failed() { // however it ended
			t.Logf("MirrorMaker's log ends:\n%s", log.String()[max(0, log.Len()-4000):])
		}
	})
	here, err := kgo.NewClient(kgo.SeedBrokers(newAddr))
	f.must(err)
	defer here.Close()
	const half = 200
	write := func(from int) {
		for i := range half {
			f.produce(f.cl, &kgo.Record{Topic: "orders", Value: line(from + i)})
		}
	}
	write(0)
	f.consume(homeAddr, half)
	for at := int64(-1); at != half; time.Sleep(time.Second) { // until the group is here, too
		offsets, err := kadm.NewClient(here).FetchOffsets(ctx, "shop")
		if o, ok := offsets.Lookup("orders", 0); err == nil && ok {
			at = o.At
		}
		if ctx.Err() != nil {
			t.Fatalf("the group is at offset %d here: %v", at, err)
		}
	}
	write(half)
	if got := f.consume(newAddr, half); got[0] != string(line(half)) || got[half-1] != string(line(2*half-1)) {
		t.Errorf("the group goes on with %q, to %q", got[0], got[half-1])
	}
}

// consume reads n records of orders as a member of group shop, commits, and leaves.
func (f *filler) consume(addr string, n int) (got []string) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumerGroup("shop"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	f.must(err)
	defer cl.Close()
	var last *kgo.Record
	for len(got) < n {
		fetches := cl.PollRecords(f.ctx, n-len(got))
		f.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { got, last = append(got, string(r.Value)), r })
	}
	f.must(cl.CommitRecords(f.ctx, last))
	return got
}
