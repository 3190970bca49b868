package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
)

func (s *stage) runAll(commands ...string) *stage {
	for _, command := range commands {
		s.run(command)
	}
	return s
}

func threeBrokers(t *testing.T) *stage {
	return newStage(t).runAll("alive 2 3 4", "join 1 member=1", "join 2 member=2", "join 3 member=3")
}

func TestOnlyNewClustersBalanceAndRepairByDefault(t *testing.T) {
	check := func(s *stage, balance bool, repair time.Duration) {
		t.Helper()
		restored, _ := image.Empty().Apply(s.img.MetadataOffset, slices.Collect(s.img.Records))
		if got := BalancerSettings(restored, s.now); got.Balance != balance || got.RepairAfter != repair {
			t.Errorf("got %+v, want %v and %v\n%s", got, balance, repair, &s.out)
		}
	}
	check(threeBrokers(t), true, 15*time.Minute)
	check(threeBrokers(t).runAll("static auto.balance.enable=false"), false, 15*time.Minute)

	old := newStage(t)
	old.fold([]image.Record{
		&image.ClusterFounded{ClusterID: "the-cluster"},
		&image.FeatureLevelSet{Name: image.LevelFeature, Level: image.LevelOldest},
	})
	check(old.runAll("join 1"), false, -time.Millisecond)
	check(old.runAll("static auto.replica.repair.after.ms=1000"), false, time.Second)
	check(old.runAll("alter broker: auto.balance.enable=true"), true, time.Second)
}

func TestPinsSurviveElectionsSnapshotsAndNewBrokers(t *testing.T) {
	s := threeBrokers(t).runAll("create a @0=1,2 @1=1,2 @2=1,2 / b partitions=2 rf=3", "reassign b:1=3,2,1",
		"fence 2", "admit 2", "join 4 member=4", "fill")
	restored, _ := image.Empty().Apply(s.img.MetadataOffset, slices.Collect(s.img.Records))
	for i, p := range Partitions(restored) {
		if want := i != 3; p.Pinned != want || slices.Contains(p.Replicas, 4) == want {
			t.Errorf("%+v\n%s", p, &s.out)
		}
	}
}

func TestOutdatedMovesAreDropped(t *testing.T) {
	for change, want := range map[string]int{
		"create other":                           1,
		"delete t":                               0,
		"reassign t:0=3,2,1":                     0,
		"fence 3":                                0,
		"alter broker:3 broker.maintenance=true": 0,
		"alter broker: auto.balance.enable=false": 0,
	} {
		s := threeBrokers(t).runAll("create t partitions=1 rf=3")
		earlier, p := s.img, Partitions(s.img)[0]
		order := slices.Concat(p.Replicas[1:], p.Replicas[:1])
		move := placement.Move{Partition: p.ID, Replicas: order, From: p.Leader, To: order[0], LeaderOnly: true}
		s.run(change)
		if records, _ := StartMoves(s.img, s.now, earlier, []placement.Move{move}); len(records) != want {
			t.Errorf("%d records after %q\n%s", len(records), change, &s.out)
		}
	}
}

func TestMaintenanceMovesLeadershipAwayAndBack(t *testing.T) {
	s := threeBrokers(t).runAll("create pair @0=2,3 / single @0=2")
	for _, step := range []struct {
		value  string
		leader protocol.NodeID
	}{{"true", 3}, {"false", 2}} {
		s.run("alter broker:2 broker.maintenance=" + step.value)
		s.fold(Demote(s.img, s.now, 10))
		if p := Partitions(s.runAll("balance").img); p[0].Leader != step.leader || p[1].Leader != 2 {
			t.Errorf("%+v\n%s", p, &s.out)
		}
	}
}
