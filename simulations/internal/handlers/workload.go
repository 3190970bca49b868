package handlers

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/native"
)

// Workload is the applications of a run, and what the checkers know about them.
type Workload struct {
	Plan
	Hosts []*sim.Host // of the applications

	world         *sim.World
	draw          *sim.Stream
	peers         []string
	seen          map[string]int
	healed, cured bool

	input []*record
	// By partition.
	records   [][]*record
	committed []int64
	output    [][]string
	seeks     [][]int64
}

// Start starts the applications and the observer. peers are the nodes' addresses, and seen counts events.
func Start(world *sim.World, plan Plan, peers []string, seen map[string]int) *Workload {
	n := plan.Partitions
	w := &Workload{
		Plan: plan, world: world, draw: world.Stream("handlers/workload"), peers: peers, seen: seen,
		records: make([][]*record, n), committed: make([]int64, n), output: make([][]string, n),
		seeks: make([][]int64, n),
	}
	for range 10 + w.draw.IntN(30) {
		w.input = append(w.input, w.drawRecord())
	}
	w.join(world.NewHost("observer").Boot(), (*program).observe)
	for i := range plan.Applications {
		w.Hosts = append(w.Hosts, world.NewHost(fmt.Sprint("application-", i+1)))
		w.boot(w.Hosts[i])
	}
	return w
}

// Heal ends drains, seeks and pauses, except that partition 0 may stay paused.
func (w *Workload) Heal() { w.healed = true }

// Cure lets poison records succeed, and resumes partition 0.
func (w *Workload) Cure() { w.cured = true }

// Records returns the number of input records.
func (w *Workload) Records() int64 { return int64(len(w.input)) }

// boot starts an application, and another one whenever it ends.
func (w *Workload) boot(host *sim.Host) {
	p := host.Boot()
	p.OnDeath(func() { w.world.After(w.draw.Duration(0, time.Second), func() { w.boot(host) }) })
	if w.Kind == Durable {
		w.join(p, (*program).perform)
	} else {
		w.join(p, (*program).subscribe)
	}
}

// program is a process that is connected to the cluster.
type program struct {
	*Workload
	process *sim.Process
	cluster *native.Client
}

func (w *Workload) join(process *sim.Process, begin func(*program)) {
	p := &program{Workload: w, process: process}
	config := native.Config{
		Addresses: w.peers, Env: process.Env(), Dispatcher: process.Dispatcher(), Logger: process.Logger(w.countLog),
		OnFailure: process.OnFailure,
	}
	var err error
	p.cluster, err = native.Join(config, func() { process.After(0, func() { begin(p) }) })
	p.must(err)
}

func (w *Workload) countLog(message string) { w.seen["application log: "+message]++ }
func (w *Workload) now() time.Duration      { return w.world.Now() }

func (p *program) must(err error) {
	if err != nil {
		p.world.Fail("%s: %v", p.process.Host.Name, err)
	}
}

func (p *program) spawn(spec actors.Spec) actors.PID {
	pid, err := p.cluster.System().Spawn(spec)
	p.must(err)
	return pid
}

func (p *program) exit() { p.process.After(0, func() { p.process.Exit() }) }

// sometimes repeats do at random times until Heal.
func (p *program) sometimes(mean time.Duration, do func()) {
	p.process.After(p.draw.Exp(mean), func() {
		if !p.healed {
			do()
			p.sometimes(mean, do)
		}
	})
}

func (p *program) trace(format string, args ...any) {
	p.world.Trace.Printf(p.process.Host.Name+" handlers: "+format, args...)
}
