package streams_test

import (
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// TestKafkasToolShowsTheTopologyThatKafkaStreamsHas: the application's own words are the oracle. The broker that the tool asks has been started anew, and has asked again.
func TestKafkasToolShowsTheTopologyThatKafkaStreamsHas(t *testing.T) {
	if !*askKafkaStreams {
		need.Java(t)
	}
	cache, _ := os.UserCacheDir() // jars has failed if there is none
	library := jars(t)
	tools, err := process.KafkaJars(t.Context(), os.Getenv("KAFKA_JARS"), cache+"/troupe-suites/java")
	if err != nil {
		t.Fatal(err)
	}
	cluster := troupetest.Start(t)
	for _, topic := range []string{"in", "more", "names", "out"} {
		cluster.CreateTopic(topic, 1)
	}
	broker := cluster.Bootstrap()[0]
	app := startJava(t, library, "testdata/Described.java", broker, t.TempDir())
	defer func() { _ = app.Process.Kill(); _ = app.Wait() }()
	own, err := io.ReadAll(app.out)
	if err != nil || !strings.Contains(string(own), "has-a-value") {
		t.Fatalf("the application says %s, %v", own, err)
	}
	awaitDescription(t, broker)
	cluster.Kill(1)
	cluster.Restart(1)
	awaitDescription(t, broker)
	shown, err := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp", tools+"/*", "org.apache.kafka.tools.streams.StreamsGroupCommand",
		"--bootstrap-server", broker, "--describe", "--group", "described", "--topology").Output()
	// What runs has the name of the application before its own topics; and the protocol has no number for a global store, so that the tool makes one up.
	want := strings.NewReplacer("topic: counts-", "topic: described-counts-", "[counts-", "[described-counts-", "1 for global", "2 for global").Replace(string(own))
	if err != nil || !slices.Equal(wordsByLine(string(shown)), wordsByLine(want)) {
		t.Errorf("the application has\n%s\nand the tool shows\n%s\n%v", own, shown, err)
	}
}

// wordsByLine is a text without the order of its lines, or of the words in them: the tool has its own.
func wordsByLine(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \n,[]", r) }); len(words) > 0 {
			slices.Sort(words)
			lines = append(lines, strings.Join(words, " "))
		}
	}
	slices.Sort(lines)
	return lines
}

func awaitDescription(t *testing.T, broker string) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(broker))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	req := &kmsg.StreamsGroupDescribeRequest{Groups: []string{"described"}, IncludeTopologyDescription: true}
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		resp, err := req.RequestWith(t.Context(), cl)
		if err == nil && resp.Groups[0].TopologyDescription != nil {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the group has no description: %+v, %v", resp, err)
		}
	}
}
