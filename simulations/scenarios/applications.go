package scenarios

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/workload"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/peer/peertest"
)

// Applications is Cluster, of three nodes, with programs made of actors as its clients (transport/native), which die, stand still and are cut off like nodes.
func Applications(seed uint64, trace io.Writer) *Result {
	plan, s := DrawPlan(seed), sim.NewStream(seed, "applications")
	drawCluster(&plan, s)
	drawApplications(&plan, s)
	r := RunPlan(seed, plan, trace)
	r.Scenario = "applications"
	return r
}

// drawApplications makes a plan of drawCluster one of actors, with few others. Everything stays that is acknowledged, so that all of it is copied.
func drawApplications(p *Plan, s *sim.Stream) {
	old := p.Clients
	p.Clients = workload.Settings{
		Applications: 1 + s.IntN(3), Producers: 1, Topics: 2, Partitions: 1 + s.IntN(4), Replicas: old.Replicas, MinISR: old.MinISR, Racks: old.Racks,
		Pace: s.Duration(10*time.Millisecond, 60*time.Millisecond), BatchMax: old.BatchMax, PadMax: old.PadMax, FetchBytes: max(old.FetchBytes, 4000),
		LogAppendTime: old.LogAppendTime,
	}
	p.Nodes, p.Span = 3, s.Duration(5*time.Second, 12*time.Second)
	p.Clients.Replicas = min(p.Clients.Replicas, p.Nodes)
	p.Coordinators, p.NewDisk, p.Unplugged = true, 0, 0
	if strikes := s.Duration(500*time.Millisecond, 5*time.Second); s.Chance(0.7) {
		p.Strikes = strikes
	}
}

// startApplications begins the programs, each on a machine of its own.
func (r *run) startApplications() {
	for i := range r.plan.Clients.Applications {
		host := r.world.NewHost(fmt.Sprint("application-", i+1))
		r.programs = append(r.programs, host)
		r.coordinated = append(r.coordinated, workload.StartApplication(r.stage, host, r.bootstrap()))
	}
}

// serveClients accepts native clients.
func (l *life) serveClients() error {
	serve, err := l.broker.ServeSwitched()
	if err != nil {
		return err
	}
	hostOf := func(id protocol.NodeID) string {
		n, ok := l.broker.Images().Load().Node(id)
		if !ok {
			return ""
		}
		host, _, _ := strings.Cut(n.Peer, ":")
		return host
	}
	return peertest.Listen(l.process.Env().Net, l.node.host.Name, hostOf, serve)
}

// bootstrap returns the addresses at which programs find the nodes.
func (r *run) bootstrap() (out []string) {
	for _, n := range r.nodes {
		out = append(out, peertest.Address(n.host.Name))
	}
	return out
}

// strikeProgram kills an application, has it stand still, or draws anew how it reaches the nodes.
func (m *nemesis) strikeProgram(s *sim.Stream) {
	host := m.programs[s.IntN(len(m.programs))]
	p := host.Process()
	switch draw := s.IntN(4); {
	case p == nil || p.Paused():
	case draw == 0:
		m.count("applications killed")
		p.Kill()
	case draw == 1:
		m.count("applications paused")
		p.Pause()
		m.world.After(s.Exp(2*time.Second), p.Resume)
	default:
		m.count("applications rewired")
		for _, n := range m.nodes {
			for _, w := range []*sim.Wire{m.world.Wire(host, n.host), m.world.Wire(n.host, host)} {
				*w = sim.DefaultWire
				switch s.IntN(8) {
				case 0:
					w.Reset = 0.05
				case 1:
					w.HalfOpen, w.Hang = 0.05, 0.01
				case 2:
					w.Cut = true
				}
			}
		}
	}
}

// healPrograms ends what befell the applications.
func (m *nemesis) healPrograms() {
	for _, host := range m.programs {
		if p := host.Process(); p != nil && p.Paused() {
			p.Resume()
		}
		for _, n := range m.nodes {
			*m.world.Wire(host, n.host), *m.world.Wire(n.host, host) = sim.DefaultWire, sim.DefaultWire
		}
	}
}
