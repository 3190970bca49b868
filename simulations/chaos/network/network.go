// Package network breaks the network between real brokers, and a few other things, under clients of several kinds, and has the simulator's checkers
// judge what the clients saw.
//
// Each broker is a process of the built binary on a host of its own (package wire), all clients are on another. One thing after the other is broken for
// a few seconds (faults.go); sometimes the next before the cluster has got over the last. Meanwhile clients write, with and without transactions, read, copy
// exactly once and consume in groups: franz-go, actors (transport/native), kcat and Apache Kafka's own. In the end nothing is broken, everything is read, and package check is given
// the whole history: nothing that was acknowledged is lost, changed, there twice or in another order; nothing is read that was not sent, or was aborted.
//
// Beyond the promises a run demands that the cluster gets over each fault by itself in wholeWait, and that no client has to be told of an error.
//
// What it cannot do: nobody loses power here, so what is in the page cache survives. That is the simulator's part.
package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/chaos"
	"github.com/troupe-broker/troupe/simulations/internal/wire"
	"github.com/troupe-broker/troupe/simulations/process"
)

// Config of one run.
type Config struct {
	Binary   string
	Jars     string // directory of those of Apache Kafka; empty: its clients are left out
	Dir      string
	Nodes    int
	Span     time.Duration // in which new faults begin
	Fault    time.Duration // the shortest that one lasts; the longest is thrice that
	Only     []string      // names of faults, or beginnings of them; none: all
	Seed     uint64
	Settings map[string]string
	Progress func(format string, args ...any)
}

// Result says what happened and what was found.
type Result struct {
	Struck   map[string]int // how often, by fault
	Done     map[string]int // how often, by what clients did and its outcome
	Problems []string       // violations of what is promised, and what clients should not have been told; empty is the only good value
}

const (
	written, copied = "written", "copied" // the topics: what clients write, and the copy of it
	partitions      = 6
	wholeWait       = time.Minute
	volumeSize      = 512 << 20 // of the last node's file system
	problemsMax     = 100
)

// world is everything that runs.
type world struct {
	Config
	ctx     context.Context // of the whole run
	net     *wire.Network
	cluster *process.Cluster
	places  []process.Place
	admin   *kgo.Client // at the nodes' backs: it reaches all that are not cut off from the clients
	said    io.Writer   // what clients log
	rng     *rand.Rand  // of the faults
	book    *book
	silence *chaos.Silence // by partition of what clients write, of acknowledgements

	mu       sync.Mutex
	problems []string
	suspects map[int]bool // nodes, from 1
}

