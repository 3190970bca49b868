package sim

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
)

// Epoch is the wall clock at the beginning of every world.
var Epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// Timing says how long things take on a host. The means are of exponential draws.
type Timing struct {
	// Step is the largest delay of an actor that has something to do.
	Step time.Duration
	// Stall is the chance of one step to be late, as under a garbage collection or a busy machine, by StallMean.
	Stall     float64
	StallMean time.Duration
	// Work is the mean delay of offloaded work: an fsync, a cold read.
	Work time.Duration
	// TimerLate is the mean delay of timers.
	TimerLate time.Duration
}

// DefaultTiming is a quiet machine.
var DefaultTiming = Timing{Step: 20 * time.Microsecond, Work: 500 * time.Microsecond, TimerLate: 50 * time.Microsecond}

// Host is one machine: a disk that outlives its processes, a clock, and at most one process at a time.
type Host struct {
	World  *World
	Name   string
	Disk   *Disk
	Timing Timing
	// Skew is what the wall clock is ahead of the other clock. The nemesis may change it at any time.
	Skew time.Duration
	// Split parts the host from the clients: every dial fails and every frame hangs. The nemesis may change it at any time.
	Split bool
	// Lag, if set, returns how much later than usual the actor with an ID takes its next step. It is a pointer so
	// that a Host stays comparable.
	Lag *func(actor string) time.Duration

	// drift is what the clocks gain per second since the world's time since, when they showed shown.
	drift        float64
	since, shown time.Duration

	sched, clock, work, chance *Stream
	process                    *Process
	lives                      int
	boots                      int  // how often it was without power before
	dark                       bool // without power: it answers nobody
}

// NewHost adds a machine with an empty disk.
func (w *World) NewHost(name string) *Host {
	h := &Host{
		World: w, Name: name, Timing: DefaultTiming,
		sched: w.Stream(name + "/sched"), clock: w.Stream(name + "/clock"), work: w.Stream(name + "/work"), chance: w.Stream(name + "/rand"),
	}
	h.Disk = newDisk(w, name, h.wall)
	w.hosts = append(w.hosts, h)
	return h
}

// hostNamed finds a host, nil if there is none.
func (w *World) hostNamed(name string) *Host {
	if i := slices.IndexFunc(w.hosts, func(h *Host) bool { return h.Name == name }); i >= 0 {
		return w.hosts[i]
	}
	return nil
}

// Process is one life of the node on a host. When it is dead its events no longer happen, its files answer errors and what it sends
// goes nowhere.
type Process struct {
	Host   *Host
	Life   int // 1 for the first
	dead   bool
	atOp   bool // died in the middle of a disk operation
	paused bool
	held   []actors.Runnable // what came due while paused, in order
	origin time.Duration     // of the monotonic clock
	// onDeath is called once when the process dies, for what lives outside of it: its connections.
	onDeath []func()
	// Check, if set, runs after everything that the process does and survives: the step invariants.
	Check func()
	// TurnsMustNotBlock makes disk I/O in an actor's turn a violation.
	TurnsMustNotBlock bool
	inTurn            bool
	offloaded         int // see Working
	// running is the event at hand. With Host.Lag, names has the ID of each actor that has had a message.
	running actors.Runnable
	names   map[actors.Runnable]string
}

// Boot starts a new process. The one before must be dead.
func (h *Host) Boot() *Process {
	if h.process != nil && !h.process.dead {
		panic("sim: host " + h.Name + " already runs a process")
	}
	h.lives++
	h.dark = false
	h.process = &Process{Host: h, Life: h.lives, origin: h.clock.Duration(0, time.Hour)}
	h.process.names = map[actors.Runnable]string{}
	h.World.Trace.Event("boot", int64(h.lives))
	h.World.Trace.Printf("%s boots, life %d", h.Name, h.lives)
	return h.process
}

// Process is the running process, nil when there is none.
func (h *Host) Process() *Process {
	if h.process == nil || h.process.dead {
		return nil
	}
	return h.process
}

