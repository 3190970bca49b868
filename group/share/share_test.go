package share

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// stage carries out what the machine asks for, as the group's actor does.
type stage struct {
	t   fataler
	g   *Group
	now step.Now
	log []step.Record
}

type fataler interface{ Fatal(...any) }

var config = Config{SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, MaxSize: 3}

func newStage(t fataler, partitions ...int32) *stage {
	s := &stage{t: t, g: New("g", config)}
	var records []image.Record
	for i, n := range partitions {
		id := protocol.TopicID{byte(i + 1)}
		records = append(records, &image.TopicCreated{ID: id, Name: string(rune('t' + i))})
		for p := range n {
			records = append(records, &image.PartitionAdded{Topic: id, Partition: p, Replicas: []protocol.NodeID{1}, ISR: []protocol.NodeID{1}, Leader: 1})
		}
	}
	img, _ := image.Empty().Apply(1, records)
	chance := uint64(0)
	s.now = step.Now{Image: img, Rand: func() uint64 { chance += 1 << 40; return chance }}
	return s
}

func (s *stage) settle(out *step.Out) any {
	for _, r := range out.Records {
		s.log = append(s.log, r)
		if err := s.g.Replay(r.Key, r.Value); err != nil {
			s.t.Fatal(err)
		}
	}
	if len(out.Records) > 0 {
		s.g.Appended(s.now, &step.Out{})
	}
	if len(out.Replies) == 0 {
		return nil
	}
	return out.Replies[0].Msg
}

func (s *stage) step(m step.Command) any {
	out := &step.Out{}
	s.g.Step(s.now, m, out)
	return s.settle(out)
}

func (s *stage) beside(m step.Command) any {
	out := &step.Out{}
	s.g.Beside(s.now, m, out)
	answer := s.settle(out)
	s.g.Committed(m)
	return answer
}

func (s *stage) beat(id string, epoch int32, topics ...string) *protocol.ConsumerHeartbeat {
	m := &protocol.HeartbeatShare{Member: protocol.Member{GroupID: "g", MemberID: id}, MemberEpoch: epoch, Topics: topics, TopicsSet: topics != nil}
	return s.step(m).(*protocol.ConsumerHeartbeat)
}

