package streams_test

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams/disk"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/internal/workload"
	"github.com/troupe-broker/troupe/simulations/process"
)

// The inputs of the smoke application.
const left, right = "left", "right"

// brokersOf is the variable of the environment that has this test binary be an instance, which somebody kills.
const brokersOf = "STREAMS_TEST_BROKERS"

// stateOf is that for the state directory of the instance.
const stateOf = "STREAMS_TEST_STATE"

// protocolOf is that for its protocol.
const protocolOf = "STREAMS_TEST_PROTOCOL"

// epochOf is that for the epoch of the test that started it, in milliseconds.
const epochOf = "STREAMS_TEST_EPOCH"

// epoch is where the time of events begins: now, since brokers do not retain what is old.
var epoch = time.Now()

func TestMain(m *testing.M) {
	if brokers := os.Getenv(brokersOf); brokers != "" {
		os.Exit(victim(strings.Split(brokers, ",")))
	}
	_ = flag.Set("test.parallel", "32") // they wait most of their time
	os.Exit(m.Run())
}

// moments are the requests before which an instance is killed: with the records of a transaction written and not its offsets; with both and not its end; or whenever.
// Kills that come at any time rarely find the first two: by those alone an application passed that has no transactions.
var moments = [][]kmsg.Key{{kmsg.TxnOffsetCommit, kmsg.OffsetCommit}, {kmsg.EndTxn}, nil}

// victim is an instance of the smoke application until it is killed, or the test that started it is gone. A byte on its input names one of the moments.
func victim(brokers []string) int {
	ms, _ := strconv.ParseInt(os.Getenv(epochOf), 10, 64)
	config := instance.Config{
		Brokers: brokers, Workers: 2, Stores: disk.In(os.Getenv(stateOf)), TransactionTimeout: 3 * time.Second,
		Protocol: instance.Protocol(os.Getenv(protocolOf)), Standbys: 1, AcceptableLag: 5, Client: briskly(short),
	}
	var fatal atomic.Pointer[[]kmsg.Key]
	losing(func(key kmsg.Key) bool {
		if keys := fatal.Load(); keys != nil && slices.Contains(*keys, key) {
			fmt.Fprintln(os.Stderr, "killed before", key.Name())
			return syscall.Kill(os.Getpid(), syscall.SIGKILL) == nil
		}
		return false
	})(&config)
	if _, err := instance.Start(context.Background(), workload.Smoke(left, right, time.UnixMilli(ms)), config); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	for moment := make([]byte, 1); ; fatal.Store(&moments[moment[0]]) {
		if _, err := os.Stdin.Read(moment); err != nil { // ends with the test
			return 0
		}
	}
}

// child is the process of a victim.
type child struct {
	*exec.Cmd
	in io.Writer
}

func spawn(t *testing.T, brokers []string, p instance.Protocol, dir string) child {
	t.Helper()
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), brokersOf+"="+strings.Join(brokers, ","), stateOf+"="+dir, protocolOf+"="+string(p), fmt.Sprint(epochOf, "=", epoch.UnixMilli()))
	c.Stderr = os.Stderr
	in, err := c.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kill(c) })
	return child{c, in}
}

func kill(c *exec.Cmd) {
	_ = c.Process.Kill()
	_ = c.Wait()
}

// TestEachRecordCountsOnceWhoeverDies: the committed results of the smoke application are those of its input, each once. Both instances have their stores on disk, and
// copies of the other's. STREAMS_TIMES is how often an instance and a broker are killed, 1 unless set.
func TestEachRecordCountsOnceWhoeverDies(t *testing.T) {
	t.Parallel()
	binary, err := process.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range protocols {
		t.Run(string(p), func(t *testing.T) {
			smokeThroughKills(t, p, process.Members(binary, 3, testkit.Ports(t, 9)))
		})
	}
}

