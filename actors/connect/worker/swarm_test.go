package worker

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// swarm is a group of workers in time that only passes while nobody has anything to do, to which everything happens that the seed says: processes are killed, hosts
// vanish, also in the middle of a commit; the way to the brokers is cut, a topic takes nothing, tasks fail and are slow to stop, people configure. It notices when a task runs twice,
// beside one of another configuration, or while it is paused, and at the end what is missing in the topic that all tasks count in, or is there twice although it must not be.
type swarm struct {
	t       *testing.T
	rand    *rand.Rand
	network kfake.VirtualNetwork
	cluster *kfake.Cluster
	brokers []string
	ports   int
	once    bool // exactly

	mu      sync.Mutex
	hosts   map[int]*host // by port, also those that are gone
	running map[string]running
	want    map[string]wanted
	polled  map[string]time.Time // by connector
	stalled time.Time            // until when the topic takes nothing
}

type running struct {
	at      *host
	setting string
}

type wanted struct {
	setting string
	tasks   int
	state   State
}

// host is where one worker runs.
type host struct {
	*Worker
	swarm  *swarm
	port   int
	cut    bool              // from the brokers
	deaf   bool              // to other workers
	killed bool              // the process is gone, and others can see that
	gone   bool              // the process is gone, or the host too
	left   bool              // Stop was called
	doom   map[kmsg.Key]bool // it is killed when it is about to ask for this
	conns  []net.Conn
	doors  []net.Conn // held by others
}

func (h *host) live() bool { return !h.gone && !h.cut }

// reach is how a host opens connections to brokers.
func (h *host) reach(ctx context.Context, network, address string) (net.Conn, error) {
	h.swarm.mu.Lock()
	live := h.live()
	h.swarm.mu.Unlock()
	if !live {
		pause(ctx, 300*time.Millisecond)
		return nil, errors.New("no way")
	}
	c, err := h.swarm.network.DialContext(ctx, network, address)
	if err == nil {
		c = &far{testkit.LikeSocket(c), h}
		h.swarm.mu.Lock()
		h.conns = append(h.conns, c)
		h.swarm.mu.Unlock()
	}
	return c, err
}

// far is a connection that takes its time, and at which its process may end.
type far struct {
	net.Conn
	from *host
}

func (f *far) Write(request []byte) (int, error) {
	s := f.from.swarm
	if !s.once { // a task that holds a lock while it writes would hold the clock, too
		time.Sleep(time.Duration(s.draw(20)) * time.Millisecond)
	}
	s.mu.Lock()
	doomed := f.from.doom[kmsg.Key(binary.BigEndian.Uint16(request[4:]))]
	s.mu.Unlock()
	if doomed && s.chance(2) {
		s.end(f.from, true)
	}
	return f.Conn.Write(request)
}

// knock is how a host opens connections to other workers.
func (h *host) knock(ctx context.Context, _, address string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(address)
	n, _ := strconv.Atoi(port)
	h.swarm.mu.Lock()
	defer h.swarm.mu.Unlock()
	switch to := h.swarm.hosts[n]; {
	case to.killed:
		return nil, syscall.ECONNREFUSED
	case to.gone || h.gone || to.deaf:
		return nil, errors.New("no answer")
	default:
		mine, its := net.Pipe()
		to.doors = append(to.doors, its)
		return mine, nil
	}
}

// sever ends the connections to brokers. Called with mu held.
func (h *host) sever() {
	for _, c := range h.conns {
		_ = c.Close()
	}
	h.conns = nil
}

// shut ends the connections of other workers. Called with mu held.
func (h *host) shut() {
	for _, c := range h.doors {
		_ = c.Close()
	}
	h.doors = nil
}

// end is that of a process, or of its whole host: then nobody is told.
func (s *swarm) end(h *host, killed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.gone, h.killed = true, killed
	h.sever()
	if killed {
		h.shut()
	}
	maps.DeleteFunc(s.running, func(_ string, r running) bool { return r.at == h })
}

// chore is a task's source, which counts.
type chore struct {
	*host
	id, connector string
	next          int64
}

