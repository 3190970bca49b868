package node

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/membership"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const batchBytes = 10_000

// volume is the file system of one log directory. Only segments of user topics and other data count as used.
type volume struct {
	capacity, other int64
	peak            int64 // percent
}

type volumeFS struct {
	env.FS
	*volume
}

func (v volumeFS) Space() (available, total int64, err error) {
	used := v.other
	dirs, _ := v.ReadDir(".")
	for _, d := range dirs {
		if d.IsDir && !strings.HasPrefix(d.Name, "__cluster") {
			files, _ := v.ReadDir(d.Name) // it may be gone
			for _, f := range files {
				if path.Ext(f.Name) == ".log" {
					used += f.Size
				}
			}
		}
	}
	v.peak = max(v.peak, 100*used/v.capacity)
	return max(0, v.capacity-used), v.capacity, nil
}

// farm is a fleet with gossip, in which the last node has small disks.
type farm struct {
	*fleet
	small   *ship
	volumes []*volume
	members []membership.Member
	frozen  bool // gossip
}

// Members implements membership.Hints.
func (f *farm) Members() []membership.Member { return f.members }

// newFarm starts all nodes but the small one, which gets a log directory for each capacity in batches.
func newFarm(t *testing.T, nodes int, capacities ...int64) *farm {
	f := &farm{fleet: newFleet(t, nodes), members: make([]membership.Member, nodes)}
	for i, s := range f.ships {
		s.more = []protocol.ConfigEntry{
			{Key: "auto.balance.interval.ms", Value: "200"}, {Key: "auto.replica.repair.after.ms", Value: "2000"},
			{Key: "replica.lag.time.max.ms", Value: "2000"},
		}
		s.hints = func(func()) membership.Hints { return f }
		s.publish = func(l membership.Load) {
			if !f.frozen {
				f.members[i] = membership.Member{Node: protocol.NodeID(s.id), Load: l}
			}
		}
	}
	var dirs []string
	for i, batches := range capacities {
		f.volumes, dirs = append(f.volumes, &volume{capacity: batches * batchBytes}), append(dirs, fmt.Sprint("d", i))
	}
	f.small = f.ships[nodes-1]
	f.small.dirs = strings.Join(dirs, ",")
	f.small.wrap = func(dir string, fs env.FS) env.FS {
		return volumeFS{fs, f.volumes[slices.Index(dirs, path.Base(dir))]}
	}
	for _, s := range f.ships[:nodes-1] {
		s.boot(nodes - 1)
	}
	f.ready(f.ships[:nodes-1]...)
	return f
}

func (f *farm) startSmall() {
	f.small.boot(0)
	f.ready(f.small)
	f.world.RunFor(time.Second)
}

func (f *farm) state(topic string) *image.Partition {
	_, p := f.ships[0].partition(topic, 0)
	return p
}

func (f *farm) move(topic string, pinning protocol.Pinning, to ...protocol.NodeID) protocol.Fault {
	at := protocol.NamedPartition{Topic: topic}
	return f.ships[0].reassign(protocol.Reassignment{NamedPartition: at, Replicas: to, Pinning: pinning})[0].Fault
}

func (f *farm) settled(topic string, on ...protocol.NodeID) {
	f.t.Helper()
	f.until(fmt.Sprint(topic, " in sync on ", on), func() bool {
		p := f.state(topic)
		return !p.Moving() && len(p.ISR) == len(on) && slices.Equal(slices.Sorted(slices.Values(p.Replicas)), on)
	})
}

// topic creates a pinned partition with some batches.
func (f *farm) topic(name string, batches int, on ...protocol.NodeID) {
	f.t.Helper()
	if row := f.ships[0].create(name, 1); row.Failed() || f.move(name, protocol.Pin, on...).Failed() {
		f.t.Fatalf("%+v", row)
	}
	f.settled(name, on...)
	f.write(name, batches)
}

// write appends batches and lets gossip report them.
func (f *farm) write(topic string, batches int) {
	f.t.Helper()
	f.world.RunFor(time.Second)
	for batches > 0 {
		b := record.NewBuilder(record.Options{ProducerID: -1, Epoch: -1, BaseSequence: -1})
		b.Append(1000, nil, make([]byte, batchBytes), nil)
		batch, err := b.Build()
		if err != nil {
			f.t.Fatal(err)
		}
		tp, p := f.ships[0].partition(topic, 0)
		n, answered := f.ships[p.Leader-1].node, false
		m := &protocol.Produce{Partition: tp, LeaderEpoch: protocol.NoLeaderEpoch, Acks: 1, Batch: batch}
		m.Deadline = n.System().Clock().Mono() + time.Minute
		n.System().Ask(n.Table().Get(tp).PID, m, 0, func(reply any, err error) {
			answered = true
			if err == nil && reply.(*protocol.Produced).Code == protocol.NotLeaderOrFollower {
				batches++ // a move has raised the leader epoch; producers retry
			} else if err != nil || reply.(*protocol.Produced).Failed() {
				f.t.Errorf("%+v, %v", reply, err)
			}
		})
		f.until("an acknowledgement", func() bool { return answered })
		batches--
	}
	f.world.RunFor(time.Second)
}

