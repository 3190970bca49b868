package instance

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
)

// The client rejects the result of "large", and the broker that of "wrong". A commit can fall between any two records.
func TestRejectedResultsGoToTheHandler(t *testing.T) {
	input := []string{"a", "large", "b", "wrong", "c"}
	for name, atLeastOnce := range map[string]bool{"exactly once": false, "at least once": true} {
		for split := range input {
			t.Run(fmt.Sprintf("%s, commit after %d", name, split), func(t *testing.T) {
				broker, config := fake(t)
				create(t, config, "dead", 1)
				config.AtLeastOnce, config.Client = atLeastOnce, []kgo.Opt{kgo.WithCompressor(uncompressed{})}
				rejectBatchesWith(broker, "WRONG")
				var calls atomic.Int64
				b := streams.NewBuilder("rejecting")
				b.OnProductionError(streams.DeadLetter("dead"))
				streams.To(streams.MapValues(streams.From(b, words), func(v string) string {
					calls.Add(1)
					if v == "large" {
						return strings.Repeat("x", 2<<20)
					}
					return strings.ToUpper(v)
				}), names)
				say(t, config.Brokers, input[:split]...)
				i := start(t, b, config)
				awaitCommit(t, config, "rejecting", split)
				say(t, config.Brokers, input[split:]...)
				awaitCommit(t, config, "rejecting", len(input))
				eventually(t, func() (bool, any) { return i.Stats.Skipped.Load() == 2, i.State() })

				dead, got := committedValues(t, config, "dead", 2), committedValues(t, config, names.Name, 3)
				if atLeastOnce { // the search for the rejected result leaves copies of the others
					got = lastCopies(committedValues(t, config, names.Name, endOffset(t, config, names.Name)))
				}
				if !slices.Equal(dead, []string{"large", "wrong"}) || !slices.Equal(got, []string{"A", "B", "C"}) ||
					calls.Load() != 5 {
					t.Errorf("results %q, dead letters %q, %d calls", got, dead, calls.Load())
				}
			})
		}
	}
}

// rejectBatchesWith makes the broker respond with INVALID_RECORD to uncompressed batches that contain the text.
func rejectBatchesWith(broker *kfake.Cluster, text string) {
	broker.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		req := r.(*kmsg.ProduceRequest)
		to := req.Topics[0]
		if len(req.Topics) > 1 || !strings.Contains(string(to.Partitions[0].Records), text) {
			return nil, nil, false
		}
		broker.KeepControl()
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		resp.Topics = []kmsg.ProduceResponseTopic{{Topic: to.Topic, TopicID: to.TopicID,
			Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.InvalidRecord.Code}}}}
		return resp, nil, true
	})
}

// awaitCommit waits until the application has committed the first n records of words.
func awaitCommit(t *testing.T, config Config, application string, n int) {
	t.Helper()
	admin := kadm.NewClient(client(t, config.Brokers))
	eventually(t, func() (bool, any) {
		offsets, err := admin.FetchOffsets(t.Context(), application)
		committed, _ := offsets.Lookup(words.Name, 0)
		return committed.At == int64(n), fmt.Sprint(offsets, err)
	})
}

func endOffset(t *testing.T, config Config, topic string) int {
	t.Helper()
	ends, err := kadm.NewClient(client(t, config.Brokers)).ListEndOffsets(t.Context(), topic)
	end, found := ends.Lookup(topic, 0)
	if err != nil || !found || end.Err != nil {
		t.Fatalf("listing the end offset of %s: %v, %v", topic, ends, err)
	}
	return int(end.Offset)
}

// lastCopies keeps the last copy of each value. Their order decides what a table of the results holds in the end.
func lastCopies(values []string) (last []string) {
	for i, v := range values {
		if !slices.Contains(values[i+1:], v) {
			last = append(last, v)
		}
	}
	return last
}
