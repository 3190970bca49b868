package chaos

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestAClusterGrowsAndShrinksUnderLoad has two nodes join three that are written to at GROW_RATE megabytes a second (default 5), and leave again. They get
// their share by themselves. Writers must see no error, and all must be there in the end; what they see of the moves is shown. Each phase in which nothing
// moves takes GROW_SECONDS (default 2): with more of them there is more to move. Full size:
//
//	GROW_SECONDS=60 GROW_RATE=20 go test ./simulations/chaos -run GrowsAndShrinks -v -count 1 -timeout 20m
func TestAClusterGrowsAndShrinksUnderLoad(t *testing.T) {
	span, dir := time.Duration(intEnv("GROW_SECONDS", 2))*time.Second, t.TempDir()
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	members := process.Members(binary, 5, testkit.Ports(t, 15))
	for i := range members {
		members[i] = members[i].With(map[string]string{"min.insync.replicas": "2"})
	}
	c, err := process.StartAll(members[:3], dir, map[string]string{"peer.bootstrap.expect": "3"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	ctx, stopAll := context.WithTimeout(t.Context(), 3*time.Minute+20*span)
	defer stopAll()
	cl, err := kgo.NewClient(append(quick(), kgo.SeedBrokers(c.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	if resp, err := admin.CreateTopic(ctx, catchUpPartitions, 3, nil, topic); err != nil || resp.Err != nil {
		t.Fatal(err, resp.Err)
	}
	w := &catchUp{t: t, ctx: ctx, c: c, cl: cl, latency: hdrhistogram.New(1, 60_000_000, 3)}
	writing, stop := context.WithCancel(ctx)
	defer stop()
	written := make(chan struct{})
	go func() { defer close(written); w.write(writing, intEnv("GROW_RATE", 5)) }()

	even := func(nodes int) func() {
		return func() {
			for !evenly(w, admin, nodes) {
				if sleep(ctx, 50*time.Millisecond) != nil {
					t.Fatalf("%d nodes do not get their share", nodes)
				}
			}
		}
	}
	w.during("warming up", func() { sleep(ctx, span/2) })
	w.during("3 nodes", func() { sleep(ctx, span) })
	w.during("2 join", func() {
		for _, m := range members[3:] {
			if err := c.Join(m); err != nil {
				t.Fatal(err)
			}
		}
		even(5)()
	})
	w.during("5 nodes", func() { sleep(ctx, span) })
	decommission := func(says string) {
		for out := ""; !strings.Contains(out, says); {
			said, err := exec.CommandContext(ctx, binary, "cluster", "decommission", "4", "5", "-b", c.Addrs()[0]).CombinedOutput()
			if out = string(said); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			sleep(ctx, 100*time.Millisecond) // a stopped node is fenced a moment later
		}
	}
	w.during("2 get empty", func() { decommission("it is running") })
	w.during("2 stop", func() {
		c.StopOne(3)
		c.StopOne(4)
		decommission("removed")
		even(3)()
	})
	w.during("3 nodes", func() { sleep(ctx, span) })
	stop()
	<-written
	w.readAll(c.Addrs()[:3]).Close()
}

// evenly reports whether each of the first nodes has its share of the replicas of the topic and leads its share, give or take one, all in sync.
func evenly(w *catchUp, admin *kadm.Client, nodes int) bool {
	topics, err := admin.ListTopics(w.ctx, topic)
	if err != nil || len(topics[topic].Partitions) != catchUpPartitions {
		return false
	}
	replicas, leads := make([]int, 6), make([]int, 6)
	for _, p := range topics[topic].Partitions {
		if p.Leader < 1 || len(p.ISR) != 3 || len(p.Replicas) != 3 {
			return false
		}
		leads[p.Leader]++
		for _, id := range p.Replicas {
			replicas[id]++
		}
	}
	for id := 1; id <= 5; id++ {
		has, led := 0, 0
		if id <= nodes {
			has, led = 3*catchUpPartitions/nodes, catchUpPartitions/nodes
		}
		if replicas[id] < has || leads[id] < led || id > nodes && replicas[id] > 0 {
			return false
		}
	}
	return true
}
