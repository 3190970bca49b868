package controller

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// A transcript is a file of commands ("> ...") and what followed from them. Words of a command are separated by blanks, resources of
// one command by a slash. Commit a change only if you can explain it.
func TestTranscripts(t *testing.T) {
	actortest.Transcripts(t, "testdata/*.transcript", func(t *testing.T) func(string) string {
		s := newStage(t)
		return func(command string) string {
			s.out.Reset()
			s.run(command)
			return s.out.String()
		}
	})
}

// stage is a controller without raft.
type stage struct {
	t    *testing.T
	img  *image.Image
	now  Now
	rand *rand.Rand
	out  strings.Builder
}

func newStage(t *testing.T) *stage {
	s := &stage{t: t, img: image.Empty(), rand: rand.New(rand.NewPCG(1, 2))}
	s.now = Now{Wall: time.Unix(1_700_000_000, 0), Rand: s.rand.Uint64, Self: 1}
	s.run("static")
	return s
}

// oneCopy applies unless a transcript says "defaults": one replica in sync is the harder case for elections.
const oneCopy = "default.replication.factor=1 min.insync.replicas=1 "

// run carries out one command and prints answer and records.
func (s *stage) run(command string) {
	verb, rest, _ := strings.Cut(command, " ")
	switch verb {
	case "static":
		s.now.Static = config.Sort(pairs(strings.Fields(oneCopy + rest)))
		return
	case "defaults":
		s.now.Static = config.Sort(pairs(strings.Fields(rest)))
		return
	case "differences":
		for _, text := range DifferingSettings(s.img) {
			fmt.Fprintf(&s.out, "  %s\n", text)
		}
		for _, key := range strings.Fields(rest) {
			v := Values(s.img, s.now.Self, s.now.Static)
			value := config.ProfileOf(v.Static).Under(v.Default, v.Dynamic).Value(key)
			fmt.Fprintf(&s.out, "  in force here: %s=%s\n", key, value)
		}
		return
	case "growing":
		b, _ := config.NewBroker(Values(s.img, s.now.Self, s.now.Static))
		fmt.Fprintf(&s.out, "  %d\n", Growing(s.img, b))
		return
	case "alive": // the brokers that were heard of just now
		s.now.Alive = func(n protocol.NodeID) bool { return slices.Contains(strings.Fields(rest), fmt.Sprint(n)) }
		return
	case "join":
		r := registration(strings.Fields(rest))
		if f := CheckSettings(s.img, &r); f.Failed() {
			fmt.Fprintf(&s.out, "  %s\n", f.Reason)
			return
		}
		s.fold(Lead(s.img, s.now, "the-cluster", &r))
		return
	case "fence", "shutdown", "admit": // of one or more brokers, as the controller does by itself
		s.fold(s.brokers(verb, nodeIDs(rest)))
		return
	case "widen": // what the controller does by itself
		s.fold(Grow(s.img, s.now))
		return
	case "replace-removed":
		s.fold(Replace(s.img, s.now))
		return
	case "fill":
		records, full := Fill(s.img, s.now)
		if s.fold(records); full {
			s.out.WriteString("  full\n")
		}
		return
	case "balance":
		records, _ := Balance(s.img, s.now, 1000)
		s.fold(records)
		return
	}
	d := Decide(s.img, s.now, s.command(verb, rest))
	switch a := d.Answer.(type) {
	case *protocol.TopicsCreated:
		s.topics(a.Topics)
	case *protocol.TopicsDeleted:
		s.topics(a.Topics)
	case *protocol.PartitionsCreated:
		s.topics(a.Topics)
	case *protocol.ConfigsAltered:
		for _, r := range a.Resources {
			fmt.Fprintf(&s.out, "  %q: %s\n", r.Name, verdict(r.Fault))
		}
	case *protocol.ScramCredentialsAltered:
		for _, u := range a.Users {
			fmt.Fprintf(&s.out, "  %q: %s\n", brief(u.User), verdict(u.Fault))
		}
	case *protocol.BrokerRegistered:
		fmt.Fprintf(&s.out, "  %s\n", verdict(a.Fault))
		if a.Node != 0 {
			fmt.Fprintf(&s.out, "  node.id %d\n", a.Node)
		}
	case *protocol.FeaturesUpdated:
		fmt.Fprintf(&s.out, "  %s\n", verdict(a.Fault))
	case *protocol.BrokerUnregistered:
		fmt.Fprintf(&s.out, "  %s\n", verdict(a.Fault))
	case *protocol.PartitionsAltered:
		for _, p := range a.Partitions {
			fmt.Fprintf(&s.out, "  %d: %s\n", p.Partition.Partition, verdict(p.Fault))
		}
	case *protocol.LeadersElected:
		for _, p := range a.Partitions {
			fmt.Fprintf(&s.out, "  %s-%d: %s\n", p.Topic, p.Partition, verdict(p.Fault))
		}
	case *protocol.PartitionsReassigned:
		for _, p := range a.Partitions {
			fmt.Fprintf(&s.out, "  %s-%d: %s\n", p.Topic, p.Partition, verdict(p.Fault))
		}
	case *protocol.ProducerIDsAllocated:
		fmt.Fprintf(&s.out, "  %s [%d, %d)\n", verdict(a.Fault), a.First, int64(a.First)+int64(a.Count))
	}
	s.fold(d.Records)
}