// Last is the newest process, dead or not; nil before the first.
func (h *Host) Last() *Process { return h.process }

// Dead reports whether the process has ended.
func (p *Process) Dead() bool { return p.dead }

// EndedAtOperation reports whether a rule ended the process at a disk operation, so that it is still open whether the machine lost
// its power (PowerLoss) or only the process (Kill).
func (p *Process) EndedAtOperation() bool { return p.atOp }

// Exit ends the process as os.Exit does; see Kill.
func (p *Process) Exit() (dropped bool) {
	p.die("exit")
	return p.Host.Disk.processDied()
}

// OnDeath arranges that f is called when the process dies.
func (p *Process) OnDeath(f func()) { p.onDeath = append(p.onDeath, f) }

// die ends the process in the middle of whatever it does.
func (p *Process) die(how string) {
	if p.dead {
		return
	}
	p.dead, p.held = true, nil
	p.Host.World.Trace.Event(how, int64(p.Life))
	p.Host.World.Trace.Printf("%s: %s", p.Host.Name, how)
	for _, f := range p.onDeath {
		f()
	}
}

// Kill is kill -9: the page cache survives. It reports whether pages that failed to be written were evicted.
func (p *Process) Kill() (dropped bool) {
	p.die("kill")
	p.atOp = false
	return p.Host.Disk.processDied()
}

// PowerLoss ends the process and everything that was not synced, as the crash draws.
func (p *Process) PowerLoss(c Crash) {
	p.Host.dark = true
	p.Host.boots++
	p.die("power loss")
	p.atOp = false
	p.Host.Disk.powerLoss(c)
}

// Paused reports whether the process stands still.
func (p *Process) Paused() bool { return p.paused }

// Pause stops the process as SIGSTOP does: its clock runs on, its events wait.
func (p *Process) Pause() { p.paused = true }

// Resume lets everything that came due meanwhile happen now, in the order it came due.
func (p *Process) Resume() {
	p.paused = false
	held := p.held
	p.held = nil
	for i, run := range held {
		p.Host.World.after(time.Duration(i), p, run)
	}
}

// After schedules f as an event of this process: not if it dies before, later if it is paused.
func (p *Process) After(d time.Duration, f func()) Event {
	return p.Host.World.after(d, p, call(f))
}

// now carries something out in the process, or holds it while the process is paused.
func (p *Process) now(run actors.Runnable) {
	switch {
	case p.dead:
	case p.paused:
		p.held = append(p.held, run)
	default:
		p.running = run
		_, plain := run.(call)
		p.inTurn = !plain
		run.Run()
		p.inTurn = false
		if p.Check != nil && !p.dead {
			p.Check()
		}
	}
}

// Env is the world as the process sees it.
func (p *Process) Env() env.Env {
	return env.Env{
		Clock: clock{p}, Rand: p.Host.chance, Offload: offload{p: p},
		OpenFS: func(dir string) (env.FS, error) { return p.Host.Disk.open(p, dir) },
		LookFS: func(dir string) (env.FS, error) { return p.Host.Disk.look(p, dir) },
		Net:    network{p},
		Boot:   strconv.Itoa(p.Host.boots),
	}
}

// Dispatcher steps the actors of the process.
func (p *Process) Dispatcher() actors.Dispatcher { return dispatcher{p} }

// OnFailure reports a panic of an actor as a violation. It fits actors.Config.OnFailure.
func (p *Process) OnFailure(f actors.Failure) {
	if !p.dead {
		p.Host.World.Fail("panic of %v: %v\n%s", f.Actor, f.Panic, f.Stack)
	}
}

// OnDeliver folds a delivery into the trace. It fits actors.Config.Trace.
func (p *Process) OnDeliver(to actors.PID, msg any) {
	t := &p.Host.World.Trace
	t.Event(to.ID())
	if _, plain := p.running.(call); p.Host.Lag != nil && !plain {
		p.names[p.running] = to.ID()
	}
	if t.On() {
		t.Printf("%s <- %T", to.ID(), msg)
	}
}

