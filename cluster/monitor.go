package cluster

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/internal/demotion"
	"github.com/troupe-broker/troupe/partition"
)

const (
	// probeTicks is the number of measurements between two probes. A node without peers probes its disks less often.
	probeTicks     = 2
	loneProbeTicks = 10
	// reportTicks is the number of measurements for which a peer's report counts.
	reportTicks = 6
)

// MonitorConfig describes what a node measures.
type MonitorConfig struct {
	Node   protocol.NodeID
	Dirs   []MonitoredDir
	Images *Images
	// Controller is this node's controller actor.
	Controller actors.PID
	// Peers and Traffic are nil on a node without links.
	Peers   Peers
	Traffic func() map[protocol.NodeID]LinkTraffic
	// DisconnectClients is called when other nodes have taken over from this one because it is stalled: a connection
	// that waits for a hung disk or link would never hear of that. It must not block.
	DisconnectClients func()
	// AbandonRequests does the same for the requests of other nodes and of native clients. It may be nil.
	AbandonRequests func()
}

// MonitoredDir is a log directory, the directory of the metadata log, or both.
type MonitoredDir struct {
	Path     string
	FS       env.FS
	Meter    *partition.DiskMeter // nil if it holds no partitions
	Metadata bool
}

// Progress is what a node knows of its own progress and that of the others. It is immutable.
type Progress struct {
	Own protocol.Vitals
	// Links are all links of this node. Own has only the bad ones.
	Links []protocol.LinkVitals
	// Symptoms are those of all nodes that report to this one.
	Symptoms []protocol.Symptom

	observed *demotion.Observation // nil before the first measurement
}

// Progress returns the latest measurements. Before the node is ready there are none.
func (i *Images) Progress() *Progress {
	if p := i.progress.Load(); p != nil {
		return p
	}
	return &Progress{}
}

// NewMonitor describes the actor that measures the progress of a node's disks and links, exchanges the results with the
// other nodes (protocol.MonitorRouter), and tells the controller actor which nodes to demote. It needs no disk.
func NewMonitor(c MonitorConfig) actors.Spec {
	return actors.Spec{Name: "monitor", New: func() actors.Actor {
		return &monitor{MonitorConfig: c, reports: map[protocol.NodeID]peerReport{}}
	}}
}

type monitor struct {
	MonitorConfig
	disks   []*diskProbe
	links   []*linkProbe // ordered by peer
	reports map[protocol.NodeID]peerReport
	machine demotion.Machine

	ticks  int
	due    time.Duration // of the next measurement, on the monotonic clock
	timers demotion.Timers

	broker    *config.Broker // that settings were read from
	settings  demotion.Settings
	told      diagnosed // what the controller actor knows
	displaced bool      // clients were disconnected
}

type peerReport struct {
	vitals *protocol.Vitals
	tick   int
}

// measure is the monitor's timer.
type measure struct{}

// Receive implements actors.Actor.
func (m *monitor) Receive(ctx *actors.Context, msg any) {
	switch msg := msg.(type) {
	case actors.Started:
		for _, d := range m.Dirs {
			m.disks = append(m.disks, newDiskProbe(ctx, d))
		}
		m.schedule(ctx)
	case measure:
		m.measure(ctx)
		m.schedule(ctx)
	case diskProbed:
		msg.disk.ended(msg)
	case *protocol.Vitals:
		m.reports[msg.Node] = peerReport{msg, m.ticks}
	case *protocol.ProbeLink:
		ctx.Send(msg.ReplyTo, respondToProbe(msg))
	case *protocol.LinkProbed:
		m.linkProbed(ctx, msg.ID, msg.Reached)
	case actors.RequestTimedOut:
		m.linkProbed(ctx, msg.ID, false)
	}
}

func (m *monitor) schedule(ctx *actors.Context) {
	m.due = ctx.Mono() + demotion.Interval
	ctx.After(demotion.Interval, measure{})
}

// measure does nothing before the first image, because a start that is refused must not write to the directories.
func (m *monitor) measure(ctx *actors.Context) {
	img := m.Images.Load()
	if img.MetadataOffset < 0 {
		return
	}
	m.ticks++
	m.readSettings()
	m.timers.Tick(max(ctx.Mono()-m.due, 0))
	p := &Progress{Own: protocol.Vitals{Node: m.Node, Dirs: m.measureDisks(ctx, img), Delay: m.timers.Delay()}}
	if m.Peers != nil {
		p.Links = m.measureLinks(ctx, img)
		p.Own.Links, p.Own.FastLinkRate = demotion.Summarize(p.Links)
		m.sendReport(ctx, &p.Own)
	}
	m.reports[m.Node] = peerReport{&p.Own, m.ticks}
	p.observed = m.observe(img)
	verdict := m.machine.Observe(p.observed)
	p.Symptoms = verdict.Symptoms
	m.logSymptoms(ctx, m.Images.Progress().Symptoms, p.Symptoms)
	m.Images.progress.Store(p)
	m.tellController(ctx, img, verdict)
	m.disconnectIfDisplaced(img)
}

