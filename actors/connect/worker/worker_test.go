package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// floor is where the tasks of a test run, in whichever worker, and where it is noticed if one runs twice.
type floor struct {
	t       *testing.T
	mu      sync.Mutex
	running map[string]string // by task: its setting v
	begun   map[string]int
	ill     atomic.Bool // tasks fail
	changed func()      // has the connector "watched" look again
	tasks   atomic.Int64
}

type step struct {
	floor *floor
	id, v string
}

func (s *step) Start(_ context.Context, task connect.SourceTask) error {
	s.floor.mu.Lock()
	defer s.floor.mu.Unlock()
	s.id, s.v = fmt.Sprintf("%s-%d", task.Connector, task.ID), task.Config["v"]
	if _, ok := s.floor.running[s.id]; ok {
		s.floor.t.Errorf("task %s runs twice", s.id)
	}
	if task.Config["size"] != "7" {
		s.floor.t.Errorf("task %s has no defaults: %v", s.id, task.Config)
	}
	s.floor.running[s.id] = task.Config["v"]
	s.floor.begun[s.id]++
	return nil
}

func (s *step) Poll(ctx context.Context) ([]connect.Record, error) {
	if s.v == "stale" {
		return nil, connect.Retriable(errors.New("the floor has another password"))
	}
	if s.floor.ill.Load() {
		return nil, errors.New("the floor is ill")
	}
	select {
	case <-ctx.Done():
	case <-time.After(10 * time.Millisecond):
	}
	return nil, nil
}

func (s *step) Stop() {
	s.floor.mu.Lock()
	defer s.floor.mu.Unlock()
	delete(s.floor.running, s.id)
}

func (f *floor) count(match func(id, v string) bool) (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, v := range f.running {
		if match(id, v) {
			n++
		}
	}
	return n
}

func (f *floor) plugin() connect.Plugin {
	return connect.Plugin{
		Class: "steps", Version: "1", Settings: connect.Settings{{Name: "size", Type: connect.Int, Default: "7"}},
		Source: func() connect.Source { return &step{floor: f} }, ExactlyOnce: true,
		Tasks: func(_ context.Context, config connect.Config, limit int) ([]connect.Config, error) {
			if n := f.tasks.Load(); n > 0 {
				limit = int(n)
			}
			return slices.Repeat([]connect.Config{{"v": config["v"]}}, limit), nil
		},
		Watch: func(ctx context.Context, _ connect.Config, changed func()) error {
			f.mu.Lock()
			f.changed = changed
			f.mu.Unlock()
			<-ctx.Done()
			return nil
		},
	}
}

// plain writes texts as they are.
type plain struct{}

func (plain) Write(_ string, d connect.Data) ([]byte, error) { return fmt.Append(nil, d.Value), nil }
func (plain) Read(_ string, b []byte) (connect.Data, error) {
	return connect.Data{Value: string(b)}, nil
}

// inmate is a worker with a port on which it can be seen to live.
type inmate struct {
	*Worker
	door net.Listener
	mu   sync.Mutex
	in   []net.Conn
}

func (h *hall) start(more ...string) *inmate { return h.startAt(testkit.Address(h.t), more...) }

