package scenarios

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type operatorFault struct {
	name       string
	play       func(*operator)
	spareNodes int // without replicas, to keep the metadata quorum
}

// operatorFaults are taken in turn, by the seed.
var operatorFaults = []operatorFault{
	{name: "delete file", play: onOneNode((*operator).deletePath, anyFile)},
	{name: "delete segment", play: onOneNode((*operator).deletePath, segmentFile)},
	{name: "delete directory", play: onOneNode((*operator).deletePath, path.Dir)},
	{name: "replace disk", play: onOneNode((*operator).deletePath, logDirectory)},
	{name: "truncate file", play: onOneNode((*operator).truncateFile, anyFile)},
	{name: "truncate segment", play: onOneNode((*operator).truncateFile, segmentFile)},
	{name: "corrupt file", play: onOneNode((*operator).corruptFile, anyFile)},
	{name: "roll back file", play: onOneNode((*operator).rollBack, anyFile)},
	{name: "roll back directory", play: onOneNode((*operator).rollBack, path.Dir)},
	{name: "restore snapshot", play: onOneNode((*operator).rollBack, wholeDisk)},
	{name: "clone directory", play: onOneNode((*operator).clonePath, path.Dir)},
	{name: "swap disks", play: (*operator).swapDisks},
	{name: "start full", play: (*operator).startFull},
	{name: "change addresses", play: (*operator).changeAddresses},
	{name: "corrupt all replicas", play: (*operator).corruptAllReplicas},
	{name: "unclean election", play: (*operator).electUnclean, spareNodes: 1},
	{name: "stale majority", play: (*operator).startStaleMajority},
}

// onOneNode changes one path on a stopped node. target maps each file to a candidate path, or to "" for none.
func onOneNode(change func(o *operator, name string), target func(string) string) func(*operator) {
	return func(o *operator) {
		o.victim = o.nodes[0]
		if o.draw.Chance(0.3) {
			o.stop(o.victim)
		}
		o.note("snapshot %d", o.victim.id)
		o.snapshot = o.files(o.victim, anyFile)
		o.start(o.victim)
		o.await(o.unhealthy)
		o.work()
		o.lagging = o.draw.Chance(0.25)
		if o.lagging { // the victim then has one of only two copies
			o.leaveBehind(o.nodes[1])
			o.note("write")
			o.writeSome()
		}
		o.stopAtLeast(o.victim)
		if o.ok() {
			change(o, o.drawPath(target))
		}
		o.startAll()
	}
}

// leaveBehind stops a node once the last transaction is complete on it. Otherwise an unclean election could take the
// marker, or the coordinator of a stale majority would write it again although the clients wait.
func (o *operator) leaveBehind(n *node) {
	o.awaitRecovery()
	o.sleep(50 * time.Millisecond)
	o.stop(n)
}

// stopAtLeast stops the given nodes, or all, in any order.
func (o *operator) stopAtLeast(nodes ...*node) {
	if o.draw.Chance(0.5) {
		nodes = o.nodes
	}
	for _, n := range o.shuffled(nodes) {
		if n.host.Process() != nil {
			o.stop(n)
		}
	}
}

// drawPath draws a kind of file first, so that the many segments do not crowd out the checkpoints.
func (o *operator) drawPath(target func(string) string) string {
	kinds := map[string][]string{}
	for _, file := range slices.Sorted(maps.Keys(o.files(o.victim, target))) {
		kind := fmt.Sprint(strings.TrimLeft(path.Base(target(file)), "0123456789"), isMetadata(target(file)))
		kinds[kind] = append(kinds[kind], target(file))
	}
	names := kinds[slices.Sorted(maps.Keys(kinds))[o.draw.IntN(len(kinds))]]
	name := names[o.draw.IntN(len(names))]
	o.note("fault on %d in %s", o.victim.id, o.withTopicNames(name))
	return name
}

func (o *operator) deletePath(name string) { o.restore(o.victim, name, nil) }

// rollBack restores a path from the snapshot. If that includes the metadata log, the victim and a lagging node can
// form a majority that knows nothing of the last writes. The guarantee then holds only if the controller waits for
// every replica, or clients wait for the third node (docs/recovery.md); the seed draws which.
func (o *operator) rollBack(name string) {
	o.restore(o.victim, name, o.snapshot)
	o.rolledBack = o.nodes[1].host.Process() == nil // it lags, if only by the shutdown of the others
	if !o.lagging || name != "." && name != "one" {
		return
	}
	o.clientsWait = o.draw.Chance(0.5)
	if o.clientsWait {
		o.note("clients wait")
		return
	}
	o.note("no recovery timeout")
	for _, n := range o.nodes {
		n.overrides["leader.recovery.timeout.ms"] = "2147483647"
	}
}

func (o *operator) clonePath(name string) {
	o.restore(o.victim, name, o.files(o.nodes[1], anyFile))
}

func (o *operator) truncateFile(name string) {
	b := o.files(o.victim, anyFile)[name]
	size := o.draw.IntN(max(len(b), 1)) * o.draw.IntN(2)
	o.note("%d of %d bytes remain", size, len(b))
	o.restore(o.victim, name, diskFiles{name: b[:size]})
}