func (c *chore) Start(_ context.Context, task connect.SourceTask) error {
	c.id, c.connector = fmt.Sprintf("%s-%d", task.Connector, task.ID), task.Connector
	if last := task.Offset(c.position()); last != nil {
		c.next, _ = last["next"].(json.Number).Int64()
	}
	s := c.swarm
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.gone {
		return nil
	}
	for id, r := range s.running {
		if id == c.id {
			s.t.Errorf("%v: %s begins on %d while it runs on %d", time.Now(), id, c.port, r.at.port)
		} else if strings.HasPrefix(id, task.Connector+"-") && r.setting != task.Config["v"] {
			s.t.Errorf("%v: %s begins with %s while %s runs with %s", time.Now(), c.id, task.Config["v"], id, r.setting)
		}
	}
	s.running[c.id] = running{c.host, task.Config["v"]}
	return nil
}

func (c *chore) position() connect.Position { return connect.Position{"task": c.id} }

func (c *chore) Poll(ctx context.Context) (out []connect.Record, err error) {
	c.swarm.mu.Lock()
	if !c.gone {
		c.swarm.polled[c.connector] = time.Now()
	}
	c.swarm.mu.Unlock()
	pause(ctx, 2*time.Second)
	if c.swarm.chance(50) {
		return nil, errors.New("a bad day")
	}
	for range c.swarm.draw(4) {
		out = append(out, connect.Record{
			Topic: counted, Partition: 0, Key: connect.Data{Value: c.id}, Value: connect.Data{Value: c.next},
			SourcePartition: c.position(), SourceOffset: connect.Position{"next": c.next + 1},
		})
		c.next++
	}
	return out, nil
}

// counted is the topic of all tasks.
const counted = "counted"

// recount reads what the tasks have written.
func (s *swarm) recount() {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.brokers...), kgo.Dialer(s.network.DialContext), kgo.ConsumeTopics(counted), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		s.t.Fatal(err)
	}
	defer client.Close()
	next := map[string]int{}
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		fetches := client.PollFetches(ctx)
		cancel()
		if fetches.NumRecords() == 0 {
			return
		}
		fetches.EachRecord(func(r *kgo.Record) {
			id := string(r.Key)
			n, _ := strconv.Atoi(string(r.Value))
			if n > next[id] || s.once && n < next[id] {
				s.t.Errorf("%s has %d where %d comes next (exactly once: %v)", id, n, next[id], s.once)
			}
			next[id] = max(next[id], n+1)
		})
	}
}

func (c *chore) Stop() {
	if c.swarm.chance(4) {
		time.Sleep(time.Second)
	}
	c.swarm.mu.Lock()
	defer c.swarm.mu.Unlock()
	if c.swarm.running[c.id].at == c.host {
		delete(c.swarm.running, c.id)
	}
}

// chance is true once in n times.
func (s *swarm) chance(n int) bool { return s.draw(n) == 0 }

func (s *swarm) draw(n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rand.IntN(n)
}

