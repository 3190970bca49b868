package kraft

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Left is something that stays behind, and why.
type Left struct{ What, Why string }

// Moved is what a cluster of ours begins with.
type Moved struct {
	Image *image.Image
	Left  []Left
	// Settings, Users, ACLs and Quotas count what was taken along.
	Settings, Users, ACLs, Quotas int
	// Placements says what becomes of the logs of each partition.
	Placements map[protocol.TopicPartition]*Placement
}

// MoveCluster converts the state into that of a new cluster of all registered brokers, of which there is at least one.
// Their registrations need only Node, Member, Build and Level. Equal arguments give equal results, so each node can
// compute the result for itself. The error may be a *ReplicaError.
func (s *State) MoveCluster(cluster string, brokers []*protocol.Registration, logs Logs, now controller.Now,
) (*Moved, error) {
	if s.Migrating {
		return nil, ErrMigrating
	}
	m := &mover{Moved: Moved{Image: image.Empty(), Placements: map[protocol.TopicPartition]*Placement{}}, now: now}
	m.now.Self = brokers[0].Node
	m.apply(s.founding(cluster, brokers))
	for _, t := range s.sorted() {
		if _, twice := m.Image.Topic(t.Name); twice {
			return nil, fmt.Errorf("the metadata log is corrupt: it has two topics named %q", t.Name)
		}
		tiered := s.configs[resource{protocol.ResourceTopic, t.Name}][config.RemoteEnable]
		if config.IsTiered([]protocol.ConfigEntry{{Key: config.RemoteEnable, Value: tiered}}) {
			return nil, fmt.Errorf("topic %q has records in tiered storage, which troupe does not read: copy the topic with MirrorMaker, or delete it", t.Name)
		}
		records, err := m.topic(s, t, logs)
		if err != nil {
			return nil, err
		}
		m.apply(records)
	}
	if s.nextProducerID > 0 {
		m.apply([]image.Record{&image.ProducerIDsReserved{Node: protocol.NoNode, Epoch: -1, First: s.nextProducerID - 1, Next: s.nextProducerID}})
	}
	m.configs(s)
	m.users(s)
	if err := m.acls(s); err != nil {
		return nil, err
	}
	m.quotas(s)
	for _, id := range slices.Sorted(maps.Keys(s.Tokens)) {
		m.apply([]image.Record{&image.TokenSet{DelegationToken: s.Tokens[id]}})
	}
	return &m.Moved, nil
}

// ErrMigrating is the error for State.Migrating.
var ErrMigrating = errors.New("the cluster is migrating from ZooKeeper to KRaft: finish the migration first")

// founding are the first records. Features keep the levels that Kafka's cluster had finalised, as far as there are such levels here.
func (s *State) founding(cluster string, brokers []*protocol.Registration) []image.Record {
	out := []image.Record{&image.ClusterFounded{ClusterID: cluster}}
	for _, f := range image.Features(brokers[0].Level) {
		level := f.Max
		if had, ok := s.Features[f.Name]; ok || f.Min == 0 {
			level = min(max(had, f.Min), f.Max)
		}
		if level > 0 && f.Recorded() {
			out = append(out, &image.FeatureLevelSet{Name: f.Name, Level: level})
		}
	}
	for _, b := range brokers {
		out = append(out, &image.BrokerRegistered{
			Node: b.Node, Member: b.Member, Build: b.Build, Level: b.Level, Rack: s.Registrations[b.Node].Rack,
			Fenced: true,
		})
	}
	return append(out, controller.AwaitAdopted(len(brokers))...)
}