func (h *hall) startAt(address string, more ...string) *inmate {
	h.t.Helper()
	door, err := h.listen("tcp", address)
	if err != nil {
		h.t.Fatal(err)
	}
	i := &inmate{door: door}
	h.t.Cleanup(i.shut) // also if the worker fails to start
	go func() {
		for {
			c, err := door.Accept()
			if err != nil {
				return
			}
			i.mu.Lock()
			i.in = append(i.in, c)
			i.mu.Unlock()
		}
	}()
	settings := connect.Config{
		"bootstrap.servers": h.brokers[0], "heartbeat.interval.ms": "50", "status.storage.partitions": "1", "offset.storage.partitions": "1",
		"exactly.once.source.support": "disabled", restartDelay: "100",
	}
	for n := 0; n < len(more); n += 2 {
		settings[more[n]] = more[n+1]
	}
	converter := func(class string) connect.ConverterPlugin {
		return connect.ConverterPlugin{Class: class, New: func(connect.Config, bool) (connect.Converter, error) { return plain{}, nil }}
	}
	var client []kgo.Opt
	if h.dial != nil {
		client = append(client, kgo.Dialer(h.dial))
	}
	i.Worker, err = Start(h.t.Context(), Config{
		Client: client, dial: h.dial,
		Settings: settings, URL: "http://" + door.Addr().String(), Log: slog.New(slog.NewTextHandler(h.t.Output(), nil)),
		Plugins: connect.Plugins{
			Connectors: []connect.Plugin{h.plugin()},
			Converters: []connect.ConverterPlugin{converter("org.apache.kafka.connect.json.JsonConverter"), converter("org.apache.kafka.connect.storage.SimpleHeaderConverter")},
		},
	})
	if err != nil {
		h.t.Fatal(err)
	}
	return i
}

func (i *inmate) stop(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
	defer cancel()
	if err := i.Stop(ctx); err != nil {
		t.Error(err)
	}
	i.shut()
}

func (i *inmate) shut() {
	_ = i.door.Close()
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, c := range i.in {
		_ = c.Close()
	}
}

// kill ends a worker as a signal would: its tasks are gone, its port is closed, and the group has not heard of it.
func (i *inmate) kill() {
	i.group.stay.Store(true)
	i.end()
	i.Worker.running.Wait()
	i.Worker.mu.Lock()
	i.stopping, i.leases = true, map[lease]bool{}
	for _, u := range i.tasks {
		u.lost.Store(true)
	}
	i.arrange()
	i.Worker.mu.Unlock()
	for i.self().Ending != nil {
		time.Sleep(time.Millisecond)
	}
	i.shut()
	i.notes.close()
	i.offsets.Close()
	if i.office != nil {
		i.office.leave()
	}
}

func all(string, string) bool { return true }

// learn gives a worker without connectors one more class of them.
func (i *inmate) learn(p connect.Plugin) {
	i.Worker.mu.Lock()
	defer i.Worker.mu.Unlock()
	i.Config.Plugins.Connectors = append(i.Config.Plugins.Connectors, p)
}

// create has the leader, whichever it is, make a connector with tasks.
func create(t *testing.T, name string, tasks int, among ...*inmate) {
	t.Helper()
	for _, i := range among {
		_, err := i.Create(t.Context(), name, connect.Config{"connector.class": "steps", "tasks.max": fmt.Sprint(tasks), "v": "1"}, StateRunning)
		var r *Refusal
		if errors.As(err, &r) && r.Leader != "" {
			continue
		} else if err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Fatal("nobody leads")
}

func TestTasksOfAWorkerThatIsKilledRunElsewhereAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		first, second := h.start(), h.start()
		create(t, "a", 20, first, second)
		testkit.Until(t, "20 tasks run", func() bool { return h.count(all) == 20 })
		testkit.Until(t, "both have ten", func() bool {
			return len(first.self().Running) == 10 && len(second.self().Running) == 10
		})
		h.mu.Lock()
		before := maps.Clone(h.begun)
		h.mu.Unlock()
		stay := second.self().Running

		killed := time.Now()
		first.kill()
		testkit.Until(t, "20 tasks run again", func() bool { return h.count(all) == 20 })
		if took := time.Since(killed); took > 3*time.Second {
			t.Errorf("they ran again after %v", took)
		}
		for _, l := range stay {
			if h.begun[l.String()] != before[l.String()] {
				t.Errorf("task %s, which had nothing to do with it, was started again", l)
			}
		}
		second.stop(t)
	})
}

