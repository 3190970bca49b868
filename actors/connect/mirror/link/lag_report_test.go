package link

import (
	"fmt"
	"testing"
	"time"
)

func TestReportedLagIsUnknownUnlessEveryPartitionIsCurrent(t *testing.T) {
	type topics = map[string]map[int32]int64
	now := time.Unix(1e9, 0)
	old := lagReport{now.Add(-time.Hour), topics{"moved": {0: 50}, "half": {1: 5}, "gone": {0: 1}}}
	earlier := lagReport{now.Add(-time.Second), topics{"moved": {1: 4}, "offline": {0: 3}}}
	current := lagReport{now, topics{"moved": {0: 3}, "half": {0: 5}, "offline": {1: -1}}}
	for want, reports := range map[string][]lagReport{
		"map[half:unknown moved:7 offline:unknown]":    {old, current, earlier},
		"map[gone:unknown half:unknown moved:unknown]": {old},
	} {
		got := map[string]any{}
		for topic, lag := range sumLags(reports, now) {
			got[topic] = "unknown"
			if lag.Offsets != nil {
				got[topic] = *lag.Offsets
			}
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
