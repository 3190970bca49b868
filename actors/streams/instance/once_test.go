package instance

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/streams"
)

// TestAStoreDoesNotSayThatAResultWasToldWhichIsNowhere: without a transaction its changelog stays, and the record that comes again would make nothing.
func TestAStoreDoesNotSayThatAResultWasToldWhichIsNowhere(t *testing.T) {
	_, config := fake(t)
	config.AtLeastOnce, config.Client = true, impatient
	b, told := streams.NewBuilder("first"), streams.KeyValue[string, bool]("told")
	streams.To(streams.Process(streams.From(b, words), "p", func(c *streams.Context, emit func(streams.Record[string, int64])) func(streams.Record[string, string]) error {
		return func(r streams.Record[string, string]) error {
			if _, ok := told.In(c).Get(r.Value); !ok {
				told.In(c).Set(r.Value, true)
				emit(streams.Record[string, int64]{Key: r.Value, Value: 1, Timestamp: r.Timestamp})
			}
			return nil
		}
	}, told), counts)
	i, adm := start(t, b, config), kadm.NewClient(client(t, config.Brokers))
	eventually(t, func() (bool, any) { return i.Stats.Tasks.Load() == 1, i.State() })
	if _, err := adm.DeleteTopic(t.Context(), counts.Name); err != nil {
		t.Fatal(err)
	}
	say(t, config.Brokers, "a")
	says(t, i, "missing topics [counts]")
	ends, err := adm.ListEndOffsets(t.Context(), "first-told-changelog")
	if end, _ := ends.Lookup("first-told-changelog", 0); err != nil || end.Offset > 0 {
		t.Fatalf("the changelog ends at %d (%v)", end.Offset, err)
	}
	create(t, config, counts.Name, 1)
	until(t, config.Brokers, map[string]int64{"a": 1})
}