// complain notes what must not be, unless the run was broken off.
func (w *world) complain(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ctx.Err() == nil && len(w.problems) < problemsMax {
		w.problems = append(w.problems, time.Now().UTC().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
	}
}

// Run starts the brokers and the clients, breaks things, and judges. An error means that the run could not be held.
func Run(ctx context.Context, cfg Config) (out Result, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w := &world{Config: cfg, ctx: ctx, rng: rand.New(rand.NewPCG(cfg.Seed, 7)), book: newBook(), suspects: map[int]bool{}}
	if w.net, err = wire.New(cfg.Nodes, cfg.Seed); err != nil {
		return out, err
	}
	defer w.net.Close()
	said, err := os.Create(filepath.Join(cfg.Dir, "clients.log"))
	if err != nil {
		return out, err
	}
	defer said.Close()
	w.said = said
	defer wire.Unmount(w.data(w.Nodes - 1)) // there is none if the start failed before
	if err := w.start(); err != nil {
		return out, err
	}
	defer w.cluster.Stop()
	defer w.admin.Close()
	w.silence = chaos.NewSilence(partitions)
	working, stop := context.WithCancel(ctx)
	defer stop()
	clients, err := w.clients(working)
	if err != nil {
		return out, err
	}
	if out.Struck, err = w.strike(); err != nil {
		cancel() // nobody needs to wait for what cannot be had
	}
	stop()
	clients.done.Wait()
	if err == nil {
		err = w.judge(clients)
	}
	out.Done, out.Problems = w.book.tally(), w.problems
	return out, err
}

// start has the nodes found a cluster and makes the topics.
func (w *world) start() (err error) {
	for _, h := range w.net.Hosts[1:] {
		at := func(port int) string { return fmt.Sprintf("%v:%d", h.Addr, port) }
		w.places = append(w.places, process.Place{Clients: at(9092), Peers: at(9095), HTTP: at(9090)})
	}
	subjects := process.MembersAt(w.Binary, w.places)
	for i := range subjects {
		subjects[i] = subjects[i].With(map[string]string{"protected.mode": "false"}) // clients are on other hosts
		subjects[i].On = w.net.Hosts[i+1].On
	}
	if err := wire.Volume(w.data(w.Nodes-1), volumeSize); err != nil {
		return err
	}
	if w.cluster, err = process.StartAll(subjects, w.Dir, w.Settings); err != nil {
		return err
	}
	if w.admin, err = w.client("admin", kgo.MetadataMinAge(10*time.Millisecond)); err != nil {
		return err
	}
	made, err := kadm.NewClient(w.admin).CreateTopics(w.ctx, partitions, int16(min(w.Nodes, 3)), nil, written, copied)
	if err = errors.Join(err, made.Error()); err != nil {
		return err
	}
	for _, t := range made {
		w.book.topic(t.Topic, t.ID)
	}
	return w.whole()
}

// data is the directory of a node, which counts from 0.
func (w *world) data(node int) string { return filepath.Join(w.Dir, fmt.Sprint("node-", node+1)) }

// whole waits until every node says that all replicas of every partition are in sync, and all vote that should.
func (w *world) whole() error {
	ctx, cancel := context.WithTimeout(w.ctx, wholeWait)
	defer cancel()
	for {
		lacking := ""
		for node := range w.Nodes {
			lacking = cmp.Or(lacking, w.lacks(ctx, node))
		}
		if lacking == "" && chaos.ControllerOf(ctx, w.admin) >= 0 {
			w.mu.Lock()
			defer w.mu.Unlock()
			clear(w.suspects)
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("not whole after %v: %s", wholeWait, cmp.Or(lacking, "not all vote, or nobody knows"))
		}
		w.rest(20 * time.Millisecond)
	}
}

// lacks is what is not as it should be, as far as a node knows. One that was cut off may think that all is well when the others do not.
func (w *world) lacks(ctx context.Context, node int) string {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = nil // all
	answer, err := w.admin.Broker(node+1).RetriableRequest(ctx, req)
	if err != nil {
		return fmt.Sprintf("node %d: %v", node+1, err)
	}
	for _, t := range answer.(*kmsg.MetadataResponse).Topics {
		for _, p := range t.Partitions {
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				return fmt.Sprintf("node %d says that %s-%d is led by %d and in sync on %v of %v", node+1, *t.Topic, p.Partition, p.Leader, p.ISR, p.Replicas)
			}
		}
	}
	return ""
}

// rest waits, unless the run is over.
func (w *world) rest(d time.Duration) {
	select {
	case <-w.ctx.Done():
	case <-time.After(d):
	}
}

// client is one with its log, that does not wait long for a node which says nothing.
func (w *world) client(name string, opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(w.options(name), opts...)...)
}

func (w *world) options(name string) []kgo.Opt {
	log := kgo.BasicLogger(w.said, kgo.LogLevelInfo, func() string { return time.Now().UTC().Format("15:04:05.000 ") + name + " " })
	return []kgo.Opt{
		kgo.SeedBrokers(w.cluster.Addrs()...), kgo.WithLogger(log), kgo.MetadataMinAge(100 * time.Millisecond), kgo.MetadataMaxAge(time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }), kgo.RequestTimeoutOverhead(time.Second), kgo.DialTimeout(time.Second),
		kgo.ProduceRequestTimeout(2 * time.Second), kgo.FetchMaxWait(500 * time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
	}
}