// A worker that was alone when it was killed has nobody to take it out of the group, where its session lasts 10 s. It is killed while the group meets: then brokers do not tell what
// members have said of themselves.
func TestAWorkerTakesOverFromItsFormerSelf(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		first := h.start()
		create(t, "a", 3, first)
		testkit.Until(t, "3 tasks run", func() bool { return h.count(all) == 3 })
		var meets, killed atomic.Bool
		h.cluster.ControlKey(kmsg.SyncGroup.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			meets.Store(true)
			h.cluster.KeepControl()
			return nil, errors.New("not now"), !killed.Load()
		})
		first.group.rejoin()
		testkit.Until(t, "the group meets", meets.Load)
		first.kill()
		killed.Store(true)
		began := time.Now()
		second := h.startAt(first.door.Addr().String())
		testkit.Until(t, "3 tasks run again", func() bool { return h.count(all) == 3 })
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("they ran again after %v", took)
		}
		second.stop(t)
	})
}

func TestOnlyWhatWasConfiguredAnewBeginsAnew(t *testing.T) {
	h := open(t)
	first, second := h.start(), h.start()
	defer first.stop(t)
	defer second.stop(t)
	create(t, "a", 4, first, second)
	create(t, "b", 4, first, second)
	testkit.Until(t, "all run", func() bool { return h.count(all) == 8 })
	leader, other := first, second
	if _, _, err := leader.Configure(t.Context(), "a", connect.Config{"connector.class": "steps", "tasks.max": "6", "v": "2"}); err != nil {
		leader, other = second, first
		if _, _, err := leader.Configure(t.Context(), "a", connect.Config{"connector.class": "steps", "tasks.max": "6", "v": "2"}); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Until(t, "a has six tasks with the new setting", func() bool {
		return h.count(func(id, v string) bool { return v == "2" }) == 6 && h.count(all) == 10
	})
	h.mu.Lock()
	for id, n := range h.begun {
		if strings.HasPrefix(id, "b-") && n != 1 {
			t.Errorf("task %s was started %d times", id, n)
		}
	}
	h.mu.Unlock()

	_, err := other.Create(t.Context(), "c", connect.Config{}, StateRunning)
	var r *Refusal
	if !errors.As(err, &r) || r.Leader != leader.URL {
		t.Errorf("who does not lead says %v", err)
	}
	h.tasks.Store(1)
	h.mu.Lock()
	changed := h.changed
	h.mu.Unlock()
	changed() // by whichever connector came last
	testkit.Until(t, "one has only one task", func() bool { return h.count(all) < 8 })
	testkit.Until(t, "everybody knows", func() bool {
		a, _ := other.Info("a")
		b, _ := other.Info("b")
		return len(a.Tasks)+len(b.Tasks) == h.count(all)
	})
	if err := leader.Delete(t.Context(), "a"); err != nil {
		t.Error(err)
	}
	if err := leader.Delete(t.Context(), "b"); err != nil {
		t.Error(err)
	}
	testkit.Until(t, "nothing runs, and nothing is known of it", func() bool {
		return h.count(all) == 0 && len(other.Connectors()) == 0
	})
}

func TestFailedTasksAreStartedAgain(t *testing.T) {
	h := open(t)
	w := h.start()
	defer w.stop(t)
	h.ill.Store(true)
	create(t, "a", 2, w)
	state := func(is State) func() bool {
		return func() bool {
			s, err := w.Status("a")
			return err == nil && len(s.Tasks) == 2 && s.Tasks[0].State == is && s.Tasks[1].State == is
		}
	}
	testkit.Until(t, "both have failed", state(StateFailed))
	testkit.Until(t, "the connector runs, and the task shows its error and worker", func() bool {
		s, _ := w.Status("a")
		return strings.Contains(s.Tasks[0].Trace, "the floor is ill") &&
			s.Tasks[0].WorkerID == w.door.Addr().String() && s.Connector.State == StateRunning
	})
	h.ill.Store(false)
	testkit.Until(t, "both run", state(StateRunning))
	for _, turn := range []struct {
		to    State
		tasks int
	}{{StatePaused, 2}, {StateRunning, 2}, {StateStopped, 0}, {StateRunning, 2}} {
		if err := w.Turn(t.Context(), "a", turn.to); err != nil {
			t.Fatal(err)
		}
		testkit.Until(t, fmt.Sprint("all are ", turn.to), func() bool {
			s, _ := w.Status("a")
			return s.Connector.State == turn.to && len(s.Tasks) == turn.tasks && h.count(all) == turn.tasks && (turn.tasks == 0 || state(turn.to)())
		})
	}
	h.mu.Lock()
	before := h.begun["a-1"]
	h.mu.Unlock()
	if err := w.RestartTask(t.Context(), TaskID{"a", 1}); err != nil {
		t.Error(err)
	}
	testkit.Until(t, "task 1 has begun again", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.begun["a-1"] == before+1
	})
	if s, err := w.Restart(t.Context(), "a", true, false); err != nil || s.Tasks[1].State != StateRestarting {
		t.Errorf("restart: %+v %v", s, err)
	}
	testkit.Until(t, "all have begun again", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.begun["a-1"] == before+2
	})
	testkit.Until(t, "both run", state(StateRunning))
}