func (s *stage) topics(rows []protocol.TopicResult) {
	for _, r := range rows {
		fmt.Fprintf(&s.out, "  %s: %s", brief(r.Name), verdict(r.Fault))
		if !r.Failed() {
			fmt.Fprintf(&s.out, " id %v, partitions %d, replicas %d", r.ID, r.Partitions, r.ReplicationFactor)
		}
		s.out.WriteString("\n")
	}
}

func brief(name string) string {
	if len(name) > 40 {
		return name[:40] + "…"
	}
	return name
}

func verdict(f protocol.Fault) string {
	if f.Reason == "" {
		return f.Code.Name()
	}
	return f.Code.Name() + ": " + f.Reason
}

// fold applies records, by way of their encoding.
func (s *stage) fold(records []image.Record) {
	if len(records) == 0 {
		return
	}
	data, err := AppendRecords(nil, records)
	if err != nil {
		s.t.Fatal(err)
	}
	if records, err = DecodeRecords(data); err != nil {
		s.t.Fatal(err)
	}
	for i, r := range records {
		if i == 8 {
			fmt.Fprintf(&s.out, "  + ... %d more, %d bytes in all\n", len(records)-i, len(data))
			break
		}
		fmt.Fprintf(&s.out, "  + %s %s\n", strings.TrimPrefix(fmt.Sprintf("%T", r), "*image."), fieldsOf(r))
	}
	s.img, _ = s.img.Apply(max(2, s.img.MetadataOffset+1), records) // raft's first entry behind the founding snapshot is 2
	s.fold(confirmHandovers(s.img, s.now))
}

// fieldsOf prints a record. The fields of feature level 5 appear only if they are set.
func fieldsOf(r image.Record) string {
	text := strings.TrimPrefix(fmt.Sprintf("%+v", r), "&")
	if c, ok := r.(*image.PartitionChanged); ok && c.Handover != nil {
		text = strings.Replace(text, fmt.Sprintf("%p", c.Handover), fmt.Sprintf("%+v", *c.Handover), 1)
	}
	return strings.NewReplacer(" Handover:<nil>", "", " Forced:[]", "", " MembersAtLoss:[]", "").Replace(text)
}

// brokers changes what brokers are, and what follows from that.
func (s *stage) brokers(verb string, ids []protocol.NodeID) (out []image.Record) {
	for _, id := range ids {
		n, _ := s.img.Node(id)
		out = append(out, &image.BrokerChanged{Node: id, Epoch: n.Epoch, Fenced: verb == "fence", InControlledShutdown: verb == "shutdown"})
	}
	next, _ := s.img.Apply(s.img.MetadataOffset+1, out)
	changes, _ := Settle(next, s.now, 1000)
	return append(out, changes...)
}