func TestMembersLearnWhatTheyShallHave(t *testing.T) {
	s := newStage(t, 4)
	say := func(want string, m *protocol.ConsumerHeartbeat) {
		t.Helper()
		got := fmt.Sprint(m.Code.Name(), " ", m.MemberEpoch)
		for _, row := range m.Assignment {
			got += fmt.Sprint(" ", row.Topic[0], row.Partitions)
		}
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	say("NONE 1 1 [0 1 2 3]", s.beat("a", 0, "t"))
	say("NONE 1", s.beat("a", 1))
	say("NONE 2 1 [1 3]", s.beat("b", 0, "t"))
	say("NONE 2 1 [0 2]", s.beat("a", 1))
	say("NONE 2", s.beat("a", 2))
	say("UNKNOWN_MEMBER_ID 0", s.beat("c", 2))
	say("FENCED_MEMBER_EPOCH 0", s.beat("a", 3))
	say("NONE 3", s.beat("c", 0, "nothing"))
	say("GROUP_MAX_SIZE_REACHED 0", s.beat("d", 0, "t"))
	say("NONE -1", s.beat("b", -1))
	say("NONE 4 1 [0 1 2 3]", s.beat("a", 3))
	s.now.Mono += config.SessionTimeout
	s.beat("a", 4)
	out := &step.Out{}
	s.g.Tick(s.now, out)
	if s.settle(out); len(s.g.members) != 1 || s.g.members["a"] == nil {
		t.Errorf("after a time in which only a was heard of there are %v", s.g.members)
	}
}

// TestEveryPartitionHasSomebody: and every member something, and no member much more than others.
func TestEveryPartitionHasSomebody(t *testing.T) {
	for members := range int32(9) {
		for partitions := int32(1); partitions < 9; partitions++ {
			s := newStage(t, partitions)
			all := map[string]*member{}
			for i := range members {
				id := string(rune('a' + i))
				all[id] = &member{id: id, topics: []string{"t"}}
			}
			held := make([]int, partitions)
			for _, m := range all {
				rows := subscribersOf(all).assign(m, s.now.Image)
				if len(rows) != 1 || len(rows[0].Partitions) < max(1, int(partitions/members)) || len(rows[0].Partitions) > int((partitions+members-1)/members) {
					t.Errorf("one of %d members has %v of %d partitions", members, rows, partitions)
					continue
				}
				for _, p := range rows[0].Partitions {
					held[p]++
				}
			}
			if members > 0 && slices.Max(held)-slices.Min(held) > 1 || members > 0 && slices.Min(held) == 0 {
				t.Errorf("%d partitions are held %v times by %d members", partitions, held, members)
			}
		}
	}
}

func TestOneLeaderWrites(t *testing.T) {
	s, tp := newStage(t, 1), protocol.TopicPartition{Topic: protocol.TopicID{1}}
	open := func(epoch protocol.LeaderEpoch) *protocol.ShareOpened {
		return s.beside(&protocol.OpenShare{GroupID: "g", Partition: tp, LeaderEpoch: epoch}).(*protocol.ShareOpened)
	}
	save := func(state protocol.ShareState) string {
		return s.beside(&protocol.SaveShare{GroupID: "g", State: state}).(*protocol.ShareSaved).Code.Name()
	}
	if got := open(1); got.Code != protocol.GroupIDNotFound {
		t.Errorf("a group that nobody joined answers %s", got.Code.Name())
	}
	s.beat("a", 0, "t")
	first := open(1).State
	if first.Start != -1 || first.LeaderEpoch != 1 {
		t.Errorf("a new state is %+v", first)
	}
	first.Start, first.Version, first.Runs = 7, 1, []protocol.ShareRun{{First: 7, Last: 8, Count: 2}, {First: 9, Last: 300, Done: true}}
	if got := save(first); got != "NONE" {
		t.Error(got)
	}
	second := open(2).State
	if !slices.Equal(second.Runs, first.Runs) || second.Start != 7 {
		t.Errorf("the next leader finds %+v", second)
	}
	if got := save(first); got != "FENCED_STATE_EPOCH" {
		t.Errorf("the former leader is told %s", got)
	}
	newer := second
	newer.Start, newer.Version, newer.Runs = 9, 2, nil
	save(newer)
	second.Version = 1
	if got := save(second); got != "NONE" || s.g.states[tp].Start != 9 {
		t.Errorf("a state that comes late is answered %s, and the start is %d", got, s.g.states[tp].Start)
	}
	if got := open(1); got.Code != protocol.FencedLeaderEpoch {
		t.Errorf("the former leader is told %s", got.Code.Name())
	}
	alter := &protocol.AlterShares{GroupID: "g", Starts: []protocol.ShareStart{{Partition: tp, Offset: 3}}}
	if got := s.step(alter).(*protocol.SharesAltered); got.Code != protocol.NonEmptyGroup {
		t.Errorf("with a member the start is moved: %s", got.Code.Name())
	}
	s.beat("a", -1)
	s.step(alter)
	if got := save(second); got != "FENCED_STATE_EPOCH" {
		t.Errorf("a leader with the state of before is told %s", got)
	}
	if got := open(2).State; got.Start != 3 || got.Runs != nil {
		t.Errorf("after the start was moved there is %+v", got)
	}
	s.step(&protocol.AlterShares{GroupID: "g", Forget: []protocol.TopicID{tp.Topic}})
	if got := save(second); got != "FENCED_STATE_EPOCH" || len(s.g.states) != 0 {
		t.Errorf("after it was removed: %s, %v", got, s.g.states)
	}
}

// TestTheLogSaysAllThatLasts: whole or compacted, its records make the same group, and its tombstones none.
func TestTheLogSaysAllThatLasts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newStage(t, 3, 2)
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			id := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "member")
			tp := protocol.TopicPartition{Topic: protocol.TopicID{1}, Partition: rapid.Int32Range(0, 2).Draw(t, "partition")}
			switch rapid.IntRange(0, 4).Draw(t, "what") {
			case 0:
				s.beat(id, 0, rapid.SampledFrom([]string{"t", "u"}).Draw(t, "topic"))
			case 1:
				s.beat(id, -1)
			case 2:
				s.beside(&protocol.OpenShare{GroupID: "g", Partition: tp, LeaderEpoch: protocol.LeaderEpoch(rapid.IntRange(0, 3).Draw(t, "epoch"))})
			case 3:
				if have := s.g.states[tp]; have != nil {
					next := *have
					next.Version++
					next.Start = rapid.Int64Range(0, 1<<40).Draw(t, "start")
					next.Runs = []protocol.ShareRun{{First: next.Start, Last: next.Start + rapid.Int64Range(0, 1<<20).Draw(t, "length"), Count: int16(rapid.IntRange(0, 10).Draw(t, "count"))}}
					next.Runs[0].Dead, next.Runs[0].Rested = protocol.Cause(rapid.IntRange(0, 2).Draw(t, "cause")), rapid.Bool().Draw(t, "rested")
					s.beside(&protocol.SaveShare{GroupID: "g", State: next})
					if got := s.g.states[tp].Runs; !reflect.DeepEqual(got, next.Runs) {
						t.Fatalf("%+v is stored as %+v", next.Runs, got)
					}
				}
			case 4:
				s.step(&protocol.AlterShares{GroupID: "g", Starts: []protocol.ShareStart{{Partition: tp, Offset: 5}}})
			}
		}
		for _, log := range [][]step.Record{s.log, compacted(s.log)} {
			again := New("g", config)
			for _, r := range log {
				if err := again.Replay(r.Key, r.Value); err != nil {
					t.Fatal(err)
				}
			}
			if again.epoch != s.g.epoch || again.exists != s.g.exists || !reflect.DeepEqual(again.states, s.g.states) || len(again.members) != len(s.g.members) {
				t.Fatalf("the log makes %+v of %+v", again, s.g)
			}
			for id, m := range again.members {
				if was := s.g.members[id]; was == nil || !m.same(was) {
					t.Fatalf("member %+v was %+v", m, was)
				}
			}
		}
		for _, r := range s.g.Tombstone() {
			if err := s.g.Replay(r.Key, r.Value); err != nil {
				t.Fatal(err)
			}
		}
		if s.g.exists || len(s.g.states)+len(s.g.members) > 0 {
			t.Fatalf("what removes the group leaves %+v", s.g)
		}
	})
}

