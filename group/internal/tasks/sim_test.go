package tasks

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
)

var config = Config{
	SessionTimeout: 6 * time.Second, HeartbeatInterval: 5 * time.Second, InitialDelay: 500 * time.Millisecond, AssignmentInterval: 200 * time.Millisecond, Standbys: 1,
}

// thread is a client that follows the protocol: one request at a time, and tasks are given up before it says so.
type thread struct {
	id, process, instance string
	epoch                 int32
	owned                 *protocol.Tasks
	offsets, ends         []protocol.TaskOffset
	tell                  bool // owned changed since it was said
	at                    time.Duration
	answer                *protocol.StreamsHeartbeat // told last
}

// sim is a group with its log, clients, topics and time.
type sim struct {
	t       *testing.T
	seed    uint64
	cfg     Config
	g       *Group
	log     []step.Record
	mono    time.Duration
	img     *image.Image
	rand    *rand.Rand
	threads []*thread
	created int
	faults  bool
}

func newSim(t *testing.T, seed uint64) *sim {
	s := &sim{t: t, seed: seed, cfg: config, img: image.Empty(), rand: rand.New(rand.NewPCG(seed, 1)), mono: time.Second}
	s.restart(nil)
	return s
}

func (s *sim) now() step.Now {
	return step.Now{Wall: time.UnixMilli(1_700_000_000_000).Add(s.mono), Mono: s.mono, Rand: s.rand.Uint64, Image: s.img}
}

// restart reads a log into a new machine.
func (s *sim) restart(log []step.Record) {
	s.g = replayed(s.t, s.cfg, log)
	var out step.Out
	s.g.Loaded(s.now(), &out)
	s.finish(&out)
}

func replayed(t *testing.T, cfg Config, log []step.Record) *Group {
	g := New("g", cfg)
	for _, r := range log {
		if err := g.Replay(r.Key, r.Value); err != nil {
			t.Fatal(err)
		}
	}
	return g
}

// topic creates a topic, or lets it grow.
func (s *sim) topic(name string, partitions int32) {
	var records []image.Record
	t, ok := s.img.Topic(name)
	if !ok {
		s.created++
		t = &image.Topic{ID: protocol.TopicID{1, byte(s.created >> 8), byte(s.created)}}
		records = append(records, &image.TopicCreated{Name: name, ID: t.ID})
	}
	for p := t.NumPartitions(); p < partitions; p++ {
		records = append(records, &image.PartitionAdded{Topic: t.ID, Partition: p, Leader: 1, Replicas: []protocol.NodeID{1}})
	}
	s.img, _ = s.img.Apply(s.img.MetadataOffset+1, records)
}

// finish does what the actor does with Out.
func (s *sim) finish(out *step.Out) (answer any) {
	if len(out.Records) > 0 {
		if s.faults && s.rand.IntN(15) == 0 {
			s.g.NotAppended(s.now(), protocol.CoordinatorNotAvailable, &step.Out{})
			return nil
		}
		for _, r := range out.Records {
			s.log = append(s.log, r)
			if err := s.g.Replay(r.Key, r.Value); err != nil {
				s.t.Fatal(err)
			}
		}
		s.g.Appended(s.now(), &step.Out{})
	}
	if len(out.Replies) > 0 {
		return out.Replies[0].Msg
	}
	return nil
}

// tick lets time pass to at, with all that is due.
func (s *sim) tick(at time.Duration) {
	for s.g.Deadline() <= at {
		s.mono = max(s.mono, s.g.Deadline())
		var out step.Out
		s.g.Tick(s.now(), &out)
		s.finish(&out)
	}
	s.mono = max(s.mono, at)
}

func (s *sim) beat(c *protocol.HeartbeatStreams) *protocol.StreamsHeartbeat {
	c.GroupID, c.ClientID = "g", "c"
	var out step.Out
	s.g.Step(s.now(), c, &out)
	a, _ := s.finish(&out).(*protocol.StreamsHeartbeat)
	return a
}

// words is an application with two subtopologies, of which the second has a store.
func words() *protocol.Topology {
	return &protocol.Topology{Subtopologies: []protocol.Subtopology{
		{ID: "0", Sources: []string{"lines"}, Sinks: []string{"g-words-repartition"}},
		{ID: "1", Repartitions: []protocol.InternalTopic{{Name: "g-words-repartition"}}, Changelogs: []protocol.InternalTopic{{Name: "g-counts-changelog"}}},
	}}
}

