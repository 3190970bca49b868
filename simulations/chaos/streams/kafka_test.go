package streams_test

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestWithApacheKafka has one application go by each protocol there, with copies, and then with another topology, which Kafka does not take into a streams group that it knows.
func TestWithApacheKafka(t *testing.T) {
	jars := need.KafkaJars(t)
	addr := testkit.Address(t)
	settings := brisk(long)
	settings["offsets.topic.num.partitions"], settings["transaction.state.log.num.partitions"], settings["group.initial.rebalance.delay.ms"] = "1", "1", "0"
	kafka, err := process.Start(process.Kafka(jars, addr, testkit.Address(t), "-Xmx512m", "-XX:+UseSerialGC",
		"-XX:TieredStopAtLevel=1"), filepath.Join(t.TempDir(), "data"), settings)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Kill)
	s := &shop{T: t, want: map[string]int64{}, config: instance.Config{Brokers: []string{addr}, Client: briskly(long), Log: slog.New(slog.NewTextHandler(t.Output(), nil))}}
	if made, err := kadm.NewClient(s.client()).CreateTopics(t.Context(), 2, 1, nil, words.Name, counts.Name, "more"); err != nil || made.Error() != nil {
		t.Fatal(made, err)
	}
	for _, s.config.Protocol = range protocols {
		s.failOver(func(*instance.Config) {})
	}
	s.config.Protocol = ""
	b := counting()
	streams.TableFrom(b, streams.Topic[string, string]{Name: "more"}, "more")
	changed := s.start(b)
	s.count(10)
	t.Logf("with another topology it goes by the %s protocol", changed.State().Workers[0].Protocol)
	s.stop(changed)
	s.config.Protocol, s.config.Standbys = instance.Streams, 0
	s.askBoth()
}
