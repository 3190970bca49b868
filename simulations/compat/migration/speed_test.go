package migration

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// Each benchmark is one long measurement: run them with -benchtime 1x, and repeat them with -count.

func singleKafka(b *testing.B) *cluster {
	return startCluster(b, process.KafkaMembers(need.KafkaJars(b), 1, kafkaPort, "-Xmx2g"), nil)
}

func singleTroupe(b *testing.B, kafka *cluster) (*cluster, migration) {
	binary := troupeBinary(b)
	troupe := startCluster(b, process.Members(binary, 1, troupePort), nil)
	sides := []string{"--from", kafka.Addrs()[0], "--to", troupe.Addrs()[0]}
	return troupe, migration{t: b, binary: binary, sides: sides}
}

func (c *cluster) offsets(topic string) (sum int64) {
	ends, _ := c.admin.ListCommittedOffsets(c.t.Context(), topic) // it may not exist yet
	ends.Each(func(end kadm.ListedOffset) { sum += max(0, end.Offset) })
	return sum
}

func mirrorMaker(b *testing.B, from, to *cluster) *exec.Cmd {
	text := fmt.Sprintf(`clusters=a,b
a.bootstrap.servers=%s
b.bootstrap.servers=%s
a->b.enabled=true
a->b.topics=orders
tasks.max=2
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
replication.factor=1
b.producer.batch.size=524288
b.producer.linger.ms=10
a.consumer.max.poll.records=10000
`, from.Addrs()[0], to.Addrs()[0])
	for _, topic := range []string{"checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage",
		"status.storage", "config.storage"} {
		text += topic + ".replication.factor=1\n"
	}
	file := filepath.Join(b.TempDir(), "mm2.properties")
	must(b, os.WriteFile(file, []byte(text), 0o600))
	return exec.Command("java", "-Xmx1g", "-cp", need.MirrorMakerJars(b)+"/*",
		"org.apache.kafka.connect.mirror.MirrorMaker", file)
}

// BenchmarkCopy copies 2 GB of random values from Kafka to troupe. Each rate counts from the first copied record, so
// it omits the start of the JVM. The limit is sequential writes to the same disk, with a sync after every 8 MiB.
func BenchmarkCopy(b *testing.B) {
	const bytes = 2e9
	noise := make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it cannot fail
	for _, size := range []int{100, 1000} {
		b.Run(fmt.Sprint(size, "B"), func(b *testing.B) {
			kafka, records := singleKafka(b), int64(bytes/size)
			kafka.createTopics(6, "orders")
			producer := kafka.newClient(kgo.ProducerBatchMaxBytes(16384), kgo.MaxBufferedRecords(100_000),
				kgo.ProducerBatchCompression(kgo.NoCompression()))
			for i := range int(records) {
				producer.Produce(b.Context(), &kgo.Record{Topic: "orders", Value: noise[i%8000*size:][:size]}, nil)
			}
			must(b, producer.Flush(b.Context()))
			if kafka.offsets("orders") != records {
				b.Fatal("records are missing on the source")
			}
			for _, name := range []string{"mm2", "migrate"} {
				syscall.Sync()
				troupe, m := singleTroupe(b, kafka)
				cmd := m.command(b.Context(), "start", "--topics", "orders")
				if name == "mm2" {
					cmd = mirrorMaker(b, kafka, troupe)
				}
				kill := background(b, cmd)
				first, began := troupe.await("orders", 1)
				_, ended := troupe.await("orders", records)
				b.ReportMetric(float64(records-first)*float64(size)/1e6/ended.Sub(began).Seconds(), name+"-MB/s")
				b.ReportMetric(float64(process.PeakRSS(cmd.Process.Pid))/1e6, name+"-peak-MB")
				b.ReportMetric(process.CPU(cmd.Process.Pid).Seconds(), name+"-CPU-s")
				kill()
				troupe.kill()
			}
			syscall.Sync()
			file, err := os.Create(filepath.Join(b.TempDir(), "limit"))
			began := time.Now()
			for n := 0; n < bytes && err == nil; n += len(noise) {
				_, err = file.Write(noise)
				err = errors.Join(err, file.Sync())
			}
			b.ReportMetric(bytes/1e6/time.Since(began).Seconds(), "disk-MB/s")
			must(b, err, file.Close())
		})
	}
}

// await returns when a topic has so many stable offsets.
func (c *cluster) await(topic string, offsets int64) (int64, time.Time) {
	for began := time.Now(); time.Since(began) < 5*time.Minute; time.Sleep(20 * time.Millisecond) {
		if has := c.offsets(topic); has >= offsets {
			return has, time.Now()
		}
	}
	c.t.Fatalf("topic %s has %d of %d offsets", topic, c.offsets(topic), offsets)
	return 0, time.Time{}
}

// BenchmarkManyPartitions plans and copies 10,000 partitions with one record each, which 500 groups have read.
func BenchmarkManyPartitions(b *testing.B) {
	for _, topics := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(topics, "topics"), func(b *testing.B) {
			kafka, partitions := singleKafka(b), int32(10_000/topics)
			var names []string
			for i := range topics {
				names = append(names, fmt.Sprint("topic-", i))
			}
			producer := kafka.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
			for i, some := range slices.Collect(slices.Chunk(names, topics/500)) {
				var records []*kgo.Record
				offsets := kadm.Offsets{}
				for _, name := range some {
					for p := range partitions {
						records = append(records, &kgo.Record{Topic: name, Partition: p})
						offsets.AddOffset(name, p, 1, -1)
					}
				}
				kafka.createTopics(partitions, some...)
				group := fmt.Sprint("group-", i)
				testkit.Eventually(b, func() error { return kafka.admin.CommitAllOffsets(b.Context(), group, offsets) })
				for _, r := range records {
					producer.Produce(b.Context(), r, nil)
				}
			}
			must(b, producer.Flush(b.Context()))
			troupe, m := singleTroupe(b, kafka)
			b.ReportMetric(m.run("plan").Seconds(), "plan-s")
			cmd := m.command(b.Context(), "start")
			background(b, cmd)
			b.ReportMetric(m.run("status", "--wait").Seconds(), "copy-s")
			b.ReportMetric(float64(process.PeakRSS(cmd.Process.Pid))/1e6, "peak-MB")
			b.ReportMetric(m.run("cutover", "--topics", names[0]).Seconds(), "cutover-s")
			if troupe.offsets(names[topics-1]) != int64(partitions) {
				b.Fatal("records are missing on the target")
			}
		})
	}
}

// BenchmarkCutover measures from the request to stop the transactional pipeline on three Kafka brokers until its first
// commit on three troupe nodes. Its input keeps arriving on Kafka.
func BenchmarkCutover(b *testing.B) {
	s := newSecurity(b)
	kafka, apps := startProduction(b, s, need.KafkaJars(b), true)
	apps.do("start", "producer", kafka.secureAddrs())
	apps.do("start", "billing", kafka.secureAddrs())
	troupe, m, metadata := startTarget(b, s, kafka)
	m.follow("--kafka-metadata", metadata)
	kafka.await("invoices", 1000)
	m.run("status", "--wait")
	m.run("verify")
	began := time.Now()
	apps.do("stop", "billing")
	b.ReportMetric(m.run("cutover", "--application", "billing").Seconds(), "command-s")
	copied := troupe.offsets("invoices")
	apps.do("start", "billing", troupe.secureAddrs())
	_, resumed := troupe.await("invoices", copied+1)
	b.ReportMetric(resumed.Sub(began).Seconds(), "pause-s")
}
