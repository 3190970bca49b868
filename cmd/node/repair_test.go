package node

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// copies are three nodes with three partitions that all of them have, each leading one, and what was acknowledged in them.
type copies struct {
	*fleet
	topic protocol.TopicID
	rots  *sim.Stream
	acked [3][]string
}

func newCopies(t *testing.T, dirs string) *copies {
	c := &copies{fleet: newFleet(t, 3)}
	c.rots = c.world.Stream("rot")
	for _, s := range c.ships {
		s.dirs = dirs
		s.more = []protocol.ConfigEntry{{Key: "min.insync.replicas", Value: "2"}, {Key: "default.replication.factor", Value: "3"},
			{Key: "broker.rack", Value: s.Name}, {Key: "replica.selector.class", Value: config.RackAwareSelector}}
		s.boot(3)
	}
	c.ready(c.ships...)
	row := c.ships[0].create("t", 3)
	if row.Failed() {
		t.Fatal(row.Fault)
	}
	c.topic = row.ID
	c.whole()
	return c
}

func (c *copies) at(number int) protocol.TopicPartition {
	return protocol.TopicPartition{Topic: c.topic, Partition: int32(number)}
}

// whole waits until all three are in sync with all partitions, and their preferred replicas lead.
func (c *copies) whole() {
	c.t.Helper()
	names, asked := []protocol.NamedPartition{{Topic: "t"}, {Topic: "t", Partition: 1}, {Topic: "t", Partition: 2}}, false
	c.until("all in sync", func() bool {
		topic, _ := c.ships[0].node.Images().Load().TopicByID(c.topic)
		done, synced := topic != nil, topic != nil
		for i := range c.acked {
			if topic == nil {
				break
			}
			p, _ := topic.Partition(int32(i))
			synced = synced && len(p.ISR) == 3
			h := c.ships[p.Replicas[0]-1].node.Table().Get(c.at(i))
			done = done && synced && h != nil && h.View().Leader
		}
		if synced && !done && !asked {
			asked = true
			c.ships[0].node.System().Ask(c.ships[0].node.controller(), &protocol.ElectLeaders{Partitions: names}, 0, func(any, error) { asked = false })
		}
		return done
	})
}

// leader is the node that leads a partition when all is well.
func (c *copies) leader(number int) *ship {
	topic, _ := c.ships[0].node.Images().Load().TopicByID(c.topic)
	p, _ := topic.Partition(int32(number))
	return c.ships[p.Leader-1]
}

// roles are the node that leads a partition, and the two others.
func (c *copies) roles(number int) (leader, one, another *ship) {
	i := slices.Index(c.ships, c.leader(number))
	return c.ships[i], c.ships[(i+1)%3], c.ships[(i+2)%3]
}

// produce has some batches acknowledged in every partition.
func (c *copies) produce(batches int) {
	c.t.Helper()
	for range batches {
		for i := range c.acked {
			value, batch := c.next(i)
			c.until("an acknowledgement", func() bool { return c.acknowledged(i, batch) })
			c.acked[i] = append(c.acked[i], value)
		}
	}
}

// next is what a partition is to be given next.
func (c *copies) next(number int) (value string, batch record.Batch) {
	c.t.Helper()
	value = fmt.Sprint(number, len(c.acked[number])) + strings.Repeat("x", 500)
	b := record.NewBuilder(record.Options{ProducerID: -1, Epoch: -1, BaseSequence: -1})
	b.Append(1000, nil, []byte(value), nil)
	batch, err := b.Build()
	if err != nil {
		c.t.Fatal(err)
	}
	return value, batch
}

// acknowledged has the leader append a batch; false if it leads no more.
func (c *copies) acknowledged(number int, batch record.Batch) bool {
	s, answer := c.leader(number), (*protocol.Produced)(nil)
	if s.node.Table().Get(c.at(number)).PID.IsZero() {
		return false
	}
	m := &protocol.Produce{Partition: c.at(number), LeaderEpoch: protocol.NoLeaderEpoch, Acks: -1, Deadline: s.node.System().Clock().Mono() + time.Minute, Batch: slices.Clone(batch)}
	s.node.System().Ask(s.node.Table().Get(c.at(number)).PID, m, 0, func(reply any, _ error) { answer, _ = reply.(*protocol.Produced) })
	c.until("an answer", func() bool { return answer != nil })
	if answer.Code == protocol.RequestTimedOut && strings.Contains(answer.Reason, "no space left") {
		return false // the disk refused the batch after the log had accepted it
	}
	if answer.Failed() && answer.Code != protocol.NotLeaderOrFollower && answer.Code != protocol.KafkaStorageError {
		c.t.Fatal(answer.Fault)
	}
	return !answer.Failed()
}