func (s *sim) join(process, instance string) *thread {
	s.created++
	th := &thread{id: fmt.Sprintf("member%03d", s.created), process: process, instance: instance, at: s.mono, owned: &protocol.Tasks{}}
	s.threads = append(s.threads, th)
	return th
}

// next lets the thread heartbeat whose turn it is, and makes the topics that are missing.
func (s *sim) next() {
	th := slices.MinFunc(s.threads, func(a, b *thread) int { return int(a.at - b.at) })
	s.tick(th.at)
	c := &protocol.HeartbeatStreams{Member: protocol.Member{MemberID: th.id, InstanceID: th.instance}, MemberEpoch: th.epoch, RebalanceTimeout: -1}
	c.Offsets, c.EndOffsets = th.offsets, th.ends
	if th.epoch == 0 {
		th.owned = &protocol.Tasks{}
		c.Topology, c.Process, c.RebalanceTimeout = words(), th.process, 3*time.Second
	}
	if th.epoch == 0 || th.tell {
		c.Owned = th.owned
	}
	th.at = s.mono + 100*time.Millisecond
	if s.faults && s.rand.IntN(12) == 0 { // the request is lost
		return
	}
	a := s.beat(c)
	if a == nil || s.faults && s.rand.IntN(12) == 0 { // its answer is
		th.tell = true
		return
	}
	th.receive(a, s.mono)
	for _, topic := range a.Missing {
		s.topic(topic.Name, topic.Partitions)
	}
}

func (th *thread) receive(a *protocol.StreamsHeartbeat, now time.Duration) {
	switch a.Code {
	case protocol.None:
		th.tell, th.epoch, th.at, th.answer = false, a.MemberEpoch, now+a.Interval, a
		if a.Tasks != nil {
			th.owned, th.tell, th.at = a.Tasks, true, now+10*time.Millisecond
		}
	case protocol.UnreleasedInstanceID:
		th.at = now + time.Second
	default: // fenced, unknown: begin anew with nothing
		th.epoch, th.owned = 0, &protocol.Tasks{}
	}
}

// check holds that no task is worked on twice, and that no process has one twice, by what members were told and have not given up.
func (s *sim) check() {
	s.t.Helper()
	works, has := map[task]string{}, map[string]string{}
	for _, th := range s.threads {
		m := s.g.members[th.id]
		if m == nil || m.epoch == staticLeaveEpoch || th.epoch == 0 {
			continue
		}
		for r, rows := range [][]protocol.TaskIDs{th.owned.Active, th.owned.Standby, th.owned.Warmup} {
			for _, row := range rows {
				for _, p := range row.Partitions {
					t := task{row.Subtopology, p}
					in := fmt.Sprint(th.process, t)
					if works[t] != "" && role(r) == active || has[in] != "" {
						s.t.Fatalf("seed %d at %v: %v in role %d is with %s, and also with %q or %q\n%s", s.seed, s.mono, t, r, th.id, works[t], has[in], dump(s.g))
					}
					if has[in] = th.id; role(r) == active {
						works[t] = th.id
					}
				}
			}
		}
	}
	if s.g.targetEpoch > s.g.epoch {
		s.t.Fatalf("seed %d: the target is ahead\n%s", s.seed, dump(s.g))
	}
}

// compact is what a cleaner makes of the first n records of a log: of each key only the last, and perhaps no tombstones.
func compact(log []step.Record, n int, tombstones bool) (out []step.Record) {
	last := map[string]int{}
	for i, r := range log[:n] {
		last[string(r.Key)] = i
	}
	for i, r := range log {
		if i >= n || last[string(r.Key)] == i && (tombstones || r.Value != nil) {
			out = append(out, r)
		}
	}
	return out
}

// checkLog holds that the log, whole or compacted, gives the same hard state.
func (s *sim) checkLog() {
	s.t.Helper()
	want, n := dump(s.g), len(s.log)
	for i, log := range [][]step.Record{s.log, compact(s.log, n, true), compact(s.log, n, false), compact(s.log, n/2, true)} {
		if got := dump(replayed(s.t, s.cfg, log)); got != want {
			s.t.Fatalf("seed %d: log %d gives\n%s\nnot\n%s", s.seed, i, got, want)
		}
	}
}

