package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

var (
	slowNode    = protocol.Demotion{Node: 2, LeavesISR: true, Kind: protocol.DiskSlow, Reason: "/a b is slow"}
	stalledNode = protocol.Demotion{Node: 2, LeavesISR: true, Kind: protocol.LinkStalled, Reason: "no records"}
)

// demote sets the demotions and carries them out.
func (s *stage) demote(wanted ...protocol.Demotion) *stage {
	s.fold(SetDemotions(s.img, wanted))
	s.fold(Demote(s.img, s.now, 100))
	return s
}

// leaderAndISR returns a text such as "3 [3 1]" for the first partition.
func (s *stage) leaderAndISR() string {
	p := Partitions(s.img)[0]
	return fmt.Sprint(p.Leader, " ", p.ISR)
}

// askISR has the leader of the first partition request an ISR.
func (s *stage) askISR(nodes ...protocol.NodeID) protocol.Code {
	key := Partitions(s.img)[0].ID
	_, p := s.img.Find(key)
	change := protocol.InSyncChange{Partition: key, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
	for _, id := range nodes {
		n, _ := s.img.Node(id)
		change.ISR = append(change.ISR, protocol.InSyncReplica{Node: id, Incarnation: n.Incarnation})
	}
	leader, _ := s.img.Node(p.Leader)
	d := Decide(s.img, s.now, &protocol.AlterPartitions{
		Node: leader.ID, Incarnation: leader.Incarnation, Partitions: []protocol.InSyncChange{change},
	})
	s.fold(d.Records)
	return d.Answer.(*protocol.PartitionsAltered).Partitions[0].Fault.Code
}

func TestWhatADemotionChanges(t *testing.T) {
	const minISR2 = "alter topic:t min.insync.replicas=2"
	leaderOnly := stalledNode
	leaderOnly.LeavesISR = false
	for _, tc := range []struct {
		name     string
		commands []string
		demotion protocol.Demotion
		want     string
	}{
		{"the leader", []string{"create t @0=2,3,1"}, slowNode, "3 [3 1]"},
		{"a follower", []string{"create t @0=1,2,3"}, slowNode, "1 [1 3]"},
		{"outside the demoted domain", []string{"create t @0=2,3,1"}, leaderOnly, "3 [2 3 1]"},
		{"two replicas", []string{"create t @0=2,3"}, slowNode, "3 [2 3]"},
		{"one replica", []string{"create t @0=2"}, stalledNode, "2 [2]"},
		{"min.insync.replicas needs it", []string{"create t @0=2,3,1", "alter topic:t min.insync.replicas=3"},
			slowNode, "3 [2 3 1]"},
		{"another replica is fenced", []string{"create t @0=2,3,1", minISR2, "fence 3"}, slowNode, "1 [2 1]"},
		{"another replica was not heard", []string{"create t @0=2,3,1", "alive 2"}, slowNode, "1 [2 3 1]"},
		{"slow beside maintenance", []string{"create t @0=2,3", "alter broker:3 broker.maintenance=true"},
			slowNode, "2 [2 3]"},
		{"stalled beside maintenance", []string{"create t @0=2,3", "alter broker:3 broker.maintenance=true"},
			stalledNode, "3 [2 3]"},
	} {
		s := threeBrokers(t).runAll(tc.commands...).demote(tc.demotion)
		if got := s.leaderAndISR(); got != tc.want || len(Demote(s.img, s.now, 100)) > 0 {
			t.Errorf("%s: leader and ISR are %s, want %s and no further change\n%s", tc.name, got, tc.want, &s.out)
		}
	}
}

func TestADemotedReplicaJoinsOnlyAnISRThatNeedsIt(t *testing.T) {
	s := threeBrokers(t).runAll("create t @0=1,2,3").demote(slowNode)
	if code := s.askISR(1, 2, 3); code != protocol.IneligibleReplica {
		t.Errorf("beside two replicas: %v", code)
	}
	s.run("fence 3")
	if code := s.askISR(1, 2); code != protocol.None || s.demote(slowNode).leaderAndISR() != "1 [1 2]" {
		t.Errorf("beside one replica: %v, %s", code, s.leaderAndISR())
	}
}

func TestAnEligibleReplicaReplacesOnlyAStalledLeader(t *testing.T) {
	for d, want := range map[protocol.Demotion]string{slowNode: "2 [2]", stalledNode: "3 [3]"} {
		s := threeBrokers(t).runAll("create t @0=2,3,1", "alter topic:t min.insync.replicas=2")
		if code := s.askISR(2); code != protocol.None {
			t.Fatal(code)
		}
		if got := s.demote(d).leaderAndISR(); got != want {
			t.Errorf("%s: leader and ISR are %s, want %s", d.Kind, got, want)
		}
	}
}

func TestADemotedNodeLeadsAgainOnlyAfterItsRestoration(t *testing.T) {
	s := threeBrokers(t).runAll("create t @0=2,3").demote(slowNode)
	restored, _ := image.Empty().Apply(s.img.MetadataOffset, slices.Collect(s.img.Records))
	if !slices.Equal(restored.Demotions(), []protocol.Demotion{slowNode}) {
		t.Errorf("a snapshot has the demotions %v", restored.Demotions())
	}
	elect := &protocol.ElectLeaders{Partitions: []protocol.NamedPartition{{Topic: "t"}}}
	row := Decide(s.img, s.now, elect).Answer.(*protocol.LeadersElected).Partitions[0]
	if row.Code != protocol.PreferredLeaderNotAvailable || s.runAll("balance").leaderAndISR() != "3 [2 3]" {
		t.Errorf("while demoted: %v, %s", row.Fault, s.leaderAndISR())
	}
	if got := s.demote().runAll("balance").leaderAndISR(); got != "2 [2 3]" {
		t.Errorf("afterwards: %s", got)
	}
}

func TestAReassignmentEndsAlthoughAReplicaIsDemoted(t *testing.T) {
	s := threeBrokers(t).runAll("join 4 member=4", "create t @0=1,2,3").demote(slowNode)
	s.run("reassign t:0=1,2,4")
	if code := s.askISR(1, 2, 3, 4); code != protocol.None {
		t.Fatal(code)
	}
	if p := Partitions(s.demote(slowNode).img)[0]; len(p.Adding) > 0 || s.leaderAndISR() != "1 [1 4]" {
		t.Errorf("%+v\n%s", p, &s.out)
	}
}

func TestMaintenanceCanLeaveTheISR(t *testing.T) {
	s := threeBrokers(t).runAll("create t @0=1,2,3", "alter broker:2 broker.maintenance.leave.isr=true")
	if got := s.demote().leaderAndISR(); got != "1 [1 2 3]" {
		t.Errorf("outside maintenance: %s", got)
	}
	if got := s.runAll("alter broker:2 broker.maintenance=true").demote().leaderAndISR(); got != "1 [1 3]" {
		t.Errorf("in maintenance: %s", got)
	}
}
