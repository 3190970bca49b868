package actors

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/troupe-broker/troupe/actors/env"
)

// Config is what a System is made of.
type Config struct {
	// Address is this node in PIDs; empty means a system nobody reaches from outside.
	Address string
	// Env is the world: Clock, Rand and Offload are used.
	Env env.Env
	// Dispatcher runs the actors; nil means a pool of Workers goroutines.
	Dispatcher Dispatcher
	// Workers is the size of the pool; 0 means the number of processors, at least two.
	Workers int
	// TurnMessages bounds a turn; 0 means the constant TurnMessages.
	TurnMessages int
	// Logger hears of failures; nil means silence.
	Logger *slog.Logger
	// OnFailure is called for every panic, on the thread where it happened. It must not block.
	OnFailure func(Failure)
	// OnDeadLetter is called for every message that nobody handles and nobody is told about.
	OnDeadLetter func(to PID, msg any)
	// Trace is called before every delivery to an actor: the simulator's view.
	Trace func(to PID, msg any)
	// Recorded is how many deliveries the flight recorder keeps, at 40 bytes each; 0: there is none. See System.Recording.
	Recorded int
}

// System is a set of actors on one node. Several live side by side in one process and share nothing.
type System struct {
	config       Config
	clock        env.Clock
	log          *slog.Logger
	proto        *actor.ActorSystem
	props        *actor.Props
	defaults     *limits
	pool         *pool // nil with a Dispatcher of the user's
	turn         int   // messages of one run
	turnMessages int   // messages of one turn
	stats        counters
	ids          atomic.Uint64
	edges        atomic.Uint64
	unnamed      atomic.Uint64 // names actors; protoactor-go's own method for that differs between its versions
	asks         asks
	recorder     recorder
	working      sync.WaitGroup // offloaded work, which may outlive its actor

	spawning sync.Mutex // held while protoactor builds its side of newborn
	newborn  *cell      // guarded by spawning

	mu     sync.Mutex
	top    map[*cell]uint64 // guarded by mu: actors without a parent, numbered in order of birth
	births uint64           // guarded by mu
	// failures are why children failed, from their end until their parent hears of it; guarded by mu.
	failures map[*actor.PID]*Failure
	alive    int           // guarded by mu
	closed   bool          // guarded by mu: refuses new actors
	retired  chan struct{} // guarded by mu: set while Retire waits, closed when only kept are left
	kept     int           // guarded by mu
	empty    bool          // guarded by mu: drained is closed
	drained  chan struct{} // closed when the last actor has left a closed system

	labeled map[*cell]*Label // guarded by mu
}

// NewSystem makes a system without actors.
func NewSystem(config Config) *System {
	s := &System{config: config, clock: config.Env.Clock, log: config.Logger, top: map[*cell]uint64{}, failures: map[*actor.PID]*Failure{}, drained: make(chan struct{})}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	s.labeled = map[*cell]*Label{}
	s.recorder.max = config.Recorded
	s.defaults = &limits{MailboxMessages, MailboxBytes}
	s.proto = newProtoSystem(config.Address)
	s.proto.EventStream.Subscribe(s.undeliverable)
	s.props = actor.PropsFromProducer(func() actor.Actor { return s.newborn }, actor.WithMailbox(func() actor.Mailbox { return s.newborn }))
	s.ids.Store(config.Env.Rand.Uint64() >> 24) // so that an answer to an earlier life of this node matches nothing
	s.asks.open = map[uint64]*ask{}
	s.asks.self = s.Edge("ask", func(msg any) { s.asks.deliver(s, msg) })
	s.turnMessages = cmp.Or(config.TurnMessages, TurnMessages)
	if config.Dispatcher != nil {
		s.turn = min(config.Dispatcher.Turn(), s.turnMessages)
	} else {
		s.turn = s.turnMessages
		s.pool = newPool(cmp.Or(config.Workers, max(2, runtime.GOMAXPROCS(0))), s.clock)
	}
	return s
}

// Address is this node in PIDs.
func (s *System) Address() string { return s.proto.ProcessRegistry.Address }

// Clock is the clock of the system's Env.
func (s *System) Clock() env.Clock { return s.clock }

// Spawn starts an actor without a parent. It fails with ErrStopped after Shutdown, and if the name is taken.
func (s *System) Spawn(spec Spec) (PID, error) {
	c := s.newCell(spec)
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return PID{}, ErrStopped
	}
	s.top[c] = s.births
	s.births++
	s.joined(c, spec.Label)
	s.mu.Unlock()
	return s.spawn(s.proto.Root, spec.Name, c)
}

func (s *System) newCell(spec Spec) *cell {
	c := &cell{sys: s, limits: s.defaults, more: &extras{build: spec.New}}
	c.context.rt = c
	if spec.Messages != 0 || spec.Bytes != 0 {
		c.limits = &limits{cmp.Or(spec.Messages, MailboxMessages), cmp.Or(spec.Bytes, MailboxBytes)}
	}
	return c
}

// spawn is the one way an actor is made. protoactor's Props are shared by all actors (they weigh more than an actor) and find the new
// cell in newborn.
func (s *System) spawn(parent actor.SpawnerContext, name string, c *cell) (PID, error) {
	if name == "" {
		name = "$" + strconv.FormatUint(s.unnamed.Add(1), 36)
	}
	s.spawning.Lock()
	s.newborn = c
	pid, err := parent.SpawnNamed(s.props, name)
	s.newborn = nil
	s.spawning.Unlock()
	if err != nil {
		s.left(c)
		return PID{}, fmt.Errorf("spawning actor %q: %w", name, err)
	}
	c.mu.Lock()
	c.self, c.started = PID{pid}, true
	c.wakeAndUnlock()
	return PID{pid}, nil
}