func (o *operator) corruptFile(name string) {
	b := o.files(o.victim, anyFile)[name]
	if len(b) == 0 {
		b = []byte{0}
	}
	at := o.draw.IntN(len(b))
	o.note("byte %d of %d", at, len(b))
	b[at] ^= 1 << o.draw.IntN(8)
	o.restore(o.victim, name, diskFiles{name: b})
}

// startStaleMajority restores a node from a snapshot and starts it with a node that was down during the last writes.
// The only intact copy of those writes returns after the recovery timeout.
func (o *operator) startStaleMajority() {
	o.victim, o.lagging = o.nodes[0], true
	lagging, intact := o.nodes[1], o.nodes[2]
	o.snapshot = o.files(o.victim, anyFile)
	o.leaveBehind(lagging)
	o.writeSome()
	o.sleep(o.draw.Duration(0, 500*time.Millisecond))
	o.stopAtLeast(o.victim, intact)
	o.note("restore %d", o.victim.id)
	o.rollBack(".")
	o.start(o.victim)
	o.start(lagging)
	o.sleep(3 * recoveryTimeout)
	o.probe()
	o.start(intact)
}

// swapDisks starts two nodes with each other's disks. Both must refuse, and work once the disks are swapped back.
func (o *operator) swapDisks() {
	a, b := o.nodes[0], o.nodes[1]
	o.stopAtLeast(a, b)
	a.host.Disk, b.host.Disk = b.host.Disk, a.host.Disk
	o.startAll()
	if !o.until(recoveryMax, func() bool { return a.life == nil && b.life == nil }) {
		o.fail("node %d or %d runs on the disk of the other", a.id, b.id)
	}
	a.host.Disk, b.host.Disk = b.host.Disk, a.host.Disk
	o.startAll()
}

// startFull starts a node without free space. The other two must accept writes meanwhile.
func (o *operator) startFull() {
	o.victim = o.nodes[0]
	o.stopAtLeast(o.victim)
	disk := o.victim.host.Disk
	disk.Capacity = disk.Used()
	o.note("fill %d", o.victim.id)
	o.startAll()
	o.sleep(o.draw.Duration(0, time.Second))
	o.writeSome()
	o.note("free space")
	disk.Capacity = 0
}

func (o *operator) changeAddresses() {
	moved := o.nodes[:1+o.draw.IntN(3)]
	o.stopAtLeast(moved...)
	var join []string
	for i, n := range o.nodes {
		address := n.host.Name + ":9"
		if i < len(moved) {
			o.note("move %d", n.id)
			address = n.host.Name + ":10"
		}
		n.overrides["peer.listeners"], join = address, append(join, address)
	}
	for _, n := range o.nodes {
		n.overrides["peer.join"] = strings.Join(join, ",")
	}
	o.startAll()
}

// corruptAllReplicas corrupts a different batch on each replica, in a rolling restart or while all nodes are down.
func (o *operator) corruptAllReplicas() {
	o.work()
	t, rolling := o.topics[o.draw.IntN(len(o.topics))], o.draw.Chance(0.5)
	order := o.draw.Perm(len(t.records))
	for i, n := range o.nodes {
		o.stop(n)
		if !o.ok() {
			return
		}
		r, files := t.records[order[i]], o.files(n, segmentFile)
		for _, name := range slices.Sorted(maps.Keys(files)) {
			if at := bytes.Index(files[name], r.stored); at >= 0 {
				o.note("corrupt %s@%d on %d", t.name, r.offset, n.id)
				files[name][at+o.draw.IntN(len(r.stored))] ^= 1 << o.draw.IntN(8)
				o.restore(n, name, files)
			}
		}
		if rolling {
			o.start(n)
			o.await(o.unhealthy)
		}
	}
	o.startAll()
}

// electUnclean stops the replicas one by one, with writes in between, and elects among the first two. The longer log
// must win, and the last replica must set aside the records that only it has.
func (o *operator) electUnclean() {
	short, long, last := o.nodes[0], o.nodes[1], o.nodes[2]
	o.leaveBehind(short)
	o.writeSome()
	o.stop(long)
	shared := o.written
	o.writeSome()
	o.stop(last)
	for _, n := range o.shuffled([]*node{short, long}) {
		o.start(n)
	}
	o.until(recoveryMax, func() bool { return short.ready() && long.ready() })
	o.sleep(time.Second)
	o.probe()
	o.note("elect")
	for _, t := range o.topics {
		for _, r := range t.records {
			r.setAside = r.serial > shared
		}
		req := &kmsg.ElectLeadersRequest{Version: 2, ElectionType: 1, TimeoutMillis: 10000}
		req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: t.name, Partitions: []int32{0}}}
		o.await(func() error {
			if o.leader(t.key) != nil {
				return nil
			}
			return fmt.Errorf("%s has no leader after an unclean election: %+v", t.name, o.call(long, req))
		})
	}
	if o.draw.Chance(0.5) {
		o.writeSome()
	}
	o.start(last)
}
