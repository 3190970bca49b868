package tasks

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams/sticky"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func own(name string, partitions int32) []protocol.InternalTopic {
	return []protocol.InternalTopic{{Name: name, Partitions: partitions}}
}

// TestInternalTopicsFollowTheirSources: each row is topics that there are, subtopologies, and what comes of them.
func TestInternalTopicsFollowTheirSources(t *testing.T) {
	joined := []protocol.Copartition{{Sources: []int16{0}, Repartitions: []int16{0}}}
	for name, c := range map[string]struct {
		topics string
		parts  []protocol.Subtopology
		want   string
	}{
		"a source is missing": {"", words().Subtopologies, "1 []"},
		"one after the other": {"lines=5", words().Subtopologies, "3 [g-words-repartition=5 g-counts-changelog=5]"},
		"all there is":        {"lines=5 g-words-repartition=5 g-counts-changelog=5", words().Subtopologies, ""},
		"the source grew":     {"lines=6 g-words-repartition=5 g-counts-changelog=5", words().Subtopologies, "2 []"},
		"a number of its own": {"a=2", []protocol.Subtopology{{ID: "0", Sources: []string{"a"}, Sinks: []string{"r"}}, {ID: "1", Repartitions: own("r", 7), Changelogs: own("c", 0)}}, "3 [r=7 c=7]"},
		"joined with a source": {"a=2 b=6", []protocol.Subtopology{
			{ID: "0", Sources: []string{"a"}, Sinks: []string{"r"}}, {ID: "1", Sources: []string{"b"}, Repartitions: own("r", 0), Copartitioned: joined},
		}, "3 [r=6]"},
		"joined and fixed": {"a=2 b=6", []protocol.Subtopology{{ID: "1", Sources: []string{"b"}, Repartitions: own("r", 5), Copartitioned: joined}}, "2 []"},
		"joined and different": {"a=2 b=6", []protocol.Subtopology{
			{ID: "0", Sources: []string{"a", "b"}, Copartitioned: []protocol.Copartition{{Sources: []int16{0, 1}}}},
		}, "2 []"},
		"made of nothing":            {"a=2", []protocol.Subtopology{{ID: "1", Sources: []string{"a"}, Repartitions: own("r", 0)}}, "2 []"},
		"a store of the very source": {"a=2", []protocol.Subtopology{{ID: "1", Sources: []string{"a"}, Changelogs: own("a", 0)}}, ""},
	} {
		s := newSim(t, 1)
		for _, topic := range strings.Fields(c.topics) {
			at, n, _ := strings.Cut(topic, "=")
			s.topic(at, int32(n[0]-'0'))
		}
		p, got := newPlan(&protocol.Topology{Subtopologies: c.parts}, s.img), ""
		if p.trouble != nil {
			var missing []string
			for _, m := range p.missing {
				missing = append(missing, fmt.Sprintf("%s=%d", m.Name, m.Partitions))
			}
			got = fmt.Sprint(int(p.trouble.Code), " ", missing)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q: %v", name, got, c.want, p.trouble)
		}
	}
}

// TestOnlyWhatMustMoves: who stays keeps its active tasks when another one goes, and one that comes gets its part and no more.
func TestOnlyWhatMustMoves(t *testing.T) {
	all := []task{}
	for p := range int32(12) {
		all = append(all, task{"0", p}, task{"1", p})
	}
	stateful := map[string]bool{"0": true, "1": true}
	var members []*member
	for i := range 4 {
		members = append(members, &member{id: fmt.Sprint(i), says: says{process: fmt.Sprint(i)}})
	}
	for i, h := range share(members, all, stateful, sticky.Rules{Standbys: 1}) {
		members[i].target = h
	}
	left := members[:3]
	for i, h := range share(left, all, stateful, sticky.Rules{Standbys: 1}) {
		for at := range left[i].target[active] {
			if _, ok := h[active][at]; !ok {
				t.Errorf("%v left member %d", at, i)
			}
		}
		left[i].target = h
	}
	moved := 0
	for i, h := range share(members, all, stateful, sticky.Rules{Standbys: 1}) {
		for at := range members[i].target[active] {
			if _, ok := h[active][at]; !ok && i < 3 {
				moved++
			}
		}
	}
	if moved != len(all)/4 {
		t.Errorf("%d of %d tasks moved to one new member of four", moved, len(all))
	}
}

