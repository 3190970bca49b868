package chaos

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestTheControllerIsReplaced kills the controller of three nodes CONTROLLER_KILLS times (default 3) and asks another node for a topic at once.
func TestTheControllerIsReplaced(t *testing.T) {
	kills := 3
	if n, err := strconv.Atoi(os.Getenv("CONTROLLER_KILLS")); err == nil {
		kills = n
	}
	dir := t.TempDir()
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	c, err := process.StartCluster(binary, dir, 3, testkit.Ports(t, 9), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	var took []time.Duration
	for i := range kills {
		took = append(took, replaceController(t, c, fmt.Sprint("topic-", i)))
	}
	slices.Sort(took)
	t.Logf("%d controllers killed: the next topic was there after %v (median), %v at most", kills, took[len(took)/2], took[len(took)-1])
	client := connect(t, c.Addrs()...)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(t.Context())
	if err != nil || len(topics) != kills {
		t.Errorf("%d topics, want %d: %v", len(topics), kills, err)
	}
}

func connect(t *testing.T, addrs ...string) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// replaceController kills the controller once all three nodes vote, makes a topic by way of another node, and starts the killed one again. It returns how long
// the topic took from the kill on.
func replaceController(t *testing.T, c *process.Cluster, topic string) time.Duration {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	all := connect(t, c.Addrs()...)
	defer all.Close()
	controller := -1
	for controller < 0 {
		if ctx.Err() != nil {
			t.Fatal("the nodes do not all vote")
		}
		if controller = ControllerOf(ctx, all); controller < 0 {
			time.Sleep(50 * time.Millisecond)
		}
	}
	time.Sleep(500 * time.Millisecond) // heartbeats of the one that was away last
	client := connect(t, c.Addrs()[(controller+1)%3])
	defer client.Close()
	other := kadm.NewClient(client)
	if _, err := other.ListTopics(ctx); err != nil {
		t.Fatal(err)
	}
	c.Kill(controller)
	began := time.Now()
	got, err := other.CreateTopic(ctx, 3, 1, nil, topic)
	took := time.Since(began)
	if err != nil || got.Err != nil {
		t.Errorf("%s after the end of node %d: %v, %v", topic, controller+1, err, got.Err)
	}
	if err := c.Start(controller); err != nil {
		t.Fatal(err)
	}
	return took
}