// compacted keeps the last record of each key.
func compacted(log []step.Record) (out []step.Record) {
	last := map[string]int{}
	for i, r := range log {
		last[string(r.Key)] = i
	}
	for i, r := range log {
		if last[string(r.Key)] == i {
			out = append(out, r)
		}
	}
	return out
}

func TestEveryPartitionHasSomebodyWhenSubscriptionsDiffer(t *testing.T) {
	s := newStage(t, 1, 4)
	s.beat("a", 0, "u")
	b, a := s.beat("b", 0, "t", "u"), s.beat("a", 1)
	held := slices.Concat(a.Assignment[0].Partitions, b.Assignment[1].Partitions)
	if slices.Sort(held); !slices.Equal(held, []int32{0, 1, 2, 3}) {
		t.Errorf("of four partitions the members have %v", held)
	}
}

// Another node is not bound by what Kafka's protocol can say, nor by what logs there are.
func TestWhatNoRecordCanHoldIsRefused(t *testing.T) {
	s, long := newStage(t, 1), strings.Repeat("x", protocol.StringMax+1)
	for _, m := range []*protocol.ConsumerHeartbeat{s.beat(long, 0, "t"), s.beat("a", 0, long)} {
		if m.Code != protocol.InvalidRequest {
			t.Errorf("a long name: %s", m.Code.Name())
		}
	}
	s.beat("a", 0, "t")
	state := s.beside(&protocol.OpenShare{}).(*protocol.ShareOpened).State
	state.Version, state.Start, state.Runs = 1, 0, []protocol.ShareRun{{First: 0, Last: 0}, {First: 1, Last: offsetsMax, Done: true}}
	if code := s.beside(&protocol.SaveShare{State: state}).(*protocol.ShareSaved).Code; code != protocol.InvalidRequest {
		t.Errorf("too many offsets: %s", code.Name())
	}
	state.Runs[1].Last--
	if code := s.beside(&protocol.SaveShare{State: state}).(*protocol.ShareSaved).Code; code != protocol.None {
		t.Errorf("as many as there may be: %s", code.Name())
	}
}