func TestATaskThatIsRefusedGetsTheSecretOfNow(t *testing.T) {
	t.Setenv("SECRET", "stale")
	h := open(t)
	w := h.start("config.providers", "env")
	defer w.stop(t)
	if _, err := w.Create(t.Context(), "a", connect.Config{"connector.class": "steps", "v": "${env:SECRET}"}, StateRunning); err != nil {
		t.Fatal(err)
	}
	has := func(want string) func() bool {
		return func() bool { return h.count(func(_, v string) bool { return v == want }) == 1 }
	}
	testkit.Until(t, "it has the old one", has("stale"))
	t.Setenv("SECRET", "fresh")
	testkit.Until(t, "it has the new one", has("fresh"))
}

func TestAWorkerThatTheGroupGaveUpStopsAndComesBack(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		w := h.start()
		defer w.stop(t)
		create(t, "a", 3, w)
		testkit.Until(t, "three run", func() bool { return h.count(all) == 3 })
		id, _ := w.group.now()
		began := time.Now()
		if err := w.group.remove(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		testkit.Until(t, "they run again", func() bool {
			h.mu.Lock()
			defer h.mu.Unlock()
			return len(h.running) == 3 && h.begun["a-0"] == 2 && h.begun["a-1"] == 2 && h.begun["a-2"] == 2
		})
		if now, _ := w.group.now(); now == id {
			t.Error("it is the same member")
		}
		if took := time.Since(began); took > w.group.session/2 {
			t.Errorf("it noticed after %v", took)
		}
	})
}

// busy is a sink that works for as long as it is allowed to.
type busy struct {
	connect.Sink
	works *atomic.Bool
}

func (b busy) Start(ctx context.Context, _ connect.SinkTask) error {
	b.works.Store(true)
	<-ctx.Done()
	return ctx.Err()
}

func (b busy) Stop() { b.works.Store(false) }

func TestATaskThatIsStoppingHasNoGraceWhenItsWorkerIsLost(t *testing.T) {
	w := open(t).start("task.shutdown.graceful.timeout.ms", "3600000")
	defer w.stop(t)
	var works atomic.Bool
	w.learn(connect.Plugin{Class: "busy", Sink: func() connect.Sink { return busy{works: &works} }})
	if _, err := w.Create(t.Context(), "a", connect.Config{"connector.class": "busy", "topics": "in"}, StateRunning); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "it works", works.Load)
	if err := w.Turn(t.Context(), "a", StateStopped); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "it is told to stop", func() bool { return len(w.self().Ending) == 1 })
	w.group.lose(errNoMember)
	testkit.Until(t, "it has stopped", func() bool { return !works.Load() })
}

