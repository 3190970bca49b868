package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// The targets here are for what is behind the decoders: messages that are well-formed and otherwise arbitrary come to a whole node in the simulator, a new one for
// every input. No actor may panic, no error be logged, no log go offline, and the node must come to rest and be able to start again.

// ofANode is the budget of a node's start, and of those that a script asks for, with the partitions that cluster.max.partitions lets it make.
var ofANode = fuzztest.Usual.Plus(96 << 20)

const (
	// eventsMax bounds what may happen in one wait: beyond it something goes round in circles.
	eventsMax = 200_000
	// waitsMax and restartsMax bound the cost of a script.
	waitsMax    = 3 * time.Minute
	restartsMax = 2
)

// victim is a node that is sent a script.
type victim struct {
	*ship
	t        *testing.T
	script   *fuzztest.Script
	waited   time.Duration
	restarts int
	next     map[[2]int64]int32 // sequence, by producer id and epoch
}

// What a script has beside messages.
type (
	pause   struct{ Seconds int8 }
	restart struct{ PowerLoss bool }
)

var happenings = []fuzztest.Kind{
	fuzztest.Like("second", func(p *pause) { p.Seconds = 1 }), fuzztest.Like("minute", func(p *pause) { p.Seconds = 60 }), fuzztest.Like[restart]("restart", nil),
}

// given are the fields of answers that later messages repeat.
var given = []string{"MemberID", "Generation", "MemberEpoch", "ProducerID", "ProducerEpoch", "SessionID"}

func newVictim(t *testing.T, input, text []byte, kinds []fuzztest.Kind, more ...protocol.ConfigEntry) *victim {
	v := &victim{ship: newFleet(t, 1).ships[0], t: t, next: map[[2]int64]int32{}}
	v.journal, v.dirs, v.more = 32<<10, "/a,/b", pairs(
		"offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1", "cluster.max.partitions", "20",
		"group.initial.rebalance.delay.ms", "0", "group.streams.initial.rebalance.delay.ms", "0",
		"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found", "true",
		"peer.secret", "that of the nodes, long enough",
		"delegation.token.secret.key", "that of tokens", "audit.dir", "/audit",
	)
	v.more, v.loggers, v.errors = append(v.more, more...), NewLoggers("INFO"), &strings.Builder{}
	v.boot(1)
	v.fleet.ready(v.ship)
	v.script = fuzztest.NewScript(input, text, kinds, wordsOf(v.create("t", 2).ID, v.create("u-repartition", 1).ID))
	return v
}

// play sends the messages of the script. Most are given time for their answer, which send reports.
func (v *victim) play(send func(msg any) (answered func() bool)) {
	for msg, manner := range v.script.Messages {
		switch m := msg.(type) {
		case *pause:
			d := min(time.Duration(max(m.Seconds, 0))*time.Second, waitsMax-v.waited)
			v.waited += d
			v.wait(d, nil)
		case *restart:
			v.restart(m.PowerLoss)
		default:
			if answered := send(msg); manner%4 != 3 {
				v.wait(200*time.Millisecond, answered)
			}
		}
	}
	v.wait(time.Second, nil)
}

// wait lets time pass, until done if that is not nil.
func (v *victim) wait(d time.Duration, done func() bool) {
	w := v.fleet.world
	last := w.Steps() + eventsMax
	w.RunUntil(d, func() bool { return w.Steps() > last || done != nil && done() })
	if w.Steps() > last {
		v.t.Fatal("the node does not come to rest")
	}
	if len(w.Failures()) > 0 {
		v.t.FailNow() // the fleet tells them
	}
	if v.errors.Len() > 0 {
		v.t.Fatal(v.errors)
	}
	for _, err := range []error{v.node.check(), v.node.checkPartitions()} {
		if err != nil {
			v.t.Fatal(err)
		}
	}
}

func (v *victim) restart(powerLoss bool) {
	if v.restarts++; v.restarts > restartsMax {
		return
	}
	if powerLoss {
		v.Process().PowerLoss(sim.Crash{})
	} else {
		v.Process().Kill()
	}
	v.boot(1)
	v.fleet.ready(v.ship)
}