// dump is all hard state, and what follows from it, as text.
func dump(g *Group) string {
	var b strings.Builder
	fmt.Fprintf(&b, "exists %v epoch %d target %d basis %v topology %v\n", g.exists, g.epoch, g.targetEpoch, g.basis, g.topology)
	for _, m := range g.order() {
		fmt.Fprintf(&b, "%s %+v %v epoch %d previous %d state %d assigned %v revoking %v target %v\n", m.id, m.says, m.tags, m.epoch, m.previousEpoch, m.state, m.assigned, m.revoking, m.target)
	}
	for _, t := range slices.SortedFunc(maps.Keys(g.holders), compareTasks) {
		fmt.Fprintf(&b, "%v:", t)
		for _, m := range slices.SortedFunc(slices.Values(g.holders[t]), func(a, b *member) int { return strings.Compare(a.id, b.id) }) {
			fmt.Fprintf(&b, " %s", m.id)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// settled reports that the group is stable and every client has what it should.
func (s *sim) settled() bool {
	if s.g.State() != "Stable" || s.g.basis != s.g.basisOf(s.g.topology) {
		return false
	}
	for _, th := range s.threads {
		m := s.g.members[th.id]
		if m == nil || th.tell || m.epoch != th.epoch {
			return false
		}
		if in, all := m.assigned.counts(th.owned); in != all || all != m.assigned.len() {
			return false
		}
	}
	return len(s.threads) == len(s.g.members)
}

// settle runs until all is quiet, and then holds that every task is worked on, has its copies, and that the work is spread.
func (s *sim) settle() {
	s.t.Helper()
	for end := s.mono + 60*time.Second; !s.settled(); s.next() {
		if s.check(); s.mono > end {
			s.t.Fatalf("seed %d does not settle: %s, deadline %v at %v\n%s", s.seed, s.g.State(), s.g.Deadline(), s.mono, dump(s.g))
		}
	}
	s.check()
	lines, _ := s.img.Topic("lines")
	least, most, actives, copies, processes := 1<<30, 0, 0, 0, map[string]bool{}
	for _, m := range s.g.members {
		n := len(m.assigned[active])
		least, most, actives, copies = min(least, n), max(most, n), actives+n, copies+len(m.assigned[standby])
		processes[m.process] = true
	}
	tasks := int(lines.NumPartitions())
	if want := tasks * min(s.cfg.Standbys, len(processes)-1); actives != 2*tasks || most > least+1 || copies != want {
		s.t.Fatalf("seed %d: %d active tasks of %d, between %d and %d a member, %d copies, not %d\n%s", s.seed, actives, 2*tasks, least, most, copies, want, dump(s.g))
	}
}

// disturb lets something happen.
func (s *sim) disturb() {
	th := s.threads[s.rand.IntN(len(s.threads))]
	remove := func() { s.threads = slices.DeleteFunc(s.threads, func(o *thread) bool { return o == th }) }
	switch kind := s.rand.IntN(7); {
	case kind <= 1 && len(s.threads) < 8:
		instance := ""
		if s.rand.IntN(3) == 0 {
			instance = fmt.Sprint("i", s.created)
		}
		s.join(string(rune('A'+s.rand.IntN(4))), instance)
	case kind == 2 && len(s.threads) > 1: // vanishes
		remove()
	case kind == 3 && len(s.threads) > 1:
		s.beat(&protocol.HeartbeatStreams{Member: protocol.Member{MemberID: th.id, InstanceID: th.instance}, MemberEpoch: leaveEpoch})
		remove()
	case kind == 4 && th.instance != "": // restarts
		s.beat(&protocol.HeartbeatStreams{Member: protocol.Member{MemberID: th.id, InstanceID: th.instance}, MemberEpoch: staticLeaveEpoch})
		remove()
		s.join(th.process, th.instance)
	case kind == 5: // the coordinator moves
		s.restart(s.log)
	case kind == 6:
		s.cfg.Standbys = s.rand.IntN(3)
		s.g.Reconfigure(s.cfg)
	}
}

func TestClientsWithFaultsNeverShareATaskAndSettle(t *testing.T) {
	for seed := range uint64(30) {
		s := newSim(t, seed)
		s.topic("lines", 1+s.rand.Int32N(9))
		s.join("A", "")
		s.faults = true
		for range 400 {
			if s.rand.IntN(12) == 0 {
				s.disturb()
			} else {
				s.next()
			}
			s.check()
			if s.rand.IntN(40) == 0 {
				s.checkLog()
			}
		}
		s.faults = false
		s.settle()
		s.checkLog()
	}
}
