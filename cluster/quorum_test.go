package cluster

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestTheQuorumIsDescribedWithRaftsFigures(t *testing.T) {
	s := onStage(t, t.TempDir(), nil).started()
	before := *answerOf[*protocol.QuorumDescribed](s, s.tell(&protocol.DescribeQuorum{}))
	if before.Leader != 1 || before.Epoch < 1 || before.HighWatermark < 2 || len(before.Voters) != 1 || before.Voters[0].Node != 1 || before.Voters[0].LogEnd < before.HighWatermark {
		t.Fatalf("%+v", before)
	}
	s.tell(create("one"))
	s.work()
	s.hosted()
	after := *answerOf[*protocol.QuorumDescribed](s, s.tell(&protocol.DescribeQuorum{}))
	if after.HighWatermark <= before.HighWatermark || after.Voters[0].LogEnd < after.HighWatermark || after.Epoch != before.Epoch {
		t.Errorf("after a change %+v, before %+v", after, before)
	}
}

// The leader knows how far everybody is and who is silent; the others know it of themselves alone.
func TestTheLeaderSaysHowFarEachMemberIs(t *testing.T) {
	v := threeVoters(t)
	leader := v.leader()
	away, follower := v.nodes[int(leader.id)%3], v.nodes[int(leader.id+1)%3]
	v.made(leader, "a")
	ends := func(of *voter) map[protocol.NodeID]protocol.QuorumMember {
		out := map[protocol.NodeID]protocol.QuorumMember{}
		for _, m := range v.quorum(of).Voters {
			out[m.Node] = m
		}
		return out
	}
	v.until("all have everything", func() bool {
		at := ends(leader)
		return at[1].LogEnd > 0 && at[1].LogEnd == at[2].LogEnd && at[2].LogEnd == at[3].LogEnd
	})
	before := ends(leader)
	away.cut = true
	v.made(leader, "b")
	v.w.RunFor(3 * time.Second)
	after := ends(leader)
	if got := after[away.id]; got.LogEnd != before[away.id].LogEnd || got.Silent < 2*time.Second || got.LogEnd >= after[leader.id].LogEnd {
		t.Errorf("of who is away the leader says %+v, of itself %+v", got, after[leader.id])
	}
	if got := after[follower.id]; got.LogEnd != after[leader.id].LogEnd || got.Silent > time.Second {
		t.Errorf("of who is there the leader says %+v, of itself %+v", got, after[leader.id])
	}
	if got := ends(follower); got[follower.id].LogEnd != after[leader.id].LogEnd || got[leader.id].LogEnd != -1 || got[away.id].LogEnd != -1 {
		t.Errorf("a follower says %+v", got)
	}
}

// A leader that is short of CPU misses ticks, so a count of them understates the time.
func TestTheSilenceOfAMemberIncludesAPauseOfTheLeader(t *testing.T) {
	for _, pause := range []time.Duration{0, 300 * time.Millisecond, 5 * time.Second} {
		v := threeVoters(t)
		leader := v.leader()
		const before, after = 250 * time.Millisecond, 10 * time.Millisecond
		leader.cut = true
		v.w.RunFor(before)
		leader.proc.Pause()
		v.w.RunFor(pause)
		leader.proc.Resume()
		v.w.RunFor(after)
		voters := v.quorum(leader).Voters
		if len(voters) != 3 {
			t.Fatalf("the voters are %+v", voters)
		}
		cutFor := before + pause + after
		for _, m := range voters {
			low, high := cutFor-after, cutFor+200*time.Millisecond
			if m.Node == leader.id {
				low, high = 0, 0
			}
			if m.Silent < low || m.Silent > high {
				t.Errorf("pause of %v: node %d is silent for %v, want %v to %v", pause, m.Node, m.Silent, low, high)
			}
		}
	}
}
