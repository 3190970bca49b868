package placement

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// driver runs a Balancer with the default settings. Moves complete at once.
type driver struct {
	*world
	balancer *Balancer
	now      time.Duration
}

func drive(w *world) *driver { return &driver{world: w, balancer: NewBalancer()} }

// run returns the number of rounds with moves.
func (d *driver) run(t *testing.T, span time.Duration, reports func() map[protocol.NodeID]Report) (rounds int) {
	t.Helper()
	s := Settings{5 * time.Second, true, true, 15 * time.Minute, 75, 65536, 20}
	for end := d.now + span; d.now < end; d.now += s.Interval {
		o := Observation{d.now, s, d.Brokers, reports(), func(protocol.TopicPartition) bool { return false }}
		if round := d.balancer.Observe(o); round.Due {
			r := round.Plan(slices.Clone(d.Partitions))
			d.apply(t, r.Moves)
			d.balancer.Applied(d.now, s, r)
			rounds += min(1, len(r.Moves))
		}
	}
	return rounds
}

func TestNoisyZipfLoadIsBalancedInTwoMinutesAndStays(t *testing.T) {
	for seed := range testkit.Runs[uint64](300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		d := drive(newWorld(rng, 4, 16<<rng.IntN(4), 1+rng.IntN(3)).zipf(0.6 + 0.6*rng.Float64()))
		noisy := func() map[protocol.NodeID]Report {
			exact := slices.Clone(d.Partitions)
			defer copy(d.Partitions, exact)
			for i, p := range exact {
				d.Partitions[i].Rate = p.Rate * (90 + rng.Int64N(21)) / 100
			}
			return d.reports()
		}
		skew, least := d.skew()
		for ; skew > 1.2 && d.now < 2*time.Minute; skew, _ = d.skew() {
			d.run(t, time.Second, noisy)
		}
		if later := d.run(t, 10*time.Minute, noisy); skew > max(1.2, least*1.1) || later > 0 {
			t.Errorf("seed %d (%d x %d): skew %.2f, of one partition %.2f; %d later rounds",
				seed, len(d.Partitions), len(d.Partitions[0].Replicas), skew, least, later)
		}
	}
}

func TestBurstsAndFrozenReportsMoveNothing(t *testing.T) {
	d := drive(smallWorld(4, 48, 3).zipf(1))
	rounds := d.run(t, 10*time.Second, d.reports)
	d.zipf(0)
	rounds += d.run(t, time.Minute, d.reports)
	frozen := d.zipf(1).reports()
	rounds += d.run(t, time.Hour, func() map[protocol.NodeID]Report { return frozen })
	if rounds > 0 {
		t.Errorf("%d rounds", rounds)
	}
}

func TestBalancingBacksOffIfItDoesNotHelp(t *testing.T) {
	d := drive(smallWorld(4, 48, 3))
	restless := func() map[protocol.NodeID]Report {
		for i, p := range d.Partitions {
			d.Partitions[i].Rate = mib
			if p.Leader == protocol.NodeID(d.now/time.Minute%4) {
				d.Partitions[i].Rate *= 10
			}
		}
		return d.reports()
	}
	if first, later := d.run(t, 2*time.Hour, restless), d.run(t, 3*time.Hour, restless); first < 4 || later > 3 {
		t.Errorf("%d rounds, then %d", first, later)
	}
}

func TestRepairTimerRestartsWhenABrokerReturnsOrMaintenanceEnds(t *testing.T) {
	d := drive(smallWorld(4, 48, 3))
	for _, state := range []State{Offline, Live, Offline, Maintenance, Maintenance, Offline} {
		d.Brokers[3].State = state
		if d.run(t, 14*time.Minute, d.reports) > 0 {
			t.Fatalf("repaired before %v", d.now)
		}
	}
	d.run(t, 2*time.Minute, d.reports)
	if d.reports()[3].Stored > 0 {
		t.Error("not repaired")
	}
}

func TestFastGrowingDiskIsRelievedInTime(t *testing.T) {
	d := drive(smallWorld(4, 24, 2))
	d.Brokers[0].Capacity = 100 * mib // fills by about 12 % between reports
	d.run(t, 10*time.Minute, func() map[protocol.NodeID]Report {
		for i := range d.Partitions {
			d.Partitions[i].Size += mib
		}
		out := d.reports()
		if out[0].Stored > 80*mib {
			t.Fatalf("%d %% full at %v", out[0].Stored/mib, d.now)
		}
		return out
	})
}

func TestStaleReportsDoNotBlockRepair(t *testing.T) {
	d := drive(smallWorld(4, 12, 3))
	d.Brokers[3].State = Offline
	d.run(t, 16*time.Minute, func() map[protocol.NodeID]Report {
		out := d.reports()
		out[0], out[3] = Report{Capacity: mib}, Report{Largest: []Measurement{{KeyOf(d.Partitions[3].ID), 1 << 45}}}
		return out
	})
	if d.reports()[3].Stored > 0 {
		t.Error("not repaired")
	}
}

func TestOverloadThatFollowsAPartitionStopsMovingIt(t *testing.T) {
	d := drive(smallWorld(3, 1, 3))
	d.Partitions[0].Rate = mib
	inflated := func() map[protocol.NodeID]Report {
		out := d.reports()
		for id, r := range out {
			r.BytesIn *= 3
			out[id] = r
		}
		return out
	}
	if first, later := d.run(t, time.Hour, inflated), d.run(t, 48*time.Hour, inflated); first == 0 || later > 0 {
		t.Errorf("%d rounds, then %d", first, later)
	}
}
