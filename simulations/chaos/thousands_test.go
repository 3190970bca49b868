package chaos

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// thousandsPartitions is how many partitions each topic has.
const thousandsPartitions = 6

// TestThousandsOfPartitionsGoOn has three nodes hold THOUSANDS_TOPICS topics (default 50) of six partitions and three replicas, all led by the controller. It
// shows what they cost while nobody uses them, for THOUSANDS_IDLE (default 2 s), then kills that node, later the one that leads them next, and at last
// restarts all: each time until every partition has acknowledged a record to two nodes. Logs stay in THOUSANDS_DIR, if it is set. Full size:
//
//	THOUSANDS_TOPICS=1000 THOUSANDS_IDLE=30s go test ./simulations/chaos -run Thousands -v -count 1
func TestThousandsOfPartitionsGoOn(t *testing.T) {
	topics, idle, dir := intEnv("THOUSANDS_TOPICS", 50), 2*time.Second, cmp.Or(os.Getenv("THOUSANDS_DIR"), t.TempDir())
	if d, err := time.ParseDuration(os.Getenv("THOUSANDS_IDLE")); err == nil {
		idle = d
	}
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	port := testkit.Ports(t, 9)
	c, err := process.StartCluster(binary, dir, 3, port, map[string]string{"min.insync.replicas": "2"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(append(quick(), kgo.SeedBrokers(c.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for ControllerOf(ctx, cl) < 0 {
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	w := &thousands{port: port, t: t, ctx: ctx, c: c, cl: cl, topics: topics}
	began := time.Now()
	w.create(int32(ControllerOf(ctx, cl)) + 1)
	t.Logf("%d partitions made in %v", topics*thousandsPartitions, time.Since(began).Round(time.Millisecond))
	w.write("made")
	w.write("at rest")
	w.idle(idle)
	for range 2 {
		node := w.leadsMost()
		c.Kill(node)
		w.write(fmt.Sprintf("node %d killed, which led most", node+1))
		began := time.Now()
		if err := c.Start(node); err != nil {
			t.Fatal(err)
		}
		w.whole()
		t.Logf("it is back and in sync after %v", time.Since(began).Round(time.Millisecond))
	}
	began = time.Now()
	c.Stop()
	t.Logf("all stopped in %v", time.Since(began).Round(time.Millisecond))
	began = time.Now()
	var starting sync.WaitGroup
	for i := range c.Brokers {
		starting.Go(func() {
			if err := c.Start(i); err != nil {
				t.Error(err)
			}
		})
	}
	starting.Wait()
	t.Logf("all listen %v after their start", time.Since(began).Round(time.Millisecond))
	w.write("restarted")
	w.idle(idle)
}

// thousands are topics with few records and many partitions.
type thousands struct {
	port   int // the first, for process.Members
	t      *testing.T
	ctx    context.Context
	c      *process.Cluster
	cl     *kgo.Client
	topics int
}

func (w *thousands) name(topic int) string { return fmt.Sprint("one-of-many-", topic) }

// create makes the topics, a hundred in one request, all led by one node.
func (w *thousands) create(leader int32) {
	w.t.Helper()
	for from := 0; from < w.topics; from += 100 {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.TimeoutMillis = 60_000
		for n := from; n < min(from+100, w.topics); n++ {
			row := kmsg.NewCreateTopicsRequestTopic()
			row.Topic, row.NumPartitions, row.ReplicationFactor = w.name(n), -1, -1
			for p := range int32(thousandsPartitions) {
				assigned := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
				assigned.Partition, assigned.Replicas = p, []int32{leader, leader%3 + 1, (leader+1)%3 + 1}
				row.ReplicaAssignment = append(row.ReplicaAssignment, assigned)
			}
			req.Topics = append(req.Topics, row)
		}
		resp, err := req.RequestWith(w.ctx, w.cl)
		if err != nil {
			w.t.Fatal(err)
		}
		for _, made := range resp.Topics {
			if made.ErrorCode != 0 {
				w.t.Fatalf("%+v", made)
			}
		}
	}
}

// write writes a record to every partition, and says how long it took until all were acknowledged, and what processor time that cost the nodes.
func (w *thousands) write(after string) {
	w.t.Helper()
	began, used := time.Now(), w.cpu()
	var all sync.WaitGroup
	for n := range w.topics {
		for p := range int32(thousandsPartitions) {
			all.Add(1)
			w.cl.Produce(w.ctx, &kgo.Record{Topic: w.name(n), Partition: p, Value: []byte("written")}, func(_ *kgo.Record, err error) {
				if all.Done(); err != nil {
					w.t.Errorf("topic %d, partition %d: %v", n, p, err)
				}
			})
		}
	}
	all.Wait()
	w.t.Logf("%s: every partition took a record within %v, for %v of the nodes' processors", after, time.Since(began).Round(time.Millisecond), w.cpu()-used)
}

// cpu is the processor time that the nodes which run have used.
func (w *thousands) cpu() (sum time.Duration) {
	for _, b := range w.c.Brokers {
		if b != nil {
			sum += b.CPU()
		}
	}
	return sum
}

// led is how many partitions each node leads, and how many have all their replicas in sync.
func (w *thousands) led() (by [3]int, synced int) {
	w.t.Helper()
	topics, err := kadm.NewClient(w.cl).ListTopics(w.ctx)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, topic := range topics {
		for _, p := range topic.Partitions {
			if p.Leader > 0 {
				by[p.Leader-1]++
			}
			if len(p.ISR) == 3 {
				synced++
			}
		}
	}
	return by, synced
}

func (w *thousands) leadsMost() (node int) {
	by, _ := w.led()
	w.t.Logf("partitions led by node: %v", by)
	for i := range by {
		if by[i] > by[node] {
			node = i
		}
	}
	return node
}

// whole waits until all replicas are in sync.
func (w *thousands) whole() {
	w.t.Helper()
	for {
		if _, synced := w.led(); synced >= w.topics*thousandsPartitions {
			return
		}
		if err := sleep(w.ctx, 100*time.Millisecond); err != nil {
			w.t.Fatal(err)
		}
	}
}

// idle shows what the nodes cost for a while in which nobody asks for anything.
func (w *thousands) idle(span time.Duration) {
	w.t.Helper()
	cpu, bytes := make([]time.Duration, 3), make([]float64, 3)
	for i, b := range w.c.Brokers {
		cpu[i], bytes[i] = b.CPU(), w.sent(i)
	}
	if err := sleep(w.ctx, span); err != nil {
		w.t.Fatal(err)
	}
	for i, b := range w.c.Brokers {
		w.t.Logf("idle, node %d: %.1f %% of a core, %.0f bytes/s to the others, %d MB, %d files", i+1,
			100*(b.CPU()-cpu[i]).Seconds()/span.Seconds(), (w.sent(i)-bytes[i])/span.Seconds(), b.RSS()>>20, b.OpenFiles())
	}
}

// sent is what a node has sent to the others, in bytes.
func (w *thousands) sent(node int) (sum float64) {
	w.t.Helper()
	resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", w.port+3*node+2))
	if err != nil {
		w.t.Fatal(err)
	}
	defer resp.Body.Close()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if row := lines.Text(); strings.HasPrefix(row, `troupe_link_bytes_total{dir="out"`) {
			n, _ := strconv.ParseFloat(row[strings.LastIndexByte(row, ' ')+1:], 64)
			sum += n
		}
	}
	return sum
}
