package connect_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/file"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// TestDeadLettersAreThoseOfKafkaConnect compares what each worker makes of one bad record.
func TestDeadLettersAreThoseOfKafkaConnect(t *testing.T) {
	if !*ask {
		need.Java(t)
	}
	brokers := troupetest.Start(t).Bootstrap()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.AllowAutoTopicCreation(), kgo.ConsumeTopics("dead-theirs", "dead-ours"), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	bad := &kgo.Record{Topic: "numbers", Key: []byte("1"), Value: []byte("{"), Headers: []kgo.RecordHeader{{Key: "own", Value: []byte("2")}}}
	if err := client.ProduceSync(t.Context(), bad).FirstErr(); err != nil {
		t.Fatal(err)
	}
	letter := func(at, topic string) string {
		body := fmt.Sprintf(`{"name":"numbers-%s","config":{"connector.class":"FileStreamSink","file":"DIR/out.txt","topics":"numbers","errors.tolerance":"all",
			"key.converter":"org.apache.kafka.connect.storage.StringConverter","value.converter":"org.apache.kafka.connect.json.JsonConverter","value.converter.schemas.enable":"false",
			"errors.deadletterqueue.topic.name":"dead-%[1]s","errors.deadletterqueue.topic.replication.factor":"1","errors.deadletterqueue.context.headers.enable":"true"}}`, topic)
		if a := interview(t, at).ask(question{ask: "POST /connectors", body: body}); a.Status != 201 {
			t.Fatalf("%d %s", a.Status, a.Answer)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		fetches := client.PollFetches(ctx)
		if fetches.NumRecords() != 1 {
			t.Fatalf("there are %d dead letters: %v", fetches.NumRecords(), fetches.Err())
		}
		return describe(fetches.Records()[0])
	}
	at, stop := startKafkaConnect(t, brokers)
	theirs := letter(at, "theirs")
	stop()
	ours := letter(startWorker(t, brokers, []connect.Plugin{file.Sink}, connect.Config{"group.id": "ours"}), "ours")
	if strings.ReplaceAll(theirs, "theirs", "ours") != ours {
		t.Errorf("the dead letter is\n%s\nand Kafka Connect's\n%s", ours, theirs)
	}
}

// describe leaves out what depends on the language.
func describe(r *kgo.Record) string {
	text := fmt.Sprintf("%s %s=%s %d", r.Topic, r.Key, r.Value, r.Timestamp.UnixMilli())
	for _, h := range r.Headers {
		value := string(h.Value)
		if strings.Contains(h.Key, "exception") && value != "" {
			value = "…"
		}
		text += fmt.Sprintf("\n%s=%s", h.Key, value)
	}
	return text
}