// TestATakenOverTaskHadACopyThere with two processes: all that moves finds its stores.
func TestATakenOverTaskHadACopyThere(t *testing.T) {
	s := newSim(t, 1)
	s.topic("lines", 6)
	a, b := s.join("A", ""), s.join("B", "")
	s.settle()
	for _, m := range s.g.members {
		if len(m.assigned[standby]) != 3 {
			t.Fatalf("a member has %d copies\n%s", len(m.assigned[standby]), dump(s.g))
		}
	}
	copies := s.g.members[b.id].assigned[standby]
	s.threads = []*thread{b}
	s.beat(&protocol.HeartbeatStreams{Member: protocol.Member{MemberID: a.id}, MemberEpoch: leaveEpoch})
	s.settle()
	for at := range copies {
		if _, ok := s.g.members[b.id].assigned[active][at]; !ok {
			t.Errorf("%v is not with who had its copy", at)
		}
	}
}

// TestATaskMovesWhenItsWarmUpHasCaughtUp, and not before; to a member that does not say how far it is, at once.
func TestATaskMovesWhenItsWarmUpHasCaughtUp(t *testing.T) {
	at := func(offset int64) []protocol.TaskOffset {
		return []protocol.TaskOffset{{Subtopology: "1", Offset: offset}, {Subtopology: "1", Partition: 1, Offset: offset}}
	}
	s := newSim(t, 1)
	s.cfg.Standbys, s.cfg.Warmups, s.cfg.AcceptableLag = 0, 2, 10
	s.g.Reconfigure(s.cfg)
	s.topic("lines", 2)
	s.join("A", "").offsets = at(1000)
	s.settle()
	b := s.join("B", "")
	for _, c := range []struct {
		offsets, ends    []protocol.TaskOffset
		actives, warmups int
	}{{[]protocol.TaskOffset{}, nil, 1, 1}, {at(989), at(1000), 1, 1}, {at(990), at(1000), 2, 0}} {
		b.offsets, b.ends = c.offsets, c.ends
		for end := s.mono + 20*time.Second; s.mono < end; s.check() {
			s.next()
		}
		if has := s.g.members[b.id].assigned; len(has[active]) != c.actives || len(has[warmup]) != c.warmups || !s.settled() {
			t.Fatalf("with its stores at %v the member has %v\n%s", c.offsets, has, dump(s.g))
		}
		s.checkLog()
	}
	s.join("C", "")
	s.join("D", "")
	s.settle()
}

// A chain whose end comes first is the worst there is: each round finds the partitions of one more topic. It took minutes, in which other groups waited.
func TestTheWorstTopologyIsPlannedAtOnce(t *testing.T) {
	const n = namedMax / 3
	chain := &protocol.Topology{}
	for i := n; i > 0; i-- {
		chain.Subtopologies = append(chain.Subtopologies, protocol.Subtopology{ID: fmt.Sprint(i), Repartitions: own(fmt.Sprint("r", i), 0), Sinks: []string{fmt.Sprint("r", i+1)}})
	}
	chain.Subtopologies[n-1].Repartitions[0].Partitions = 7
	testkit.LimitCPU(t, "planning", 5*time.Second, func() {
		if p := newPlan(chain, newSim(t, 1).img); len(p.missing) != n || p.missing[0].Partitions != 7 {
			t.Errorf("%d topics are missing: %v", len(p.missing), p.trouble)
		}
	})
	b := beat{g: New("g", Config{}), c: &protocol.HeartbeatStreams{Topology: &protocol.Topology{Subtopologies: make([]protocol.Subtopology, namedMax+1)}}}
	if _, f := b.chooseTopology(); f.Code != protocol.StreamsInvalidTopology {
		t.Errorf("one without bounds: %v", f)
	}
}

func TestASmallTopologyCannotMakeMillionsOfTasks(t *testing.T) {
	s, many := newSim(t, 1), &protocol.Topology{}
	s.topic("a", 1000)
	for i := range namedMax / 2 {
		many.Subtopologies = append(many.Subtopologies, protocol.Subtopology{ID: fmt.Sprint(i), Sources: []string{"a"}})
	}
	if p := newPlan(many, s.img); p.trouble == nil {
		t.Error("2,500,000 tasks are to be shared")
	}
	many.Subtopologies = many.Subtopologies[:100]
	if p := newPlan(many, s.img); p.trouble != nil {
		t.Error(p.trouble)
	}
}
