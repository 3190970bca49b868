package scenarios

import (
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/internal/workload"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// node is one broker of the cluster: a machine, whose disk and clocks outlive the processes on it. Whatever ends a process, another one
// starts a while later.
type node struct {
	run     *run
	id      protocol.NodeID // from 1
	address netip.AddrPort  // where it listens
	host    *sim.Host
	life    *life // of the running process; nil while there is none

	powerLosses    int
	down, sessions *sim.Stream
	restarting     bool // the next start is arranged
	wasFull        bool // the disk was, at some time
	rotNext        int  // bits to rot while the node is down
	newDisk        bool // comes while the node is down
	livesBefore    int  // the last one, of any node, that began before this one got its disk

	overrides map[string]string // of its settings
	refused   func(error)       // if set, is told why a process exits, which is then no violation
}

func newNode(r *run, id protocol.NodeID) *node {
	return newNamedNode(r, id, fmt.Sprint("node-", id))
}

func newNamedNode(r *run, id protocol.NodeID, name string) *node {
	return &node{
		run: r, id: id, address: netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), 9091+uint16(id)),
		host: r.world.NewHost(name), down: r.world.Stream(name + "/downtime"), sessions: r.world.Stream(name + "/sessions"),
	}
}

// reached is the node as clients see it.
func (n *node) reached() workload.Node {
	return workload.Node{Address: n.address.String(), Host: n.host, Accept: n.accept, Server: func() check.Server { return n.life.server }}
}

// ready reports whether clients are let in.
func (n *node) ready() bool { return n.life != nil && n.life.ready }

// fault notes that something befell the node.
func (n *node) fault(f check.Fault) {
	f.Node = n.id
	n.run.stage.Rec.Fault(f)
}

// boot starts a process.
func (n *node) boot() {
	r, p := n.run, n.host.Boot()
	r.lives++
	p.OnDeath(n.died)
	if !r.healed && r.plan.CrashInRecovery > 0 && p.Life > 1 && n.down.Chance(r.plan.CrashInRecovery) {
		r.count("crashes in recovery")
		n.crashPoint(n.down, 80)
	}
	n.life = startLife(n, p, check.Server{Node: n.id, Life: r.lives, Era: n.powerLosses})
}

// join starts a node that was not there when the cluster began.
func (n *node) join() {
	n.run.count("nodes that join")
	n.restarting = false
	n.boot()
}

// died hears of every end of a process, whoever ended it, and arranges the next start.
func (n *node) died() {
	n.life = nil
	if !n.restarting {
		n.bootLater()
	}
}

func (n *node) bootLater() {
	n.restarting = true
	wait := n.down.Exp(n.run.plan.Downtime)
	n.run.world.After(wait, func() {
		if n.rotNext > 0 && !n.run.healed {
			n.rotBits()
		}
		// A crash at a disk operation left it open which kind it was.
		if last := n.host.Last(); last != nil && last.EndedAtOperation() {
			if n.down.Chance(0.6) {
				n.losePower(last)
			} else {
				n.kill(last)
			}
		}
		if n.newDisk {
			n.insertDisk()
		}
		n.restarting = false
		n.boot()
	})
}

// crash ends the process and starts another after a while; power also takes what was not synced.
func (n *node) crash(power bool) {
	p := n.host.Process()
	if p == nil {
		if !n.restarting {
			n.bootLater()
		}
		return
	}
	if power {
		n.losePower(p)
	} else {
		n.kill(p)
	}
}

// kill ends a process, which may be dead already, and not the machine. What an fsync failed to write is then as lost as by a power loss.
func (n *node) kill(p *sim.Process) {
	n.run.count("kills")
	n.fault(check.Fault{Kind: check.ProcessKill})
	n.dropped(p.Kill())
}

// dropped notes that the end of a process took pages which could not be written, if it did.
func (n *node) dropped(pages bool) {
	if pages {
		n.run.count("pages dropped after a failed sync")
		n.fault(check.Fault{Kind: check.PowerLoss, Note: "pages dropped after a failed sync"})
		n.powerLosses++
	}
}

// losePower also ends a process that is dead already, in the middle of an operation.
func (n *node) losePower(p *sim.Process) {
	if only := n.run.plan.Unplugged; only != 0 && only != n.id {
		n.kill(p)
		return
	}
	n.run.count("power losses")
	n.fault(check.Fault{Kind: check.PowerLoss})
	n.powerLosses++
	p.PowerLoss(sim.DrawCrash(n.down))
}

// crashPoint ends the process at one of its next disk operations.
func (n *node) crashPoint(s *sim.Stream, within int) {
	effect := sim.CrashBefore
	if s.Chance(0.5) {
		effect = sim.CrashAfter
	}
	n.host.Disk.Inject(&sim.Rule{Op: sim.OpAny, Pattern: "*", Skip: s.IntN(within), Times: 1, Effect: effect})
}

func (n *node) inject(s *sim.Stream, op sim.Op, effect sim.Effect) {
	n.host.Disk.Inject(&sim.Rule{Op: op, Pattern: "*", Skip: s.IntN(20), Times: 1, Effect: effect})
}

