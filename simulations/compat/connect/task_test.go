package connect_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/task"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// taskProcess is set where this binary runs a task in a process of its own: the file that says whose turn it is, and the number of the process.
const taskProcess = "TROUPE_TEST_TASK"

func TestMain(m *testing.M) {
	if lease := os.Getenv(taskProcess); lease != "" {
		if err := countingTask(lease, os.Getenv(taskProcess+"_TURN"), os.Getenv(taskProcess+"_BROKER")); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if broker := os.Getenv(streamProcess); broker != "" {
		fmt.Fprintln(os.Stderr, runStream(broker, os.Getenv(streamProcess+"_DOOR")))
		os.Exit(1)
	}
	defer func() { os.RemoveAll(builtIn) }()
	m.Run()
}

const (
	countParts = 3
	countEach  = 100_000
)

// counting is a source of the numbers up to countEach, once for each of countParts partitions.
type counting struct {
	next [countParts]int64
	done func()
}

func (c *counting) Start(_ context.Context, t connect.SourceTask) (err error) {
	for i := range c.next {
		if at := t.Offset(connect.Position{"part": i}); at != nil && err == nil {
			c.next[i], err = at["next"].(json.Number).Int64()
		}
	}
	return err
}

func (c *counting) Poll(ctx context.Context) (all []connect.Record, _ error) {
	for i := range c.next {
		for range min(1+rand.Int64N(40), countEach-c.next[i]) {
			c.next[i]++
			all = append(all, connect.Record{
				Topic: "counted", Partition: int32(i), Value: connect.Data{Schema: connect.StringSchema, Value: strconv.FormatInt(c.next[i], 10)},
				SourcePartition: connect.Position{"part": i}, SourceOffset: connect.Position{"next": c.next[i]},
			})
		}
	}
	if len(all) == 0 {
		c.done()
		<-ctx.Done()
	}
	return all, nil
}

func (c *counting) Stop() {}

// countingTask runs the task, and again when it fails, as long as it is this process's turn.
func countingTask(lease, turn, broker string) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	mine := func(context.Context) error {
		if now, err := os.ReadFile(lease); err != nil || string(now) != turn {
			return errors.New("it is another one's turn")
		}
		return nil
	}
	s := task.Spec{
		Connector: "counting", Config: connect.Config{"transaction.boundary": "poll"}, Mine: mine, Client: []kgo.Opt{kgo.SeedBrokers(broker)},
		Plugin:  connect.Plugin{Class: "counting", ExactlyOnce: true, Source: func() connect.Source { return &counting{done: cancel} }},
		Plugins: connect.Plugins{Converters: convert.All}, Log: slog.New(slog.NewTextHandler(os.Stderr, nil)),
		Worker: connect.Config{
			"group.id": "workers", "exactly.once.source.support": "enabled", "offset.storage.topic": "offsets", "offset.storage.replication.factor": "1",
			"key.converter": "StringConverter", "value.converter": "StringConverter",
		},
	}
	var err error
	if s.Offsets, err = task.OpenOffsets(ctx, s.Worker, s.Client, s.Log); err != nil {
		return err
	}
	defer s.Offsets.Close()
	for ctx.Err() == nil {
		if err := mine(ctx); err != nil {
			return err
		}
		if err = task.Run(ctx, s); err != nil {
			s.Log.Error("the task ended", "turn", turn, "error", err)
		}
	}
	return nil
}

// TestExactlyOnceThroughKillsOfProcesses kills the process of a task at any moment, or halts it and lets it go on when the next one runs already, and kills the
// broker: who reads what is committed has every record once, and in order.
func TestExactlyOnceThroughKillsOfProcesses(t *testing.T) {
	second := testkit.Address(t)
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	addr := testkit.Address(t)
	subject, dir := process.Troupe(binary, addr, second), filepath.Join(t.TempDir(), "data")
	if jars := os.Getenv("KAFKA_JARS"); jars != "" { // the same with Apache Kafka
		subject = process.Kafka(jars, addr, second, "-Xmx512m")
	}
	broker, err := process.Start(subject, dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { broker.Kill() }()
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics("counted"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), countParts, 1, nil, "counted"); err != nil {
		t.Fatal(err)
	}
	lease := filepath.Join(t.TempDir(), "lease")
	var halted *taskRun
	for turn := range 16 {
		p := runTask(t, lease, turn, addr)
		time.Sleep(time.Duration(rand.IntN(600)) * time.Millisecond)
		if halted != nil {
			halted.signal(syscall.SIGCONT)
			time.Sleep(time.Duration(rand.IntN(100)) * time.Millisecond)
			halted = nil
		}
		switch turn % 4 {
		case 0, 2:
			halted = p
			p.signal(syscall.SIGSTOP)
		case 1:
			p.signal(syscall.SIGKILL)
		case 3:
			broker.Kill()
			if broker, err = process.Start(subject, dir, nil); err != nil {
				t.Fatal(err)
			}
			p.signal(syscall.SIGKILL)
		}
	}
	last := runTask(t, lease, 16, addr)
	select {
	case <-last.ended:
	case <-time.After(3 * time.Minute):
		t.Errorf("the last process does not come to an end")
	}
	if counted := count(t, client); t.Failed() {
		t.Fatalf("there are %v records; the last process said:\n%s", counted, last.said.String())
	}
}

// taskRun is a process with a task.
type taskRun struct {
	cmd   *exec.Cmd
	said  bytes.Buffer
	ended chan struct{}
}

func runTask(t *testing.T, lease string, turn int, broker string) *taskRun {
	t.Helper()
	if err := os.WriteFile(lease, []byte(strconv.Itoa(turn)), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &taskRun{cmd: exec.Command(os.Args[0]), ended: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), taskProcess+"="+lease, fmt.Sprintf("%s_TURN=%d", taskProcess, turn), taskProcess+"_BROKER="+broker)
	p.cmd.Stderr = &p.said
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { _ = p.cmd.Wait(); close(p.ended) }()
	t.Cleanup(func() { p.signal(syscall.SIGKILL); <-p.ended })
	return p
}

func (p *taskRun) signal(s os.Signal) { _ = p.cmd.Process.Signal(s) }

// count reads the topic, and fails the test at the first record that is not the next of its partition.
func count(t *testing.T, client *kgo.Client) (counted [countParts]int64) {
	t.Helper()
	for {
		wait := 2 * time.Second // for duplicates
		if slices.Min(counted[:]) < countEach {
			wait = time.Minute // the client may be reconnecting
		}
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		fetches := client.PollFetches(ctx)
		cancel()
		if fetches.NumRecords() == 0 && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			break
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if counted[r.Partition]++; string(r.Value) != strconv.FormatInt(counted[r.Partition], 10) {
				t.Fatalf("partition %d has %s at offset %d, where %d should be", r.Partition, r.Value, r.Offset, counted[r.Partition])
			}
		})
	}
	for p, n := range counted {
		if n != countEach {
			t.Errorf("partition %d has %d records, not %d", p, n, countEach)
		}
	}
	return counted
}