// hear takes an answer.
func (v *victim) hear(answer any) {
	v.script.Hear(answer, given...)
	if testing.Verbose() {
		v.t.Logf("%.400s", fmt.Sprintf("%T%+[1]v", answer))
	}
}

// producing is a message with a batch, which is made when the script has had its say: so its checksum is right.
type producing struct {
	Message                   any
	ProducerID                int64
	ProducerEpoch             int16
	Skipped                   int32 // sequences
	Idempotent, Transactional bool
	Control, Compressed       bool
	Millis                    int64
	RecordKeys                []string // "": none
	Apart                     int64    // milliseconds from one record to the next
	Tombstones, Mirrored      bool
	Gap                       int64 // offsets that a mirrored batch leaves out
}

// produces are the kinds of batches in a message.
func produces(name string, message func(s *fuzztest.Script, transactionalID string) any) (out []fuzztest.Kind) {
	for i, how := range []string{"", "/idempotent", "/transactional"} {
		out = append(out, fuzztest.Kind{Name: name + how, Make: func(s *fuzztest.Script) any {
			p := &producing{Idempotent: i > 0, Transactional: i > 1, Millis: sim.Epoch.UnixMilli()}
			s.Fill(p)
			p.ProducerEpoch = max(p.ProducerEpoch, 0)
			p.Message = message(s, [...]string{"", "", "x"}[i])
			return p
		}})
	}
	return out
}

func (v *victim) batch(p *producing) []byte {
	o, of := record.Options{Transactional: p.Transactional, Control: p.Control}, [2]int64{p.ProducerID, int64(p.ProducerEpoch)}
	if p.Idempotent {
		o.Idempotent, o.ProducerID, o.Epoch, o.BaseSequence = true, p.ProducerID, p.ProducerEpoch, v.next[of]+p.Skipped
		v.next[of] = o.BaseSequence + int32(len(p.RecordKeys))
	}
	if p.Compressed {
		o.Codec, _ = record.ParseCodec("snappy")
	}
	b := record.NewBuilder(o)
	at, value := p.Millis, []byte("value")
	if at == sim.Epoch.UnixMilli() {
		at = v.node.env.Clock.Now().UnixMilli()
	}
	if p.Tombstones {
		value = nil
	}
	for i, key := range p.RecordKeys {
		b.Append(at+int64(i)*p.Apart, append([]byte(nil), key...), value, nil)
	}
	batch, _ := b.Build()
	return batch
}

