package tasks

import (
	"encoding/hex"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// samples are records of every kind with the bytes that Kafka 4.4.0 gives them.
func samples() map[string]step.Record {
	g := New("g", config)
	full := &member{
		id: "m", says: says{instanceID: "i", clientID: "c", clientHost: "/127.0.0.1", rebalanceTimeout: 5000, topologyEpoch: 4, process: "p", endpoint: protocol.Endpoint{Host: "h", Port: 65000}},
		tags: []protocol.ConfigEntry{{Key: "zone", Value: "z1"}}, epoch: 7, previousEpoch: 6, state: unrevoked,
		assigned: holding{active: {{"0", 0}: 3, {"0", 2}: 7}, standby: {{"1", 1}: 0}}, revoking: holding{active: {{"1", 3}: 3}},
	}
	plain := &member{id: "m", says: says{clientID: "c", clientHost: "/127.0.0.1", rebalanceTimeout: -1, process: "p"}}
	topology := &protocol.Topology{Epoch: 4, Subtopologies: []protocol.Subtopology{{
		ID: "0", Sources: []string{"in"}, Sinks: []string{"out"}, Repartitions: []protocol.InternalTopic{{Name: "rep", Partitions: 2}},
		Changelogs:    []protocol.InternalTopic{{Name: "log", ReplicationFactor: 3, Configs: []protocol.ConfigEntry{{Key: "cleanup.policy", Value: "compact"}}}},
		Copartitioned: []protocol.Copartition{{Sources: []int16{0}, Repartitions: []int16{0}}},
	}}}
	return map[string]step.Record{
		"000000000007fffffffffffffffd02000400000004011902156e756d2e7374616e6462792e7265706c69636173023100": g.groupRecord(7, basis{-3, 4, "1"}),
		"000000000007000000000000000000": g.groupRecord(7, basis{validated: notValidated}),
		"000002690002630b2f3132372e302e302e3100001388000000040270010268fde80002057a6f6e65037a310000":                                                                       g.memberRecord(full),
		"0000000002630b2f3132372e302e302e31ffffffff000000000270ff0100":                                                                                                     g.memberRecord(plain),
		"0000000000040202300203696e0102046c6f67000000000003020f636c65616e75702e706f6c69637908636f6d70616374000002046f7574020472657000000002000001000202000001020000000000": g.topologyRecord(topology),
		"00000000000701000800000000000004d2":                        g.targetRecord(7, 1234),
		"000002023003000000000000000200020231020000000100" + "0100": g.targetMemberRecord("m", holding{active: {{"0", 0}: 0, {"0", 2}: 0}, standby: {{"1", 1}: 0}}),
		"00000000000700000006010202300300000000000000020100090300000003000000070202310200000001000102023102000000030100050200000003010100": g.currentRecord(full),
	}
}

func TestRecordsAreKafkas(t *testing.T) {
	for want, r := range samples() {
		if got := hex.EncodeToString(r.Value); got != want {
			t.Errorf("record %x is\n%s, Kafka's is\n%s", r.Key, got, want)
		}
		g := New("g", config)
		if err := g.Replay(r.Key, r.Value); err != nil {
			t.Errorf("%x: %v", r.Key, err)
		}
	}
	if key := New("g", config).record(kindMember, "m", nil).Key; hex.EncodeToString(key) != "001300016700016d" {
		t.Errorf("a key is %x", key)
	}
}

func TestEveryPrefixOfAValueIsRefusedWhole(t *testing.T) {
	for _, r := range samples() {
		for n := range r.Value {
			g := New("g", config)
			if err := g.Replay(r.Key, r.Value[:n:n]); err == nil || g.exists || len(g.members) > 0 {
				t.Fatalf("%x cut to %d bytes: %v, %s", r.Value, n, err, dump(g))
			}
		}
		for n := range r.Key {
			if _, ok, err := GroupOfKey(r.Key[:n]); ok && err == nil {
				t.Fatalf("key %x cut to %d bytes is read", r.Key, n)
			}
		}
	}
}

func FuzzReplay(f *testing.F) {
	for _, r := range samples() {
		f.Add(r.Key, r.Value)
	}
	fuzztest.Run(f, func(t *testing.T, key, value []byte) {
		if id, ok, err := GroupOfKey(key); ok && err == nil {
			_ = New(id, config).Replay(key, value)
		}
	})
}
