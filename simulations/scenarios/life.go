package scenarios

import (
	"net/netip"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// life is one process of a node: the composition the binary runs, without sockets.
type life struct {
	node     *node
	server   check.Server // what clients know it by
	process  *sim.Process
	broker   *broker.Node
	memory   *wire.Memory
	ready    bool  // clients are let in
	leaving  bool  // a clean stop has begun
	stopping bool  // clients are turned away
	injected int64 // errors the disk had injected when this life began
	sessions []*session
	// What the step checks look at next, and the highest watermark of each partition that they saw.
	changed []*partition.Handle
	highest map[protocol.TopicPartition]int64
	offline []protocol.TopicPartition // logs that they saw an error of the disk take offline
	// What the trace told last.
	traced map[protocol.TopicPartition]*partition.View
	image  *image.Image // in force after the last step
}

// stopMax bounds a clean stop, in virtual time.
const stopMax = 30 * time.Second

// journalSize is small, so that the two files of a journal take turns.
const journalSize = 32 << 10

// startLife begins a broker in a process: it finds its cluster and is built. Nil if its settings are wrong.
func startLife(n *node, p *sim.Process, server check.Server) *life {
	r, l := n.run, &life{
		node: n, server: server, process: p, memory: wire.NewMemory(64 << 20), injected: n.host.Disk.Injected, highest: map[protocol.TopicPartition]int64{},
		traced: map[protocol.TopicPartition]*partition.View{},
	}
	p.Check, p.TurnsMustNotBlock = l.checkStep, true
	settings, err := config.NewBroker(config.Values{Static: n.settings()})
	if err != nil {
		r.world.Fail("settings: %v", err)
		return nil
	}
	c := broker.Config{
		Settings: settings, Version: "simulated", Logger: p.Logger(func(m string) { r.count("log: " + m) }), Dispatcher: p.Dispatcher(), OnFailure: p.OnFailure,
		OnDeliver: p.OnDeliver, AdjustLog: r.adjustLog, JournalSize: journalSize, Ready: func() { l.ready = true }, Failed: l.failed,
		SizeScale: r.plan.WritePath.Scale,
	}
	r.connectBucket(n, p, &c)
	if r.configure != nil {
		r.configure(n, &c)
	}
	var stop func()
	stop = broker.FindCluster(p.Env(), c, func(cluster broker.Cluster, err error) {
		c.Cluster = cluster
		if stop != nil { // it was looked for
			p.After(0, func() { stop(); l.build(c, err) })
		} else {
			l.build(c, err)
		}
	})
	return l
}

// build builds the broker, or ends the process.
func (l *life) build(c broker.Config, err error) {
	if err == nil {
		l.broker, err = broker.Build(l.process.Env(), c)
	}
	if err == nil && c.Settings.Peer.Listener != "" {
		err = l.serveClients()
	}
	if err != nil {
		l.failed(err)
		return
	}
	l.broker.Table().Watch(l.noteChanged)
}

// failed ends a process that cannot go on. Without a fault of the disk there is no reason for it.
func (l *life) failed(err error) {
	w := l.node.run.world
	w.Trace.Printf("%s cannot go on: %v", l.node.host.Name, err)
	if l.node.refused != nil {
		l.node.refused(err)
	} else if !l.troubled() && !l.process.Dead() {
		w.Fail("without a fault: the node cannot go on: %v", err)
	}
	l.process.After(0, func() { l.node.dropped(l.process.Exit()) })
}

// troubled reports whether the disk gave this life an error.
func (l *life) troubled() bool {
	d := l.node.host.Disk
	return d.Injected > l.injected || d.Capacity > 0 || l.node.wasFull
}

// wounded reports whether something is offline that a restart could heal.
func (l *life) wounded() bool {
	if l == nil || !l.ready {
		return true
	}
	wounded := false
	l.broker.Table().Each(func(h *partition.Handle) bool {
		wounded = wounded || h.View().Err == protocol.KafkaStorageError
		return !wounded
	})
	return wounded
}

// accept makes the node's end of a connection; nil while nobody listens.
func (n *node) accept(c *sim.Conn) sim.Server {
	l := n.life
	if !n.ready() || l.stopping || l.process != c.Process() {
		return nil
	}
	peer := api.Peer{Listener: "PLAINTEXT", Local: n.address, Remote: netip.AddrPortFrom(n.address.Addr(), uint16(10000+c.ID%50000))}
	s := newSession(c, l.memory, n.sessions, func(wake func()) *kafka.Session { return l.broker.NewSession(peer, wake) })
	l.sessions = append(l.sessions, s)
	return s
}

// stopCleanly stops the node as SIGTERM does; it then starts again. Sometimes the machine loses its power in between, which must not
// matter: a clean stop leaves nothing un-synced, whatever the durability.
func (n *node) stopCleanly() {
	r, l := n.run, n.life
	if !n.ready() || l.leaving || l.process.Paused() {
		return
	}
	r.count("clean stops")
	l.leaving = true
	stopped := false
	l.broker.HandOver(func() { l.process.After(0, func() { l.close(&stopped) }) })
	l.process.After(stopMax, func() {
		if !stopped {
			r.world.Fail("clean stop: %d actors still run after %v", l.broker.System().Stats().Actors, stopMax)
		}
	})
}

// close turns clients away and ends the broker.
func (l *life) close(stopped *bool) {
	r := l.node.run
	l.stopping = true
	for _, s := range l.sessions {
		s.hangUp(kafka.ErrClosed)
	}
	l.broker.CloseLogs(0, func(err error) {
		if err != nil && !l.troubled() && !l.process.Dead() && !r.damage.any() {
			r.world.Fail("clean stop: %v", err)
		}
		l.process.After(0, func() {
			l.broker.System().StopAll()
			l.leave(err == nil, stopped)
		})
	})
}

// leave waits for the last actor and its offloaded work, and ends the process.
func (l *life) leave(clean bool, stopped *bool) {
	if l.broker.System().Stats().Actors > 0 || l.process.Working() {
		l.process.After(time.Millisecond, func() { l.leave(clean, stopped) })
		return
	}
	*stopped = true
	n := l.node
	if err := l.broker.Release(); err != nil && !l.troubled() {
		n.run.world.Fail("clean stop: %v", err)
	}
	n.dropped(l.process.Exit())
	if clean && n.down.Chance(0.5) {
		n.run.count("power losses after clean stops")
		l.process.PowerLoss(sim.DrawCrash(n.down))
	}
}
