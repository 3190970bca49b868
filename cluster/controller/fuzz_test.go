package controller

import (
	"bytes"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// FuzzCommands gives the controller of five brokers commands with whatever in their fields. What it decides every node has to read from the log, fold, and live by: a
// panic there would come again at each start.
func FuzzCommands(f *testing.F) {
	for _, names := range seeds {
		f.Add(fuzztest.Seed(kinds, names), []byte("fe80::1%eth0/64"))
	}
	// Every step of a script may write its long names again, and moves the partitions of a cluster.
	fuzztest.Usual.Plus(64<<20).Run(f, play)
}

var seeds = []string{
	"create grow configure configure/broker configure/group reassign in-sync silence elect register delete",
	"reassign in-sync unregister silence register features ids",
	"acls acls quotas scram token token delete-acls",
}

// silence is a broker that is not heard of any more.
type silence struct{ Node protocol.NodeID }

var kinds = []fuzztest.Kind{
	fuzztest.Like("create", func(m *protocol.CreateTopics) { m.Topics[0].Name = "new" }),
	fuzztest.Like[protocol.CreatePartitions]("grow", nil),
	fuzztest.Like[protocol.DeleteTopics]("delete", nil),
	fuzztest.Like[protocol.AlterConfigs]("configure", nil),
	fuzztest.Like("configure/broker", configuring(protocol.ResourceBroker, "", "log.retention.ms")),
	fuzztest.Like("configure/group", configuring(protocol.ResourceGroup, "g", "share.retry.backoff.ms")),
	fuzztest.Like[protocol.ReassignPartitions]("reassign", nil),
	fuzztest.Like[protocol.AlterPartitions]("in-sync", nil),
	fuzztest.Like[protocol.ElectLeaders]("elect", nil),
	fuzztest.Like("silence", func(m *silence) { m.Node = 2 }),
	fuzztest.Like("register", func(m *protocol.RegisterBroker) {
		m.Broker.Node, m.Broker.Incarnation, m.Broker.Member, m.Broker.Agreed = 2, [16]byte{9}, 2, nil
	}),
	fuzztest.Like("unregister", func(m *protocol.UnregisterBroker) { m.Node = 5 }),
	fuzztest.Like[protocol.UpdateFeatures]("features", nil),
	fuzztest.Like[protocol.AllocateProducerIDs]("ids", nil),
	fuzztest.Like[protocol.CreateACLs]("acls", nil),
	fuzztest.Like[protocol.DeleteACLs]("delete-acls", nil),
	fuzztest.Like[protocol.AlterQuotas]("quotas", nil),
	fuzztest.Like[protocol.AlterScramCredentials]("scram", nil),
	fuzztest.Like[protocol.AlterToken]("token", nil),
	fuzztest.Like[protocol.ReserveProducerIDs]("reserve", nil),
	fuzztest.Like[protocol.TruncateMirror]("truncate", nil),
	fuzztest.Like[protocol.NoteRemoteStore]("remote-store", nil),
}

func configuring(of protocol.ResourceType, name, key string) func(*protocol.AlterConfigs) {
	return func(m *protocol.AlterConfigs) {
		r := &m.Resources[0]
		r.Type, r.Name, r.Ops[0].Key = of, name, key
	}
}

// settingNames are those that can be changed while brokers run.
var settingNames = func() []any {
	names := []any{"retention.ms"}
	for _, k := range slices.Concat(config.TopicKeys(), config.GroupKeys(), slices.DeleteFunc(slices.Clone(config.BrokerKeys()), func(k config.Key) bool { return k.Update == config.ReadOnly })) {
		names = append(names, k.Name)
	}
	return names
}()

func wordsOf(img *image.Image) fuzztest.Words {
	u, _ := img.Topic("u0")
	t, _ := img.Topic("t0")
	p, _ := u.Partition(0)
	nodes, lives := []any{}, []any{}
	for _, id := range append(slices.Clone(p.Replicas), 1, 2, 3, 4, 5) { // its leader first
		n, _ := img.Node(id)
		nodes, lives = append(nodes, id), append(lives, n.Incarnation)
	}
	return fuzztest.Words{
		"Topic Topics.Name": {"u0", "t0", protocol.OffsetsTopic, u.ID, t.ID}, "Topics.ID": {nil, u.ID}, "Partition": {0, 1}, "Partitions Count": {4, -1}, "ReplicationFactor": {2, -1},
		"Assignments": {nil}, "Node Replicas": nodes, "Incarnation": lives, "Cluster": {"c"}, "Level": {image.SupportedLevel(false), 1}, "Features.Name": {image.LevelFeature, image.ShareFeature},
		"Way": {1, 2, 3}, "Resources.Type Resource": {2, 4, 32, 16, 3}, "Resources.Name ACLs.Name": {"u0", "", "1", "g", "*", protocol.ACLClusterName}, "Key": settingNames,
		"Value": {"1000", "1", "true", "compact", "*", "0:1", "0", "-1", "9223372036854775807", 1000.0, 1.0}, "Pattern": {3, 4, 2, 1}, "Principal Owner Requester Renewers": {"User:a", "User:*"},
		"Host": {"10.0.0.0/8", "*", "::1", "::ffff:10.0.0.0/104"}, "Operation": {2, 3, 8}, "Permission": {3, 2}, "Parts.Type": {"user", "client-id", "ip"}, "Parts.Name": {"a", "10.0.0.1"},
		"Changes.Key": {"producer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"}, "User": {"a"}, "Mechanism": {1, 2}, "Iterations": {4096},
		"Salt StoredKey ServerKey": {make([]byte, 32), make([]byte, 64)}, "Change": {protocol.CreateToken, protocol.RenewToken, protocol.ExpireToken}, "Token.ID": {"token"}, "Period": {time.Hour, -1},
	}
}

func play(t *testing.T, input, text []byte) {
	w := newWorld(t, 1)
	w.now.Wall, w.now.Static = time.UnixMilli(1_700_000_000_000), []protocol.ConfigEntry{{Key: "cluster.max.partitions", Value: "200"}}
	for msg := range fuzztest.NewScript(input, text, kinds, wordsOf(w.img)).Messages {
		if m, ok := msg.(*silence); ok {
			w.up[m.Node] = m.Node == w.now.Self
			w.silence()
			continue
		}
		d := Decide(w.img, w.now, msg)
		if d.Answer == nil {
			t.Fatalf("%T is not answered", msg)
		}
		w.change(logged(t, d.Records)...)
		w.fold(Grow(w.img, w.now))
	}
	liveBy(t, w.img)
}

// logged are records as they come out of the log.
func logged(t *testing.T, records []image.Record) []image.Record {
	if len(records) == 0 {
		return nil
	}
	data, err := AppendRecords(nil, records)
	if err == nil {
		records, err = DecodeRecords(data)
	}
	if err != nil {
		t.Fatal(err)
	}
	if again, _ := AppendRecords(nil, records); !bytes.Equal(again, data) {
		t.Fatalf("%x is read as %x", data, again)
	}
	return records
}

// liveBy asks of an image what nodes do.
func liveBy(t *testing.T, img *image.Image) {
	img, _ = image.Empty().Apply(img.MetadataOffset, logged(t, slices.Collect(img.Records)))
	b, err := config.NewBroker(Values(img, 1, nil))
	if err != nil {
		t.Fatalf("no broker can have the settings that were agreed: %v", err)
	}
	config.ResolveGroup(b, img.GroupConfig("g"))
	for topic := range img.EachTopic {
		if _, err := config.Resolve(b.Values(), topic.Config); err != nil {
			t.Fatalf("no log can have the settings that were agreed: %v", err)
		}
	}
	new(acl.Policy).Decide(img.ACLs(), acl.Client{Principal: "User:a", Address: netip.MustParseAddr("10.0.0.1")}, acl.Action{Operation: protocol.ACLRead, Resource: protocol.ACLTopic, Name: "u0"})
	for key := range protocol.QuotaKeys {
		img.Quotas().Of(key, "User:a", "a")
	}
}
