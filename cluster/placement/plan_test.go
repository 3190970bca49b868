package placement

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const mib = 1 << 20

var allGoals = Options{Racks: true, Disks: true, Throughput: true, DiskPercent: 75, RateMin: 1, CopiesMax: 20}

// world is the true state of a cluster. The planner sees it only through reports.
type world struct {
	Cluster
	sequence uint32
}

func newWorld(rng *rand.Rand, brokers, partitions, factor int) *world {
	w := &world{}
	for i := range brokers {
		w.Brokers = append(w.Brokers, Broker{Node: Node{ID: protocol.NodeID(i)}, Capacity: 1 << 40})
	}
	for i := range partitions {
		p := Partition{ID: protocol.TopicPartition{Partition: int32(i)}, Size: mib}
		p.Leader = protocol.NodeID(i % brokers)
		for p.Replicas = []protocol.NodeID{p.Leader}; len(p.Replicas) < factor; {
			if id := protocol.NodeID(rng.IntN(brokers)); !slices.Contains(p.Replicas, id) {
				p.Replicas = append(p.Replicas, id)
			}
		}
		p.ISR = p.Replicas
		w.Partitions = append(w.Partitions, p)
	}
	return w
}

func smallWorld(brokers, partitions, factor int) *world {
	return newWorld(rand.New(rand.NewPCG(1, 1)), brokers, partitions, factor)
}

// zipf gives the highest rates to the partitions that broker 0 leads.
func (w *world) zipf(exponent float64) *world {
	n := len(w.Brokers)
	for i := range w.Partitions {
		w.Partitions[i].Rate = int64(10 * mib / math.Pow(float64(1+i%n*(len(w.Partitions)/n)+i/n), exponent))
	}
	return w
}

func (w *world) reports() map[protocol.NodeID]Report {
	w.sequence++
	all, out := make([]Report, len(w.Brokers)), map[protocol.NodeID]Report{}
	for _, p := range w.Partitions {
		for _, id := range p.Replicas {
			r := &all[id]
			r.Stored, r.Largest = r.Stored+p.Size, append(r.Largest, Measurement{KeyOf(p.ID), p.Size})
			if id == p.Leader && p.Rate > 0 {
				r.BytesIn, r.Busiest = r.BytesIn+p.Rate, append(r.Busiest, Measurement{KeyOf(p.ID), p.Rate})
			}
		}
	}
	top := func(list []Measurement, n int) []Measurement {
		slices.SortStableFunc(list, func(a, b Measurement) int { return cmp.Compare(b.Value, a.Value) })
		return list[:min(n, len(list))]
	}
	for i, b := range w.Brokers {
		r := all[i]
		r.Sequence, r.Capacity, r.Free = w.sequence, b.Capacity, cmp.Or(b.Free, b.Capacity)-r.Stored
		r.Busiest, r.Largest = top(r.Busiest, BusiestMax), top(r.Largest, LargestMax)
		out[b.ID] = r
	}
	return out
}

func (w *world) plan(reports map[protocol.NodeID]Report) Result {
	c := Cluster{slices.Clone(w.Brokers), slices.Clone(w.Partitions)}
	c.Estimate(reports)
	return Plan(&c, allGoals)
}

func (w *world) racks(replicas []protocol.NodeID) int {
	used := map[string]bool{}
	for _, id := range replicas {
		used[w.Brokers[id].Rack] = true
	}
	return len(used)
}

// apply completes moves, and checks what must hold of each whatever the reports said.
func (w *world) apply(t *testing.T, moves []Move) {
	t.Helper()
	copies := map[bool]int{}
	for _, m := range moves {
		p, repair := &w.Partitions[m.Partition.Partition], m.Reason == ForRepair
		if !m.LeaderOnly {
			copies[repair]++
		}
		distinct := len(slices.Compact(slices.Sorted(slices.Values(m.Replicas))))
		if distinct != len(p.Replicas) || w.Brokers[m.To].State != Live || copies[repair] > allGoals.CopiesMax ||
			w.Brokers[m.From].State == Maintenance || m.LeaderOnly && !slices.Contains(p.ISR, m.To) ||
			!repair && (p.Pinned || w.racks(m.Replicas) < w.racks(p.Replicas)) {
			t.Fatalf("invalid move %+v of %+v", m, p)
		}
		p.Replicas, p.ISR = m.Replicas, m.Replicas
		if p.Leader == m.From {
			p.Leader = m.Replicas[0]
		}
	}
}

