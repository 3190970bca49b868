package scenarios

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// registry runs clients of the schema store inside every node.
type registry struct {
	*operator
	started int             // registrations
	acked   []*registration // in the order of their responses
	refused map[string]bool // the schemas of writes that are said to have had no effect
	texts   map[int32]string
}

// versionLister is the real state, or a test's faulty one.
type versionLister interface {
	WithPrefix(string) iter.Seq[*state.Version]
}

// registration is an acknowledged schema.
type registration struct {
	*state.Version
	deleting  bool
	deletedAt uint64 // the step at which its permanent deletion was acknowledged, or 0
}

// Schemas registers and deletes schemas concurrently on three nodes. No id may stand for two schemas, and every read
// must reflect all writes that were acknowledged before it began.
func Schemas(seed uint64, trace io.Writer) *Result { return runSchemas(seed, trace, state.New()) }

func runSchemas(seed uint64, trace io.Writer, empty store.Machine) *Result {
	draw := sim.NewStream(seed, "schemas")
	r := newRun(seed, drawSchemas(draw), trace)
	o := &operator{run: r, draw: draw, conns: map[*node]*blockingConn{}}
	s := &registry{operator: o, refused: map[string]bool{}, texts: map[int32]string{}}
	old := rand.Reader
	rand.Reader = r.crypto
	defer func() { rand.Reader = old }()
	invariant.Reset()
	r.configure = func(_ *node, c *broker.Config) { c.Schemas = empty }
	for _, phase := range []func(){s.startNodes, s.injectFaults, s.useEveryNode, s.compactAndRestart, s.useEveryNode} {
		if s.ok() {
			phase()
		}
	}
	for message := range r.seen {
		if strings.HasPrefix(message, "log: another producer writes to _schemas") {
			s.fail("a writer took its own records for another producer's")
		}
	}
	out := r.result()
	out.Scenario, out.Acked, out.Read = "schemas", int64(len(s.acked)), s.read
	return out
}

func drawSchemas(s *sim.Stream) Plan {
	p := Plan{
		Nodes: 3, Link: sim.DefaultLink, Timing: sim.DefaultTiming, LogDirs: "/one", Leisurely: true,
		Span: s.Duration(3*time.Second, 7*time.Second), Downtime: 300 * time.Millisecond,
		SegmentBytes: s.Between(1000, 3000), IndexBytes: 500,
	}
	faults := []*time.Duration{&p.Kills, &p.PowerLosses, &p.CleanStops, &p.CrashPoints, &p.Pauses, &p.Wires}
	for _, mean := range faults {
		if s.Chance(0.45) {
			*mean = s.Duration(time.Second, 4*time.Second)
		}
	}
	return p
}

func (s *registry) startNodes() {
	minISR := fmt.Sprint(1 + s.draw.IntN(2))
	for _, n := range s.nodes {
		n.overrides = map[string]string{
			"log.cleaner.backoff.ms": "300", "log.cleaner.dedupe.buffer.size": "65536", "min.insync.replicas": minISR,
			"log.cleaner.min.cleanable.ratio": "0.1",
		}
		n.boot()
	}
	s.await(s.unhealthy)
}

func (s *registry) injectFaults() {
	nemesis := s.unleash()
	nemesis.every("clients", 400*time.Millisecond, func(draw *sim.Stream) {
		for _, n := range s.nodes {
			if n.ready() && draw.Chance(0.7) {
				s.register(n.life, func(error) {})
			}
		}
		if draw.Chance(0.1) { // while the writes are in flight
			victim, power := s.nodes[draw.IntN(len(s.nodes))], draw.Chance(0.5)
			s.world.After(draw.Exp(3*time.Millisecond), func() { victim.crash(power) })
		}
	})
	s.sleep(s.plan.Span)
	nemesis.heal()
	s.healed = true
}

// useEveryNode requires that each node writes and reads again.
func (s *registry) useEveryNode() {
	for _, n := range s.nodes {
		s.succeed(n, s.register)
		s.succeed(n, s.check)
	}
}

// succeed repeats an operation on a node until it succeeds.
func (s *registry) succeed(n *node, operation func(*life, func(error))) {
	s.await(func() error {
		err, done := fmt.Errorf("node %d does not respond", n.id), false
		if l := n.life; n.ready() {
			operation(l, func(result error) { err, done = result, true })
			s.until(recoveryMax, func() bool { return done || n.life != l })
		}
		return err
	})
}

