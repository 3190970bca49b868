package streams_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/disk"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

var protocols = []instance.Protocol{instance.Classic, instance.Streams}

// Sessions: where a test waits for a member to be missed, and where none shall be.
const short, long = 3 * time.Second, 45 * time.Second

// brisk are settings by which groups do within moments what they take seconds for.
func brisk(session time.Duration) map[string]string {
	ms := fmt.Sprint(session.Milliseconds())
	return map[string]string{
		"group.min.session.timeout.ms": ms, "group.streams.min.session.timeout.ms": ms, "group.streams.session.timeout.ms": ms,
		"group.streams.min.heartbeat.interval.ms": "100", "group.streams.heartbeat.interval.ms": "100", "group.streams.assignment.interval.ms": "0",
	}
}

func briskCluster(t *testing.T, session time.Duration) *troupetest.Cluster {
	var options []troupetest.Option
	for key, value := range brisk(session) {
		options = append(options, troupetest.Set(key, value))
	}
	return troupetest.Start(t, options...)
}

// briskly is the same for clients.
func briskly(session time.Duration) []kgo.Opt {
	return []kgo.Opt{kgo.SessionTimeout(session), kgo.HeartbeatInterval(100 * time.Millisecond), kgo.MetadataMinAge(50 * time.Millisecond)}
}

// shop is a broker, the instances of an application, and what that should have counted.
type shop struct {
	*testing.T
	*troupetest.Cluster
	config instance.Config
	want   map[string]int64
}

func newShop(t *testing.T, p instance.Protocol, session time.Duration) *shop {
	t.Parallel()
	c := briskCluster(t, session)
	c.CreateTopic(words.Name, 2)
	c.CreateTopic(counts.Name, 2)
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	return &shop{t, c, instance.Config{Brokers: c.Bootstrap(), Protocol: p, Client: briskly(session), Log: log}, map[string]int64{}}
}

func byEitherProtocol(t *testing.T, test func(*shop)) { withSessions(t, long, test) }

func withSessions(t *testing.T, session time.Duration, test func(*shop)) {
	t.Parallel()
	for _, p := range protocols {
		t.Run(string(p), func(t *testing.T) { test(newShop(t, p, session)) })
	}
}

func (s *shop) start(b *streams.Builder, change ...func(*instance.Config)) *instance.Instance {
	s.Helper()
	c := s.config
	for _, f := range change {
		f(&c)
	}
	i, err := instance.Start(s.Context(), b, c)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { s.stop(i) })
	return i
}

func (s *shop) stop(i *instance.Instance) {
	s.Helper()
	if err := i.Stop(context.Background()); err != nil {
		s.Errorf("stopping: %v", err)
	}
}

// count has n different words counted once more.
func (s *shop) count(n int) {
	s.Helper()
	lines := make([]string, 4)
	for i := range n {
		word := fmt.Sprint("w", i)
		lines[i%len(lines)] += " " + word
		s.want[word]++
	}
	say(s.T, s.config.Brokers, lines...)
	until(s.T, s.config.Brokers, s.want)
}

// await waits until something is so of an instance.
func (s *shop) await(i *instance.Instance, what string, so func(instance.WorkerState) bool) {
	s.Helper()
	testkit.Eventually(s, func() error {
		state := i.State()
		return testkit.Expect(so(state.Workers[0]), "it does not come to %s: %+v", what, state)
	})
}