func (s *swarm) start() {
	s.mu.Lock()
	s.ports++
	h := &host{swarm: s, port: s.ports}
	s.hosts[h.port] = h
	s.mu.Unlock()
	converter := func(class string) connect.ConverterPlugin {
		return connect.ConverterPlugin{Class: class, New: func(connect.Config, bool) (connect.Converter, error) { return plain{}, nil }}
	}
	support := map[bool]string{true: "enabled", false: "disabled"}[s.once]
	w, err := Start(s.t.Context(), Config{
		Settings: connect.Config{
			"bootstrap.servers": s.brokers[0], "status.storage.partitions": "1", "offset.storage.partitions": "1", "exactly.once.source.support": support,
			restartDelay: "1000", restartDelayMax: "4000", "offset.flush.interval.ms": "5000",
		},
		URL: fmt.Sprintf("http://localhost:%d", h.port), Client: []kgo.Opt{kgo.Dialer(h.reach)}, dial: h.knock,
		Log: slog.New(slog.NewTextHandler(s.t.Output(), nil)).With("worker", h.port),
		Plugins: connect.Plugins{
			Connectors: []connect.Plugin{{Class: "chores", ExactlyOnce: true, Source: func() connect.Source { return &chore{host: h} }, Tasks: func(_ context.Context, c connect.Config, limit int) ([]connect.Config, error) {
				return slices.Repeat([]connect.Config{{"v": c["v"]}}, limit), nil
			}}},
			Converters: []connect.ConverterPlugin{converter("org.apache.kafka.connect.json.JsonConverter"), converter("org.apache.kafka.connect.storage.SimpleHeaderConverter")},
		},
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	h.Worker = w
}

// up are the workers that can be reached and reach brokers.
func (s *swarm) up() (out []*host) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, port := range slices.Sorted(maps.Keys(s.hosts)) {
		if h := s.hosts[port]; h.live() && h.Worker != nil {
			out = append(out, h)
		}
	}
	return out
}

// ask has whoever leads do something, and asks again until it is done.
func (s *swarm) ask(do func(Herder) error) {
	var err error
	for range 200 {
		if len(s.up()) == 0 { // the last one was doomed
			s.start()
		}
		for _, h := range s.up() {
			if err = do(h); err == nil {
				return
			}
		}
		time.Sleep(500 * time.Millisecond)
	}
	s.t.Fatalf("nobody does it: %v", err)
}

// happen has one thing happen.
func (s *swarm) happen(n int) {
	up, ctx := s.up(), s.t.Context()
	name := string(rune('a' + s.draw(3)))
	s.mu.Lock()
	have, exists := s.want[name]
	s.mu.Unlock()
	var any *host
	if len(up) > 0 {
		any = up[s.draw(len(up))]
	}
	what := s.draw(14)
	s.t.Logf("%s: %d, %s %v, %d workers", time.Now().Format("04:05.000"), what, name, have, len(up))
	switch {
	case len(up) == 0 || what == 0 && len(up) < 4:
		s.start()
	case what == 1 && len(up) > 1:
		s.end(any, true)
	case what == 2 && len(up) > 1:
		s.end(any, false)
	case what == 3 && len(up) > 1:
		s.leave(any)
	case what == 4 && s.chance(2):
		s.turnAway(any, true)
	case what == 4:
		s.mu.Lock()
		any.deaf = true
		any.shut()
		s.mu.Unlock()
	case what == 5:
		s.mu.Lock()
		hosts := slices.Collect(maps.Values(s.hosts))
		s.mu.Unlock()
		for _, h := range hosts {
			s.turnAway(h, false)
		}
	case what == 12:
		key := []kmsg.Key{kmsg.EndTxn, kmsg.Produce, kmsg.SyncGroup, kmsg.InitProducerID}[s.draw(4)]
		s.mu.Lock()
		any.doom = map[kmsg.Key]bool{key: true}
		s.mu.Unlock()
	case what == 13 && !s.once:
		s.mu.Lock()
		s.stalled = time.Now().Add(15 * time.Second)
		s.mu.Unlock()
	case what == 6 && exists:
		s.ask(func(h Herder) error {
			err := h.Delete(ctx, name)
			if r := (*Refusal)(nil); errors.As(err, &r) && r.Status == 404 {
				return nil
			}
			return err
		})
		delete(s.want, name)
	case what == 7 && exists:
		have.state = []State{StateRunning, StatePaused, StateStopped}[s.draw(3)]
		s.ask(func(h Herder) error { return h.Turn(ctx, name, have.state) })
		s.want[name] = have
	default:
		w := wanted{fmt.Sprint(n), 1 + s.draw(5), StateRunning}
		if exists {
			w.state = have.state
		}
		s.ask(func(h Herder) error {
			_, _, err := h.Configure(ctx, name, connect.Config{"connector.class": "chores", "v": w.setting, "tasks.max": fmt.Sprint(w.tasks)})
			return err
		})
		s.want[name] = w
	}
}

// turnAway cuts the way to the brokers, or opens it again.
func (s *swarm) turnAway(h *host, cut bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h.cut = cut; cut {
		h.sever()
	} else {
		h.deaf, h.doom = false, nil
	}
}

// leave stops a worker as it should be.
func (s *swarm) leave(h *host) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := h.Stop(ctx)
	s.mu.Lock()
	gone := h.gone
	h.left = true
	s.mu.Unlock()
	if err != nil && !gone {
		s.t.Errorf("stopping %d: %v", h.port, err)
	}
	s.end(h, true)
}

