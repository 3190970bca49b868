package instance

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
)

// noise does not become smaller when it is compressed.
func noise(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return string(b)
}

// committedOnce has a worker process one word, and commit what that makes without a failure.
func committedOnce(t *testing.T, b *streams.Builder, config Config) {
	t.Helper()
	config.OnFailure = func(err error) { t.Errorf("the task has ended: %v", err) }
	w := byHand(t, b, config)
	w.options = append(w.options, kgo.ManualFlushing())
	if err := w.connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer w.disconnect()
	say(t, config.Brokers, "word")
	eventually(t, func() (bool, any) {
		if err := w.turn(w.poll(t.Context())); err != nil {
			t.Fatal(err)
		}
		return w.stats.Records.Load() > 0, w.tasks
	})
	if err := w.commit(); err != nil {
		t.Fatal(err)
	}
}

func TestRecordsThatFitTheirTopicOneByOneAreWritten(t *testing.T) {
	for _, small := range []string{"results", "small-rows-changelog"} {
		t.Run(small, func(t *testing.T) {
			_, config := fake(t)
			if _, err := kadm.NewClient(client(t, config.Brokers)).CreateTopic(t.Context(), 1, 1, configs(map[string]string{"max.message.bytes": "2000"}), small); err != nil {
				t.Fatal(err)
			}
			b, rows, to := streams.NewBuilder("small"), streams.KeyValue[string, string]("rows"), names
			if small == "results" {
				to.Name = small
			}
			streams.To(streams.Process(streams.From(b, words), "many", func(c *streams.Context, emit func(streams.Record[string, string])) func(streams.Record[string, string]) error {
				return func(r streams.Record[string, string]) error {
					for i := range 20 {
						r.Key, r.Value = fmt.Sprint(i), noise(500)
						rows.In(c).Set(r.Key, r.Value)
						emit(r)
					}
					return nil
				}
			}, rows), to)
			committedOnce(t, b, config)
		})
	}
}

func TestAResultMayBeAsLargeAsKafkasProducerTakesIt(t *testing.T) {
	_, config := fake(t)
	b := streams.NewBuilder("large")
	streams.To(streams.MapValues(streams.From(b, words), func(string) string { return noise(1<<20 - 200) }), names)
	committedOnce(t, b, config)
}
