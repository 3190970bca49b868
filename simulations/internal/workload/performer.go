package workload

import (
	"math/rand/v2"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors"
	actorclient "github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams/ensemble"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/native"
)

// performer is an instance of the streams application (tally), on a machine of its own. Now and then it stops in good order, or a function of it panics. Whatever ends its
// process, another one starts, until the audience has left.
type performer struct {
	*Audience
	host *sim.Host
	rng  *rand.Rand
}

// Perform starts an instance on a machine.
func (a *Audience) Perform(host *sim.Host) {
	a.hosts = append(a.hosts, host)
	(&performer{a, host, a.stage.env.Rand(host.Name)}).boot()
}

func (f *performer) boot() {
	if f.left {
		return
	}
	p := f.host.Boot()
	p.OnDeath(func() { f.stage.env.After(f.upTo(time.Second), f.boot) })
	f.stage.join(p, f.peers, f.begin)
}

func (f *performer) upTo(d time.Duration) time.Duration { return time.Duration(f.rng.Int64N(int64(d))) }

func (f *performer) begin(p *sim.Process, c *native.Client) {
	s := f.stage
	topology, err := tally(s.topics[0].Name, s.topics[1].Name, sim.Epoch, time.Second, func() bool { return !s.stopped && f.rng.IntN(300) == 0 }).Build()
	if err != nil {
		s.violate("%s: %v", f.host.Name, err)
		return
	}
	owner := c.System().Edge("owner", func(msg any) { f.heard(p, msg) })
	instance := s.spawn(c, ensemble.Perform(topology, ensemble.Config{
		Routes: treacherous{c.Routes(), f, p}, Owner: owner, ReplicationFactor: int16(s.Replicas), FetchBytes: s.FetchBytes, RetryAfter: 200 * time.Millisecond, PurgeInterval: time.Second,
		CommitInterval: 400*time.Millisecond + f.upTo(time.Second), CommitRecords: 10 + f.rng.IntN(100), TransactionTimeout: 2*time.Second + f.upTo(2*time.Second),
	}))
	p.After(f.upTo(20*time.Second), func() {
		if !s.stopped {
			s.sometimes("instances stopped in good order", true)
			c.System().Send(instance, &protocol.StopConsuming{Head: protocol.Head{ReplyTo: owner}})
		}
	})
}

// heard takes what an instance tells its owner. Nothing that happens to nodes is a reason for it to end, nor for a task, but a clock that is hours behind the records.
func (f *performer) heard(p *sim.Process, msg any) {
	switch m := msg.(type) {
	case *ensemble.TaskFailed:
		f.stage.sometimes("tasks failed", true)
		if text := m.Err.Error(); !strings.Contains(text, whim) && !strings.Contains(text, protocol.InvalidTimestamp.Error()) {
			f.stage.violate("%s: task %s failed: %v", f.host.Name, m.Task, m.Err)
		}
	case *protocol.ConsumerEnded:
		if m.Failed() {
			f.stage.violate("%s ended: %s %s", f.host.Name, m.Code.Name(), m.Reason)
		}
		p.After(10*time.Millisecond, func() { p.Exit() })
	}
}

// treacherous are routes at which an instance sometimes dies or stands still, just when it turns to a coordinator: with the records of a transaction written and not its
// offsets, or with both and not its end. Faults that come at any time would rarely find these moments.
type treacherous struct {
	actorclient.Routes
	by      *performer
	process *sim.Process
}

// Coordinator implements client.Routes.
func (t treacherous) Coordinator(group string) (actors.PID, protocol.Code) {
	t.strike()
	return t.Routes.Coordinator(group)
}

// Transactions implements client.Routes.
func (t treacherous) Transactions(id string) (actors.PID, protocol.Code) {
	t.strike()
	return t.Routes.Transactions(id)
}

func (t treacherous) strike() {
	switch draw := t.by.rng.IntN(75); {
	case t.by.stage.stopped || draw > 2:
	case draw == 0:
		t.by.stage.sometimes("instances killed on their way to a coordinator", true)
		t.process.After(0, func() { t.process.Kill() })
	default:
		t.by.stage.sometimes("instances paused on their way to a coordinator", true)
		t.process.Pause()
		t.by.stage.env.After(time.Second+t.by.upTo(1500*time.Millisecond), t.process.Resume)
	}
}
