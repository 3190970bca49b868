package compat

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/properties"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

var zooKeeperPort = strconv.Itoa(testkit.ProcessPorts(1))

// TestAdoptFromAKafkaThatHadAZooKeeper follows a broker from ZooKeeper to KRaft (KIP-866), with records from the time of Kafka 0.9, 0.10 and 1.0. At each step the
// adoption is refused with what to do, until all that is done.
func TestAdoptFromAKafkaThatHadAZooKeeper(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		if !r.since(3, 6) || r.since(4, 0) {
			t.Skip("releases from 3.6 to 3.9 migrate")
		}
		s := startServers(t, r)
		old, votes := filepath.Join(s.dir, "broker"), filepath.Join(s.dir, "controller")
		zooKeeper := map[string]string{"zookeeper.connect": "127.0.0.1:" + zooKeeperPort, "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"}
		quorum := map[string]string{"controller.quorum.voters": "9@" + votesAddr, "controller.listener.names": "CONTROLLER"}
		migrating := map[string]string{"zookeeper.metadata.migration.enable": "true", "zookeeper.connect": zooKeeper["zookeeper.connect"]}
		broker := map[string]string{"broker.id": "1", "log.dirs": old, "listeners": "PLAINTEXT://" + homeAddr, "controlled.shutdown.enable": "false"}
		controller := map[string]string{"node.id": "9", "log.dirs": votes, "listeners": "CONTROLLER://" + votesAddr, "process.roles": "controller"}
		inKRaft := map[string]string{"process.roles": "broker", "controlled.shutdown.enable": "true"}

		stop := s.start(broker, zooKeeper, map[string]string{"inter.broker.protocol.version": "1.0"})
		newFiller(t).ancient(old)
		stop()
		stop = s.start(broker, zooKeeper)
		want := fillKafka(t, r)
		isRefused(t, old, "ZooKeeper mode", "migrate Kafka to KRaft")
		stop()
		isRefused(t, old, "ZooKeeper mode", "migrate Kafka to KRaft")

		s.format(old, controller, quorum)
		stopController := s.start(controller, quorum, migrating)
		stop = s.start(broker, zooKeeper, quorum, migrating, map[string]string{"inter.broker.protocol.version": fmt.Sprintf("%d.%d", r.major, r.minor)})
		s.awaitMigration(votes, 1)
		stop()
		stop = s.start(broker, quorum, inKRaft)
		stop()
		isRefused(t, old, "migrating from ZooKeeper")

		stopController()
		s.start(controller, quorum)
		s.awaitMigration(votes, 3)
		stop = s.start(broker, quorum, inKRaft)
		stop()
		isRefused(t, old, "message format 0 or 1", "format-0-0/00000000000000000000.log", "format-1-0/00000000000000000000.log", "between-0/00000000000000000000.log")

		stop = s.start(broker, quorum, inKRaft)
		newFiller(t).forgetAncient(old)
		want.Facts = factsOf(t.Context(), t, homeAddr)
		stop()
		if os.Getenv("KAFKA_KEEP") != "" {
			keep(t, release{name: r.name + "-migrated"}, old, &want)
		}
		movesIn(t, r, &want, old, old+"-troupe", old+"-troupe")
	})
}

// ancient are messages of the formats 0 and 1, some of them amid batches of a full segment, and an offset as Kafka 1.0 stored it.
func (f *filler) ancient(dir string) {
	cl := f.client(kgo.DisableIdempotentWrite())
	set := func(topic, key, value string) {
		_, err := f.adm.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: key, Value: &value}}, topic)
		f.must(err)
	}
	write := func(topic string, magic byte) { // a setting counts a while after it is made
		set(topic, "message.format.version", []string{"0.9.0", "0.10.2", "1.0"}[magic])
		for size := 0; ; time.Sleep(50 * time.Millisecond) {
			f.produce(cl, &kgo.Record{Topic: topic, Value: line(size)})
			segment, err := os.ReadFile(filepath.Join(dir, topic+"-0", "00000000000000000000.log"))
			f.must(err)
			last := segment
			for rest := segment; len(rest) > 0; rest = rest[record.Batch(rest).Length():] {
				last = rest
			}
			if size = len(segment); last[record.MagicAt] == magic {
				return
			}
		}
	}
	for topic, formats := range map[string][]byte{"format-0": {0}, "format-1": {1, 2}, "between": {2, 1, 2}} {
		f.topic(topic, 1, "file.delete.delay.ms", "0")
		for _, magic := range formats {
			write(topic, magic)
		}
	}
	set("between", "segment.ms", "20")
	for segments := []string{}; len(segments) < 2; segments, _ = filepath.Glob(dir + "/between-0/*.log") {
		time.Sleep(50 * time.Millisecond)
		f.produce(cl, &kgo.Record{Topic: "between", Value: line(0)})
	}
	f.topic("since-1.0", 1)
	f.produce(cl, &kgo.Record{Topic: "since-1.0", Value: line(0)})
	var at kadm.Offsets
	at.Add(kadm.Offset{Topic: "since-1.0", Partition: 0, At: 1, LeaderEpoch: -1, Metadata: "long ago"})
	f.must(f.adm.CommitAllOffsets(f.ctx, "ancient", at))
}

