package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// concatenation is a store.Machine that appends each command to a text, and responds with the text before it.
type concatenation struct {
	text     string
	onDecide *func()
}

func (c concatenation) Apply(records []store.Record) store.Machine {
	for _, r := range records {
		c.text += string(r.Value)
	}
	return c
}

func (c concatenation) Decide(command []byte) (records []store.Record, response []byte) {
	if hook := *c.onDecide; hook != nil {
		*c.onDecide = nil
		hook()
	}
	if len(command) > 0 {
		records = []store.Record{{Key: fmt.Append(nil, len(c.text)), Value: command}}
	}
	return records, []byte(c.text)
}

// registries are three simulated nodes with a schema store.
type registries struct {
	*fleet
	onDecide func() // runs once, during the next decision
}

func newRegistries(t *testing.T) *registries {
	r := &registries{fleet: newFleet(t, 3)}
	for _, s := range r.ships {
		s.schemas = concatenation{onDecide: &r.onDecide}
		s.boot(3)
	}
	r.ready(r.ships...)
	r.world.RunFor(3 * time.Second) // until all vote
	return r
}

func (r *registries) write(s *ship, command string) (before string, err error) {
	done := false
	s.node.Schemas().WriteAsync([]byte(command), func(b []byte, e error) { before, err, done = string(b), e, true })
	r.until("written", func() bool { return done })
	return before, err
}

func (r *registries) mustWrite(s *ship, command, before string) {
	r.t.Helper()
	if got, err := r.write(s, command); got != before || err != nil {
		r.t.Fatalf("%s decided on %.20q, want %.20q: %v", s.Name, got, before, err)
	}
}

// mustRead expects a text, or that of an error.
func (r *registries) mustRead(want string, ships ...*ship) {
	r.t.Helper()
	for _, s := range ships {
		got, done := "", false
		s.node.Schemas().SyncAsync(func(m store.Machine, err error) {
			got, done = fmt.Sprint(err), true
			if err == nil {
				got = m.(concatenation).text
			}
		})
		r.until("synced", func() bool { return done })
		if got != want {
			r.t.Fatalf("%s reads %.80q, want %.80q", s.Name, got, want)
		}
	}
}

func (r *registries) command(s *ship, m actors.Command) {
	done := false
	s.node.system.Ask(s.node.commands, m, 0, func(any, error) { done = true })
	r.until("decided", func() bool { return done })
}

func (r *registries) set(s *ship, key, value string) {
	r.command(s, &protocol.AlterConfigs{Resources: []protocol.AlterResource{{
		Type: protocol.ResourceTopic, Name: protocol.SchemasTopic,
		Ops: []protocol.AlterOp{{ConfigEntry: protocol.ConfigEntry{Key: key, Value: value}}},
	}}})
}

func (r *registries) topic() *image.Topic {
	t, _ := r.ships[0].node.images.Load().Topic(protocol.SchemasTopic)
	return t
}

func (r *registries) roles() (leader, second, third *ship) {
	p, _ := r.topic().Partition(0)
	return r.ships[p.Leader-1], r.ships[p.Leader%3], r.ships[(p.Leader+1)%3]
}

func (r *registries) isolate(s *ship, cut bool) {
	for _, other := range r.ships {
		r.world.Wire(s.Host, other.Host).Cut, r.world.Wire(other.Host, s.Host).Cut = cut, cut
	}
}

func (r *registries) mustLog(s *ship, prefix string) {
	r.t.Helper()
	if !slices.ContainsFunc(s.log, func(m string) bool { return strings.HasPrefix(m, prefix) }) {
		r.t.Errorf("%s did not log %q", s.Name, prefix)
	}
}

func TestSchemaStoreCreatesItsTopicAtTheFirstRecord(t *testing.T) {
	for _, text := range []string{"a", strings.Repeat("b", 7<<20)} {
		r := newRegistries(t)
		r.mustRead("", r.ships...)
		r.mustWrite(r.ships[0], "", "")
		if r.topic() != nil {
			t.Fatal("the topic exists before the first record")
		}
		r.mustWrite(r.ships[0], text, "")
		if r.topic().ReplicationFactor() != 3 {
			t.Errorf("%d replicas", r.topic().ReplicationFactor())
		}
		for _, s := range r.ships {
			r.until("followed", func() bool { return s.node.Schemas().Snapshot().(concatenation).text == text })
		}
		r.command(r.ships[0], &protocol.DeleteTopics{Topics: []protocol.TopicRef{{Name: protocol.SchemasTopic}}})
		r.mustRead(text, r.ships...) // the deletion was refused
	}
}