type dispatcher struct{ p *Process }

// Turn is one message a step.
func (dispatcher) Turn() int { return 1 }

// Schedule makes the run an event of its own.
func (d dispatcher) Schedule(actor actors.Runnable) {
	h := d.p.Host
	delay := h.sched.Duration(0, h.Timing.Step)
	if h.sched.Chance(h.Timing.Stall) {
		delay += h.sched.Exp(h.Timing.StallMean)
	}
	if h.Lag != nil {
		delay += (*h.Lag)(d.p.names[actor])
	}
	h.World.after(delay, d.p, actor)
}

type offload struct {
	p   *Process
	dir string // that the work is for; empty for the common threads
}

// Run makes the work an event of its own, later.
func (o offload) Run(work func()) {
	o.p.offloaded++
	h := o.p.Host
	o.p.After(h.work.Exp(h.Timing.Work)+h.Disk.Sickness.of(o.dir).Latency, func() { o.runUnlessHung(work) })
}

// Working reports whether offloaded work has yet to run. A clean stop waits for it.
func (p *Process) Working() bool { return p.offloaded > 0 }

type clock struct{ p *Process }

// Now is the wall clock: skewed and drifting, without a monotonic part.
func (c clock) Now() time.Time { return c.p.Host.wall() }

func (h *Host) wall() time.Time { return Epoch.Add(h.Skew + h.local()) }

// Mono starts anywhere.
func (c clock) Mono() time.Duration { return c.p.origin + c.p.Host.local() }

// local is the time since the beginning of the world as the clocks of the host see it.
func (h *Host) local() time.Duration {
	d := h.World.now - h.since
	return h.shown + d + time.Duration(float64(d)*h.drift)
}

// SetDrift makes the clocks of the host gain so many seconds per second from now on.
func (h *Host) SetDrift(drift float64) {
	h.shown, h.since, h.drift = h.local(), h.World.now, drift
}

// AfterFunc is a timer of the process.
func (c clock) AfterFunc(d time.Duration, f func()) env.Timer {
	h := c.p.Host
	d = time.Duration(float64(d) / (1 + h.drift))
	return timer{h.World, c.p.After(d+h.clock.Exp(h.Timing.TimerLate), f)}
}

type timer struct {
	w *World
	e Event
}

// Stop reports whether the timer had not fired.
func (t timer) Stop() bool { return t.w.Cancel(t.e) }

// Logger counts what a node warns of and, if somebody looks, writes everything into the trace. The hash does not depend on it.
func (p *Process) Logger(count func(message string)) *slog.Logger {
	h := logged{level: slog.LevelWarn, count: count, Handler: slog.DiscardHandler}
	if p.Host.World.Trace.On() {
		h.level = slog.LevelDebug
		h.Handler = slog.NewTextHandler(logLine{p}, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: withoutTime})
	}
	return slog.New(h)
}

// logged is a handler that counts warnings before another one gets them.
type logged struct {
	slog.Handler
	level slog.Level
	count func(message string)
}

// Enabled implements slog.Handler.
func (l logged) Enabled(_ context.Context, level slog.Level) bool { return level >= l.level }

// Handle implements slog.Handler.
func (l logged) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelWarn {
		l.count(r.Message)
	}
	return l.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (l logged) WithAttrs(a []slog.Attr) slog.Handler {
	l.Handler = l.Handler.WithAttrs(a)
	return l
}

// WithGroup implements slog.Handler.
func (l logged) WithGroup(name string) slog.Handler {
	l.Handler = l.Handler.WithGroup(name)
	return l
}

func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

type logLine struct{ p *Process }

func (l logLine) Write(b []byte) (int, error) {
	l.p.Host.World.Trace.Printf("%s log: %s", l.p.Host.Name, b[:max(0, len(b)-1)])
	return len(b), nil
}