// read reads the log of a replica, up to damage or the end.
func (c *copies) read(s *ship, number int) (values []string, err error) {
	v := s.node.Table().Get(c.at(number)).View()
	if v.Log == nil {
		return nil, fmt.Errorf("offline: %s", v.Reason)
	}
	err = v.Log.EachBatch(0, v.LogEndOffset, nil, func(b record.Batch) error {
		return b.Each(nil, func(r record.Record) error {
			values = append(values, string(r.Value))
			return nil
		})
	})
	return values, err
}

// rot flips a bit in the segments of a machine whose node does not run, and returns the partition that has it.
func (c *copies) rot(s *ship) int {
	c.t.Helper()
	name, _, ok := s.Disk.Rot(c.rots, func(name string) bool { return strings.Contains(name, c.topic.String()) && path.Ext(name) == ".log" })
	if !ok {
		c.t.Fatal("nothing to rot")
	}
	tp, _ := storage.ParseDirName(path.Base(path.Dir(name)))
	return int(tp.Partition)
}

// repairs counts the logs that a node has got back from another one since it started.
func (s *ship) repairs() (n int) {
	for _, line := range s.log {
		if line == "corrupt log repaired" {
			n++
		}
	}
	return n
}

// stop ends a node in good order.
func (c *copies) stop(s *ship) {
	c.t.Helper()
	stopped := false
	s.node.CloseLogs(0, func(error) { stopped = true })
	c.until("a clean stop", func() bool { return stopped })
	s.Process().Kill()
}

// same checks that all three have what was acknowledged, and nothing else; what was answered with an error may be there twice.
func (c *copies) same() {
	c.t.Helper()
	c.whole()
	for _, s := range c.ships {
		for i, acked := range c.acked {
			values, err := c.read(s, i)
			if values = slices.Compact(values); err != nil || !slices.Equal(values, acked) {
				c.t.Fatalf("%s has %d records of %d in %d: %v", s.Name, len(values), len(acked), i, err)
			}
		}
	}
}

// A bit flips under a running node, in what it has checked before, and is found when it is to be copied: on every node, the controller among them.
func TestWhatRotsUnderARunningNodeIsNotCopied(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(10)
	for _, s := range c.ships {
		c.stop(s)
		s.boot(3)
		c.ready(s)
		c.same()
	}
	for _, s := range c.ships {
		number := c.rot(s)
		v := s.node.Table().Get(c.at(number)).View()
		for from := int64(0); from < v.LogEndOffset; {
			span, err := v.Log.Locate(from, v.LogEndOffset, 1)
			if err != nil {
				t.Fatal(err)
			}
			if _, err = v.Log.Copy(span, make([]byte, span.Len)); errors.Is(err, storage.ErrCorrupt) {
				break
			}
			from = span.NextOffset
			span.Release()
		}
		began := c.world.Now()
		c.until("the damaged log is whole again", func() bool { return s.repairs() == 1 })
		if took := c.world.Now() - began; took > 5*time.Second {
			t.Errorf("%s: the repair took %v", s.Name, took)
		}
		c.same()
	}
}

// A bit flips on one of three disks, again and again, while its node is down, after a crash or a clean stop. Whoever comes across it, the replica that has
// it withdraws and gets the batch from another one; nothing acknowledged is lost or changed anywhere.
func TestDamageOnOneDiskIsRepairedFromAnother(t *testing.T) {
	c := newCopies(t, "logs")
	led, followed := 0, 0
	for round := 0; round < 12 || led == 0 && round < 60; round++ { // where a bit rots is chance
		c.produce(10)
		victim := c.ships[round%3]
		c.stop(victim)
		if round%2 == 1 { // a crash, with all on the disk
			victim.boot(3)
			c.ready(victim)
			victim.Process().Kill()
		}
		number := c.rot(victim)
		before := victim.repairs()
		victim.boot(3)
		c.ready(victim)
		if round%4 < 2 {
			c.whole() // it leads what it led
		}
		if c.leader(number) == victim {
			led++
		} else {
			followed++
		}
		c.until("the damage is found", func() bool {
			_, err := c.read(victim, number)
			return err != nil || victim.repairs() > before
		})
		c.until("the damaged log is whole again", func() bool { return victim.repairs() > before })
		c.same()
	}
	if led == 0 || followed == 0 {
		t.Errorf("%d leaders and %d followers were damaged", led, followed)
	}
}

