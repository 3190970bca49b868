package kraft

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
)

// kafkaLog are the batches of a metadata log that Apache Kafka 4.4 wrote: see TestAdoptFromARunningKafka in simulations/compat.
func kafkaLog(t testing.TB) []record.Batch { return batches(t, "metadata.log") }

func batches(t testing.TB, name string) (out []record.Batch) {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	for len(b) > 0 {
		size, err := record.Peek(b)
		if err != nil {
			t.Fatal(err)
		}
		out, b = append(out, record.Batch(b[:size])), b[size:]
	}
	return out
}

// values are the metadata records in it.
func values(t testing.TB) (out [][]byte) {
	t.Helper()
	for _, b := range kafkaLog(t) {
		if b.IsControl() {
			continue
		}
		err := b.Each(nil, func(r record.Record) error {
			out = append(out, append([]byte(nil), r.Value...))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func replayed(t testing.TB) *State { return stateOf(t, kafkaLog(t)) }

func stateOf(t testing.TB, log []record.Batch) *State {
	t.Helper()
	s := New()
	for _, b := range log {
		if err := s.Replay(b, 0, nil); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func self(node protocol.NodeID) *protocol.Registration {
	return &protocol.Registration{Node: node, Member: 7, Level: image.SupportedLevel(false)}
}

// moveAlone moves the state to node 1, which has a log of every partition.
func moveAlone(s *State) (*Moved, error) {
	anyLog := func(protocol.NodeID, protocol.TopicPartition) *Log { return &Log{} }
	return s.MoveCluster("cluster", []*protocol.Registration{self(1)}, anyLog, controller.Now{})
}

func TestMovesWhatKafkaWrote(t *testing.T) {
	s := replayed(t)
	m, err := moveAlone(s)
	if err != nil {
		t.Fatal(err)
	}
	if len(m.Left) > 0 || m.Users != 3 || m.ACLs != 8 || m.Quotas != 2 {
		t.Errorf("%d users, %d ACLs, %d quotas; left behind: %v", m.Users, m.ACLs, m.Quotas, m.Left)
	}
	for _, topic := range s.Topics {
		moved, ok := m.Image.Topic(topic.Name)
		if !ok || moved.ID != topic.ID || int(moved.NumPartitions()) != len(topic.Partitions) {
			t.Errorf("topic %q was not moved as it is", topic.Name)
		}
	}
	if _, there := m.Image.Topic("gone"); there {
		t.Error("a deleted topic is back")
	}
	if name, _ := m.Image.Topic("compacted"); len(name.Config) == 0 || m.Image.NextProducerID < 1000 || m.Image.Feature("transaction.version") != 2 {
		t.Errorf("settings %v, next producer id %d, transaction.version %d", name.Config, m.Image.NextProducerID, m.Image.Feature("transaction.version"))
	}
}

// TestMovesWhatKafka3Wrote: the earliest versions of records, without directories; the last ones of Kafka 3; and those of a migration from ZooKeeper.
func TestMovesWhatKafka3Wrote(t *testing.T) {
	for _, c := range []struct {
		release       string
		topics, users int
		migrated      bool
	}{{"3.3.2", 11, 0, false}, {"3.9.2", 11, 3, false}, {"3.9.2-migrated", 13, 3, true}} {
		s := stateOf(t, batches(t, "metadata-"+c.release+".log"))
		m, err := moveAlone(s)
		if err != nil {
			t.Fatal(c.release, err)
		}
		if len(s.Unknown) > 0 || len(s.Topics) != c.topics || s.Migrated != c.migrated || len(m.Left) != 3 || m.Users != c.users || m.ACLs != 8 || m.Quotas != 2 {
			t.Errorf("%s: %d topics, %d users, %d ACLs, %d quotas; migrated: %v; unknown: %v; left behind: %v", c.release, len(s.Topics), m.Users, m.ACLs, m.Quotas, s.Migrated, s.Unknown, m.Left)
		}
		if m.Image.NextProducerID < 1000 || m.Image.Feature("transaction.version") != 0 {
			t.Errorf("%s: next producer id %d, transaction.version %d", c.release, m.Image.NextProducerID, m.Image.Feature("transaction.version"))
		}
		want := []protocol.ConfigEntry{
			{Key: "cleanup.policy", Value: "compact"}, {Key: "message.timestamp.after.max.ms", Value: "86400000"}, {Key: "message.timestamp.before.max.ms", Value: "86400000"},
			{Key: "retention.ms", Value: "-1"},
		}
		if elder, _ := m.Image.Topic("elder"); !slices.Equal(elder.Config, want) {
			t.Errorf("%s: what only Kafka 3 takes has become %v", c.release, elder.Config)
		}
	}
}

// Kafka keeps passwords in its metadata as they were set. What it does not know, a plug-in's, it takes for one too.
func TestSecretsThatStayBehindAreNotShown(t *testing.T) {
	s := replayed(t)
	s.configs[resource{protocol.ResourceBroker, "1"}] = map[string]string{
		"listener.name.a.ssl.keystore.password": "geheim", "listener.name.a.plain.sasl.jaas.config": "geheim", "plugin.token": "geheim", "ssl.client.auth": "required",
		"sasl.oauthbearer.jwks.endpoint.url": "https://me:geheim@keys.example/",
	}
	m, err := moveAlone(s)
	if err != nil {
		t.Fatal(err)
	}
	if said := fmt.Sprint(m.Left); len(m.Left) != 5 || strings.Contains(said, "geheim") || !strings.Contains(said, "ssl.client.auth=required") {
		t.Error(said)
	}
}

// Kafka takes any text for a host. Such a rule allows nobody, and keeps allow.everyone.if.no.acl.found from opening its resource.
func TestNoACLStaysBehind(t *testing.T) {
	s := replayed(t)
	rule := protocol.ACL{
		Resource: protocol.ACLToken, Name: "t", Pattern: protocol.ACLLiteral, Principal: "User:a", Host: "pay.example", Operation: protocol.ACLDescribe, Permission: protocol.ACLAllow,
	}
	s.acls[[16]byte{1}] = rule
	m, err := moveAlone(s)
	if err != nil {
		t.Fatal(err)
	}
	v := (&acl.Policy{Open: true}).Decide(m.Image.ACLs(), acl.Client{Principal: rule.Principal}, acl.Action{Operation: rule.Operation, Resource: rule.Resource, Name: rule.Name})
	if v.Allowed || m.ACLs != 9 || len(m.Left) > 0 {
		t.Errorf("allowed: %v, %s; %d ACLs; left behind: %v", v.Allowed, v.Why(), m.ACLs, m.Left)
	}
	rule.Name, rule.Permission = strings.Repeat("t", 5000), protocol.ACLDeny
	s.acls[[16]byte{1}] = rule
	if _, err := moveAlone(s); err == nil {
		t.Error("it goes on without a rule that denies")
	}
}

func TestTheNewBoundsOfTimestampsOverruleTheOld(t *testing.T) {
	got := reworded(map[string]string{"log.message.timestamp.difference.max.ms": "5", "log.message.timestamp.after.max.ms": "7"})
	if !maps.Equal(got, map[string]string{"log.message.timestamp.before.max.ms": "5", "log.message.timestamp.after.max.ms": "7"}) {
		t.Error(got)
	}
}

func TestWhatCannotMoveIsRefused(t *testing.T) {
	for want, change := range map[string]func(*State){
		"migrating from ZooKeeper": func(s *State) { s.Migrating = true },
		"has no complete replica of partition": func(s *State) {
			for _, topic := range s.Topics {
				topic.Partitions[0].Complete = []protocol.NodeID{2}
			}
		},
		"has records in tiered storage": func(s *State) {
			s.configs[resource{protocol.ResourceTopic, "codecs"}] = map[string]string{"remote.storage.enable": "true"}
		},
		"partition 0 is missing": func(s *State) {
			for _, topic := range s.Topics {
				topic.Partitions[9] = topic.Partitions[0]
				delete(topic.Partitions, 0)
			}
		},
	} {
		s := replayed(t)
		change(s)
		if _, err := moveAlone(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

// Every record cut anywhere is an error, unless nobody wants to know what is in it.
func TestRecordsThatAreCutOff(t *testing.T) {
	for _, value := range values(t) {
		kind, _, _, err := open(value)
		if err != nil {
			t.Fatal(err)
		}
		if l, ok := layouts[kind]; !ok || l.fold == nil {
			continue
		}
		for size := range len(value) {
			if err := New().record(value[:size]); err == nil {
				t.Errorf("%s: %d of %d bytes are taken for a record", layouts[kind].name, size, len(value))
			}
		}
	}
}

func TestLengthsThatLie(t *testing.T) {
	huge := kbin.AppendUvarint(nil, 1<<32-1)
	for _, value := range values(t) {
		for at := range value {
			_ = New().record(append(append(append([]byte(nil), value[:at]...), huge...), value[at:]...)) // must neither panic nor take memory for it
		}
	}
	for _, c := range []struct{ key, value []byte }{
		{nil, nil}, {[]byte{0}, nil}, {[]byte{0, 0, 0, leaderChange}, append([]byte{0, 0, 0, 0, 0, 1}, huge...)}, {[]byte{0, 0, 0, kraftVoters}, append([]byte{0, 0}, huge...)},
	} {
		if err := New().control(c.key, c.value); err == nil {
			t.Errorf("a control record %x: %x is taken", c.key, c.value)
		}
	}
}

func TestTransactionsOfTheController(t *testing.T) {
	created := append([]byte{frameVersion, 2, 0, 4}, append([]byte("abc"), append(make([]byte, 16), 0)...)...)
	marker := func(kind byte) []byte { return []byte{frameVersion, kind, 0, 0} }
	for _, c := range []struct {
		name   string
		values [][]byte
		topics int
	}{
		{"committed", [][]byte{marker(beginTransaction), created, marker(endTransaction)}, 1},
		{"aborted", [][]byte{marker(beginTransaction), created, marker(abortTransaction)}, 0},
		{"open", [][]byte{marker(beginTransaction), created}, 0},
		{"none", [][]byte{created}, 1},
	} {
		s := New()
		for _, value := range c.values {
			if err := s.record(value); err != nil {
				t.Fatal(c.name, err)
			}
		}
		if len(s.Topics) != c.topics {
			t.Errorf("%s: %d topics", c.name, len(s.Topics))
		}
	}
}

func TestUnknownRecordsAreCounted(t *testing.T) {
	s := New()
	for _, value := range [][]byte{{frameVersion, 99, 0, 1, 2, 3}, {frameVersion, 2, 5}} {
		if err := s.record(value); err != nil {
			t.Error(err)
		}
	}
	if s.Unknown["record type 99"] != 1 || s.Unknown["TopicRecord of version 5"] != 1 {
		t.Errorf("%v", s.Unknown)
	}
	if err := s.record([]byte{frameVersion + 1, 2, 0}); err == nil {
		t.Error("a frame of a later version is taken")
	}
}

func FuzzRecord(f *testing.F) {
	for _, value := range values(f) {
		f.Add(value)
	}
	fuzztest.Run(f, func(_ *testing.T, value []byte) { _ = New().record(value) })
}

// FuzzMove: a record that makes sense by itself need not make any behind the others. What cannot be moved is refused or left behind.
func FuzzMove(f *testing.F) {
	all := values(f)
	kinds := map[uint32]bool{}
	for _, value := range all {
		if kind, _, _, _ := open(value); !kinds[kind] {
			kinds[kind] = true
			f.Add(value)
		}
	}
	fuzztest.Run(f, func(t *testing.T, last []byte) {
		s := New()
		for _, value := range all {
			if err := s.record(value); err != nil {
				t.Fatal(err)
			}
		}
		if s.record(last) == nil {
			_, _ = moveAlone(s)
		}
	})
}

// FuzzControl: the records of Kafka's quorum, among those of its metadata.
func FuzzControl(f *testing.F) {
	for _, b := range kafkaLog(f) {
		if b.IsControl() {
			_ = b.Each(nil, func(r record.Record) error {
				f.Add(bytes.Clone(r.Key), bytes.Clone(r.Value))
				return nil
			})
		}
	}
	fuzztest.Run(f, func(_ *testing.T, key, value []byte) { _ = New().control(key, value) })
}