// missing says what is not as it should be, "" if everything is. A connector that is paused keeps the tasks that it had.
func (s *swarm) missing() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, w := range s.want {
		if w.state == StatePaused && time.Since(s.polled[name]) < 5*time.Second {
			return name + " reads while it is paused"
		}
	}
	for name, w := range s.want {
		for i := range w.tasks {
			if id := fmt.Sprintf("%s-%d", name, i); w.state == StateRunning && s.running[id].setting != w.setting {
				return fmt.Sprintf("%s runs with %q, not %q", id, s.running[id].setting, w.setting)
			}
		}
	}
	for id, r := range s.running {
		task, _ := parseTask(id)
		if w := s.want[task.Connector]; w.state == "" || w.state == StateStopped || w.state == StateRunning && task.Task >= w.tasks {
			return fmt.Sprintf("%s runs with %q", id, r.setting)
		}
	}
	return ""
}

func newSwarm(t *testing.T, seed uint64) *swarm {
	s := &swarm{t: t, once: seed%2 == 0, rand: rand.New(rand.NewPCG(seed, 1)), hosts: map[int]*host{}, running: map[string]running{}, want: map[string]wanted{}, polled: map[string]time.Time{}}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, counted), kfake.Ports(9092), kfake.ListenFn(s.network.Listen))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	s.cluster, s.brokers = cluster, cluster.ListenAddrs()
	id := cluster.TopicInfo(counted).TopicID
	cluster.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		s.mu.Lock()
		defer s.mu.Unlock()
		topics := r.(*kmsg.ProduceRequest).Topics // none, if the client has failed its batches meanwhile
		return nil, errors.New("not now"), time.Now().Before(s.stalled) && len(topics) > 0 && topics[0].TopicID == id
	})
	return s
}

func swarming(t *testing.T, seed uint64) {
	s := newSwarm(t, seed)
	for n := range 25 {
		s.happen(n)
		time.Sleep(time.Duration(s.draw(6000)) * time.Millisecond)
	}
	for _, h := range s.hosts {
		s.turnAway(h, false)
	}
	if len(s.up()) == 0 {
		s.start()
	}
	s.settle()
	s.recount()
}

// settle waits until everything is as it should be, and ends all workers.
func (s *swarm) settle() {
	for began := time.Now(); s.missing() != ""; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			s.t.Errorf("a minute after everything was well: %s", s.missing())
			break
		}
	}
	for _, h := range s.hosts {
		if h.Worker != nil && !h.left {
			s.leave(h)
		}
	}
}

// TestWhoWaitedForTheDeadIsAMember has a worker join again when the host of the only other one vanishes: the group waits for that one until its session ends.
func TestWhoWaitedForTheDeadIsAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSwarm(t, 1)
		s.start()
		s.start()
		s.turnAway(s.hosts[2], true)
		time.Sleep(15 * time.Second)
		s.end(s.hosts[1], false)
		s.turnAway(s.hosts[2], false)
		s.ask(func(h Herder) error {
			_, _, err := h.Configure(t.Context(), "a", connect.Config{"connector.class": "chores", "v": "1", "tasks.max": "3"})
			return err
		})
		s.want["a"] = wanted{"1", 3, StateRunning}
		s.settle()
	})
}

// TestNothingRunsTwiceWhateverHappens has SWARM_SEEDS seeds, or that which SWARM_SEED names.
func TestNothingRunsTwiceWhateverHappens(t *testing.T) {
	seeds, from := 10, 1
	if n, err := strconv.Atoi(os.Getenv("SWARM_SEEDS")); err == nil {
		seeds = n
	}
	if n, err := strconv.Atoi(os.Getenv("SWARM_SEED")); err == nil {
		seeds, from = 1, n
	}
	for seed := from; seed < from+seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { swarming(t, uint64(seed)) })
		})
	}
}