// left ends the account of an actor.
func (s *System) left(c *cell) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.top, c)
	delete(s.labeled, c)
	s.alive--
	s.retire()
	s.drain()
}

// retire announces that only those are left that Retire keeps. Called with mu held.
func (s *System) retire() {
	if s.retired != nil && len(s.top) <= s.kept {
		close(s.retired)
		s.retired = nil
	}
}

// drain announces that a closed system is empty; none can join it any more. Called with mu held.
func (s *System) drain() {
	if s.closed && s.alive == 0 && !s.empty {
		s.empty = true
		close(s.drained)
		if s.pool != nil { // the workers also end if Shutdown is never called, or has given up
			go func() { s.working.Wait(); s.pool.close() }()
		}
	}
}

// Send delivers msg from outside any actor. See Context.Send.
func (s *System) Send(to PID, msg any) {
	if to.IsZero() {
		s.refuse(to, msg, RefusedUnknown)
		return
	}
	s.proto.Root.Send(to.pid, msg)
}

// Stop asks an actor to stop, as Context.Stop does.
func (s *System) Stop(pid PID) {
	if !pid.IsZero() {
		s.proto.Root.Stop(pid.pid)
	}
}

func (s *System) schedule(c *cell) {
	if s.pool != nil {
		s.pool.schedule(c)
	} else {
		s.config.Dispatcher.Schedule(c)
	}
}

// nextID makes correlation and timer ids: unique in the life of the system.
func (s *System) nextID() uint64 { return s.ids.Add(1) }

// StopAll asks every actor without a parent to stop, the youngest first, and refuses new ones. It returns at once: a simulator then
// steps until Stats().Actors is 0.
func (s *System) StopAll() {
	s.mu.Lock()
	s.closed = true
	s.drain()
	order := s.youngest()
	s.mu.Unlock()
	for _, c := range order {
		c.PostSystemMessage(&actor.Stop{})
	}
	s.asks.close()
}

// youngest are the actors without a parent, the oldest last. Called with mu held.
func (s *System) youngest() []*cell {
	return slices.SortedFunc(maps.Keys(s.top), func(a, b *cell) int { return cmp.Compare(s.top[b], s.top[a]) })
}

// Retire is StopAll but for one actor and its children, which go on to work for what the others say last. It waits until these are gone. Called once
// at most; StopAll or Shutdown follows.
func (s *System) Retire(ctx context.Context, keep PID) error {
	gone := make(chan struct{})
	s.mu.Lock()
	s.closed, s.retired, s.kept = true, gone, 0
	order := s.youngest()
	if i := slices.IndexFunc(order, func(c *cell) bool { return c.is(keep) }); i >= 0 {
		order, s.kept = slices.Delete(order, i, i+1), 1
	}
	s.retire()
	s.mu.Unlock()
	for _, c := range order {
		c.PostSystemMessage(&actor.Stop{})
	}
	select {
	case <-gone:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%d actors still running: %w", s.Stats().Actors, context.Cause(ctx))
	}
}

// Shutdown stops every actor, waits until the last is gone and all that they offloaded has ended, and ends the pool. An actor or work that does not end
// keeps the pool alive: Shutdown then returns the error of ctx and says what is left.
func (s *System) Shutdown(ctx context.Context) error {
	s.StopAll()
	select {
	case <-s.drained:
	case <-ctx.Done():
		return fmt.Errorf("%d actors still running: %w", s.Stats().Actors, context.Cause(ctx))
	}
	worked := make(chan struct{})
	go func() { s.working.Wait(); close(worked) }()
	select {
	case <-worked:
	case <-ctx.Done():
		return fmt.Errorf("waiting for offloaded work: %w", context.Cause(ctx))
	}
	if s.pool != nil {
		s.pool.close()
	}
	return nil
}

// is reports whether a cell is that of a PID, on any thread.
func (c *cell) is(pid PID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.started && c.self.Equal(pid)
}

// The Runtime of a cell.

func (c *cell) Self() PID            { return c.self }
func (c *cell) System() *System      { return c.sys }
func (c *cell) Now() time.Time       { return c.sys.clock.Now() }
func (c *cell) Mono() time.Duration  { return c.sys.clock.Mono() }
func (c *cell) Rand() uint64         { return c.sys.config.Env.Rand.Uint64() }
func (c *cell) Logger() *slog.Logger { return c.sys.log }

func (c *cell) Send(to PID, msg any) {
	if to.Equal(c.self) {
		c.post(msg, true)
		return
	}
	c.sys.Send(to, msg)
}

func (c *cell) Spawn(spec Spec) PID {
	child := c.sys.newCell(spec)
	c.sys.mu.Lock()
	c.sys.joined(child, spec.Label)
	c.sys.mu.Unlock()
	pid, err := c.sys.spawn(c.proto, spec.Name, child)
	if err != nil {
		panic(err)
	}
	return pid
}

func (c *cell) Stop(pid PID) {
	if pid.Equal(c.self) && c.halt == running {
		c.halt = stopping
	}
	c.sys.Stop(pid)
}

func (c *cell) Watch(pid PID) {
	if p, ok := c.sys.proto.ProcessRegistry.Get(pid.pid); ok {
		p.SendSystemMessage(pid.pid, &watch{c.self})
	} else {
		c.post(Terminated{Who: pid, Cause: ErrUnknownActor}, true)
	}
}

func (c *cell) Unwatch(pid PID) {
	if p, ok := c.sys.proto.ProcessRegistry.Get(pid.pid); ok {
		p.SendSystemMessage(pid.pid, &unwatch{c.self})
	}
}

func (c *cell) Offload(work func() any) { c.offload(c.sys.config.Env.Offload, work) }
