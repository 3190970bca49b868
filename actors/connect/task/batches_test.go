package task

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
)

// writeOnce has a source write texts to the topic out in one poll, and looks whether they are there.
func writeOnce(t *testing.T, s Spec, texts []string) {
	t.Helper()
	polled := false
	s.Plugin = connect.Plugin{ExactlyOnce: true, Source: func() connect.Source {
		return sourceOf(func() (out []connect.Record, _ error) {
			if polled {
				return nil, errors.New("the end")
			}
			for _, text := range texts {
				out = append(out, connect.Record{Topic: "out", Value: connect.Data{Value: text}})
			}
			polled = true
			return out, nil
		})
	}}
	if err := Run(t.Context(), s); err == nil || err.Error() != "reading: the end" || s.Counters.Records.Load() != int64(len(texts)) {
		t.Fatalf("after %d of %d records: %v", s.Counters.Records.Load(), len(texts), err)
	}
	if got := values(t, s.Client, "out", len(texts))[0]; !slices.Equal(got, texts) {
		t.Errorf("the topic has %d records, and not those that were read", len(got))
	}
}

// TestRecordsThatFitTheirTopicOneByOneAreWritten, also one that does so only when it is compressed.
func TestRecordsThatFitTheirTopicOneByOneAreWritten(t *testing.T) {
	t.Parallel()
	var texts []string
	for i := range 200 {
		texts = append(texts, string(random(i*7)))
	}
	texts[100] = string(make([]byte, 10_000))
	for _, once := range []string{"enabled", "disabled"} {
		t.Run("exactly once "+once, func(t *testing.T) {
			s := spec(t, fake(t), "topic.creation.default.partitions", "1", "topic.creation.default.max.message.bytes", "2000", "producer.override.linger.ms", "60000")
			with(s.Worker, "exactly.once.source.support", once)
			writeOnce(t, s, texts)
		})
	}
	for name, first := range map[string]*kerr.Error{"not there at first": kerr.UnknownTopicOrPartition, "not told at first": kerr.UnknownServerError} {
		t.Run(name, func(t *testing.T) {
			brokers, client := cluster(t)
			s := spec(t, client, "topic.creation.default.partitions", "1", "topic.creation.default.max.message.bytes", "2000", "producer.override.linger.ms", "60000")
			brokers.ControlKey(kmsg.DescribeConfigs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				answer := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
				answer.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "out", ErrorCode: first.Code}}
				return answer, nil, true
			})
			writeOnce(t, s, texts)
		})
	}
}

func TestDeadLettersThatFitTheirTopicOneByOneAreWritten(t *testing.T) {
	s := spec(t, fake(t), "producer.override.linger.ms", "60000")
	d, err := newDeadLetters(&s, "dead")
	if err != nil {
		t.Fatal(err)
	}
	defer d.client.Close()
	if _, err := kadm.NewClient(d.client).CreateTopic(t.Context(), 1, 1, map[string]*string{"max.message.bytes": kadm.StringPtr("2000")}, "dead"); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		d.add(t.Context(), &kgo.Record{Topic: "in", Value: random(500)}, nil)
	}
	if err := d.flush(t.Context()); err != nil || s.Counters.DeadLetters.Load() != 20 {
		t.Errorf("after %d letters: %v", s.Counters.DeadLetters.Load(), err)
	}
}

// The producer refuses it before it has taken it, and its Flush does not wait until it has said so.
func TestADeadLetterBeyondTheBufferIsNotTakenForWritten(t *testing.T) {
	s := spec(t, fake(t, "dead"), "producer.override.buffer.memory", "2000")
	for range 50 {
		d, err := newDeadLetters(&s, "dead")
		if err != nil {
			t.Fatal(err)
		}
		d.add(t.Context(), &kgo.Record{Topic: "in", Value: make([]byte, 3000)}, nil)
		err = d.flush(t.Context())
		if d.client.Close(); !errors.Is(err, kerr.MessageTooLarge) {
			t.Fatal(err)
		}
	}
}

func TestARecordMayBeAsLargeAsKafkasProducerTakesIt(t *testing.T) {
	t.Parallel()
	writeOnce(t, spec(t, fake(t, "out")), []string{string(random(1<<20 - 100))})
}