// has waits until an instance has tasks in these states, and no others.
func (s *shop) has(i *instance.Instance, want ...string) {
	s.Helper()
	s.await(i, fmt.Sprint(want), func(w instance.WorkerState) bool {
		var got []string
		for _, t := range w.Tasks {
			switch {
			case t.Phase != "following":
				got = append(got, t.Phase)
			case t.Restored == t.Changelogs:
				got = append(got, t.Role)
			default:
				got = append(got, t.Role+" behind")
			}
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

func (s *shop) says(i *instance.Instance, trouble string) {
	s.Helper()
	s.await(i, trouble, func(w instance.WorkerState) bool { return strings.Contains(w.Trouble, trouble) })
}

const running = "running"

// without is a network that loses requests of some kinds, with their connections, while lost says so.
func without(lost func() bool, keys ...kmsg.Key) func(*instance.Config) {
	return losing(func(key kmsg.Key) bool { return slices.Contains(keys, key) && lost() })
}

// losing is one that asks about each request.
func losing(lost func(kmsg.Key) bool) func(*instance.Config) {
	return func(c *instance.Config) {
		c.Client = append(slices.Clone(c.Client), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return lossy{conn, lost}, nil
		}))
	}
}

type lossy struct {
	net.Conn
	lost func(kmsg.Key) bool
}

// Write is given one request at a time.
func (l lossy) Write(b []byte) (int, error) {
	if l.lost(kmsg.Key(binary.BigEndian.Uint16(b[4:]))) {
		return 0, errors.Join(os.NewSyscallError("write", os.ErrClosed), l.Close())
	}
	return l.Conn.Write(b)
}

func TestAStandbyGoesOnWithoutReadingItsChangelogAnew(t *testing.T) {
	t.Parallel()
	for _, where := range []string{"memory", "disk"} {
		t.Run(where, func(t *testing.T) {
			byEitherProtocol(t, func(s *shop) {
				s.failOver(func(c *instance.Config) {
					if where == "disk" {
						c.Stores = disk.In(s.TempDir())
					}
				})
			})
		})
	}
}

// failOver has two instances count with copies of each other's stores, and then one alone.
func (s *shop) failOver(stores func(*instance.Config)) {
	s.config.Standbys = 1
	a, b := s.start(counting(), stores), s.start(counting(), stores)
	s.has(a, running, running, "standby")
	s.has(b, running, running, "standby")
	read := func() int64 { return a.Stats.Restored.Load() + b.Stats.Restored.Load() }
	before := read()
	s.count(100)
	s.await(a, "both copies", func(instance.WorkerState) bool { return read() == before+100 })
	s.stop(a)
	s.has(b, running, running, running, running)
	s.count(100)
	if again := read() - before - 100; again != 0 || b.State().Workers[0].Protocol != s.config.Protocol {
		s.Errorf("it has read %d records of changelogs again: %+v", again, b.State())
	}
	s.stop(b)
}

func TestATaskMovesWhenItsWarmUpHasCaughtUp(t *testing.T) {
	byEitherProtocol(t, func(s *shop) {
		s.config.AcceptableLag = 5
		b := func() *streams.Builder { // of one part, so that each task has stores
			b := streams.NewBuilder("counting")
			streams.To(streams.Updates(streams.Count(streams.GroupByKey(streams.From(b, words)), "n")), counts)
			return b
		}
		count := func() {
			lines := make([]string, 40)
			for i := range lines {
				s.want[fmt.Sprint(i)]++
			}
			say(s.T, s.config.Brokers, lines...)
			until(s.T, s.config.Brokers, s.want)
		}
		old := s.start(b())
		count()
		says := time.Now().Add(500 * time.Millisecond) // a few heartbeats, by which the group hears how large the stores are
		s.await(old, "a later time", func(instance.WorkerState) bool { return time.Now().After(says) })
		var free atomic.Bool
		young := s.start(b(), without(func() bool { return !free.Load() }, kmsg.Fetch))
		s.has(young, "warm-up behind")
		count() // all of it by the old one, since the other cannot read
		free.Store(true)
		s.has(young, running)
		s.has(old, running)
		count()
		if n, all := young.Stats.Restored.Load(), old.Stats.Records.Load()+young.Stats.Records.Load(); n != 2*young.Stats.Records.Load() || all != 120 {
			s.Errorf("%d records of changelogs were read for %d keys, and %d records were processed", n, young.Stats.Records.Load(), all)
		}
	})
}

// TestAMemberThatTheGroupHasGivenUpCannotCommit: it stands still in the middle of a record, or of a timer, and is not heard; when it goes on, and before it knows, another
// one has its task.
func TestAMemberThatTheGroupHasGivenUpCannotCommit(t *testing.T) {
	t.Parallel()
	for _, in := range []string{"record", "timer"} {
		t.Run(in, func(t *testing.T) {
			withSessions(t, short, func(s *shop) {
				var stands, heard atomic.Bool
				goOn := make(chan struct{})
				stand := func(at string) bool {
					if at != in || stands.Swap(true) {
						return false
					}
					<-goOn
					return true
				}
				zombie := s.start(lengths(stand), without(func() bool { return stands.Load() && !heard.Load() }, kmsg.Heartbeat, kmsg.StreamsGroupHeartbeat, kmsg.JoinGroup))
				if in == "record" {
					say(s.T, s.config.Brokers, "1")
				}
				s.await(zombie, "a stand", func(instance.WorkerState) bool { return stands.Load() })
				other := s.start(lengths(func(string) bool { return false }))
				s.has(other, running, running)
				close(goOn)
				s.says(zombie, "committing: UNKNOWN_MEMBER_ID")
				if heard.Store(true); in == "timer" {
					say(s.T, s.config.Brokers, "1")
				}
				say(s.T, s.config.Brokers, "22")
				until(s.T, s.config.Brokers, map[string]int64{"0": 2})
			})
		})
	}
}

// lengths tells how long lines are. Its timer tells 1 if it has stood still.
func lengths(stand func(at string) bool) *streams.Builder {
	b := streams.NewBuilder("lengths")
	streams.To(streams.Process(streams.From(b, words), "lengths", func(c *streams.Context, emit func(streams.Record[string, int64])) func(streams.Record[string, string]) error {
		c.Every(time.Millisecond, streams.WallClock, func(now time.Time) error {
			if stand("timer") {
				emit(streams.Record[string, int64]{Key: "0", Value: 1, Timestamp: now.UnixMilli()})
			}
			return nil
		})
		return func(r streams.Record[string, string]) error {
			stand("record")
			emit(streams.Record[string, int64]{Key: r.Key, Value: int64(len(r.Value)), Timestamp: r.Timestamp})
			return nil
		}
	}), counts)
	return b
}

func TestAnApplicationChangesItsProtocol(t *testing.T) {
	s := newShop(t, "", long)
	by := func(p instance.Protocol) func(*instance.Config) { return func(c *instance.Config) { c.Protocol = p } }
	goes := func(i *instance.Instance, p instance.Protocol) {
		s.Helper()
		s.await(i, string(p), func(w instance.WorkerState) bool { return w.Protocol == p && len(w.Tasks) > 0 })
		s.count(10)
	}
	first := s.start(counting(), by(instance.Classic))
	goes(first, instance.Classic)
	either, modern := s.start(counting()), s.start(counting(), by(instance.Streams))
	s.says(modern, "rejected this instance under the streams protocol: Group counting is not a streams group.")
	goes(either, instance.Classic)
	s.stop(first)
	s.stop(either)
	goes(modern, instance.Streams)
	either, last := s.start(counting()), s.start(counting(), by(instance.Classic))
	s.says(last, "group counting has members that use the streams protocol")
	goes(either, instance.Streams)
	s.stop(modern)
	s.stop(either)
	goes(last, instance.Classic)
}

func TestAnotherTopologyWaitsUntilTheOldOneHasStopped(t *testing.T) {
	byEitherProtocol(t, func(s *shop) {
		old, b := s.start(counting()), counting()
		s.count(10)
		s.CreateTopic("more", 1)
		streams.TableFrom(b, streams.Topic[string, string]{Name: "more"}, "more")
		changed := s.start(b)
		s.says(changed, "a different topology")
		s.stop(old)
		s.count(10)
	})
}

func TestTheTasksOfAStaticMemberWaitForIt(t *testing.T) {
	byEitherProtocol(t, func(s *shop) {
		dir := s.TempDir()
		static := func(c *instance.Config) { c.InstanceID, c.Stores = "one", disk.In(dir) }
		one, other := s.start(counting(), static), s.start(counting())
		s.has(one, running, running)
		s.has(other, running, running)
		s.count(20)
		was := other.State().Workers[0]
		s.stop(one)
		one = s.start(counting(), static)
		s.count(20)
		s.has(one, running, running)
		if now := other.State().Workers[0]; one.Stats.Restored.Load() > 0 || s.config.Protocol == instance.Streams && now.Epoch != was.Epoch || other.Stats.Restored.Load() > 0 {
			s.Errorf("the other member went from %+v to %+v; they read %d and %d records of changelogs", was, now, one.Stats.Restored.Load(), other.Stats.Restored.Load())
		}
	})
}