// registration reads a node and what it says about itself.
func registration(words []string) protocol.Registration {
	id, _ := strconv.Atoi(words[0])
	r := protocol.Registration{Node: protocol.NodeID(id), Level: image.SupportedLevel(false)}
	for _, w := range words[1:] {
		key, value, _ := strings.Cut(w, "=")
		switch key {
		case "rack":
			r.Rack = value
		case "incarnation":
			n, _ := strconv.Atoi(value)
			r.Incarnation[15] = byte(n)
		case "set":
			r.Agreed = config.Agreed(config.Sort(pairs(append(strings.Fields(oneCopy), strings.Split(value, ",")...))))
		case "file": // settings, separated by &
			r.Profile = config.ProfileOf(config.Sort(pairs(strings.FieldsFunc(value, func(c rune) bool { return c == '&' }))))
		case "peer":
			r.Peer = value
		case "clean":
			r.Clean = true
		case "level":
			n, _ := strconv.Atoi(value)
			r.Level = int16(n)
		case "member":
			r.Member, _ = strconv.ParseUint(value, 10, 64)
		}
	}
	return r
}

// command reads a command.
func (s *stage) command(verb, rest string) any {
	parts := strings.Split(rest, " / ")
	first := strings.Fields(parts[0])
	validate := len(first) > 0 && first[0] == "validate"
	if validate {
		parts[0] = strings.Join(first[1:], " ")
	}
	switch verb {
	case "create", "auto":
		c := &protocol.CreateTopics{ValidateOnly: validate, Auto: verb == "auto"}
		for _, p := range parts {
			c.Topics = append(c.Topics, newTopic(strings.Fields(p)))
		}
		return c
	case "delete":
		c := &protocol.DeleteTopics{}
		for _, p := range parts {
			c.Topics = append(c.Topics, s.topicRef(p))
		}
		return c
	case "grow":
		c := &protocol.CreatePartitions{ValidateOnly: validate}
		for _, p := range parts {
			c.Topics = append(c.Topics, growTopic(strings.Fields(p)))
		}
		return c
	case "alter", "replace":
		c := &protocol.AlterConfigs{ValidateOnly: validate, Replace: verb == "replace"}
		for _, p := range parts {
			c.Resources = append(c.Resources, alterResource(strings.Fields(p)))
		}
		return c
	case "scram":
		c := &protocol.AlterScramCredentials{}
		for _, p := range parts {
			c.Changes = append(c.Changes, scramChange(strings.Fields(p)))
		}
		return c
	case "elect":
		c := &protocol.ElectLeaders{Unclean: first[0] == "unclean"}
		for _, p := range parts {
			topic, number, _ := strings.Cut(strings.TrimPrefix(p, "unclean "), ":")
			n, _ := strconv.Atoi(number)
			c.Partitions = append(c.Partitions, protocol.NamedPartition{Topic: topic, Partition: int32(n)})
		}
		return c
	case "reassign":
		return reassignment(first[0] == "keep", parts)
	case "in-sync", "damaged":
		c := s.inSync(first[0], parts)
		for i := range c.Partitions {
			c.Partitions[i].Unfit = verb == "damaged"
		}
		return c
	case "register":
		cluster, words := "the-cluster", first
		if strings.HasPrefix(first[0], "of:") {
			cluster, words = first[0][3:], first[1:]
		}
		return &protocol.RegisterBroker{Cluster: cluster, Broker: registration(words)}
	case "reserve":
		return &protocol.ReserveNodeID{Request: first[0]}
	case "unregister":
		n, _ := strconv.Atoi(first[0])
		return &protocol.UnregisterBroker{Node: protocol.NodeID(n)}
	case "features":
		c := &protocol.UpdateFeatures{ValidateOnly: validate}
		for _, p := range parts {
			var u protocol.FeatureUpdate
			fmt.Sscan(p, &u.Name, &u.Level, &u.Way)
			c.Features = append(c.Features, u)
		}
		return c
	case "producer-ids":
		return &protocol.AllocateProducerIDs{}
	}
	s.t.Fatalf("unknown command %q", verb)
	return nil
}

