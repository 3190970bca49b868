package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// release is one of Apache Kafka's.
type release struct {
	name, jars   string
	major, minor int
}

func (r release) since(major, minor int) bool {
	return r.major > major || r.major == major && r.minor >= minor
}

// eachRelease runs a test with the Kafka whose jars are in KAFKA_JARS, and with those of KAFKA_RELEASES, which Maven fetches.
func eachRelease(t *testing.T, test func(*testing.T, release)) {
	dirs := strings.Fields(os.Getenv("KAFKA_JARS"))
	for _, name := range strings.Fields(os.Getenv("KAFKA_RELEASES")) {
		cache, err := os.UserCacheDir()
		if err != nil {
			t.Fatal(err)
		}
		jars, err := process.KafkaBrokerJars(t.Context(), cache+"/troupe-suites/java", name)
		if err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, jars)
	}
	if len(dirs) == 0 {
		dirs = []string{need.KafkaJars(t)}
	}
	for _, dir := range dirs {
		found, _ := filepath.Glob(dir + "/kafka_2.13-*.jar")
		if len(found) != 1 {
			t.Fatalf("the brokers in %s: %v", dir, found)
		}
		r := release{name: strings.TrimSuffix(strings.TrimPrefix(filepath.Base(found[0]), "kafka_2.13-"), ".jar"), jars: dir}
		if _, err := fmt.Sscanf(r.name, "%d.%d", &r.major, &r.minor); err != nil {
			t.Fatalf("%s: %v", found[0], err)
		}
		t.Run(r.name, func(t *testing.T) { test(t, r) })
	}
}

// briefly are options for a JVM that does not run long.
var briefly = []string{"-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"}

// fillable are the settings of a Kafka that fillKafka can fill, and more.
func fillable(more map[string]string) map[string]string {
	out := map[string]string{
		"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "4", "transaction.state.log.num.partitions": "4", "log.cleaner.backoff.ms": "200",
		"transaction.max.timeout.ms": "2000000000", "log.initial.task.delay.ms": "500", "log.cleaner.dedupe.buffer.size": "2097152",
	}
	maps.Copy(out, forever)
	maps.Copy(out, more)
	return out
}

// TestAdoptFromARunningKafka: clients see after an adoption what they saw of a Kafka that ran a moment before, and that runs again after it. Then that Kafka is
// killed, and it is all the same once it has recovered. It takes a JVM, and Kafka's jars.
func TestAdoptFromARunningKafka(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		t.Run("metadata in a log", func(t *testing.T) { adoptFrom(t, r, false) })
		t.Run("metadata apart with a snapshot", func(t *testing.T) { adoptFrom(t, r, true) })
	})
}

func adoptFrom(t *testing.T, r release, apart bool) {
	old := filepath.Join(t.TempDir(), "kafka")
	metadata, settings := old, fillable(nil)
	if apart {
		metadata = old + "-metadata"
		settings = fillable(map[string]string{"metadata.log.dir": metadata, "metadata.log.max.record.bytes.between.snapshots": "2000"})
	}
	run := func(end func(*process.Broker), then func()) {
		b, err := process.Start(process.Kafka(r.jars, homeAddr, votesAddr, briefly...), old, settings)
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if end(b); t.Failed() {
				t.Logf("Kafka's log ends:\n%s", b.Tail())
			}
		}()
		then()
	}
	var want left
	run((*process.Broker).Stop, func() {
		want = fillKafka(t, r)
		want.Facts = factsOf(t.Context(), t, homeAddr)
	})
	snapshots, _ := filepath.Glob(metadata + "/__cluster_metadata-0/*[1-9]*-*.checkpoint")
	if len(snapshots) > 0 != apart {
		t.Fatalf("snapshots of the metadata: %v", snapshots)
	}
	if os.Getenv("KAFKA_KEEP") != "" && !apart {
		keep(t, r, old, &want)
	}
	movesIn(t, r, &want, old+".properties", old+"-troupe", metadata+"-troupe")
	run((*process.Broker).Kill, func() {
		same(t, want.Facts, nil)
		idempotentGoesOn(t, &want)
		transactionGoesOn(t, &want)
		want.Next++
		newFiller(t).pending(&want, "pending-when-killed")
		want.Facts = factsOf(t.Context(), t, homeAddr)
	})
	isRefused(t, old+".properties", "was not shut down cleanly", "start Kafka again")
	run((*process.Broker).Stop, func() { same(t, want.Facts, nil) })
	movesIn(t, r, &want, old+".properties", old+"-troupe", metadata+"-troupe")
}