func (w *world) settle(t *testing.T) (all []Move) {
	t.Helper()
	for range 40 {
		moves := w.plan(w.reports()).Moves
		if len(moves) == 0 {
			return all
		}
		w.apply(t, moves)
		all = append(all, moves...)
	}
	t.Fatalf("still moving: %+v", all[len(all)-4:])
	return nil
}

// skew returns the highest rates of a broker and of a partition, relative to the mean of the brokers.
func (w *world) skew() (broker, partition float64) {
	rates, mean := make([]float64, len(w.Brokers)), 0.0
	for _, p := range w.Partitions {
		rates[p.Leader] += float64(p.Rate)
		mean, partition = mean+float64(p.Rate)/float64(len(rates)), max(partition, float64(p.Rate))
	}
	return slices.Max(rates) / mean, partition / mean
}

func TestLeadershipMovesBeforeData(t *testing.T) {
	w := smallWorld(4, 48, 3).zipf(1)
	moves := w.settle(t)
	if skew, _ := w.skew(); skew > 1.1 || slices.ContainsFunc(moves, func(m Move) bool { return !m.LeaderOnly }) {
		t.Errorf("skew %.2f after %+v", skew, moves)
	}
}

func TestBusyPartitionIsExchangedForSmallerOnes(t *testing.T) {
	w := smallWorld(3, 30, 3)
	for i := range w.Partitions {
		w.Partitions[i].Rate = mib * int64(min(1, i%3))
	}
	w.Partitions[0].Rate, w.Partitions[3].Rate = 8*mib, 8*mib
	w.settle(t)
	if skew, _ := w.skew(); skew > 1.1 {
		t.Errorf("skew %.2f", skew)
	}
}

func TestReportFromBeforeAMoveDoesNotRepeatIt(t *testing.T) {
	w := smallWorld(4, 48, 4).zipf(1)
	stale := w.reports()
	w.apply(t, w.plan(stale).Moves)
	if again := w.plan(stale).Moves; len(again) > 0 {
		t.Errorf("moved again: %+v", again)
	}
}

func TestReplicasLeaveAFullDisk(t *testing.T) {
	for name, others := range map[string]Broker{
		"larger disks":                      {Capacity: 160 * mib},
		"large disks that other data fills": {Capacity: 250 << 30, Free: 40 << 30},
	} {
		w := smallWorld(4, 40, 3)
		for i := range w.Brokers {
			w.Brokers[i].Capacity, w.Brokers[i].Free = others.Capacity, others.Free
		}
		w.Brokers[0] = Broker{Capacity: w.reports()[0].Stored * 100 / 80}
		w.settle(t)
		if r := w.reports()[0]; r.Stored*100 > r.Capacity*65 || r.Stored*100 < r.Capacity*60 {
			t.Errorf("%s: %d of %d bytes are used", name, r.Stored, r.Capacity)
		}
	}
}

func TestRepairWaits(t *testing.T) {
	for obstacle, prepare := range map[string]func(w *world){
		"":           func(w *world) { w.Partitions[0].Pinned, w.Brokers[3].Capacity = true, 0 },
		"a third":    func(w *world) { w.Brokers[1].State = Maintenance },
		"disk space": func(w *world) { w.Brokers[3].Capacity = mib * 11 / 10 },
		"available":  func(w *world) { w.Brokers[3].State = Cordoned },
		"no leader":  func(w *world) { w.Partitions[0].Leader = protocol.NoNode },
	} {
		w := smallWorld(4, 1, 3)
		w.Partitions[0].Replicas, w.Brokers[2].State = []protocol.NodeID{0, 1, 2}, Dead
		prepare(w)
		r := w.plan(w.reports())
		if len(r.Moves)+r.Unrepaired != 1 || (obstacle == "") != (r.Unrepaired == 0) ||
			!strings.Contains(r.Obstacle, obstacle) {
			t.Errorf("want %q, got %+v", obstacle, r)
		}
	}
}