// TestWhoIsNoMemberHasNothing asks at once, long before a heartbeat would tell.
func TestWhoIsNoMemberHasNothing(t *testing.T) {
	h := open(t)
	w := h.start("heartbeat.interval.ms", "3000")
	defer w.stop(t)
	create(t, "a", 1, w)
	testkit.Until(t, "it runs", func() bool { return h.count(all) == 1 })
	has, id := w.self().Running, ""
	if err := w.mine(t.Context(), has[0]); err != nil {
		t.Errorf("the task is this worker's: %v", err)
	}
	id, _ = w.group.now()
	if err := w.group.remove(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	if err := w.mine(t.Context(), has[0]); err == nil {
		t.Error("the task is another's")
	}
	w.given(id, assignment{Leader: id, Leases: has}) // which was on its way
	w.Worker.mu.Lock()
	defer w.Worker.mu.Unlock()
	if w.member == id {
		t.Error("it takes what it was given before")
	}
}

// overheard is a hook of a client that hears of each answer before who asked for it.
type overheard func(key int16)

func (f overheard) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	f(key)
}

// alone is the one member of a group, which does nothing by itself.
func (h *hall) alone(more ...kgo.Opt) *group {
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(h.brokers...))...)
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(client.Close)
	g := &group{
		id: "alone", client: client, session: time.Minute, rebalance: time.Minute, generation: -1,
		self: func() member { return member{} }, given: func(string, assignment) {}, lost: func(string, error) {},
		lead: func(context.Context, []member) (map[string][]lease, error) { return nil, nil },
	}
	if err := g.round(h.t.Context()); err != nil {
		h.t.Fatal(err)
	}
	return g
}

// TestWhoHasGivenUpIsNotThatMemberAgain by an answer that came in that moment, as when a process thaws: the worker takes nothing that is given to that member.
func TestWhoHasGivenUpIsNotThatMemberAgain(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup} {
		var armed atomic.Pointer[group]
		g := open(t).alone(kgo.WithHooks(overheard(func(k int16) {
			if g := armed.Load(); g != nil && k == key.Int16() {
				g.lose(errors.New("silence"))
			}
		})))
		armed.Store(g)
		_ = g.round(t.Context())
		if id, _ := g.now(); id != "" {
			t.Errorf("after the answer to %s it is %s again", key.Name(), id)
		}
	}
}

// TestAHeartbeatOfAnotherGenerationKeepsNoSession, as when the answer to JoinGroup is lost: the brokers end the session all the same.
func TestAHeartbeatOfAnotherGenerationKeepsNoSession(t *testing.T) {
	g := open(t).alone()
	g.generation, g.joining, g.heard = g.generation+1, true, time.Time{}
	if err := g.confirm(t.Context()); err != nil || !g.heard.IsZero() {
		t.Errorf("%v; the session counts from %v", err, g.heard)
	}
}

func TestWhoLedBeforeWritesNothing(t *testing.T) {
	h := open(t)
	w := h.start()
	defer w.stop(t)
	before := w.office
	after, err := takeOffice(t.Context(), &w.Config)
	if err != nil {
		t.Fatal(err)
	}
	defer after.leave()
	if err := before.write(t.Context(), targetRecord("a", StatePaused)); err == nil {
		t.Error("it could write")
	}
	if err := after.write(t.Context(), targetRecord("a", StatePaused)); err != nil {
		t.Error(err)
	}
}

func TestAWorkerNeedsNoRightToCreateTopicsThatAreThere(t *testing.T) {
	h := open(t)
	h.start().stop(t)
	h.cluster.ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
		h.cluster.KeepControl()
		resp := r.ResponseKind().(*kmsg.CreateTopicsResponse)
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: r.(*kmsg.CreateTopicsRequest).Topics[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return resp, nil, true
	})
	h.start().stop(t)
	if _, err := Start(t.Context(), Config{Settings: connect.Config{"bootstrap.servers": h.brokers[0], "config.storage.topic": "missing"}}); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("a topic that is not there: %v", err)
	}
}

