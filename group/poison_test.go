package group_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
)

// jobs is a share group on six partitions, two on each node.
type jobs struct {
	*fleet
	id         string
	partitions [3][]protocol.TopicPartition // by leader
}

type job struct {
	tp     protocol.TopicPartition
	offset int64
}

// worker is a member with a share session on each node.
type worker struct {
	*jobs
	name   string
	epochs [3]int32
	held   []job
}

const jobLock = 30 * time.Second

func newJobs(t *testing.T, seed uint64, settings map[string]any) *jobs {
	j := &jobs{fleet: newFleet(t, seed, "t", "u"), id: named("g", 1)}
	for _, key := range []string{"share.delivery.count.limit", "share.key.order.enable"} {
		if value, ok := settings[key]; ok {
			text := fmt.Sprint(value)
			j.change(&image.ConfigChanged{Resource: protocol.ResourceGroup, Name: j.id, Key: key, Value: text})
		}
	}
	j.sim.RunFor(5 * time.Second)
	start := &protocol.AlterShares{GroupID: j.id}
	for node := range int32(3) {
		j.partitions[node] = []protocol.TopicPartition{j.partition("t", node), j.partition("u", node)}
		for _, tp := range j.partitions[node] {
			start.Starts = append(start.Starts, protocol.ShareStart{Partition: tp})
		}
	}
	coordinator := func() (actors.PID, protocol.Code) { return j.nodes[1].groups.Group(j.id) }
	if got, ok := asked[*protocol.SharesAltered](j.nodes[1], coordinator, start); !ok || got.Failed() {
		t.Fatalf("starting the group: %+v", got)
	}
	return j
}

// produce appends one batch, with a record for each key.
func (j *jobs) produce(tp protocol.TopicPartition, keys ...byte) {
	n, b := j.nodes[tp.Partition], record.NewBuilder(record.Options{})
	for _, key := range keys {
		b.Append(1, []byte{key}, []byte("job"), nil)
	}
	batch, _ := b.Build()
	m := &protocol.Produce{Partition: tp, LeaderEpoch: -1, Acks: -1, Deadline: 1 << 62, Batch: batch}
	leader := func() (actors.PID, protocol.Code) { return n.table.Get(tp).PID, protocol.None }
	if got, ok := asked[*protocol.Produced](n, leader, m); !ok || got.Failed() {
		j.t.Fatalf("producing: %+v", got)
	}
}

// send sends a request to all nodes at once, as one poll of a client does, and waits for the responses.
func (w *worker) send(request func(node int) *protocol.ShareFetch) {
	pending := len(w.nodes)
	for i, n := range w.nodes {
		m := request(i)
		m.GroupID, m.MemberID, m.Epoch = w.id, w.name, w.epochs[i]
		m.Deadline += n.sys.Clock().Mono()
		w.epochs[i]++
		n.sys.Ask(n.groups.Shares(), m, time.Minute, func(reply any, err error) {
			pending--
			got, ok := reply.(*protocol.ShareFetched)
			if !ok || got.Code != protocol.None {
				w.t.Errorf("%s on node %d: %+v, %v", w.name, i, reply, err)
				return
			}
			for _, row := range got.Rows {
				if row.Code != protocol.None || row.AckCode != protocol.None {
					w.t.Errorf("%s on node %d: %+v", w.name, i, row)
				}
				for _, a := range row.Acquired {
					for offset := a.First; offset <= a.Last; offset++ {
						w.held = append(w.held, job{row.Partition, offset})
					}
				}
			}
		})
	}
	w.until("responses", func() bool { return pending == 0 })
}

func (w *worker) fetch(records int64, exact bool, wait time.Duration) {
	w.send(func(node int) *protocol.ShareFetch {
		return &protocol.ShareFetch{
			Partitions: w.partitions[node], MaxRecords: records, Exact: exact, BatchSize: records, MaxBytes: 1 << 20,
			Deadline: wait,
		}
	})
}

// acknowledge acknowledges all that the worker holds.
func (w *worker) acknowledge(kind protocol.AckType) {
	held := w.held
	slices.SortFunc(held, func(a, b job) int { return int(a.offset - b.offset) })
	w.held = nil
	w.send(func(node int) *protocol.ShareFetch {
		m := &protocol.ShareFetch{AcksOnly: true}
		for _, tp := range w.partitions[node] {
			acks := protocol.PartitionAcks{Partition: tp}
			for _, h := range held {
				if h.tp == tp {
					ack := protocol.Acknowledgement{First: h.offset, Last: h.offset, Types: []protocol.AckType{kind}}
					acks.Batches = append(acks.Batches, ack)
				}
			}
			if len(acks.Batches) > 0 {
				m.Acks = append(m.Acks, acks)
			}
		}
		return m
	})
}

func (w *worker) disconnect() {
	for _, n := range w.nodes {
		n.sys.Send(n.groups.Shares(), &protocol.EndShareSession{GroupID: w.id, MemberID: w.name})
	}
	w.epochs, w.held = [3]int32{}, nil
}