// compactAndRestart deletes the newest schema, lets the cleaner drop it, and makes all nodes load what is left.
func (s *registry) compactAndRestart() {
	s.await(s.unhealthy)
	if last := s.acked[len(s.acked)-1]; s.ok() {
		s.remove(s.nodes[0].life, last, false)
		s.sleep(100 * time.Millisecond)
	}
	s.succeed(s.nodes[0], func(l *life, done func(error)) {
		alter := &protocol.AlterConfigs{Resources: []protocol.AlterResource{{
			Type: protocol.ResourceTopic, Name: protocol.SchemasTopic, Ops: []protocol.AlterOp{
				{ConfigEntry: protocol.ConfigEntry{Key: "delete.retention.ms", Value: "200"}},
				{ConfigEntry: protocol.ConfigEntry{Key: "max.compaction.lag.ms", Value: "100"}},
			},
		}}}
		l.broker.System().Ask(l.broker.Client().Controller(), alter, time.Second, func(reply any, err error) {
			if m, ok := reply.(*protocol.ConfigsAltered); ok && m.Resources[0].Failed() {
				err = m.Resources[0].Code
			}
			done(err)
		})
	})
	s.sleep(200 * time.Millisecond)
	s.succeed(s.nodes[0], func(l *life, done func(error)) { // rolls the segment, and needs no id
		c := state.Command{Action: state.SetMode, Subject: "unused", Mode: "READONLY"}
		s.submit(l, c, func(_ state.Result, err error) { done(err) })
	})
	s.sleep(time.Second)
	for _, n := range s.nodes {
		n.crash(true)
	}
}

// submit writes a valid command. Once it is acknowledged and done has returned, every node reads.
func (s *registry) submit(l *life, c state.Command, done func(state.Result, error)) {
	l.broker.Schemas().WriteAsync(c.Encode(), func(response []byte, err error) {
		if err != nil {
			s.count("schemas: " + err.Error())
			done(state.Result{}, err)
			return
		}
		result := state.DecodeResult(response)
		if result.Error != nil {
			s.fail("node %d refuses %s: %v", l.node.id, c.Encode(), result.Error)
			return
		}
		done(result, nil)
		for _, n := range s.nodes {
			if n.ready() {
				s.check(n.life, func(error) {})
			}
		}
	})
}

func (s *registry) register(l *life, done func(error)) {
	s.started++
	c := state.Command{Action: state.Register, Subject: fmt.Sprint("subject-", s.draw.IntN(4))}
	c.Content.Text = fmt.Sprintf(`{"type":"record","name":"R","doc":"%d","fields":[]}`, s.started)
	s.submit(l, c, func(result state.Result, err error) {
		done(err)
		if err != nil {
			s.refused[c.Content.Text] = !errors.Is(err, store.ErrTimeout)
			return
		}
		r := &registration{Version: result.Registered}
		s.observe(r.ID, c.Content.Text)
		s.acked = append(s.acked, r)
		if !s.healed && s.draw.Chance(0.25) {
			s.remove(l, r, false)
		}
	})
}

// remove deletes a version softly, then permanently.
func (s *registry) remove(l *life, r *registration, permanent bool) {
	r.deleting = permanent
	c := state.Command{
		Action: state.DeleteVersion, Subject: r.Subject, Version: r.Version.Version, Permanent: permanent,
	}
	s.submit(l, c, func(_ state.Result, err error) {
		if err == nil && permanent {
			r.deletedAt = s.world.Steps()
		} else if err == nil {
			s.remove(l, r, true)
		}
	})
}

// observe checks a schema that a client was shown.
func (s *registry) observe(id int32, text string) {
	if other, ok := s.texts[id]; ok && other != text {
		s.fail("id %d stands for %s and for %s", id, other, text)
	}
	if s.refused[text] {
		s.fail("%s has id %d although its write failed for certain", text, id)
	}
	s.texts[id] = text
}

// check reads on a node and compares the state with the writes that were acknowledged before.
func (s *registry) check(l *life, done func(error)) {
	before, began := s.acked, s.world.Steps()
	l.broker.Schemas().SyncAsync(func(m store.Machine, err error) {
		done(err)
		if err != nil {
			return
		}
		s.read++
		present := map[int32]bool{}
		for v := range m.(versionLister).WithPrefix("") {
			s.observe(v.ID, v.Text)
			present[v.ID] = true
		}
		for _, r := range before {
			if !present[r.ID] && !r.deleting {
				s.fail("node %d lacks the acknowledged id %d", l.node.id, r.ID)
			}
			if present[r.ID] && r.deletedAt > 0 && r.deletedAt <= began {
				s.fail("node %d has the deleted id %d", l.node.id, r.ID)
			}
		}
	})
}
