package node

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/peer"
)

var table = protocol.Table()

// FuzzApplications is a native client, whose commands no handler of Kafka's protocol has looked at.
func FuzzApplications(f *testing.F) {
	kinds := messageKinds(func(name string) bool {
		return slices.Contains([]string{
			"FetchRecords", "HeartbeatConsumer", "HeartbeatStreams", "CreateTopics", "DeleteRecords", "FetchOffsets", "CommitOffsets", "InitTransactions", "EndTransaction",
			"TakeProducerID", "FollowRoutes",
		}, name)
	})
	login := &peer.Login{Principal: "User:app", Advertised: func(protocol.NodeID) string { return "" }}
	for _, names := range applicationSeeds {
		f.Add(fuzztest.Seed(kinds, names), []byte("text"))
	}
	ofANode.Run(f, func(t *testing.T, input, text []byte) {
		v := newVictim(t, input, text, kinds)
		v.play(func(msg any) func() bool {
			request := &peer.FromApplication{Question: v.carried(msg).(peer.Question), Login: login}
			return v.ask(v.node.applications.router, request)
		})
	})
}

var applicationSeeds = []string{
	"FollowRoutes Produce TakeProducerID Produce/idempotent FetchRecords DeleteRecords restart FetchRecords",
	"FetchOffsets second HeartbeatConsumer/join second HeartbeatConsumer CommitOffsets FetchOffsets restart second HeartbeatConsumer minute",
	"FetchOffsets second HeartbeatStreams/join CreateTopics second HeartbeatStreams HeartbeatStreams CommitOffsets restart second HeartbeatStreams minute",
	"FetchOffsets InitTransactions second InitTransactions Produce/transactional CommitOffsets/transactional EndTransaction second Produce/transactional restart minute FetchRecords",
}

// FuzzPeers is another node. That is trusted with the batches that it has checked, with raft, and with who belongs to the cluster.
func FuzzPeers(f *testing.F) {
	kinds := messageKinds(func(name string) bool { return name != "RegisterBroker" && name != "UnregisterBroker" })
	for _, names := range peerSeeds {
		f.Add(fuzztest.Seed(kinds, names), []byte("text"))
	}
	ofANode.Run(f, func(t *testing.T, input, text []byte) { playPeer(t, kinds, input, text) })
}

var peerSeeds = []string{
	"Produce MeasureLags AwaitRecords DescribeProducers PullRecords DeleteRecords AlterPartitions ElectLeaders ReassignPartitions AllocateProducerIDs restart",
	"FetchOffsets second AwaitCoordinator JoinGroup/new SyncGroup HeartbeatGroup CommitOffsets HeartbeatConsumer/join DescribeGroup LeaveGroup DeleteOffsets restart minute DeleteGroup",
	"FetchOffsets second AlterShares HeartbeatShare OpenShare SaveShare DescribeShares Produce ShareFetch restart minute",
	"FetchOffsets second AlterShares Produce ReserveShareMember ShareFetch minute",
	"FetchOffsets InitTransactions second InitTransactions AddPartitions CommitOffsets/transactional EndOffsets DescribeTransaction EndTransaction restart minute",
	"CreateTopics CreatePartitions AlterConfigs CreateACLs DeleteACLs AlterQuotas AlterScramCredentials AlterToken UpdateFeatures DeleteTopics restart minute",
}

func playPeer(t *testing.T, kinds []fuzztest.Kind, input, text []byte) {
	v := newVictim(t, input, text, kinds)
	v.play(func(msg any) func() bool {
		m, to := v.carried(msg).(actors.Command), "coordinators"
		switch m := m.(type) {
		case *protocol.Produce:
			h := v.node.table.Get(m.Partition)
			if h == nil || protocol.IsInternal(h.TopicName) {
				return nil
			}
			if _, _, fault := partition.Admit(h.View().Config, m.Batch, v.node.env.Clock.Now(), record.Unpacking{}); fault.Failed() {
				return nil
			}
			to = "partition-router"
		case *protocol.AwaitRecords, *protocol.DeleteRecords, *protocol.DescribeProducers:
			to = "partition-router"
		case *protocol.PullRecords:
			to = v.node.links.replication.Feeder.ID()
		case *protocol.FetchOffsets, *protocol.InitTransactions, // which make the internal topics there
			*protocol.FetchRecords, *protocol.FollowRoutes, *protocol.TakeProducerID:
			to = v.node.links.clients.ID()
		case protocol.ControllerCommand, *protocol.DescribeQuorum:
			to = v.node.control.ID()
		}
		return v.ask(actors.NewPID(v.node.system.Address(), to), m)
	})
}

// messageKinds are the commands of the table that are wanted, and some of them as they are the first time.
func messageKinds(wanted func(name string) bool) []fuzztest.Kind {
	kinds := slices.Concat(happenings, produces("Produce", func(s *fuzztest.Script, id string) any {
		m := &protocol.Produce{}
		s.Fill(m)
		m.TransactionalID = id
		return m
	}))
	for _, e := range table.Entries() {
		typ := reflect.TypeOf(e.Message).Elem()
		if _, ok := e.Message.(peer.Question); ok && wanted(typ.Name()) && typ.Name() != "Produce" {
			kinds = append(kinds, fuzztest.Kind{Name: typ.Name(), Make: func(s *fuzztest.Script) any {
				m := reflect.New(typ).Interface()
				s.Fill(m)
				switch m := m.(type) { // where the usual words alone make one that is refused
				case *protocol.CreateTopics:
					m.Topics[0].Name, m.Topics[0].Partitions = "v-changelog", 2
				case *protocol.CommitOffsets:
					m.TransactionalID, m.ProducerID = "", protocol.NoProducerID
				case *protocol.HeartbeatStreams:
					m.Topology, m.Owned.Standby, m.Owned.Warmup = nil, nil, nil
				}
				return m
			}})
		}
	}
	return append(kinds,
		fuzztest.Like("CommitOffsets/transactional", func(m *protocol.CommitOffsets) { m.MemberID, m.Generation, m.AddPartition = "", -1, true }),
		fuzztest.Like("HeartbeatConsumer/join", func(m *protocol.HeartbeatConsumer) { m.MemberID, m.MemberEpoch, m.Owned = "n", 0, nil }),
		fuzztest.Like("HeartbeatStreams/join", func(m *protocol.HeartbeatStreams) { m.MemberEpoch, m.Owned = 0, &protocol.Tasks{} }),
		fuzztest.Like("JoinGroup/new", func(m *protocol.JoinGroup) { m.MemberID = "" }),
	)
}

// carried is a message as it comes out of a link.
func (v *victim) carried(msg any) any {
	if p, ok := msg.(*producing); ok {
		msg = p.Message
		msg.(*protocol.Produce).Batch = v.batch(p)
	}
	frame, err := table.Encode(nil, msg, 0)
	if err == nil {
		msg, err = table.Decode(frame, 1<<24, v.node.env.Clock.Mono())
	}
	if err != nil {
		v.t.Fatal(err)
	}
	return msg
}

func (v *victim) ask(to actors.PID, m actors.Command) (answered func() bool) {
	done := false
	v.node.system.Ask(to, m, time.Hour, func(answer any, err error) {
		if done = true; err == nil {
			v.hear(answer)
		}
	})
	return func() bool { return done }
}