func (s *State) sorted() []*Topic {
	return slices.SortedFunc(maps.Values(s.Topics), func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
}

// topic returns the records that create a topic, and notes its placements.
func (m *mover) topic(s *State, t *Topic, logs Logs) ([]image.Record, error) {
	out := []image.Record{&image.TopicCreated{Name: t.Name, ID: t.ID}}
	for number := range int32(len(t.Partitions)) {
		p := t.Partitions[number]
		if p == nil {
			return nil, fmt.Errorf("topic %q has %d partitions, but partition %d is missing", t.Name, len(t.Partitions), number)
		}
		tp := protocol.TopicPartition{Topic: t.ID, Partition: number}
		placed, err := newReplicaSet(s, t, tp, logs).place()
		if err != nil {
			return nil, err
		}
		m.Placements[tp], m.Left = placed, append(m.Left, placed.left...)
		out = append(out, &placed.PartitionAdded)
	}
	return out, nil
}

// mover makes an image, and notes what does not fit into it.
type mover struct {
	Moved
	now controller.Now
}

func (m *mover) apply(records []image.Record) {
	if len(records) > 0 {
		m.Image, _ = m.Image.Apply(max(m.Image.MetadataOffset, 0)+1, records)
	}
}

func (m *mover) leave(what, why string) { m.Left = append(m.Left, Left{what, why}) }

// ask has the controller decide a command, and takes its records.
func (m *mover) ask(command any) any {
	d := controller.Decide(m.Image, m.now, command)
	m.apply(d.Records)
	return d.Answer
}

// configs takes all settings at once and then, of the resources that have one that cannot be, each by itself.
func (m *mover) configs(s *State) {
	all := &protocol.AlterConfigs{}
	for _, of := range slices.SortedFunc(maps.Keys(s.configs), func(a, b resource) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name)) }) {
		r := protocol.AlterResource{Type: of.kind, Name: of.name}
		values := reworded(s.configs[of])
		for _, key := range slices.Sorted(maps.Keys(values)) {
			r.Ops = append(r.Ops, protocol.AlterOp{Op: protocol.ConfigSet, ConfigEntry: protocol.ConfigEntry{Key: key, Value: values[key]}})
		}
		if len(r.Ops) > 0 {
			all.Resources = append(all.Resources, r)
		}
	}
	for i, row := range m.ask(all).(*protocol.ConfigsAltered).Resources {
		r := all.Resources[i]
		if !row.Failed() {
			m.Settings += len(r.Ops)
			continue
		}
		for _, op := range r.Ops {
			one := &protocol.AlterConfigs{Resources: []protocol.AlterResource{{Type: r.Type, Name: r.Name, Ops: []protocol.AlterOp{op}}}}
			if answer := m.ask(one).(*protocol.ConfigsAltered).Resources[0]; answer.Failed() {
				m.leave(fmt.Sprintf("%s=%s of %s", op.Key, shown(r.Type, op.ConfigEntry), named(r)), answer.Reason)
			} else {
				m.Settings++
			}
		}
	}
}

// shown is a value as people may see it: of a broker no secret, nor what may be one. Source: KafkaConfig.maybeSensitive.
func shown(of protocol.ResourceType, e protocol.ConfigEntry) string {
	if of != protocol.ResourceBroker {
		return e.Value
	}
	k, known := config.BrokerKey(e.Key)
	if !known {
		k = &config.Key{Type: config.Password}
	}
	return k.Shown(e.Value)
}

// reworded are the settings of a topic or a broker, with those that only Kafka 3 takes in the words of Kafka 4 where it has some.
func reworded(settings map[string]string) map[string]string {
	out := maps.Clone(settings)
	for _, prefix := range []string{"", "log."} {
		// One bound for timestamps became two, which overrule it (KIP-937).
		if bound, ok := out[prefix+"message.timestamp.difference.max.ms"]; ok {
			delete(out, prefix+"message.timestamp.difference.max.ms")
			for _, key := range []string{prefix + "message.timestamp.before.max.ms", prefix + "message.timestamp.after.max.ms"} {
				out[key] = cmp.Or(out[key], bound)
			}
		}
		// A policy could be named twice. Were it left behind for that, retention would delete a compacted topic.
		policies := strings.Fields(strings.ReplaceAll(out[prefix+"cleanup.policy"], ",", " "))
		if once := slices.Compact(slices.Sorted(slices.Values(policies))); len(once) < len(policies) {
			out[prefix+"cleanup.policy"] = strings.Join(once, ",")
		}
	}
	return out
}

