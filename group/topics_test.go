package group

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

func TestInternalTopicsAreValidWithTheSmallestSegmentSetting(t *testing.T) {
	b, err := config.NewBroker(config.Values{Static: []protocol.ConfigEntry{
		{Key: "offsets.topic.segment.bytes", Value: "1"}, {Key: "transaction.state.log.segment.bytes", Value: "262144"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	for k := range kinds {
		if err := config.ValidateTopic(newTopic(k, b, 1).Configs); err != nil {
			t.Errorf("%s cannot be created: %v", k.topic(), err)
		}
	}
	warnings := b.Warnings()
	if len(warnings) != 2 || !strings.Contains(warnings[0].Text, "is treated as 1048576") {
		t.Errorf("the warnings are %v", warnings)
	}
}
