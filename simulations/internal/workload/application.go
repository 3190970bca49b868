package workload

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/actors"
	actorclient "github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/native"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Application is a program made of actors on a machine of its own, a client of the cluster by transport/native: one of them writes to any topic, one reads all
// topics as a member of a group, and one copies the first topic to the second by transactions, as Copier does. Whatever ends its process, another one starts.
type Application struct {
	stage *Stage
	name  string
	host  *sim.Host
	peers []string
	rng   *rand.Rand
	open  map[uint64][]*check.Op // what the actor that writes waits for, by request; of the process that runs
}

// applications are what all applications of a run know together.
type applications struct {
	all []*Application
	// done is the highest place that anybody said to be done with, of a group's partition.
	done map[string]map[protocol.TopicPartition]int64
	// committed is the isolation level of those that read.
	committed bool
}

// actorGroup is the group of the actors that read. Those that copy are in copierGroup.
const actorGroup = "actors"

// StartApplication begins a program on a machine, which finds the nodes at their addresses for clients.
func StartApplication(s *Stage, host *sim.Host, peers []string) *Application {
	if s.applications == nil {
		s.applications = &applications{done: map[string]map[protocol.TopicPartition]int64{copierGroup: {}, actorGroup: {}}, committed: s.env.Rand("actors").IntN(2) == 0}
		s.groupOf(copierGroup, inputs(s))
	}
	a := &Application{stage: s, name: host.Name, host: host, peers: peers, rng: s.env.Rand(host.Name)}
	s.applications.all = append(s.applications.all, a)
	a.boot()
	return a
}

// boot starts a process.
func (a *Application) boot() {
	p := a.host.Boot()
	a.open = map[uint64][]*check.Op{}
	p.OnDeath(func() { a.stage.env.After(time.Duration(a.rng.Int64N(int64(2*time.Second))), a.boot) })
	a.stage.join(p, a.peers, a.begin)
}

// join makes a process a client of the cluster, and calls begin when that is known.
func (s *Stage) join(p *sim.Process, peers []string, begin func(*sim.Process, *native.Client)) {
	var c *native.Client
	c, err := native.Join(native.Config{
		Addresses: peers, Env: p.Env(), Dispatcher: p.Dispatcher(), Logger: p.Logger(func(string) {}), OnFailure: p.OnFailure,
	}, func() { p.After(0, func() { begin(p, c) }) })
	if err != nil {
		s.violate("%s does not begin: %v", p.Host.Name, err)
	}
}

func (s *Stage) spawn(c *native.Client, spec actors.Spec) actors.PID {
	pid, err := c.System().Spawn(spec)
	if err != nil {
		s.violate("%s: %v", c.System().Address(), err)
	}
	return pid
}

// begin makes the actors when the cluster is known.
func (a *Application) begin(p *sim.Process, c *native.Client) {
	spawn := func(s actors.Spec) actors.PID { return a.stage.spawn(c, s) }
	exit := func() { p.After(0, func() { p.Exit() }) }
	w := &appWriter{Application: a, process: a.stage.newProcess()}
	w.producer = spawn(actorclient.Produce(actorclient.Production{Routes: c.Routes(), BatchBytes: 500 + a.rng.IntN(5000)}))
	spawn(actors.Spec{New: func() actors.Actor { return w }})

	consume := actorclient.Consumption{
		Routes: c.Routes(), FetchBytes: a.stage.FetchBytes, Credit: 1 + a.rng.IntN(200), CommitEvery: 50 * time.Millisecond, RevokeWait: 2 * time.Second,
	}
	read, copied := consume, consume
	r := &appReader{leases: newLeases(a, actorGroup, a.stage.applications.committed), exit: exit}
	for _, t := range a.stage.topics {
		read.Topics = append(read.Topics, t.Name)
	}
	read.Group, read.ReadCommitted, read.Members = actorGroup, r.committed, []actors.PID{spawn(actors.Spec{New: func() actors.Actor { return r }})}
	spawn(actorclient.Consume(read))

	x := &appCopier{leases: newLeases(a, copierGroup, true), process: a.stage.newProcess(), open: map[uint64]*appCopy{}, exit: exit}
	pid := spawn(actors.Spec{New: func() actors.Actor { return x }})
	x.producer = spawn(actorclient.Produce(actorclient.Production{Routes: c.Routes(), TransactionalID: a.name, TransactionTimeout: 10 * time.Second, Owner: pid}))
	copied.Group, copied.ReadCommitted, copied.Members, copied.Topics = copierGroup, true, []actors.PID{pid}, []string{a.stage.topics[0].Name}
	spawn(actorclient.Consume(copied))
}

// Idle implements Coordinated.
func (a *Application) Idle() bool { return len(a.open) == 0 }

// Behind implements Coordinated: everything acknowledged is copied, and was read by some actor.
func (a *Application) Behind() string {
	s := a.stage
	for _, at := range inputs(s) {
		if s.copied[at.key] < s.highest[at.key] {
			return fmt.Sprintf("actors copied %v to %d, %d is acknowledged", at, s.copied[at.key], s.highest[at.key])
		}
	}
	for _, at := range s.allSpots() {
		if done := s.applications.done[actorGroup][at.key]; done < s.highest[at.key] {
			return fmt.Sprintf("actors read %v to %d, %d is acknowledged", at, done, s.highest[at.key])
		}
	}
	return ""
}

// inputs are the partitions of the first topic, which copiers copy.
func inputs(s *Stage) (out []spot) {
	for _, at := range s.allSpots() {
		if at.topic == s.topics[0] {
			out = append(out, at)
		}
	}
	return out
}

// recordsOf are the records of a send, as an actor makes them.
func (s *Stage) recordsOf(op *check.Op) (out []protocol.Record) {
	for i, v := range op.Values {
		r := protocol.Record{Timestamp: op.Timestamps[i], Key: keyOf(v), Value: valueOf(v, op.Key, s.PadMax)}
		for _, h := range headersOf(v) {
			r.Headers = append(r.Headers, protocol.RecordHeader{Key: h.Key, Value: h.Value})
		}
		out = append(out, r)
	}
	return out
}

// readsOf are the records that an actor was given, as checkers see them.
func (s *Stage) readsOf(t *Topic, records []protocol.Record) (out []check.Read) {
	for _, r := range records {
		b, k := kmsg.RecordBatch{FirstOffset: r.Offset, FirstTimestamp: r.Timestamp, MaxTimestamp: r.Timestamp}, kmsg.Record{Key: r.Key, Value: r.Value}
		if t.LogAppendTime {
			b.Attributes = 8
		}
		for _, h := range r.Headers {
			k.Headers = append(k.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
		}
		out = append(out, decodeRecord(&b, &k, t, s.PadMax).Read)
	}
	return out
}