// A disk of one node fails while most of what is on it is idle. What it led others lead, nobody counts on it, and the node goes on with its other one; after
// a restart with a disk that works all is as before.
func TestAFailedDirectoryIsLedByOthers(t *testing.T) {
	for _, op := range []sim.Op{sim.OpAny, sim.OpWrite} { // a disk that is gone, and one that can still be read
		c := newCopies(t, "a,b")
		c.ships[0].create("idle", 24)
		c.produce(3)
		c.whole()
		victim, others := c.ships[2], c.ships[:2]
		in := func(dir string) (all []protocol.TopicPartition) {
			victim.node.Table().Each(func(h *partition.Handle) bool {
				if h.Dir == dir {
					all = append(all, h.Partition)
				}
				return true
			})
			return all
		}
		broken, fine := in("b"), in("a")
		var rules []*sim.Rule
		for _, pattern := range []string{"b", "b/*", "b/*/*"} {
			rules = append(rules, victim.Disk.Inject(&sim.Rule{Op: op, Pattern: pattern, Effect: sim.EIO}))
		}
		partitionOf := func(tp protocol.TopicPartition) *image.Partition {
			topic, _ := others[0].node.Images().Load().TopicByID(tp.Topic)
			p, _ := topic.Partition(tp.Partition)
			return p
		}
		c.produce(3)
		c.until("nobody counts on the failed disk", func() bool {
			return !slices.ContainsFunc(broken, func(tp protocol.TopicPartition) bool {
				p := partitionOf(tp)
				return p.Leader == 3 || slices.Contains(p.ISR, 3)
			})
		})
		leads := 0
		for _, tp := range fine {
			p := partitionOf(tp)
			if !slices.Contains(p.ISR, 3) {
				t.Errorf("%v: a partition in the other directory is not in sync: %v", tp, p.ISR)
			}
			if p.Leader == 3 {
				leads++
			}
		}
		if leads == 0 || len(broken) < 5 {
			t.Errorf("%d partitions were on the failed disk, of the others the node leads %d", len(broken), leads)
		}
		if row := others[0].create("new", 3); row.Failed() {
			t.Errorf("a new topic: %v", row.Fault)
		}
		if now := in("b"); len(now) != len(broken) {
			t.Errorf("new partitions are on the failed disk: %v, before %v", now, broken)
		}
		for _, r := range rules {
			victim.Disk.Withdraw(r)
		}
		victim.Process().Kill()
		victim.boot(3)
		c.ready(victim)
		c.until("all in sync", func() bool {
			return !slices.ContainsFunc(broken, func(tp protocol.TopicPartition) bool { return len(partitionOf(tp).ISR) < 3 })
		})
		c.same()
	}
}

// Somebody deletes the directory of a partition while its node is down.
func TestAReplicaWhoseDirectoryIsGoneIsFilledAgain(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(5)
	for _, s := range c.ships {
		c.stop(s)
		dir := storage.DirName(c.at(1))
		if err := s.Disk.Inspect("logs").RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		s.boot(3)
		c.ready(s)
		c.until("the log is there again", func() bool { return s.repairs() > 0 })
		c.same()
	}
}

// Whoever has no room for what clients send does not keep them from those who have. When there is room again all have everything.
func TestANodeWithAFullDiskGivesWay(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(5)
	full := c.ships[1]
	full.Disk.Capacity = full.Disk.Used()
	c.produce(50)
	complaints := 0
	for _, line := range full.log {
		if strings.HasPrefix(line, "cannot append records fetched from the leader") {
			complaints++
		}
	}
	c.world.RunFor(time.Minute)
	if complaints == 0 || complaints > 3*3 {
		t.Errorf("the log of the full node says %d times that it takes nothing", complaints)
	}
	full.Disk.Capacity = 0
	c.same()
}

