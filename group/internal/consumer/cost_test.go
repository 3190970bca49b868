package consumer

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// crowd is a settled group of n members over topics of 100 partitions.
func crowd(n, topics int) (*world, []*protocol.HeartbeatConsumer) {
	w := newWorld(1)
	var names []string
	for i := range topics {
		w.topic(i, 100)
		names = append(names, topicName(i))
	}
	beats := make([]*protocol.HeartbeatConsumer, n)
	for i := range beats {
		beats[i] = &protocol.HeartbeatConsumer{
			Member: protocol.Member{GroupID: "g", MemberID: fmt.Sprintf("m%04d", i), ClientID: "c", ClientHost: "/127.0.0.1"}, RebalanceTimeout: time.Minute,
			Topics: names, TopicsSet: true, OwnedSet: true,
		}
		w.beat(beats[i])
	}
	for range 3 {
		w.tick(w.mono + time.Second)
		for i, b := range beats {
			m := w.g.members[b.MemberID]
			w.beat(&protocol.HeartbeatConsumer{Member: b.Member, MemberEpoch: m.epoch, RebalanceTimeout: -1, Owned: m.assigned.rows(), OwnedSet: true})
			beats[i] = &protocol.HeartbeatConsumer{Member: b.Member, MemberEpoch: w.g.members[b.MemberID].epoch, RebalanceTimeout: -1}
		}
	}
	return w, beats
}

func TestAnIdleHeartbeatCostsOneAllocation(t *testing.T) {
	w, beats := crowd(300, 3)
	if w.g.State() != "Stable" {
		t.Fatal(w.g)
	}
	now, i := w.now(), 0
	var out step.Out
	allocs := testing.AllocsPerRun(1000, func() {
		w.g.Step(now, beats[i%len(beats)], &out)
		if len(out.Records) > 0 || len(out.Replies) != 1 || out.Replies[0].Msg.(*protocol.ConsumerHeartbeat).Failed() {
			t.Fatalf("%+v", out)
		}
		out.Reset()
		i++
	})
	if allocs > 1 {
		t.Errorf("%v allocations", allocs)
	}
}

// TestAThousandMembersOverTenThousandPartitions takes the worst step, the one that computes and writes a target of all.
func TestAThousandMembersOverTenThousandPartitions(t *testing.T) {
	w, beats := crowd(1000, 100)
	if w.g.State() != "Stable" {
		t.Fatal(w.g.State())
	}
	w.tick(w.mono + 2*time.Second)
	testkit.LimitCPU(t, "a member leaving", 5*time.Second, func() {
		w.beat(&protocol.HeartbeatConsumer{Member: beats[0].Member, MemberEpoch: leaveEpoch, RebalanceTimeout: -1})
		w.tick(w.mono + 100*time.Millisecond)
	})
	if w.g.targetEpoch != w.g.epoch {
		t.Errorf("no new target: %v", w.g.State())
	}
	held := 0
	for _, m := range w.g.order {
		for _, row := range m.target {
			held += len(row.Partitions)
		}
	}
	if held != 10_000 {
		t.Errorf("%d partitions in the target", held)
	}
}

// manyTopics is a world with topics of one partition.
func manyTopics(n int) *world {
	w := newWorld(1)
	for i := range n {
		w.topic(i, 1)
	}
	return w
}

func (w *world) joinBy(id, expression string) *protocol.ConsumerHeartbeat {
	return w.beat(&protocol.HeartbeatConsumer{Member: protocol.Member{MemberID: id}, Regex: expression, RegexSet: true, OwnedSet: true})
}

// Twelve bytes took seconds for 10,000 topics, in which the worker did nothing for other actors.
func TestACostlyExpressionIsMatchedInSteps(t *testing.T) {
	const costly = "(?:.*){1000}"
	w := manyTopics(1500)
	if w.joinBy("m", costly); w.g.regexes[costly].resolved {
		t.Error("all is matched in one step")
	}
	w.tick(w.mono + searchPause)
	w.topic(-1, 1) // behind where the search is
	w.tick(w.mono + 2*time.Second)
	if got := len(w.g.members["m"].target); got != 1500 {
		t.Errorf("%d topics in the target", got)
	}
	w.beat(&protocol.HeartbeatConsumer{Member: protocol.Member{MemberID: "m"}, MemberEpoch: w.g.members["m"].epoch, RebalanceTimeout: -1})
	w.tick(w.mono + 2*time.Second)
	if got := len(w.g.members["m"].target); got != 1501 {
		t.Errorf("%d topics in the target after one more was made", got)
	}
}

func TestAGroupHasSoManyExpressions(t *testing.T) {
	w := newWorld(1)
	for i := range regexesMax {
		w.replay(w.g.memberRecord(&member{id: fmt.Sprint(i), regex: fmt.Sprint(i)}))
	}
	if one, another := w.joinBy("a", "1"), w.joinBy("b", "new"); one.Failed() || another.Code != protocol.GroupMaxSizeReached {
		t.Errorf("with one of them: %v; with another: %v", one.Fault, another.Fault)
	}
}

// Neighbours by id do not have the same expression, as in the middle of a deployment.
func TestATargetTakesLittleForEachMemberAndTopic(t *testing.T) {
	const members, topics = 200, 2000
	w := manyTopics(topics)
	expressions := []string{".*", "topic.*[1-9]"}
	w.joinBy("a", expressions[0])
	w.joinBy("b", expressions[1])
	for i := range members {
		w.replay(w.g.memberRecord(&member{id: fmt.Sprintf("%03d", i), regex: expressions[i%2]}))
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	w.g.assign(w.now(), w.g.epoch, &change{}, &step.Out{})
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / (members * topics); each > 2*matchSize {
		t.Errorf("%d bytes", each)
	}
}

func BenchmarkHeartbeat(b *testing.B) {
	w, beats := crowd(300, 3)
	now := w.now()
	var out step.Out
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		w.g.Step(now, beats[i%len(beats)], &out)
		out.Reset()
	}
}