// reassignment reads topic:partition=replicas, or only topic:partition to cancel; with keep before all of them the factor must stay.
func reassignment(keep bool, parts []string) *protocol.ReassignPartitions {
	c := &protocol.ReassignPartitions{KeepFactor: keep}
	for _, p := range parts {
		at, replicas, ok := strings.Cut(strings.TrimPrefix(p, "keep "), "=")
		topic, number, _ := strings.Cut(at, ":")
		n, _ := strconv.Atoi(number)
		c.Partitions = append(c.Partitions, protocol.Reassignment{
			NamedPartition: protocol.NamedPartition{Topic: topic, Partition: int32(n)}, Replicas: nodeIDs(replicas), Cancel: !ok,
		})
	}
	return c
}

// inSync reads the leader that asks, then topic:partition=members. Members and the leader are meant in the life that is registered, unless @ names another
// incarnation; epochs are those of the partition, unless leader or partition epochs follow.
func (s *stage) inSync(leader string, parts []string) *protocol.AlterPartitions {
	asks := s.life(leader)
	c := &protocol.AlterPartitions{Node: asks.Node, Incarnation: asks.Incarnation}
	parts[0] = strings.TrimPrefix(parts[0], leader+" ")
	for _, part := range parts {
		words := strings.Fields(part)
		at, members, _ := strings.Cut(words[0], "=")
		name, number, _ := strings.Cut(at, ":")
		n, _ := strconv.Atoi(number)
		change := protocol.InSyncChange{Partition: protocol.TopicPartition{Partition: int32(n)}}
		if t, ok := s.img.Topic(name); ok {
			change.Partition.Topic = t.ID
			if p, ok := t.Partition(int32(n)); ok {
				change.LeaderEpoch, change.PartitionEpoch = p.LeaderEpoch, p.PartitionEpoch
			}
		}
		for _, w := range words[1:] {
			key, value, _ := strings.Cut(w, "=")
			n, _ := strconv.Atoi(value)
			if key == "leader-epoch" {
				change.LeaderEpoch = protocol.LeaderEpoch(n)
			} else {
				change.PartitionEpoch = protocol.PartitionEpoch(n)
			}
		}
		for _, m := range config.SplitList(members) {
			change.ISR = append(change.ISR, s.life(m))
		}
		c.Partitions = append(c.Partitions, change)
	}
	return c
}

// life reads a node, and its incarnation behind @ if that is not the one that is registered.
func (s *stage) life(text string) protocol.InSyncReplica {
	id, incarnation, other := strings.Cut(text, "@")
	n, _ := strconv.Atoi(id)
	out := protocol.InSyncReplica{Node: protocol.NodeID(n)}
	if other {
		i, _ := strconv.Atoi(incarnation)
		out.Incarnation[15] = byte(i)
	} else if node, ok := s.img.Node(out.Node); ok {
		out.Incarnation = node.Incarnation
	}
	return out
}

// scramChange reads user, mechanism (256, 512 or any number) and iterations; without the last it removes.
func scramChange(words []string) protocol.ScramChange {
	c := protocol.ScramChange{User: strings.ReplaceAll(words[0], "LONG", strings.Repeat("x", scramTextMax)), Remove: len(words) == 2}
	if c.User == "''" {
		c.User = ""
	}
	switch n, _ := strconv.Atoi(words[1]); n {
	case 256:
		c.Mechanism = protocol.ScramSHA256
	case 512:
		c.Mechanism = protocol.ScramSHA512
	default:
		c.Mechanism = protocol.ScramMechanism(n)
	}
	if !c.Remove {
		n, _ := strconv.Atoi(words[2])
		c.Iterations, c.Salt, c.StoredKey, c.ServerKey = int32(n), []byte("salt"), []byte("stored"), []byte("server")
	}
	if len(words) > 3 { // no keys
		c.StoredKey, c.ServerKey = nil, nil
	}
	return c
}

