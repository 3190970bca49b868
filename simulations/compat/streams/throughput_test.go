package streams_test

import (
	"cmp"
	"context"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
)

const valueBytes = 100

// TestSpeedBesideKafkaStreams runs a count, a windowed sum and a stream-table join on the same records, exactly once,
// each in a process of its own with one thread and commits every 100 ms. Kafka Streams has its defaults: the record
// cache, and the heap that the JVM chooses. The first half of the records warms up the JVM; of the two quarters after
// it, the better one counts. Stores are in RocksDB and Pebble, or in memory with STREAMS_STORE=memory. The broker's
// work is not counted.
func TestSpeedBesideKafkaStreams(t *testing.T) {
	k, random := newTrack(t, setting("STREAMS_KEYS", 10_000)), rand.New(rand.NewPCG(1, 1))
	k.write(t, setting("STREAMS_RECORDS", 6_000_000), valueBytes, func(int) int { return random.IntN(len(k.counts)) })
	k.CreateTopic("table", speedPartitions)
	var rows []*kgo.Record
	for n := range k.counts {
		row := &kgo.Record{Topic: "table", Key: keyOf(n), Value: []byte{7: 1}, Timestamp: k.began.Add(-time.Second)}
		rows = append(rows, row)
	}
	if err := k.client.ProduceSync(t.Context(), rows...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	classes := t.TempDir() // compiled first, or the compiler would count as its memory
	javac := exec.Command("javac", "-proc:none", "-cp", jars(t)+"/*", "-d", classes, "testdata/Speed.java")
	if out, err := javac.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	java := []string{"java", "-cp", classes + ":" + jars(t) + "/*", "Speed"}
	for _, workload := range []string{"count", "window", "join"} {
		var peer float64
		t.Run("java-"+workload, func(t *testing.T) { peer = k.measure(t, java, "java-"+workload) })
		for _, name := range []string{"go-" + workload, "go-" + workload + "-cache"} {
			if name != "go-join-cache" { // a join has no updates to cache
				t.Run(name, func(t *testing.T) { t.Logf("%.1f times Kafka Streams", k.measure(t, ours, name)/peer) })
			}
		}
	}
}

// measure returns the records per CPU-second of an application.
func (k *track) measure(t *testing.T, program []string, name string) float64 {
	k.CreateTopic(name+"-out", speedPartitions)
	records := k.records
	if strings.Contains(name, "join") {
		records += int64(len(k.counts))
	}
	r := k.start(t, program, name, cmp.Or(os.Getenv("STREAMS_STORE"), "disk"), t.TempDir())
	half, more, end := k.await(t, r, records/2), k.await(t, r, records*3/4), k.await(t, r, records)
	r.stop(t)
	t.Logf("records per CPU-second: %.0f in the first half, then %.0f and %.0f; %.0f per second in the second half; "+
		"peak RSS %d MiB; %d results", half.since(mark{}), more.since(half), end.since(more),
		float64(end.records-half.records)/(end.wall-half.wall).Seconds(), end.resident>>20, k.checkTotal(t, name))
	return max(more.since(half), end.since(more))
}

// checkTotal reads results until they account for every record, and returns how many it has read.
func (k *track) checkTotal(t *testing.T, name string) (results int) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(k.Bootstrap()...), kgo.ConsumeTopics(name+"-out"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	want, join := k.records, strings.Contains(name, "join")
	if join {
		want *= valueBytes + 1
	} else if strings.Contains(name, "window") {
		want *= valueBytes
	}
	total, last := int64(0), map[string]int64{}
	for total < want && ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			n, _ := streams.Int64.Parse(r.Value)
			total, results = total+n-last[string(r.Key)], results+1
			if !join {
				last[string(r.Key)] = n
			}
		})
	}
	if total != want {
		t.Fatalf("the results of %s add up to %d, not to %d", name, total, want)
	}
	return results
}

// TestSpeedOfALargeRestore measures the memory for restoring STREAMS_MB megabytes of incompressible rows of
// STREAMS_ROW bytes into disk stores, with STREAMS_PARTITIONS tasks in one instance.
func TestSpeedOfALargeRestore(t *testing.T) {
	const changelog = "restore-documents-changelog"
	k, size, partitions := newTrack(t, 1), setting("STREAMS_ROW", 25_000), setting("STREAMS_PARTITIONS", 4)
	k.CreateTopic("documents", partitions)
	compact := map[string]*string{"cleanup.policy": new("compact")}
	adm := kadm.NewClient(k.client)
	if _, err := adm.CreateTopic(t.Context(), int32(partitions), 1, compact, changelog); err != nil {
		t.Fatal(err)
	}
	random, rows := rand.NewChaCha8([32]byte{}), setting("STREAMS_MB", 5000)*1_000_000/size
	k.counts = make([]int64, rows)
	for i := range rows {
		value := make([]byte, size)
		_, _ = random.Read(value)
		row := &kgo.Record{Topic: changelog, Key: keyOf(k.scattered(i)), Value: value}
		k.client.Produce(t.Context(), row, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	const probes = 1000 // so that every task has some
	for i := range probes {
		k.client.Produce(t.Context(), &kgo.Record{Topic: "documents", Key: keyOf(i), Value: []byte("new")}, nil)
	}
	if err := k.client.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	r := k.start(t, ours, "restore", "disk", t.TempDir())
	m := k.await(t, r, probes)
	r.stop(t)
	t.Logf("%d rows in %d tasks: %v, %v of CPU, peak RSS %d MB", rows, partitions, m.wall.Round(time.Second), m.cpu,
		m.resident/1e6)
}
