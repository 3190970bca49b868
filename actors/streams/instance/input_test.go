package instance

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// copiedBefore has an instance copy a word, and stop.
func copiedBefore(t *testing.T, config Config, word string) {
	t.Helper()
	old := start(t, copying(), config)
	say(t, config.Brokers, word)
	copied(t, config, word)
	if err := old.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// copied reads as many committed results as are wanted.
func copied(t *testing.T, config Config, want ...string) {
	t.Helper()
	var got []string
	for cl := client(t, config.Brokers, kgo.ConsumeTopics(names.Name), kgo.FetchIsolationLevel(kgo.ReadCommitted())); len(got) < len(want); {
		cl.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Errorf("the results are %q, not %q", got, want)
	}
}

// TestATaskDoesNotGoBackForALeaderThatLacksItsOffset, as one does that was replaced and does not know it. The client then reads from the start.
func TestATaskDoesNotGoBackForALeaderThatLacksItsOffset(t *testing.T) {
	broker, config := fake(t)
	copiedBefore(t, config, "a")
	id, back := broker.TopicInfo(words.Name).TopicID, false
	broker.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		req := r.(*kmsg.FetchRequest)
		if len(req.Topics) == 0 || req.Topics[0].TopicID != id || back {
			return nil, nil, false
		}
		if back = req.Topics[0].Partitions[0].FetchOffset == 0; back {
			return nil, nil, false
		}
		broker.KeepControl()
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = []kmsg.FetchResponseTopic{{TopicID: id, Partitions: []kmsg.FetchResponseTopicPartition{{ErrorCode: kerr.OffsetOutOfRange.Code, PreferredReadReplica: -1}}}}
		return resp, nil, true
	})
	start(t, copying(), config)
	say(t, config.Brokers, "b")
	copied(t, config, "a", "b")
}

func TestATaskSaysThatItsInputEndsBeforeItsOffset(t *testing.T) {
	broker, config := fake(t)
	copiedBefore(t, config, "a")
	learns := replaced(broker, words.Name)
	waits(t, start(t, copying(), config), 0, "partition 0 of words reports end offset 0, but the group is at 1")
	learns()
	say(t, config.Brokers, "b")
	copied(t, config, "a", "b")
}
