package task

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// plain is a converter for strings.
type plain struct{}

func (plain) Write(_ string, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	if d.Value == "unwritable" {
		return nil, errors.New("this cannot be written")
	}
	return []byte(fmt.Sprint(d.Value)), nil
}

func (plain) Read(_ string, b []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{}, nil
	}
	if string(b) == "unreadable" {
		return connect.Data{}, errors.New("this cannot be read")
	}
	return connect.Data{Schema: connect.StringSchema, Value: string(b)}, nil
}

var plugins = connect.Plugins{
	Converters: []connect.ConverterPlugin{
		{Class: "plain", New: func(connect.Config, bool) (connect.Converter, error) { return plain{}, nil }},
		{Class: "org.apache.kafka.connect.storage.SimpleHeaderConverter", New: func(connect.Config, bool) (connect.Converter, error) { return plain{}, nil }},
	},
	Transforms: []connect.TransformPlugin{
		{Class: "drop", New: func(connect.Config) (connect.Transform, error) {
			return func(r connect.Record) (connect.Record, bool, error) { return r, false, nil }, nil
		}},
		{Class: "suffix", New: func(c connect.Config) (connect.Transform, error) {
			return func(r connect.Record) (connect.Record, bool, error) {
				r.Value.Value = fmt.Sprint(r.Value.Value, c.Text("with"))
				return r, true, nil
			}, nil
		}},
	},
	Predicates: []connect.PredicatePlugin{
		{Class: "value", New: func(c connect.Config) (connect.Predicate, error) {
			return func(r connect.Record) bool { return r.Value.Value == c.Text("is") }, nil
		}},
	},
}

// numbers is a source of the numbers from 0 to before end, in several source partitions and topic partitions.
type numbers struct {
	end, atATime int
	parts        int
	topic        string
	next         []int

	mu        sync.Mutex
	committed map[string]string // guarded by mu
}

func (n *numbers) Start(_ context.Context, t connect.SourceTask) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.next, n.committed = make([]int, n.parts), map[string]string{}
	for i := range n.next {
		if at := t.Offset(n.partition(i)); at != nil {
			next, err := at["next"].(json.Number).Int64()
			if err != nil {
				return err
			}
			n.next[i], n.committed[strconv.Itoa(i)] = int(next), strconv.Itoa(int(next))
		}
	}
	return nil
}

func (n *numbers) partition(i int) connect.Position {
	return connect.Position{"part": i, "<of>": "numbers"}
}

func (n *numbers) Poll(ctx context.Context) (out []connect.Record, err error) {
	for i := range n.next {
		for range n.atATime {
			if n.next[i] == n.end {
				break
			}
			v := n.next[i]
			n.next[i]++
			out = append(out, connect.Record{
				Topic: n.topic, Partition: int32(i), Key: connect.Data{Value: strconv.Itoa(i)}, Value: connect.Data{Value: strconv.Itoa(v)},
				SourcePartition: n.partition(i), SourceOffset: connect.Position{"next": v + 1},
			})
		}
	}
	if len(out) == 0 {
		sleep(ctx, 5*time.Millisecond)
	}
	return out, nil
}

func (n *numbers) Committed(_ context.Context, offsets []connect.SourceOffset) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, o := range offsets {
		n.committed[fmt.Sprint(o.Partition["part"])] = fmt.Sprint(o.Offset["next"])
	}
	return nil
}

func (n *numbers) done() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := range n.parts {
		if n.committed[strconv.Itoa(i)] != strconv.Itoa(n.end) {
			return false
		}
	}
	return true
}

func (n *numbers) Stop() {}

// sourceOf is a source that only reads.
type sourceOf func() ([]connect.Record, error)

func (f sourceOf) Start(context.Context, connect.SourceTask) error { return nil }
func (f sourceOf) Poll(context.Context) ([]connect.Record, error)  { return f() }
func (f sourceOf) Stop()                                           {}

// network is what a process has of it: cut, nothing of the process reaches anybody, as if it had been killed.
type network struct {
	mu    sync.Mutex
	gone  bool
	conns []net.Conn
}

func (n *network) dial(ctx context.Context, kind, address string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.gone {
		return nil, errors.New("the network is cut")
	}
	c, err := (&net.Dialer{}).DialContext(ctx, kind, address)
	if err == nil {
		n.conns = append(n.conns, c)
	}
	return c, err
}

func (n *network) cut(gone bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.gone = gone
	for _, c := range n.conns {
		_ = c.Close()
	}
	n.conns = nil
}

func fake(t *testing.T, topics ...string) []kgo.Opt {
	t.Helper()
	_, client := cluster(t, topics...)
	return client
}

func cluster(t *testing.T, topics ...string) (*kfake.Cluster, []kgo.Opt) {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, topics...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c, []kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...)}
}

func worker(more ...string) connect.Config {
	return with(connect.Config{
		"group.id": "workers", "offset.storage.topic": "offsets", "offset.storage.partitions": "2", "offset.storage.replication.factor": "1",
		"key.converter": "plain", "value.converter": "plain", "offset.flush.interval.ms": "20", "task.shutdown.graceful.timeout.ms": "2000",
	}, more...)
}

func with(c connect.Config, more ...string) connect.Config {
	for i := 0; i < len(more); i += 2 {
		c[more[i]] = more[i+1]
	}
	return c
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func spec(t *testing.T, client []kgo.Opt, config ...string) Spec {
	t.Helper()
	s := Spec{Connector: "c", Config: with(connect.Config{"name": "c"}, config...), Plugins: plugins, Worker: worker(), Client: client, Counters: &Counters{}, Log: quiet()}
	offsets, err := OpenOffsets(t.Context(), s.Worker, client, s.Log)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(offsets.Close)
	s.Offsets = offsets
	return s
}

// running has a task run until stop is called, which answers what Run did.
func running(t *testing.T, s Spec) (stop func() error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, s) }()
	return sync.OnceValue(func() error { cancel(); return <-ended })
}

// values are those of a topic by partition, as a reader of committed records finds them.
func values(t *testing.T, client []kgo.Opt, topic string, count int) map[int32][]string {
	t.Helper()
	cl, err := kgo.NewClient(append(client[:len(client):len(client)], kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	out, n := map[int32][]string{}, 0
	for n < count {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %d of %d records: %v", n, count, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { out[r.Partition] = append(out[r.Partition], string(r.Value)); n++ })
	}
	// There must be no more of them either.
	ctx, cancel = context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { out[r.Partition] = append(out[r.Partition], string(r.Value)) })
	return out
}

func sequence(n int) (out []string) {
	for i := range n {
		out = append(out, strconv.Itoa(i))
	}
	return out
}