func (m *monitor) readSettings() {
	b := m.Images.Broker()
	if b == m.broker {
		return
	}
	m.broker = b
	m.settings = demotion.Settings{
		Enabled: b.Bool("auto.demotion.enable"), Stall: b.Duration(config.StallTimeout),
		SlowDisk: b.Duration("auto.demotion.slow.flush.ms"), Recovery: b.Duration("auto.demotion.recovery.ms"),
	}
}

func (m *monitor) sendReport(ctx *actors.Context, own *protocol.Vitals) {
	for _, l := range m.links {
		to := m.Peers.Router(l.Vitals.Peer, protocol.MonitorRouter)
		if !to.IsZero() {
			ctx.Send(to, own)
		}
	}
}

// observe also forgets the reports that are too old.
func (m *monitor) observe(img *image.Image) *demotion.Observation {
	recent := make(map[protocol.NodeID]peerReport, len(m.reports))
	o := &demotion.Observation{Settings: m.settings, Controller: img.ControllerID, Demoted: img.Demotions()}
	for _, n := range img.Nodes() {
		node := demotion.Node{ID: n.ID, Rack: n.Rack, Live: !n.Fenced && !n.InControlledShutdown}
		r, reported := m.reports[n.ID]
		if reported && m.ticks-r.tick <= reportTicks {
			node.Vitals = r.vitals
			recent[n.ID] = r
		}
		o.Nodes = append(o.Nodes, node)
	}
	m.reports = recent
	return o
}

// logSymptoms logs the start and the end of this node's own symptoms.
func (m *monitor) logSymptoms(ctx *actors.Context, before, now []protocol.Symptom) {
	lacks := func(list []protocol.Symptom, s protocol.Symptom) bool {
		return s.Node == m.Node && !slices.ContainsFunc(list, func(o protocol.Symptom) bool {
			return o.Node == s.Node && o.Kind == s.Kind && o.Dir == s.Dir
		})
	}
	for _, s := range now {
		if lacks(before, s) {
			ctx.Logger().Warn("this broker is stalled or slow", "symptom", string(s.Kind), "detail", s.String(),
				"next", "run 'troupe cluster health'")
		}
	}
	for _, s := range before {
		if lacks(now, s) {
			ctx.Logger().Info("a symptom of this broker has ended", "symptom", string(s.Kind), "dir", s.Dir)
		}
	}
}

// tellController sends what has changed. A stall of the metadata log counts only if other nodes can commit without this
// one, or if that is unknown.
func (m *monitor) tellController(ctx *actors.Context, img *image.Image, v demotion.Verdict) {
	next := diagnosed{demotions: v.Demotions, basis: img.Demotions()}
	for _, d := range m.disks {
		i := slices.IndexFunc(v.Symptoms, func(s protocol.Symptom) bool {
			return s.Node == m.Node && s.Kind == protocol.DiskStalled && s.Dir == d.Path
		})
		stalled := i >= 0
		if d.Meter != nil {
			d.Meter.SetStalled(stalled)
			next.logsStalled = next.logsStalled || stalled
		}
		if d.Metadata && stalled {
			next.metadataStalled = v.Symptoms[i].Outlier || len(m.reports) == 1 || m.told.metadataStalled
		}
	}
	if !next.equal(m.told) {
		m.told = next
		ctx.Send(m.Controller, next)
	}
}

// disconnectIfDisplaced waits for the end of the handovers, so that clients find the new leaders at their first
// attempt.
func (m *monitor) disconnectIfDisplaced(img *image.Image) {
	d, _ := img.Demotion(m.Node)
	displaced := d.Kind.Stalls() && (m.displaced || !img.HandsOver(m.Node)) || m.Images.Outdated()
	if displaced && !m.displaced && m.DisconnectClients != nil {
		m.DisconnectClients()
	}
	if (displaced && !m.displaced || m.Images.Outdated()) && m.AbandonRequests != nil {
		m.AbandonRequests()
	}
	m.displaced = displaced
}