func TestTopicsThatWouldLoseConfigurationsAreRefused(t *testing.T) {
	h := open(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(h.brokers...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	compact, remove := "compact", "delete"
	for _, c := range []struct {
		name, policy string
		partitions   int32
		want         string
	}{{"wide", compact, 3, "has 3 partitions"}, {"leaky", remove, 1, "cleanup.policy=delete"}} {
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), c.partitions, 1, map[string]*string{"cleanup.policy": &c.policy}, c.name); err != nil {
			t.Fatal(err)
		}
		_, err := Start(t.Context(), Config{Settings: connect.Config{"bootstrap.servers": h.brokers[0], "config.storage.topic": c.name}})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 3, 1, map[string]*string{"cleanup.policy": &compact}, "wider"); err != nil {
		t.Fatal(err)
	}
	h.start("status.storage.topic", "wider").stop(t)
}

func TestTasksThatRunExactlyOnceBeginWhenAllFromBeforeAreShutOut(t *testing.T) {
	h := open(t)
	first, second := h.start("exactly.once.source.support", "enabled"), h.start("exactly.once.source.support", "enabled")
	defer first.stop(t)
	defer second.stop(t)
	create(t, "a", 4, first, second)
	testkit.Until(t, "four run", func() bool { return h.count(all) == 4 })
	for v := range 3 {
		config := connect.Config{"connector.class": "steps", "tasks.max": fmt.Sprint(3 + v), "v": fmt.Sprint("new", v)}
		if _, _, err := first.Configure(t.Context(), "a", config); err != nil {
			if _, _, err := second.Configure(t.Context(), "a", config); err != nil {
				t.Fatal(err)
			}
		}
		testkit.Until(t, "the new ones run", func() bool {
			return h.count(func(_, is string) bool { return is == config["v"] }) == 3+v && h.count(all) == 3+v
		})
		if e, _ := first.known("a"); e.unfenced() || e.count != 3+v {
			t.Errorf("%d tasks run, and %d could be shut out next time (%v)", 3+v, e.count, e.unfenced())
		}
	}
}

func TestConnectorsThatAreStoppedCanBeMoved(t *testing.T) {
	h := open(t)
	w := h.start()
	defer w.stop(t)
	ctx, config := t.Context(), connect.Config{"connector.class": "steps", "v": "1"}
	if info, err := w.Create(ctx, "a", config, StateStopped); err != nil || info.Type != "source" || len(info.Tasks) != 0 {
		t.Fatalf("created: %+v %v", info, err)
	}
	table := connect.Position{"table": "t"}
	if _, err := w.AlterOffsets(ctx, "a", []connect.SourceOffset{{Partition: table, Offset: connect.Position{"row": 7}}}); err != nil {
		t.Error(err)
	}
	if all, err := w.Offsets(ctx, "a"); err != nil || len(all) != 1 || fmt.Sprint(all[0].Offset["row"]) != "7" {
		t.Errorf("offsets: %v %v", all, err)
	}
	tasks := "2"
	if info, err := w.Patch(ctx, "a", map[string]*string{"tasks.max": &tasks, "v": nil}); err != nil || info.Config["tasks.max"] != "2" || info.Config["connector.class"] != "steps" || len(info.Config) != 3 {
		t.Errorf("patched: %+v %v", info, err)
	}
	if err := w.Turn(ctx, "a", StateRunning); err != nil {
		t.Error(err)
	}
	testkit.Until(t, "two run", func() bool { return h.count(all) == 2 })
	var r *Refusal
	if _, err := w.ResetOffsets(ctx, "a"); !errors.As(err, &r) || r.Status != 400 {
		t.Errorf("moving what runs: %v", err)
	}
	if err := w.Turn(ctx, "a", StateStopped); err != nil {
		t.Error(err)
	}
	if _, err := w.ResetOffsets(ctx, "a"); err != nil {
		t.Error(err)
	}
	if all, err := w.Offsets(ctx, "a"); err != nil || len(all) != 0 {
		t.Errorf("offsets: %v %v", all, err)
	}
}

