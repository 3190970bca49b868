package worker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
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

// TestSilenceOfASlowBrokerIsNotTheEnd guards against a worker that begins, or begins to lead, without connectors that there are: it answered 404 for them.
func TestSilenceOfASlowBrokerIsNotTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSwarm(t, 1)
		s.start()
		if _, err := s.hosts[1].Create(t.Context(), "a", connect.Config{"connector.class": "chores"}, StateStopped); err != nil {
			t.Fatal(err)
		}
		s.leave(s.hosts[1])
		slow := time.Now().Add(2*quiet + time.Second)
		s.cluster.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			s.cluster.KeepControl()
			s.cluster.SleepControl(func() { time.Sleep(time.Until(slow)) })
			return nil, nil, false
		})
		n, err := openNotes(t.Context(), &Config{Settings: s.hosts[1].Settings, Client: []kgo.Opt{kgo.Dialer(s.network.DialContext)}, Log: s.hosts[1].Log}, func(wish) {})
		if err != nil {
			t.Fatal(err)
		}
		defer n.close()
		if names := look(n, (*ledger).names); len(names) != 1 {
			t.Errorf("it knows of %v", names)
		}
		if more, err := task.Unread(t.Context(), n.client, n.configs, 0, 0); !more || err != nil {
			t.Errorf("nothing is at the start: %v", err)
		}
		if more, err := task.Unread(t.Context(), n.client, n.configs, 0, look(n, func(*ledger) int64 { return n.next[place{n.configs, 0}] })); more || err != nil {
			t.Errorf("something is at the end: %v", err)
		}
	})
}