// forgetAncient does as the refusal says: it deletes topics, and of one the first segment.
func (f *filler) forgetAncient(dir string) {
	_, err := f.adm.DeleteTopics(f.ctx, "format-0", "format-1")
	f.must(err)
	_, err = f.adm.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "message.format.version"}}, "between")
	f.must(err)
	segments, _ := filepath.Glob(dir + "/between-0/*.log")
	second := kadm.Offset{Topic: "between"}
	_, err = fmt.Sscanf(filepath.Base(segments[1]), "%d.log", &second.At)
	f.must(err)
	_, err = f.adm.DeleteRecords(f.ctx, kadm.OffsetsList{second}.Offsets())
	for ; err == nil; time.Sleep(100 * time.Millisecond) {
		f.must(f.ctx.Err())
		_, err = os.Stat(segments[0])
	}
	if !errors.Is(err, os.ErrNotExist) {
		f.t.Fatal(err)
	}
}

// servers is the JVM of testdata/Servers.java.
type servers struct {
	t     *testing.T
	dir   string
	java  []string
	ask   io.Writer
	said  *bufio.Scanner
	files int
}

func startServers(t *testing.T, r release) *servers {
	s := &servers{t: t, dir: t.TempDir(), java: append([]string{"-cp", r.jars + "/*", "-Dlog4j2.level=OFF"}, briefly...)}
	jvm := exec.CommandContext(t.Context(), "java", append(s.java, "testdata/Servers.java", s.dir, zooKeeperPort)...)
	jvm.Stderr = t.Output()
	ask, err := jvm.StdinPipe()
	said, failure := jvm.StdoutPipe()
	if err = errors.Join(err, failure, jvm.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = jvm.Wait() }) // it was killed
	s.ask, s.said = ask, bufio.NewScanner(said)
	return s
}

// file writes the properties of a server; later settings overrule earlier ones.
func (s *servers) file(settings ...map[string]string) string {
	all := fillable(map[string]string{
		"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT", "inter.broker.listener.name": "PLAINTEXT", "log.retention.check.interval.ms": "500",
		"offsets.topic.replication.factor": "1", "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1",
		"broker.heartbeat.interval.ms": "300", "broker.session.timeout.ms": "5000",
	})
	for _, more := range settings {
		maps.Copy(all, more)
	}
	s.files++
	name := filepath.Join(s.dir, fmt.Sprint(s.files, ".properties"))
	if err := os.WriteFile(name, []byte(strings.Join(process.Properties(all), "\n")), 0o644); err != nil {
		s.t.Fatal(err)
	}
	return name
}

func (s *servers) start(settings ...map[string]string) (stop func()) {
	name := s.file(settings...)
	toggle := func() {
		if _, err := fmt.Fprintln(s.ask, name); err != nil || !s.said.Scan() || s.said.Text() != "done" {
			s.t.Fatalf("%s: %q, %v", name, s.said.Text(), err)
		}
	}
	toggle()
	return toggle
}

// format makes the directory of a controller for the cluster of a broker.
func (s *servers) format(broker string, settings ...map[string]string) {
	text, err := os.ReadFile(broker + "/meta.properties")
	meta, failure := properties.Map(string(text))
	if err = errors.Join(err, failure); err == nil {
		text, err = exec.Command("java", append(s.java, "kafka.tools.StorageTool", "format", "--cluster-id="+meta["cluster.id"], "-c", s.file(settings...))...).CombinedOutput()
	}
	if err != nil {
		s.t.Fatalf("%v\n%s", err, text)
	}
}

// awaitMigration waits for a ZkMigrationStateRecord in the log of a controller: 1 says that all was copied from ZooKeeper, 3 that this is no longer written to.
func (s *servers) awaitMigration(dir string, state byte) {
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		log, err := os.ReadFile(dir + firstMetadata)
		if bytes.Contains(log, []byte{10, 1, 21, 0, state, 0}) { // length, frame, type, version; no tags
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("the migration does not come to state %d: %v", state, err)
		}
	}
}
