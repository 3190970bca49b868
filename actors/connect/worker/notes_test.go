package worker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestOnlyConfigurationsHaveAWorkerPlanAnew, which takes as long as there are connectors.
func TestOnlyConfigurationsHaveAWorkerPlanAnew(t *testing.T) {
	n := &notes{configs: "configs", statuses: "statuses", next: map[place]int64{}, changed: make(chan struct{}), configured: make(chan struct{}, 1)}
	read := func(topic string, r record) int {
		records := []*kgo.Record{{Topic: topic, Key: []byte(r.key), Value: r.value}}
		n.take(kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: topic, Partitions: []kgo.FetchPartition{{Records: records}}}}}})
		return len(n.configured)
	}
	if read(n.statuses, activityRecord(taskStatusKey+"a-0", Activity{State: StateRunning}, 1)) != 0 {
		t.Error("a status does")
	}
	if read(n.configs, targetRecord("a", StatePaused)) != 1 {
		t.Error("a pause does not")
	}
}
