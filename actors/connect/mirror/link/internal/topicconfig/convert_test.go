package topicconfig

import (
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
)

func TestKafka3SettingsAreConverted(t *testing.T) {
	got, notes := ForKafka4(clusterapi.Settings{{Key: timestampDifference, Value: "5"},
		{Key: "segment.bytes", Value: "100"},
		{Key: "message.timestamp.after.max.ms", Value: "7"}})
	text := fmt.Sprintln(len(got), len(notes), got.Value("segment.bytes"),
		got.Value("message.timestamp.before.max.ms"), got.Value("message.timestamp.after.max.ms"))
	if text != "3 2 1048576 5 7\n" {
		t.Error(got, notes)
	}
}