func named(r protocol.AlterResource) string {
	switch {
	case r.Type == protocol.ResourceTopic:
		return "topic " + r.Name
	case r.Type == protocol.ResourceGroup:
		return "group " + r.Name
	case r.Type == protocol.ResourceBroker && r.Name == "":
		return "all brokers"
	case r.Type == protocol.ResourceBroker:
		return "broker " + r.Name
	}
	return fmt.Sprintf("resource %q of type %d", r.Name, r.Type)
}

// users takes credentials, a mechanism at a time: no request may name a user twice.
func (m *mover) users(s *State) {
	for _, mechanism := range []protocol.ScramMechanism{protocol.ScramSHA256, protocol.ScramSHA512} {
		all := &protocol.AlterScramCredentials{}
		for of, c := range s.users {
			if of.mechanism == mechanism {
				all.Changes = append(all.Changes, c)
			}
		}
		slices.SortFunc(all.Changes, func(a, b protocol.ScramChange) int { return cmp.Compare(a.User, b.User) })
		for _, row := range m.ask(all).(*protocol.ScramCredentialsAltered).Users {
			if row.Failed() {
				m.leave(fmt.Sprintf("the %v credential of user %q", mechanism, row.User), row.Reason)
			} else {
				m.Users++
			}
		}
	}
}

// acls takes all rules or fails: what one that stayed behind had closed would be open. That holds even for one with the name of a host, which concerns nobody
// in Kafka and here, but keeps allow.everyone.if.no.acl.found from its resource. So that comes along, although no client could make it.
func (m *mover) acls(s *State) error {
	all := &protocol.CreateACLs{ACLs: slices.SortedFunc(maps.Values(s.acls), func(a, b protocol.ACL) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })}
	for i, f := range m.ask(all).(*protocol.ACLsCreated).Faults {
		if m.ACLs++; !f.Failed() {
			continue
		}
		anywhere := all.ACLs[i]
		anywhere.Host = "*"
		if f = controller.Decide(m.Image, m.now, &protocol.CreateACLs{ACLs: []protocol.ACL{anywhere}}).Answer.(*protocol.ACLsCreated).Faults[0]; f.Failed() {
			return fmt.Errorf("cannot migrate the ACL %v (%s), and dropping it could give clients more access: replace it with kafka-acls.sh", all.ACLs[i], f.Reason)
		}
		m.apply([]image.Record{&image.ACLAdded{ACL: all.ACLs[i]}})
	}
	return nil
}

func (m *mover) quotas(s *State) {
	all := &protocol.AlterQuotas{}
	for _, entity := range slices.Sorted(maps.Keys(s.quotas)) {
		q := s.quotas[entity]
		e := protocol.QuotaEntry{Parts: q.of}
		for _, key := range slices.Sorted(maps.Keys(q.values)) {
			e.Changes = append(e.Changes, protocol.QuotaChange{Key: key, Value: q.values[key]})
		}
		if len(e.Changes) > 0 {
			all.Entries = append(all.Entries, e)
		}
	}
	for i, f := range m.ask(all).(*protocol.QuotasAltered).Faults {
		if f.Failed() {
			m.leave("the quota of "+describe(all.Entries[i].Parts), f.Reason)
		} else {
			m.Quotas++
		}
	}
}

func describe(of []protocol.QuotaPart) string {
	var out []string
	for _, p := range of {
		if p.Default {
			p.Name = "[default]"
		}
		out = append(out, p.Type+" "+p.Name)
	}
	return strings.Join(out, ", ")
}

func compareParts(a, b *protocol.QuotaPart) int {
	return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
}