func (f *farm) neverAbove(percent int64) {
	f.t.Helper()
	f.world.RunFor(10 * time.Second)
	for i, v := range f.volumes {
		if v.peak > percent {
			f.t.Errorf("directory %d reached %d%%", i, v.peak)
		}
	}
}

func (f *farm) dirOf(topic string) string {
	tp, _ := f.small.partition(topic, 0)
	if h := f.small.node.Table().Get(tp); h != nil {
		return path.Base(h.Dir)
	}
	return ""
}

func TestReplicaOfARemovedNodeWaitsForOneDiskWithRoom(t *testing.T) {
	f := newFarm(t, 4, 30, 30)
	f.topic("t", 40, 1, 2, 3)
	f.startSmall()
	f.ships[2].Process().Kill()
	f.world.RunFor(5 * time.Second)
	n := f.ships[0].node
	n.System().Ask(n.controller(), &protocol.UnregisterBroker{Node: 3}, 0, func(any, error) {})
	f.neverAbove(0)
	if _, registered := n.Images().Load().Node(3); registered || f.state("t").Moving() {
		t.Fatalf("registered %v, %+v", registered, f.state("t"))
	}
	f.volumes[1].capacity *= 2
	f.settled("t", 1, 2, 4)
	if f.state("t").Pinned() || f.dirOf("t") != "d1" {
		t.Errorf("%+v in %s", f.state("t"), f.dirOf("t"))
	}
}

func TestJoiningNodeGetsOnlyWhatFits(t *testing.T) {
	f := newFarm(t, 3, 25)
	for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
		f.topic(name, 10, 1, 2)
		f.move(name, protocol.Unpin, 1, 2)
	}
	f.startSmall()
	f.neverAbove(70)
	if f.small.node.Table().Len() != 1 {
		t.Errorf("%d replicas", f.small.node.Table().Len())
	}
}

func TestReassignmentThatDoesNotFit(t *testing.T) {
	f := newFarm(t, 2, 30)
	f.topic("known", 40, 1)
	f.topic("grown", 1, 1)
	f.startSmall()
	if fault := f.move("known", protocol.Pin, 2); !strings.Contains(fault.Reason, "free disk space") {
		t.Errorf("not refused: %+v", fault)
	}

	f.volumes[0].capacity *= 10
	f.write("grown", 40)
	f.frozen = true
	f.volumes[0].capacity /= 10
	if fault := f.move("grown", protocol.Pin, 2); fault.Failed() {
		t.Fatal(fault)
	}
	f.frozen = false
	f.neverAbove(84)
	if !f.state("grown").Moving() || !f.ships[0].node.LoadReports()[2].Waiting {
		t.Fatalf("the pinned move does not wait: %+v", f.state("grown"))
	}
	f.move("grown", protocol.Unpin, 2)
	f.settled("grown", 1) // cancelled

	f.volumes[0].capacity *= 2
	f.world.RunFor(time.Second)
	f.move("grown", protocol.Pin, 2)
	f.settled("grown", 2)
}

func TestMoveBetweenDirectoriesDoesNotFillOne(t *testing.T) {
	f := newFarm(t, 2, 100, 20)
	f.startSmall()
	f.topic("t", 30, 2)
	tp, _ := f.small.partition("t", 0)
	dir := f.small.node.logDirs()[1].path
	m := &partition.AlterLogDirs{Replicas: []partition.WantedDir{{Partition: tp, Dir: dir}}}
	f.small.node.System().Ask(f.small.node.Partitions(), m, 0, func(any, error) {})
	f.neverAbove(84)
	if !slices.Contains(f.small.log, "cannot move a replica to another log directory") || f.dirOf("t") != "d0" {
		t.Errorf("in %s: %q", f.dirOf("t"), f.small.log)
	}
}

func TestReplicasLeaveAFullDirectory(t *testing.T) {
	f := newFarm(t, 4, 100, 50)
	f.startSmall()
	f.topic("t", 10, 1, 2, 4)
	if f.dirOf("t") != "d0" {
		t.Fatalf("in %q", f.dirOf("t"))
	}
	f.volumes[0].other = f.volumes[0].capacity
	f.until("in the other directory", func() bool { return f.dirOf("t") == "d1" })
	f.write("t", 1)
	f.settled("t", 1, 2, 4)

	f.volumes[1].other = f.volumes[1].capacity
	f.small.Disk.Inject(&sim.Rule{Op: sim.OpWrite, Pattern: "d1/[^_]*-0/*.log", Effect: sim.ENOSPC})
	f.write("t", 1)
	f.settled("t", 1, 2, 3)
}

func TestRepairedPartitionRegainsItsRack(t *testing.T) {
	f := newFarm(t, 4, 100)
	for i, s := range f.ships {
		s.more = append(s.more, protocol.ConfigEntry{Key: "broker.rack", Value: "aabc"[i : i+1]})
		if s != f.small {
			s.Process().Kill()
			s.boot(0)
		}
	}
	f.startSmall()
	f.topic("t", 1, 1, 3, 4)
	f.small.Process().Kill()
	f.settled("t", 1, 2, 3)
	f.startSmall()
	f.until("three racks", func() bool { return slices.Contains(f.state("t").ISR, 4) && !f.state("t").Moving() })
	if p := f.state("t"); !slices.Contains(p.Replicas, 3) || p.Pinned() {
		t.Errorf("%+v", p)
	}
}
