package transform

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestInATopicZeroIsATimeAndMinusOneIsNone(t *testing.T) {
	for _, c := range []struct {
		at             int64
		stamped, timed bool
	}{{0, true, true}, {-1, true, false}, {0, false, false}} {
		r := connect.Record{Topic: "t", Timestamp: c.at, Stamped: c.stamped, Value: connect.Data{Value: map[string]any{}}}
		apply := func(class string, config connect.Config) (connect.Record, bool, error) {
			plugin, _ := connect.Plugins{Transforms: All}.Transform(kafkaClasses + class)
			transform, err := plugin.New(plugin.Settings.Filled(config))
			if err != nil {
				t.Fatal(err)
			}
			return transform(r)
		}
		if routed, _, err := apply("TimestampRouter", nil); (err == nil) != c.timed {
			t.Errorf("%+v goes to %s: %v", c, routed.Topic, err)
		}
		if got, _, err := apply("InsertField$Value", connect.Config{"timestamp.field": "at"}); err != nil || (got.Value.Value.(map[string]any)["at"] != nil) != c.timed {
			t.Errorf("%+v becomes %v: %v", c, got.Value.Value, err)
		}
	}
}
