package troupetest_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestOrdersSurviveABroker(t *testing.T) {
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	cluster.CreateTopic("orders", 6)
	shop := dial(t, cluster, kgo.DefaultProduceTopic("orders"), kgo.ConsumeTopics("orders"))
	place(t, shop, "tea")
	cluster.Kill(cluster.Leader("orders", 0))
	place(t, shop, "coffee")
	expect(t, shop, "tea", "coffee")
}

// dial is a client that notices at once who leads. By itself it asks every few seconds, and reads what moved to another node when its long poll
// there ends.
func dial(t *testing.T, cluster *troupetest.Cluster, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(cluster.Bootstrap()...), kgo.MetadataMinAge(10*time.Millisecond), kgo.FetchMaxWait(100*time.Millisecond))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func place(t *testing.T, c *kgo.Client, order string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if err := c.ProduceSync(ctx, kgo.StringRecord(order)).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, c *kgo.Client, orders ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	missing := map[string]bool{}
	for _, o := range orders {
		missing[o] = true
	}
	for len(missing) > 0 {
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { delete(missing, string(r.Value)) })
		if ctx.Err() != nil {
			t.Fatalf("never seen: %v", missing)
		}
	}
}

// TestEveryNodeMayDieAndComeBack: one after the other, in either way, and what was acknowledged is there.
func TestEveryNodeMayDieAndComeBack(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3), troupetest.Set("num.partitions", "3"))
	cluster.CreateTopic("t", 3)
	c := dial(t, cluster, kgo.DefaultProduceTopic("t"), kgo.ConsumeTopics("t"))
	var all []string
	for id := 1; id <= 3; id++ {
		for i, down := range []func(int){cluster.Kill, cluster.Stop} {
			down(id)
			all = append(all, fmt.Sprint(id, i))
			place(t, c, all[len(all)-1])
			cluster.Restart(id)
		}
	}
	expect(t, c, all...)
}

// TestOneNodeKeepsWhatItAcknowledged through a kill, and clusters of one test do not meet.
func TestOneNodeKeepsWhatItAcknowledged(t *testing.T) {
	t.Parallel()
	cluster, other := troupetest.Start(t), troupetest.Start(t)
	cluster.CreateTopic("t", 1)
	other.CreateTopic("t", 1)
	c := dial(t, cluster, kgo.DefaultProduceTopic("t"), kgo.ConsumeTopics("t"))
	place(t, c, "a")
	cluster.Kill(1)
	cluster.Restart(1)
	expect(t, c, "a")
	if a, b := cluster.Node(1).ClusterID(), other.Node(1).ClusterID(); a == b {
		t.Errorf("both are cluster %s", a)
	}
}

// TestTheDocumentationShowsThisTest: what people copy is what runs here.
func TestTheDocumentationShowsThisTest(t *testing.T) {
	code, err := os.ReadFile("cluster_test.go")
	if err != nil {
		t.Fatal(err)
	}
	_, example, _ := strings.Cut(string(code), "func TestOrdersSurviveABroker")
	example, _, _ = strings.Cut(example, "\n}\n")
	for _, file := range []string{"doc.go", "../../docs/go-api.md"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		shown := strings.ReplaceAll(string(text), "\n//\t", "\n")
		if !strings.Contains(shown, "func TestOrdersSurviveABroker"+example) {
			t.Errorf("%s shows another test", file)
		}
	}
}
