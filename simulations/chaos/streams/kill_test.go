package streams_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/disk"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

var (
	words  = streams.Topic[string, string]{Name: "words"}
	counts = streams.Topic[string, int64]{Name: "counts"}
)

// counting counts words, which takes a repartition topic and a store.
func counting() *streams.Builder {
	b := streams.New("counting")
	each := streams.FlatMap(streams.From(b, words), func(_, line string, emit func(string, string)) {
		for _, w := range strings.Fields(line) {
			emit(w, w)
		}
	})
	streams.To(streams.Updates(streams.Count(streams.GroupByKey(each), "n")), counts)
	return b
}

// brokersOf is the variable of the environment that has this test binary be an instance, which somebody kills.
const brokersOf = "STREAMS_TEST_BROKERS"

// stateOf is that for the state directory of the instance, "" for none.
const stateOf = "STREAMS_TEST_STATE"

// protocolOf is that for its protocol.
const protocolOf = "STREAMS_TEST_PROTOCOL"

func TestMain(m *testing.M) {
	if brokers := os.Getenv(brokersOf); brokers != "" {
		os.Exit(victim(strings.Split(brokers, ",")))
	}
	_ = flag.Set("test.parallel", "32") // they wait most of their time
	os.Exit(m.Run())
}

// victim counts until it is killed, or the test that started it is gone.
func victim(brokers []string) int {
	config := instance.Config{
		Brokers: brokers, Workers: 2, TransactionTimeout: 3 * time.Second,
		Protocol: instance.Protocol(os.Getenv(protocolOf)), Standbys: 1, AcceptableLag: 5, Client: briskly(short),
	}
	if dir := os.Getenv(stateOf); dir != "" {
		config.Stores = disk.In(dir)
	}
	if _, err := instance.Start(context.Background(), counting(), config); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	_, _ = os.Stdin.Read(make([]byte, 1)) // ends with the test
	return 0
}

func spawn(t *testing.T, brokers []string, p instance.Protocol, dir string) *exec.Cmd {
	t.Helper()
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), brokersOf+"="+strings.Join(brokers, ","), stateOf+"="+dir, protocolOf+"="+string(p))
	c.Stderr = os.Stderr
	if _, err := c.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kill(c) })
	return c
}

func kill(c *exec.Cmd) {
	_ = c.Process.Kill()
	_ = c.Wait()
}

// TestEachRecordCountsOnceWhoeverDies: every count that is told is one more than the one before, and the last ones are those of the input.
// STREAMS_TIMES is how often an instance and a broker are killed, 2 unless set. Each instance has copies of the other's stores.
func TestEachRecordCountsOnceWhoeverDies(t *testing.T) {
	t.Parallel()
	for _, p := range protocols {
		t.Run(string(p), func(t *testing.T) { countThroughKills(t, p) })
	}
}

func countThroughKills(t *testing.T, p instance.Protocol) {
	t.Parallel()
	times := 2
	if s := os.Getenv("STREAMS_TIMES"); s != "" {
		times, _ = strconv.Atoi(s)
	}
	cluster := briskCluster(t, short, troupetest.Nodes(3))
	cluster.CreateTopic(words.Name, 3)
	cluster.CreateTopic(counts.Name, 3)
	brokers, want, next := cluster.Bootstrap(), map[string]int64{}, 0
	more := func() {
		lines := make([]string, 60)
		for i := range lines {
			first, second := fmt.Sprint("w", next%7), fmt.Sprint("w", next%11)
			lines[i] = first + " " + second
			want[first]++
			want[second]++
			next++
		}
		say(t, brokers, lines...)
	}
	dirs := []string{t.TempDir(), ""} // one keeps its stores on disk, and has them when it comes back
	instances := []*exec.Cmd{spawn(t, brokers, p, dirs[0]), spawn(t, brokers, p, dirs[1])}
	more()
	until(t, brokers, want)
	for n := range times {
		who, broker := n%len(instances), n%3+1
		more()
		kill(instances[who])
		more()
		cluster.Kill(broker)
		more()
		instances[who] = spawn(t, brokers, p, dirs[who])
		more()
		cluster.Restart(broker)
		if n%3 == 2 { // so that kills also meet tasks that run and copies that have caught up
			until(t, brokers, want)
		}
	}
	until(t, brokers, want)
}

func say(t *testing.T, brokers []string, lines ...string) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic(words.Name))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for i, line := range lines {
		if err := cl.ProduceSync(t.Context(), &kgo.Record{Key: fmt.Append(nil, i), Value: []byte(line)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// until reads a topic, committed records alone, until it has said what is wanted of each key last.
func until(t *testing.T, brokers []string, want map[string]int64) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(counts.Name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	got := map[string]int64{}
	for !maps.Equal(got, want) {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			n, err := streams.Int64.Parse(r.Value)
			if err != nil || n != got[string(r.Key)]+1 {
				t.Errorf("%s goes from %d to %d (%v)", r.Key, got[string(r.Key)], n, err)
			}
			got[string(r.Key)] = n
		})
		if ctx.Err() != nil {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}