// keep writes what Kafka left to where tests without a JVM read it: all of it, or of an earlier release the metadata.
func keep(t *testing.T, r release, old string, want *left) {
	text, err := json.MarshalIndent(want, "", " ")
	if r.name == process.KafkaVersion {
		err = errors.Join(err, os.WriteFile(kafkaFacts, text, 0o644), pack(old, kafkaData))
	} else if text, err = os.ReadFile(old + firstMetadata); err == nil {
		err = os.WriteFile("../../cluster/kraft/testdata/metadata-"+r.name+".log", text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

const firstMetadata = "/__cluster_metadata-0/00000000000000000000.log"

// movesIn adopts a directory, or those that Kafka's file names, starts a broker as the adoption says, and compares. The records have to come to logs, the
// metadata to metadata. Nothing is left of either afterwards.
func movesIn(t *testing.T, r release, want *left, from, logs, metadata string) {
	t.Helper()
	var said struct {
		Left  []struct{ What string } `json:"left_behind"`
		Start string
	}
	facts, stay := want.Facts, []string(nil)
	if !r.since(4, 0) {
		facts, stay = withoutElder(facts), elderLeft
	}
	for _, dry := range []string{"--dry-run=true", "--dry-run=false"} {
		out, err := exec.Command(binary, "adopt", from, dry, "-o", "json").CombinedOutput()
		if err = errors.Join(err, json.Unmarshal(out, &said)); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if !slices.EqualFunc(said.Left, stay, func(l struct{ What string }, what string) bool { return l.What == what }) {
			t.Errorf("with %s, left behind: %v", dry, said.Left)
		}
	}
	if _, err := os.Stat(metadata + "/__cluster_metadata-0"); err != nil || !slices.Contains(strings.Fields(said.Start), "log.dirs="+logs) {
		t.Errorf("%s: %v", said.Start, err)
	}
	b := startOn(t, process.Subject{Name: "troupe", Addr: homeAddr, Command: func(_ string, settings map[string]string) (*exec.Cmd, error) {
		args := append(strings.Fields(said.Start)[1:], "--set", "http.listener=")
		if !slices.Contains(args, "--config") {
			args = append(args, "--set", "listeners=PLAINTEXT://"+homeAddr)
		}
		for _, kv := range process.Properties(settings) {
			args = append(args, "--set", kv)
		}
		return exec.Command(binary, args...), nil
	}}, logs)
	same(t, facts, nil)
	idempotentGoesOn(t, want)
	transactionGoesOn(t, want)
	b.Stop()
	if text, err := os.ReadFile(b.Log); err != nil || strings.Contains(string(text), "ERR") { // as of a record of a coordinator that is passed over
		t.Errorf("the broker's log: %v\n%s", err, text)
	}
	if err := errors.Join(os.RemoveAll(logs), os.RemoveAll(metadata)); err != nil {
		t.Fatal(err)
	}
}

// isRefused: --dry-run says all of want, and so does the adoption.
func isRefused(t *testing.T, from string, want ...string) {
	t.Helper()
	for _, dry := range []string{"--dry-run=true", "--dry-run=false"} {
		data := filepath.Join(t.TempDir(), "data")
		out, err := exec.Command(binary, "adopt", from, dry, "--to", data).CombinedOutput()
		if err == nil || slices.ContainsFunc(append(want, "nothing was adopted"), func(w string) bool { return !strings.Contains(string(out), w) }) {
			t.Errorf("with %s, not %q: %v: %s", dry, want, err, out)
		}
		if _, err := os.Stat(data); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("there is a new directory: %v", err)
		}
	}
}

// elder are settings that Kafka 3 takes and Kafka 4 does not.
func (f *filler) elder() {
	f.topic("elder", 1, "message.format.version", "3.0-IV1", "message.downconversion.enable", "false", "message.timestamp.difference.max.ms", "86400000",
		"segment.bytes", "100000", "cleanup.policy", "compact,compact")
	_, err := f.adm.AlterBrokerConfigs(f.ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "log.message.timestamp.difference.max.ms", Value: kadm.StringPtr("172800000")}})
	f.must(err)
}

// elderLeft are those of them that stay behind.
var elderLeft = []string{"message.downconversion.enable=false of topic elder", "message.format.version=3.0-IV1 of topic elder", "segment.bytes=100000 of topic elder"}

// withoutElder are the facts as they are when those have stayed behind, and the others are said in the words of Kafka 4.
func withoutElder(facts []string) (out []string) {
	for _, line := range facts {
		switch setting, _ := strings.CutPrefix(line, "topic elder: "); {
		case slices.Contains(elderLeft, setting+" of topic elder"):
		case strings.Contains(line, "timestamp.difference"):
			out = append(out, strings.Replace(line, "difference", "before", 1), strings.Replace(line, "difference", "after", 1))
		default:
			out = append(out, strings.Replace(line, "compact,compact", "compact", 1))
		}
	}
	return out
}