func (n *node) pause(s *sim.Stream) {
	p := n.host.Process()
	if p == nil {
		return
	}
	n.run.count("pauses")
	n.run.world.Trace.Printf("%s: pause", n.host.Name)
	p.Pause()
	n.run.world.After(10*time.Millisecond+s.Exp(time.Second), p.Resume)
}

// jump moves the wall clock, at most by hours: a day would expire producers, as it may.
func (n *node) jump(s *sim.Stream) {
	n.run.count("clock jumps")
	d := s.Duration(-time.Minute, time.Minute)
	if s.Chance(0.2) {
		d = s.Duration(-2*time.Hour, 2*time.Hour)
	}
	n.host.Skew = min(max(n.host.Skew+d, -3*time.Hour), 3*time.Hour)
}

// fillDisk leaves almost no space for a while.
func (n *node) fillDisk(s *sim.Stream) {
	d := n.host.Disk
	if d.Capacity > 0 {
		return
	}
	n.run.count("full disks")
	n.wasFull = true
	n.fault(check.Fault{Kind: check.DiskFull})
	d.Capacity = max(d.Used()+s.Between(0, 64<<10), 4096)
	n.run.world.Trace.Printf("%s: the disk has room for %d bytes", n.host.Name, d.Capacity-d.Used())
	n.run.world.After(s.Exp(time.Second), func() { d.Capacity = 0 })
}

// descriptors lets the system run short of them for a while.
func (n *node) descriptors(s *sim.Stream) {
	n.run.count("shortages of descriptors")
	n.wasFull = true // refusals are answered as those of a full disk
	n.fault(check.Fault{Kind: check.DiskFull})
	d := n.host.Disk
	r := d.Inject(&sim.Rule{Op: sim.OpAny, Pattern: "*", Chance: s.Float64(), Effect: sim.EMFILE})
	n.run.world.After(s.Exp(time.Second), func() { d.Withdraw(r) })
}

// split parts the node from the clients for a while.
func (n *node) split(s *sim.Stream) {
	n.run.count("splits")
	n.host.Split = true
	n.run.world.After(s.Exp(time.Second), func() { n.host.Split = false })
}

// rot makes a bit rot while the node is down: damage under a running node, in bytes it has checked already, is a scrub's business.
func (n *node) rot(*sim.Stream) {
	n.rotNext++
	n.crash(false)
}

// replaceDisk ends the node, which comes back with an empty disk.
func (n *node) replaceDisk() {
	n.newDisk = true
	n.crash(false)
}

// insertDisk puts the empty disk in. What had no replica is lost, and has no leader from then on.
func (n *node) insertDisk() {
	n.newDisk = false
	n.run.count("disks replaced")
	n.host.Disk.Replace()
	n.livesBefore = n.run.lives
	if n.run.plan.Clients.Replicas == 1 {
		n.fault(check.Fault{Kind: check.MediaDestroyed, Note: "a new disk"})
		n.run.damage.all = true
	}
}

// noteLost notes which partitions had their only replica on the disk that was replaced, as those have that a client made with its request for metadata. They
// have no leader, and a transaction that wrote there does not end, until the administrator has anybody lead or deletes the topic.
func (n *node) noteLost() {
	if n.livesBefore == 0 || !n.ready() {
		return
	}
	for t := range n.life.broker.Images().Load().EachTopic {
		for i, p := range t.EachPartition {
			if key := (protocol.TopicPartition{Topic: t.ID, Partition: i}); p.Leader == protocol.NoNode && slices.Equal(p.ISR, []protocol.NodeID{n.id}) && !n.run.damage.of(key) {
				n.run.count("partitions lost with a disk")
				n.fault(check.Fault{Kind: check.MediaDestroyed, Key: key, Note: "a new disk"})
				n.run.damage.add(key)
			}
		}
	}
}

// rotBits damages durable bits of record files; what promises nothing from then on are only those partitions.
func (n *node) rotBits() {
	for ; n.rotNext > 0; n.rotNext-- {
		name, _, ok := n.host.Disk.Rot(n.down, func(name string) bool {
			_, isLog := storage.ParseDirName(path.Base(path.Dir(name)))
			return isLog && strings.HasSuffix(name, ".log")
		})
		if !ok {
			return
		}
		if n.run.count("rotten bits"); n.run.plan.Clients.Replicas > 1 {
			continue
		}
		key, _ := storage.ParseDirName(path.Base(path.Dir(name)))
		n.fault(check.Fault{Kind: check.MediaDestroyed, Key: key, Note: name})
		n.run.damage.add(key)
	}
}

// heal ends every fault of the machine: the disk works, nothing is late, clocks go right, clients reach it.
func (n *node) heal() {
	n.host.Disk.Heal()
	n.host.Timing, n.host.Split = sim.DefaultTiming, false
	n.host.SetDrift(0)
	n.host.Skew = 0
	if p := n.host.Process(); p != nil {
		p.Resume()
	}
}