func randomWorld(rng *rand.Rand) *world {
	w := newWorld(rng, 4+rng.IntN(5), 10+rng.IntN(120), 1+rng.IntN(3)).zipf(1.5 * rng.Float64())
	racks := 1 + rng.IntN(3)
	for i := range w.Brokers {
		w.Brokers[i].Rack, w.Brokers[i].Capacity = fmt.Sprint(i%racks), 4096*mib<<rng.IntN(4)
	}
	w.Brokers[1].State = State(max(0, rng.IntN(10)-5))
	for i := range w.Partitions {
		w.Partitions[i].Size, w.Partitions[i].Pinned = 1+rng.Int64N(200*mib), rng.IntN(8) == 0
	}
	return w
}

func (w *world) lies(rng *rand.Rand) map[protocol.NodeID]Report {
	out, value := w.reports(), func() int64 { return int64(rng.Uint64()) >> rng.IntN(64) }
	for _, b := range w.Brokers {
		r := out[b.ID]
		r.Capacity, r.Free, r.Stored, r.BytesIn, r.BytesOut = value(), value(), value(), value(), value()
		for _, list := range [][]Measurement{r.Busiest, r.Largest} {
			for i := range list {
				list[i].Value = value()
			}
		}
		out[b.ID] = r
	}
	return out
}

func TestMovesAreValidWhateverIsReportedAndEnd(t *testing.T) {
	seen := map[Reason]bool{}
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := randomWorld(rng)
		for range 3 {
			w.apply(t, w.plan(w.lies(rng)).Moves)
		}
		for _, m := range w.settle(t) {
			seen[m.Reason] = true
		}
	}
	if len(seen) != 4 {
		t.Errorf("reasons: %v", seen)
	}
}

func TestNewPartitionsAvoidFullAndBusyBrokers(t *testing.T) {
	r := Request{Count: 24, ReplicationFactor: 3, Full: []protocol.NodeID{0}, Busy: []protocol.NodeID{1}}
	for _, b := range smallWorld(5, 0, 0).Brokers {
		r.Nodes = append(r.Nodes, b.Node)
	}
	var has, leads [5]int
	for _, replicas := range Place(r) {
		leads[replicas[0]]++
		for _, id := range replicas {
			has[id]++
		}
	}
	if has != [5]int{0, 18, 18, 18, 18} || leads[1] > 4 {
		t.Errorf("replicas %v, leaders %v", has, leads)
	}
}

func TestRebalanceEvensOutLoadAndThenChangesNothing(t *testing.T) {
	w := smallWorld(4, 48, 2).zipf(1)
	w.Estimate(w.reports())
	reasons := Rebalance(&w.Cluster, allGoals)
	first := fmt.Sprint(w.Partitions)
	Rebalance(&w.Cluster, allGoals)
	if skew, _ := w.skew(); skew > 1.1 || len(reasons) == 0 || fmt.Sprint(w.Partitions) != first {
		t.Errorf("skew %.2f, reasons %v\n%s\n%v", skew, reasons, first, w.Partitions)
	}
}

func TestRebalanceDoesNotFillASmallDisk(t *testing.T) {
	w := smallWorld(3, 12, 2)
	w.Brokers = append(w.Brokers, Broker{Node: Node{ID: 3}, Capacity: 2 * mib})
	w.Estimate(w.reports())
	if reasons := Rebalance(&w.Cluster, allGoals); len(reasons) > 0 || w.reports()[3].Stored > mib {
		t.Errorf("%v, %+v", reasons, w.Partitions)
	}
}

func BenchmarkPlan(b *testing.B) {
	for _, reason := range []Reason{ForRepair, ForRack, ForDisk, ForThroughput} {
		for _, replicas := range []int{100_000, 1_000_000} {
			b.Run(fmt.Sprint(reason, "/", replicas), func(b *testing.B) {
				w := smallWorld(100, replicas/3, 3).zipf(0.8)
				for i := range w.Brokers {
					switch broker := &w.Brokers[i]; {
					case reason == ForRack:
						broker.Rack = fmt.Sprint(i % 3)
					case reason == ForRepair && i < 10:
						broker.State = Dead
					case reason == ForDisk && i < 10:
						broker.Capacity = int64(replicas) / 90 * mib
					}
				}
				reports := w.reports()
				for b.Loop() {
					if r := w.plan(reports); len(r.Moves) == 0 || r.Moves[0].Reason != reason {
						b.Fatalf("%+v", r)
					}
				}
			})
		}
	}
}
