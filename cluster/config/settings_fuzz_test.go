package config

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Values come by AlterConfigs, for any key. What is let in is put to use as the nodes would.
func FuzzSetting(f *testing.F) {
	keys := slices.Concat(TopicKeys(), GroupKeys(), BrokerKeys(), clientMetricsTable)
	for i, k := range keys {
		f.Add(uint16(i), k.Default)
	}
	broker, err := NewBroker(Values{})
	if err != nil {
		f.Fatal(err)
	}
	fuzztest.Run(f, func(t *testing.T, key uint16, value string) {
		name := keys[int(key)%len(keys)].Name
		set := []protocol.ConfigEntry{{Key: name, Value: value}}
		if ValidateTopic(set) == nil {
			if _, err := Resolve(Values{}, set); err != nil {
				t.Errorf("%s=%q is let in, and is of no use: %v", name, value, err)
			}
		}
		if ValidateGroup(broker, set) == nil {
			ResolveGroup(broker, set)
		}
		if ValidateClientMetrics(set) == nil {
			new(Subscription).Subscribe(set, map[string]string{"client_id": value})
		}
		if ValidateBroker(name, value) == nil {
			_, _ = NewBroker(Values{Static: set})
		}
	})
}