// TestAWorkerThatHearsNothingStopsBeforeOthersCouldBegin has the group's coordinator answer no heartbeat and let nobody join for a while.
func TestAWorkerThatHearsNothingStopsBeforeOthersCouldBegin(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		const session = 4500 * time.Millisecond
		w := h.start("session.timeout.ms", fmt.Sprint(session.Milliseconds()))
		defer w.stop(t)
		create(t, "a", 3, w)
		testkit.Until(t, "three run", func() bool { return h.count(all) == 3 })
		var silent atomic.Bool
		for _, key := range []kmsg.Key{kmsg.Heartbeat, kmsg.JoinGroup} {
			h.cluster.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				h.cluster.KeepControl()
				return nil, errors.New("silence"), silent.Load()
			})
		}
		silent.Store(true)
		began := time.Now()
		testkit.Until(t, "all have stopped", func() bool { return h.count(all) == 0 })
		if took := time.Since(began); took >= session || took < session/2 {
			t.Errorf("they stopped after %v, and the session is %v", took, session)
		}
		silent.Store(false)
		testkit.Until(t, "they run again", func() bool { return h.count(all) == 3 })
	})
}

func TestWhatWasWrittenIsWaitedForHoweverSlowTheBroker(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		var slow atomic.Bool
		h.cluster.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			h.cluster.KeepControl()
			if slow.CompareAndSwap(true, false) {
				h.cluster.SleepControl(func() { time.Sleep(quiet + time.Second) })
			}
			return nil, nil, false
		})
		w := h.start()
		defer w.stop(t)
		slow.Store(true)
		testkit.Until(t, "a fetch is held", func() bool { return !slow.Load() })
		create(t, "a", 1, w)
	})
}

// TestWhatWasWrittenForWhoWentAwayCountsForTheNextDecision although this worker has not read it yet.
func TestWhatWasWrittenForWhoWentAwayCountsForTheNextDecision(t *testing.T) {
	w := open(t).start()
	defer w.stop(t)
	w.notes.client.PauseFetchTopics(w.notes.configs)
	gone, leave := context.WithCancel(t.Context())
	_ = w.decide(gone, func(*ledger) ([]record, error) {
		leave()
		return []record{targetRecord("a", StatePaused)}, nil
	})
	stale := func(known *ledger) ([]record, error) {
		if known.connectors["a"] == nil {
			t.Error("something is decided without what was written before")
		}
		return nil, nil
	}
	soon, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	_ = w.decide(soon, stale)
	w.notes.client.ResumeFetchTopics(w.notes.configs)
	if err := w.decide(t.Context(), stale); err != nil {
		t.Error(err)
	}
}

// TestAConnectorThatCouldNotBeDeletedKeepsItsStatus since it goes on.
func TestAConnectorThatCouldNotBeDeletedKeepsItsStatus(t *testing.T) {
	h := open(t)
	w := h.start()
	defer w.stop(t)
	create(t, "a", 1, w)
	runs := func() bool {
		s, err := w.Status("a")
		return err == nil && s.Connector.State == StateRunning && len(s.Tasks) == 1 && s.Tasks[0].State == StateRunning
	}
	testkit.Until(t, "it runs", runs)
	w.Worker.mu.Lock()
	w.office.over.Store(true) // as after a write that failed
	w.Worker.mu.Unlock()
	if err := w.Delete(t.Context(), "a"); err == nil {
		t.Fatal("it was deleted")
	}
	if err := errors.Join(w.notes.client.Flush(t.Context()), w.notes.catchUp(t.Context(), w.notes.statuses)); err != nil {
		t.Fatal(err)
	}
	if !runs() {
		s, err := w.Status("a")
		t.Errorf("its status is %+v, %v", s, err)
	}
}

func TestAConnectorThatIsStoppedWhileItSharesItsWorkGetsNoTasks(t *testing.T) {
	w := open(t).start()
	defer w.stop(t)
	info, err := w.Create(t.Context(), "a", connect.Config{"connector.class": "steps"}, StateStopped)
	if err == nil {
		err = w.retask(t.Context(), task.Spec{Connector: "a"}, info.Config, []connect.Config{info.Config})
	}
	if err == nil {
		_, err = w.ResetOffsets(t.Context(), "a")
	}
	if err != nil {
		t.Error(err)
	}
}