// wordsOf are the words of Kafka's requests and of our own messages, in a cluster with these two topics.
func wordsOf(t, u protocol.TopicID) fuzztest.Words {
	subscription := kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}}
	owning := kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"u-repartition", "t"}, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: []int32{1, 0}}}}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{0, 1}}}}
	return fuzztest.Words{
		"Topic TopicID Topics Topics.Name TopicNames SubscribedTopicNames Sources SourceTopics Forget": {
			"t", "u-repartition", "v-changelog", protocol.OffsetsTopic, protocol.TransactionsTopic, t, u,
		},
		"Partition Partitions": {0, 1}, "NumPartitions Count": {1, 3, 0, -1}, "Replicas Node BrokerID": {1, 2}, "ReplicationFactor": {-1, 1}, "Dir": {"/b", "/a"},
		"Acks": {-1, 1, 0}, "RecordKeys": {"k", "l"}, "LeaderEpoch CurrentLeaderEpoch": {-1, 0, 1}, "Offset FetchOffset StartOffset Before FirstOffset LastOffset": {0, 1, 2},
		"MaxBytes PartitionMaxBytes MaxRecords BatchSize ResponsePartitionLimit": {1000, 1}, "MinBytes": {1}, "MaxWaitMillis": {100, 5000}, "SessionID": {0}, "SessionEpoch": {-1, 0}, "ShareSessionEpoch": {1},
		"TimeoutMillis SessionTimeoutMillis RebalanceTimeoutMillis TransactionTimeoutMillis": {10_000, -1},
		"Timeout SessionTimeout RebalanceTimeout Deadline Wait Period":                       {10 * time.Second, -1}, "Retention LongerThan Known": {-1},

		"Group Groups GroupID GroupIDs CoordinatorKey CoordinatorKeys": {"g", "h", "x"}, "MemberID": {"m", "n", nil}, "InstanceID": {nil, "i", "j"}, "Generation MemberEpoch": {0, -1, -2},
		"ProtocolType": {"consumer", "connect"}, "Protocol ProtocolName Protocols.Name": {"range", "sticky"}, "Protocols.Metadata": {subscription.AppendTo(nil), owning.AppendTo(nil)},
		"MemberAssignment Assignments.Assignment": {assignment.AppendTo(nil)}, "SubscribedTopicRegex Regex TransactionalIDPattern": {nil, ".*", "t|u.*"},
		"ServerAssignor Assignor": {nil, "range", "uniform"}, "TopicsSet OwnedSet": {true}, "AcknowledgeTypes Types": {1, 2, 3, 4, 0},
		"SubtopologyID Subtopology Subtopologies.ID": {"0", "1"}, "ProcessID Process": {"p", "q"}, "StateChangelogTopics.Topic Changelogs.Name": {"v-changelog"},
		"StateChangelogTopics.NumPartitions Changelogs.Partitions": {0}, "Repartitions.Partitions": {1, 0},
		"Sinks RepartitionSinkTopics RepartitionSourceTopics.Topic Repartitions.Name":                                                                                     {"u-repartition"},
		"CopartitionGroups Copartitioned SourceTopicRegex ForgottenTopics ForgottenTopicsData Forgotten ReplicaAssignment Assignment Topics.Assignments Deletions Beside": {nil},

		"TransactionalID TransactionalIDs": {"x", "y"}, "ProducerID": {-1, 0}, "ProducerEpoch": {-1, 0}, "Commit Committed Bump": {true},

		"ResourceType Resource Resources.Type ResourceTypes": {2, 32, 4, 16, 8, 3}, "ResourceName Resources.Name ACLs.Name": {"t", "g", "1", "", "*"},
		"Configs.Name Configs.Key ConfigEntry.Key ConfigNames": settingNames, "Value": {"1000", "1", "true", "compact", "t", "0", "-1", "9223372036854775807", "earliest", 1000.0, 1.0},
		"ResourcePatternType Pattern": {3, 4, 2, 1}, "Principal": {"User:*", "User:app", "User:ANONYMOUS"}, "Host": {"*", "10.0.0.0/8", "::1"}, "Operation": {2, 3, 4, 8},
		"PermissionType Permission": {3, 2}, "Entity.Type EntityType Parts.Type": {"user", "client-id", "ip"}, "Entity.Name Parts.Name Match": {"ANONYMOUS", "app", "127.0.0.1", nil},
		"Ops.Key Changes.Key": {"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"},
		"Name User":           {"alice"}, "Mechanism": {1, 2}, "Iterations": {4096}, "Salt SaltedPassword StoredKey ServerKey": {make([]byte, 32), make([]byte, 64)},
		"Feature Features.Name": {"troupe.version", "metadata.version"}, "Level MaxVersionLevel": {2, 1}, "UpgradeType Way": {1, 2, 3},
		"Change": {protocol.CreateToken, protocol.RenewToken, protocol.ExpireToken}, "Token.ID": {"token"}, "Owner Requester Renewers": {"User:alice", "User:bob"},
		"Who": {"User:alice", nil, "User:bob"}, "PrincipalType": {"User"}, "PrincipalName": {"alice", "bob"}, "MaxLifetimeMillis RenewTimeMillis ExpiryPeriodMillis": {30_000, -1},
		"ClientSoftwareName ClientSoftwareVersion": {"a-1.0"},
	}
}

// settingNames are those of topics and of groups.
var settingNames = func() []any {
	names := []any{"retention.ms"}
	for _, k := range slices.Concat(config.TopicKeys(), config.GroupKeys()) {
		names = append(names, k.Name)
	}
	return names
}()