// topicRef reads a name, or id:<name> for the id of a topic, or id: for an unknown one.
func (s *stage) topicRef(word string) protocol.TopicRef {
	name, stray := strings.CutPrefix(word, "stray:")
	name, byID := strings.CutPrefix(name, "id:")
	if !byID && !stray {
		return protocol.TopicRef{Name: name}
	}
	if t, ok := s.img.Topic(name); ok {
		return protocol.TopicRef{ID: t.ID, Stray: stray}
	}
	return protocol.TopicRef{ID: protocol.TopicID{9}, Stray: stray}
}

func newTopic(words []string) protocol.NewTopic {
	t := protocol.NewTopic{Name: strings.ReplaceAll(words[0], "LONG", strings.Repeat("x", 240)), Partitions: -1, ReplicationFactor: -1}
	if t.Name == "''" {
		t.Name = ""
	}
	for _, w := range words[1:] {
		key, value, ok := strings.Cut(w, "=")
		n, _ := strconv.Atoi(value)
		switch {
		case key == "partitions":
			t.Partitions = int32(n)
		case key == "rf":
			t.ReplicationFactor = int16(n)
		case strings.HasPrefix(key, "@"):
			p, _ := strconv.Atoi(key[1:])
			t.Assignments = append(t.Assignments, protocol.ReplicaAssignment{Partition: int32(p), Replicas: nodeIDs(value)})
		default:
			t.Configs = append(t.Configs, protocol.ConfigEntry{Key: key, Value: value, Null: !ok})
		}
	}
	return t
}

func growTopic(words []string) protocol.GrowTopic {
	n, _ := strconv.Atoi(words[1])
	g := protocol.GrowTopic{Name: words[0], Count: int32(n)}
	for _, w := range words[2:] {
		g.Assignments = append(g.Assignments, nodeIDs(w))
	}
	return g
}

func nodeIDs(text string) []protocol.NodeID {
	var out []protocol.NodeID
	for _, item := range config.SplitList(text) {
		n, _ := strconv.Atoi(item)
		out = append(out, protocol.NodeID(n))
	}
	return out
}

// alterResource reads topic:name, broker:id or other:name, then key=value, key+=value, key-=value, key (delete), key=null.
func alterResource(words []string) protocol.AlterResource {
	kind, name, _ := strings.Cut(words[0], ":")
	r := protocol.AlterResource{Name: name, Type: map[string]protocol.ResourceType{"topic": protocol.ResourceTopic, "broker": protocol.ResourceBroker, "group": protocol.ResourceGroup}[kind]}
	for _, w := range words[1:] {
		key, value, set := strings.Cut(w, "=")
		op := protocol.AlterOp{Op: protocol.ConfigSet, ConfigEntry: protocol.ConfigEntry{Key: key, Value: value, Null: value == "null"}}
		switch {
		case !set:
			op.Op, op.Null = protocol.ConfigDelete, true
		case strings.HasSuffix(key, "+"):
			op.Op, op.Key = protocol.ConfigAppend, strings.TrimSuffix(key, "+")
		case strings.HasSuffix(key, "-"):
			op.Op, op.Key = protocol.ConfigSubtract, strings.TrimSuffix(key, "-")
		}
		r.Ops = append(r.Ops, op)
	}
	return r
}

func pairs(words []string) []protocol.ConfigEntry {
	var out []protocol.ConfigEntry
	for _, w := range words {
		key, value, _ := strings.Cut(w, "=")
		out = append(out, protocol.ConfigEntry{Key: key, Value: value})
	}
	return out
}

func TestTopicIDsAreUsableAndRandom(t *testing.T) {
	// Words whose first draw would begin with a dash in text (0xf8), then a good one.
	draws := []uint64{0xf800000000000000, 1, 0x1234567890abcdef, 2}
	d := &decider{img: image.Empty(), now: Now{Rand: func() uint64 {
		n := draws[0]
		draws = draws[1:]
		return n
	}}}
	id := d.newTopicID()
	if id.String()[0] == '-' || id[6]>>4 != 4 || id[8]>>6 != 2 || binary.BigEndian.Uint32(id[:]) != 0x12345678 {
		t.Errorf("id %v (%x)", id, id)
	}
}