// TestPoisonRecordTakesNoGoodOneOfAnyPartition has workers poll three leaders at once, up to three times before they
// process anything. A worker that holds a poison record fails with all that it holds.
func TestPoisonRecordTakesNoGoodOneOfAnyPartition(t *testing.T) {
	for seed := range uint64(24) {
		rng, limit := rand.New(rand.NewPCG(seed, 0)), []int{2, 3, 5}[seed%3]
		settings := map[string]any{"share.delivery.count.limit": limit, "share.key.order.enable": seed%2 == 0}
		j := newJobs(t, seed, settings)
		good, failures := map[job]bool{}, map[job]int{}
		for _, tp := range slices.Concat(j.partitions[:]...) {
			j.produce(tp, 1, 2, 3, 1)
			j.produce(tp, 4)
			for offset := range int64(5) {
				if rng.IntN(8) == 0 {
					failures[job{tp, offset}] = limit
				} else {
					good[job{tp, offset}] = true
				}
			}
		}
		workers := []*worker{{jobs: j, name: "a"}, {jobs: j, name: "b"}}[:1+seed/12]
		for round := 0; len(good)+len(failures) > 0; round++ {
			if round == 400 {
				t.Fatalf("seed %d: never processed: %v; deliveries left of poison records: %v", seed, good, failures)
			}
			for range 1 + rng.IntN(3) {
				for _, w := range workers {
					w.fetch(1+rng.Int64N(12), rng.IntN(2) == 0, 100*time.Millisecond)
				}
			}
			stuck := false
			for _, w := range workers {
				failed := false
				for _, h := range w.held {
					if !good[h] {
						failed, failures[h] = true, failures[h]-1
						if failures[h] == 0 {
							delete(failures, h)
						}
					}
				}
				switch how := rng.IntN(3); {
				case !failed:
					for _, h := range w.held {
						delete(good, h)
					}
					w.acknowledge(protocol.AckAccept)
				case how == 0:
					w.acknowledge(protocol.AckRelease)
				case how == 1:
					w.disconnect()
				default:
					stuck, w.held = true, nil
				}
			}
			if stuck {
				j.sim.RunFor(jobLock * 11 / 10)
			}
		}
	}
}

// The application is stuck on a poison record, and its client goes on fetching.
func TestStuckMemberLeavesLastDeliveriesToOthers(t *testing.T) {
	j := newJobs(t, 1, map[string]any{"share.delivery.count.limit": 2})
	stuck, other := &worker{jobs: j, name: "stuck"}, &worker{jobs: j, name: "other"}
	j.produce(j.partitions[0][0], 1, 2)
	stuck.fetch(10, false, time.Second)
	other.fetch(10, false, 0)
	j.sim.RunFor(jobLock * 11 / 10)
	stuck.held = nil
	stuck.fetch(10, false, time.Second)
	other.fetch(10, false, time.Second)
	if len(stuck.held) != 0 || len(other.held) != 1 {
		t.Errorf("the stuck member received %v, the other %v", stuck.held, other.held)
	}
}

// Acknowledgements queue behind a fetch on their connection, so a fetch that waits for them must end soon.
func TestFetchDoesNotWaitForItsOwnMember(t *testing.T) {
	j := newJobs(t, 1, map[string]any{"share.delivery.count.limit": 2})
	w := &worker{jobs: j, name: "a"}
	j.produce(j.partitions[0][0], 1, 2)
	w.fetch(10, false, time.Second)
	w.acknowledge(protocol.AckRelease)
	w.fetch(10, false, 100*time.Millisecond)
	clock := j.nodes[0].sys.Clock()
	began := clock.Mono()
	got := w.fetchFrom(0, 20*time.Second)
	if took := clock.Mono() - began; len(w.held) != 1 || len(got) > 0 || took > time.Second {
		t.Errorf("holding %v, the member received %+v after %v", w.held, got, took)
	}
}

func TestReservationEndsWithoutItsBroker(t *testing.T) {
	j := newJobs(t, 1, map[string]any{"share.delivery.count.limit": 2})
	w := &worker{jobs: j, name: "a"}
	j.produce(j.partitions[0][0], 1)
	w.fetch(10, false, time.Second)
	w.acknowledge(protocol.AckRelease)
	w.fetch(10, false, time.Second)
	j.produce(j.partitions[2][0], 1)
	j.sim.RunFor(jobLock / 2)
	w.fetch(10, false, time.Second)
	if len(w.held) != 1 {
		t.Fatalf("during a last delivery the member holds %v", w.held)
	}
	j.nodes[0].process.Kill()
	if got := w.fetchFrom(2, 8*time.Second); len(got) != 1 || len(got[0].Acquired) != 1 {
		t.Errorf("after the lease the member received %+v", got)
	}
}

// A member that fails closes its sessions one after the other, and a fetch on another broker may still be waiting.
func TestClosingMemberReceivesNoLastDelivery(t *testing.T) {
	j := newJobs(t, 1, map[string]any{"share.delivery.count.limit": 2})
	w := &worker{jobs: j, name: "a"}
	j.produce(j.partitions[0][0], 1)
	j.produce(j.partitions[2][0], 1)
	w.fetch(10, false, time.Second)
	w.acknowledge(protocol.AckRelease)
	j.nodes[0].sys.Send(j.nodes[0].groups.Shares(), &protocol.EndShareSession{GroupID: j.id, MemberID: w.name})
	j.sim.RunFor(100 * time.Millisecond)
	if got := w.fetchFrom(2, time.Second); len(got) > 0 {
		t.Errorf("the member received %+v", got)
	}
}

// fetchFrom fetches from one node.
func (w *worker) fetchFrom(node int, wait time.Duration) []protocol.ShareFetchedRow {
	n := w.nodes[node]
	m := &protocol.ShareFetch{
		GroupID: w.id, MemberID: w.name, Epoch: w.epochs[node], MaxRecords: 10, MaxBytes: 1 << 20,
		Deadline: n.sys.Clock().Mono() + wait,
	}
	w.epochs[node]++
	shares := func() (actors.PID, protocol.Code) { return n.groups.Shares(), protocol.None }
	got, ok := asked[*protocol.ShareFetched](n, shares, m)
	if !ok || got.Code != protocol.None {
		w.t.Fatalf("%s on node %d: %+v", w.name, node, got)
	}
	return got.Rows
}
