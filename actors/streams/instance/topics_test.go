package instance

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
)

func create(t *testing.T, config Config, topic string, partitions int32) {
	t.Helper()
	if _, err := kadm.NewClient(client(t, config.Brokers)).CreateTopic(t.Context(), partitions, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
}

// says returns when the worker of an instance has a trouble.
func says(t *testing.T, i *Instance, trouble string) {
	t.Helper()
	eventually(t, func() (bool, any) { w := i.State().Workers[0]; return strings.Contains(w.Trouble, trouble), w })
}

// impatient has a client give up soon on a topic that is not there.
var impatient = []kgo.Opt{kgo.MetadataMinAge(10 * time.Millisecond), kgo.UnknownTopicRetries(0)}

func TestAnInternalTopicOfAnotherWidthIsAnErrorOfStart(t *testing.T) {
	for _, topic := range []string{"counting-n-changelog", "counting-n-repartition"} {
		t.Run(topic, func(t *testing.T) {
			_, config := fake(t)
			create(t, config, topic, 2)
			if _, err := Start(t.Context(), counting(), config); err == nil || !strings.Contains(err.Error(), topic+" has 2 partitions, but the application needs 1") {
				t.Errorf("it says %v", err)
			}
		})
	}
}

func TestResultsWaitForTheirTopicToBeThereAgain(t *testing.T) {
	_, config := fake(t)
	config.Client = impatient
	i := start(t, counting(), config)
	eventually(t, func() (bool, any) { return i.Stats.Tasks.Load() == 2, i.State() })
	if _, err := kadm.NewClient(client(t, config.Brokers)).DeleteTopic(t.Context(), counts.Name); err != nil {
		t.Fatal(err)
	}
	say(t, config.Brokers, "a")
	says(t, i, "missing topics [counts]")
	create(t, config, counts.Name, 1)
	say(t, config.Brokers, "a b")
	until(t, config.Brokers, map[string]int64{"a": 2, "b": 1})
}

func TestADeadLetterWaitsForItsTopic(t *testing.T) {
	_, config := fake(t)
	config.Client, config.Poison = impatient, streams.DeadLetter("dead")
	b := streams.NewBuilder("numbers")
	streams.To(streams.Updates(streams.Count(streams.GroupByKey(streams.From(b, streams.Topic[string, int32]{Name: words.Name})), "n")), counts)
	say(t, config.Brokers, "no number", "four")
	says(t, start(t, b, config), "writing to topic dead: ")
	create(t, config, "dead", 1)
	until(t, config.Brokers, map[string]int64{"1": 1})
	letters := client(t, config.Brokers, kgo.ConsumeTopics("dead"), kgo.FetchIsolationLevel(kgo.ReadCommitted())).PollFetches(t.Context()).Records()
	if len(letters) != 1 || string(letters[0].Value) != "no number" {
		t.Errorf("the letters are %v", letters)
	}
}

// TestARowOfAnotherTypeEndsItsTask, and is not taken for a record that may be left out: the application as it was goes on with that record.
func TestARowOfAnotherTypeEndsItsTask(t *testing.T) {
	_, config := fake(t)
	failures := make(chan error, 10)
	config.Poison, config.OnFailure = streams.Skip, func(err error) { failures <- err }
	run := func(b *streams.Builder, meanwhile func()) {
		i := start(t, b, config)
		meanwhile()
		if err := i.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	run(counting(), func() { say(t, config.Brokers, "a"); until(t, config.Brokers, map[string]int64{"a": 1}) })
	changed := streams.NewBuilder("counting")
	streams.Aggregate(streams.GroupBy(streams.From(changed, words), func(_, v string) string { return v }), "n", func(n int32, _ string) int32 { return n + 1 })
	run(changed, func() {
		say(t, config.Brokers, "a")
		if e, _ := errors.AsType[*streams.RecordError](<-failures); e == nil || e.Unread || !strings.Contains(e.Error(), "store n") {
			t.Errorf("it failed with %v", e)
		}
	})
	run(counting(), func() { until(t, config.Brokers, map[string]int64{"a": 2}) })
}