// Those in sync with a leader have to have what it acknowledges. One that has no room is so no more, as soon as it says so and not when it has been behind for long.
// It is in sync again until the next record comes, for it has all there is, if there is room for its metadata.
func TestAFullDiskHoldsNobodyUp(t *testing.T) {
	for name, fill := range map[string]func(*sim.Disk){
		"no byte": func(d *sim.Disk) { d.Capacity = d.Used() },
		"none for the topic": func(d *sim.Disk) {
			d.Inject(&sim.Rule{Op: sim.OpWrite, Pattern: "logs/[^_]*/*.log", Effect: sim.ENOSPC})
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCopies(t, "logs")
			c.produce(5)
			full := c.ships[1]
			fill(full.Disk)
			for i := range c.acked {
				if _, batch := c.next(i); c.leader(i) == full {
					c.acknowledged(i, batch) // or not, and another one leads by the time that it comes again
				}
			}
			for range 10 {
				c.world.RunFor(300 * time.Millisecond)
				began := c.world.Now()
				c.produce(1)
				if took := c.world.Now() - began; took > 500*time.Millisecond {
					t.Errorf("three records took %v", took)
				}
			}
		})
	}
}

// A replica that has no room is needed as long as too few others are in sync, and asks its leader less and less often. It is not needed any more as soon as
// another one is back.
func TestAFullDiskHoldsNobodyUpOnceAnotherNodeIsBack(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(5)
	leader, away, full := c.roles(0)
	cut := func(cut bool) {
		for _, s := range []*ship{leader, full} {
			c.world.Wire(away.Host, s.Host).Cut, c.world.Wire(s.Host, away.Host).Cut = cut, cut
		}
	}
	inSync := func() int {
		topic, _ := leader.node.Images().Load().TopicByID(c.topic)
		p, _ := topic.Partition(0)
		return len(p.ISR)
	}
	cut(true)
	c.until("that one is out of sync", func() bool { return inSync() == 2 })
	full.Disk.Inject(&sim.Rule{Op: sim.OpWrite, Pattern: "logs/[^_]*/*.log", Effect: sim.ENOSPC})
	full.Disk.Inject(&sim.Rule{Op: sim.OpWrite, Pattern: "logs/*journal*", Effect: sim.ENOSPC})
	_, batch := c.next(0)
	answered := false
	m := &protocol.Produce{Partition: c.at(0), LeaderEpoch: protocol.NoLeaderEpoch, Acks: -1, Deadline: leader.node.System().Clock().Mono() + time.Minute, Batch: batch}
	leader.node.System().Ask(leader.node.Table().Get(c.at(0)).PID, m, 0, func(any, error) { answered = true })
	c.world.RunFor(7 * time.Second)
	if answered {
		t.Fatal("answered with one replica")
	}
	cut(false)
	c.until("that it is back", func() bool { return inSync() == 3 || answered })
	back := c.world.Now()
	c.until("an answer", func() bool { return answered }) // or that it is to be sent again
	c.produce(1)
	if took := c.world.Now() - back; took > 500*time.Millisecond {
		t.Errorf("records waited for %v after another replica was in sync", took)
	}
}

// After a crash, a log with a hole before intact batches waits for the other replicas. A shutdown in that time leaves
// the log untouched and the directory without its marker, so that the next start continues the repair.
func TestAShutdownLeavesAnUnfinishedRecoveryToTheNextStart(t *testing.T) {
	c := newCopies(t, "logs")
	c.produce(40)
	s := c.ships[0]
	c.stop(s)
	const marker = ".kafka_cleanshutdown"
	for _, name := range []string{
		marker, storage.PositionsName, storage.RecoveryPointsName, "flush-journal-0", "flush-journal-1",
	} {
		if err := s.Disk.Inspect("logs").Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	number := c.rot(s)
	s.boot(3)
	c.until("the log waits for other replicas", func() bool {
		h := s.node.Table().Get(c.at(number))
		return h != nil && strings.Contains(h.View().Reason, storage.ErrTail.Error())
	})
	stopped := false
	s.node.CloseLogs(0, func(err error) {
		if stopped = true; err != nil {
			t.Errorf("shutdown: %v", err)
		}
	})
	c.until("the shutdown", func() bool { return stopped })
	if !slices.Contains(s.log, "log recovery is unfinished; the next start continues it") {
		t.Errorf("no warning in %q", s.log)
	}
	if _, marked := s.Disk.Durable("logs/" + marker); marked {
		t.Error("the directory is marked as clean")
	}
	s.Process().Kill()
	s.boot(3)
	c.ready(s)
	c.same()
	if !slices.Contains(s.log, "patching a corrupt log") {
		t.Errorf("the log was not patched: %q", s.log)
	}
}