func smokeThroughKills(t *testing.T, p instance.Protocol, nodes []process.Subject) {
	t.Parallel()
	times := 1
	if s := os.Getenv("STREAMS_TIMES"); s != "" {
		times, _ = strconv.Atoi(s)
	}
	settings := brisk(short)
	maps.Copy(settings, map[string]string{
		"default.replication.factor": "3", "min.insync.replicas": "2", "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "4", "transaction.state.log.num.partitions": "4",
	})
	cluster, err := process.StartAll(nodes, t.TempDir(), settings)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Stop)
	brokers, a := cluster.Addrs(), newAudience(t, cluster.Addrs())
	dirs := []string{t.TempDir(), t.TempDir()}
	instances := []child{spawn(t, brokers, p, dirs[0]), spawn(t, brokers, p, dirs[1])}
	a.more()
	a.untilExact()
	for n := range times {
		who, broker := n%len(instances), n%len(nodes)
		if _, err := instances[who].in.Write([]byte{byte(n / 3 % len(moments))}); err != nil {
			t.Fatalf("an instance has ended by itself: %v", err)
		}
		a.more()
		kill(instances[who].Cmd) // if its moment has not come
		a.more()
		cluster.Kill(broker)
		a.more()
		if n%4 == 1 { // its disk is gone, too
			dirs[who] = t.TempDir()
		}
		instances[who] = spawn(t, brokers, p, dirs[who])
		a.more()
		if err := cluster.Start(broker); err != nil {
			t.Fatal(err)
		}
		if n%3 != 0 { // most kills meet tasks that run, the others a group that has not got over the last ones
			a.untilExact()
		}
	}
	a.untilExact()
	kinds := map[check.ResultKind]int{}
	for _, r := range a.Results {
		kinds[r.Kind]++
	}
	t.Logf("%d kills of instances and as many of brokers; %d events have %d results: %v", times, len(a.Left)+len(a.Right), len(a.Results), kinds)
}

// audience writes the input of the smoke application, and reads what is committed of its results.
type audience struct {
	check.Streams
	t      *testing.T
	client *kgo.Client
	next   int64 // the id of an event
}

func newAudience(t *testing.T, brokers []string) *audience {
	client, err := kgo.NewClient(append(briskly(short), kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(workload.ResultsTopic.Name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	for topic, partitions := range map[string]int32{left: 2, right: 2, workload.NamesTopic.Name: 1, workload.ResultsTopic.Name: 1} {
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, -1, nil, topic); err != nil {
			t.Fatal(err)
		}
	}
	a := &audience{Streams: workload.SmokeCheck(), t: t, client: client}
	for _, row := range workload.NameRows() {
		a.produce(&kgo.Record{Topic: workload.NamesTopic.Name, Key: row.Key, Value: row.Value})
	}
	return a
}

func (a *audience) produce(r *kgo.Record) {
	a.t.Helper()
	if err := a.client.ProduceSync(a.t.Context(), r).FirstErr(); err != nil {
		a.t.Fatal(err)
	}
}

// more writes events one by one, so that what follows meets instances in the middle of their work.
func (a *audience) more() {
	a.t.Helper()
	for i := range 60 {
		topic, events := left, &a.Left
		if i%3 == 2 {
			topic, events = right, &a.Right
		}
		value := binary.BigEndian.AppendUint64(nil, uint64(a.next))
		r, e := &kgo.Record{Topic: topic, Key: value, Value: value}, workload.EventOf(value, epoch)
		a.produce(r)
		e.Partition = r.Partition
		*events = append(*events, e)
		a.next++
	}
}

// untilExact reads until the results are those of all events so far. One that is wrong stays so, whatever follows it.
func (a *audience) untilExact() {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(a.t.Context(), 2*time.Minute)
	defer cancel()
	for wrong := a.Wrong(); wrong != ""; wrong = a.Wrong() {
		if ctx.Err() != nil {
			a.t.Fatal(wrong)
		}
		a.client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			result, err := workload.ResultsTopic.Value.Parse(r.Value)
			if err != nil {
				a.t.Fatal(err)
			}
			a.Results = append(a.Results, result)
		})
	}
}