func TestSchemaStoreDecidesAgainAfterAForeignRecord(t *testing.T) {
	r := newRegistries(t)
	r.mustWrite(r.ships[0], "a", "")
	leader, second, _ := r.roles()
	r.onDecide = func() {
		builder, tp := record.NewBuilder(record.Options{}), protocol.TopicPartition{Topic: r.topic().ID}
		builder.Append(1, []byte("foreign"), []byte("F"), nil)
		batch, _ := builder.Build()
		produce := &protocol.Produce{Partition: tp, LeaderEpoch: protocol.NoLeaderEpoch, Batch: batch}
		leader.node.system.Send(leader.node.table.Get(tp).PID, produce)
	}
	r.mustWrite(second, "b", "aF")
	r.mustRead("aFb", r.ships...)
	r.mustLog(leader, "another producer writes to _schemas")
}

func TestSchemaStoreRefusesWritesWithoutEffect(t *testing.T) {
	r := newRegistries(t)
	s := r.ships[0]
	s.create(protocol.SchemasTopic, 1)
	refused := func(command, reason string) {
		t.Helper()
		if _, err := r.write(s, command); !strings.Contains(fmt.Sprint(err), reason) {
			t.Errorf("%v, want %s", err, reason)
		}
	}
	refused("x", "--set cleanup.policy=compact")
	r.set(s, "cleanup.policy", "compact")
	r.mustWrite(s, "a", "")
	r.set(s, "cleanup.policy", "delete") // refused: the write has claimed the topic
	refused(strings.Repeat("x", 2<<20), "max.message.bytes")
	r.onDecide = func() { panic("a bug") }
	refused("x", "a bug")
	r.set(s, "schema.registry.read.only", "true")
	refused("x", store.ErrReadOnly.Error())
	r.set(s, "schema.registry.read.only", "false")
	r.set(s, "mirror.source", "east/_schemas")
	refused("x", store.ErrReadOnly.Error())
	r.mustWrite(s, "", "a")
	r.mustRead("a", r.ships...)
	r.set(s, "mirror.source", "")
	r.mustWrite(s, "b", "a")
}

func TestSchemaStoreOnAReplacedLeaderServesNothingStale(t *testing.T) {
	r := newRegistries(t)
	r.mustWrite(r.ships[0], "a", "")
	r.mustRead("a", r.ships...)
	leader, second, _ := r.roles()
	r.world.RunFor(100 * time.Millisecond)
	leader.Process().Pause()
	r.isolate(leader, true)
	r.world.RunFor(20 * time.Second)
	r.mustWrite(second, "b", "a")
	leader.Process().Resume()
	r.mustRead(store.ErrNoLeader.Error(), leader)
	r.isolate(leader, false)
	r.mustRead("ab", r.ships...)
}

func TestSchemaStoreDoesNotGuessTheOutcomeOfAnAppend(t *testing.T) {
	r := newRegistries(t)
	r.mustWrite(r.ships[0], "a", "")
	leader, second, _ := r.roles()
	r.onDecide = func() { r.isolate(leader, true) }
	if _, err := r.write(leader, "x"); !errors.Is(err, store.ErrTimeout) {
		t.Fatal(err)
	}
	r.mustWrite(second, "b", "a")
	r.isolate(leader, false)
	r.mustRead("ab", r.ships...)
}

func TestSchemaStoreReloadsAfterAnUncleanElection(t *testing.T) {
	r := newRegistries(t)
	leader, stale, reader := r.ships[0], r.ships[1], r.ships[2]
	r.command(reader, &protocol.CreateTopics{Topics: []protocol.NewTopic{{
		Name: protocol.SchemasTopic, Partitions: -1, ReplicationFactor: -1,
		Assignments: []protocol.ReplicaAssignment{{Replicas: []protocol.NodeID{1, 2}}},
	}}})
	r.set(reader, "cleanup.policy", "compact")
	r.set(reader, "min.insync.replicas", "1")
	r.mustWrite(reader, "a", "")
	r.set(reader, "unclean.leader.election.enable", "true")
	stale.Process().Kill()
	r.world.RunFor(5 * time.Second)
	r.mustWrite(reader, "x", "a")
	r.mustRead("ax", reader)
	leader.Process().Kill()
	stale.boot(3)
	r.world.RunFor(time.Minute)
	r.mustWrite(stale, "b", "a")
	r.mustRead("ab", reader)
}

func TestSchemaStoreReloadsIfItMayHaveMissedTombstones(t *testing.T) {
	r := newRegistries(t)
	r.mustWrite(r.ships[0], "a", "")
	leader, second, _ := r.roles()
	r.set(leader, "delete.retention.ms", "10000")
	r.mustRead("a", second)
	r.isolate(second, true)
	r.world.RunFor(20 * time.Second)
	r.mustWrite(leader, "b", "a")
	r.isolate(second, false)
	r.mustRead("ab", second)
	r.mustLog(second, "reloading the schema registry")
}
