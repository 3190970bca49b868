package whole

import (
	"maps"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/offsets"
)

// FuzzCommands gives one group the commands of all protocols, with whatever in their fields, while appends succeed, fail or take their time. It can read every record
// that it writes, answers no command twice, and has nothing due for ever.
func FuzzCommands(f *testing.F) {
	for _, names := range seeds {
		f.Add(fuzztest.Seed(kinds, names), subscription("u", "t"))
		f.Add(fuzztest.Seed(kinds, names), assignment("u", "gone", "t", "u"))
	}
	ofAScript.Run(f, func(t *testing.T, input, text []byte) { play(t, fuzztest.NewScript(input, text, kinds, words)) })
}

// ofAScript is a budget in which every step of a script may write its long names again.
var ofAScript = fuzztest.Usual.Plus(64 << 20)

// FuzzSubscriptions: what members say in bytes of their own is read when a group changes its protocol, and when they join one that has.
func FuzzSubscriptions(f *testing.F) {
	f.Add(subscription("t"), assignment("t"), "t|u")
	f.Add(subscription("u", "t"), assignment("u", "gone", "t", "u"), `[a-z]{1,9}\Q`)
	input := fuzztest.Seed(kinds, "join/new sync delete-offsets consumer/join consumer/other join/new sync heartbeat second describe restart leave minute")
	// An expression may be as heavy as actors/pattern lets it be, and is compiled whenever topics are matched against it.
	fuzztest.Budget{Fixed: 32 << 20, PerByte: 4 << 10}.Run(f, func(t *testing.T, says, has []byte, expression string) {
		own := maps.Clone(words)
		own["Protocols.Metadata"], own["Assignment"], own["Regex"] = []any{says}, []any{has}, []any{expression}
		play(t, fuzztest.NewScript(input, nil, kinds, own))
	})
}

var seeds = []string{
	"join/new sync heartbeat commit join/new join sync second describe restart leave delete-offsets minute delete",
	"join/new sync join/new join sync consumer/join consumer second join sync heartbeat commit fetch consumer/leave join sync restart minute",
	"consumer/join consumer consumer/other second consumer join/new sync topics consumer commit describe restart consumer minute streams/join",
	"alter share/join share open save share/other topics describe-shares restart share save minute alter delete",
	"commit/alone streams/join second streams description streams/other second streams streams commit topics second describe-streams restart streams minute consumer/join",
	"commit/transactional fetch end fetch commit/alone topics sweep minute sweep",
}

// What a script has beside commands.
type (
	pause    struct{ Seconds int8 }
	restart  struct{}
	sweep    struct{}
	topics   struct{ Deleted bool } // t is deleted or grows
	txnEnded struct {
		ProducerID protocol.ProducerID
		Commit     bool
	}
)

var kinds = []fuzztest.Kind{
	fuzztest.Like("second", func(m *pause) { m.Seconds = 1 }),
	fuzztest.Like("minute", func(m *pause) { m.Seconds = 60 }),
	fuzztest.Like[restart]("restart", nil),
	fuzztest.Like[sweep]("sweep", nil),
	fuzztest.Like[topics]("topics", nil),
	fuzztest.Like("end", func(m *txnEnded) { m.ProducerID, m.Commit = 7, true }),

	fuzztest.Like("join/new", func(m *protocol.JoinGroup) { m.MemberID = "" }),
	fuzztest.Like[protocol.JoinGroup]("join", nil),
	fuzztest.Like[protocol.SyncGroup]("sync", nil),
	fuzztest.Like[protocol.HeartbeatGroup]("heartbeat", nil),
	fuzztest.Like[protocol.LeaveGroup]("leave", nil),

	fuzztest.Like("consumer/join", func(m *protocol.HeartbeatConsumer) { m.MemberID, m.MemberEpoch, m.Owned = "m", 0, nil }),
	fuzztest.Like("consumer/other", func(m *protocol.HeartbeatConsumer) {
		m.MemberID, m.MemberEpoch, m.Owned, m.RegexSet = "n", 0, nil, true
	}),
	fuzztest.Like("consumer/leave", func(m *protocol.HeartbeatConsumer) { m.MemberID, m.MemberEpoch = "m", -1 }),
	fuzztest.Like[protocol.HeartbeatConsumer]("consumer", nil),

	fuzztest.Like("share/join", func(m *protocol.HeartbeatShare) { m.MemberID, m.MemberEpoch = "m", 0 }),
	fuzztest.Like("share/other", func(m *protocol.HeartbeatShare) { m.MemberID, m.MemberEpoch = "n", 0 }),
	fuzztest.Like[protocol.HeartbeatShare]("share", nil),
	fuzztest.Like[protocol.OpenShare]("open", nil),
	fuzztest.Like[protocol.SaveShare]("save", nil),
	fuzztest.Like("alter", func(m *protocol.AlterShares) { m.Forget = nil }),
	fuzztest.Like[protocol.DescribeShares]("describe-shares", nil),

	fuzztest.Like("streams/join", func(m *protocol.HeartbeatStreams) { m.MemberID, m.MemberEpoch, m.Owned = "m", 0, &protocol.Tasks{} }),
	fuzztest.Like("streams/other", func(m *protocol.HeartbeatStreams) {
		m.MemberID, m.MemberEpoch, m.Owned, m.Process = "n", 0, &protocol.Tasks{}, "q"
	}),
	fuzztest.Like("streams", func(m *protocol.HeartbeatStreams) {
		m.Topology, m.Process, m.Owned.Standby, m.Owned.Warmup = nil, "", nil, nil
	}),
	fuzztest.Like[protocol.UpdateDescription]("description", nil),
	fuzztest.Like[protocol.DescribeStreams]("describe-streams", nil),

	fuzztest.Like[protocol.CommitOffsets]("commit", nil),
	fuzztest.Like("commit/alone", func(m *protocol.CommitOffsets) { m.MemberID, m.Generation = "", -1 }),
	fuzztest.Like("commit/transactional", func(m *protocol.CommitOffsets) {
		m.MemberID, m.Generation, m.TransactionalID, m.ProducerID = "", -1, "x", 7
	}),
	fuzztest.Like[protocol.FetchOffsets]("fetch", nil),
	fuzztest.Like[protocol.DeleteOffsets]("delete-offsets", nil),
	fuzztest.Like[protocol.DescribeGroup]("describe", nil),
	fuzztest.Like[protocol.DeleteGroup]("delete", nil),
}

var words = fuzztest.Words{
	"GroupID": {"g"}, "MemberID": {"m", "n", nil}, "InstanceID": {nil, "i", "j"}, "Generation MemberEpoch": {0, -1, -2}, "SessionTimeout RebalanceTimeout": {10 * time.Second, -1},
	"Topic TopicID Topics Sources Forget": {"t", "u", "gone", protocol.TopicID{1}, protocol.TopicID{2}, protocol.TopicID{3}}, "Partition Partitions": {0, 1},
	"ProtocolType": {"consumer", "connect"}, "ProtocolName Protocols.Name": {"range", "sticky"}, "Protocols.Metadata": {subscription("t"), subscription("u", "t", "gone")},
	"Assignment": {assignment("t"), assignment("u", "t")}, "Regex": {"t|u", ".*", nil}, "Assignor": {nil, "range", "uniform"}, "TopicsSet OwnedSet TagsSet Describes": {true},
	"Subtopology Subtopologies.ID Parts.ID": {"0", "1"}, "Process": {"p", "q"}, "Host Key": {"a", "b"}, "Changelogs.Name": {"log"}, "Sinks Repartitions.Name": {"u"},
	"Changelogs.Partitions": {0}, "Repartitions.Partitions": {1, 0}, "Copartitioned Globals": {nil}, "Kind": {protocol.SourceStep, protocol.ProcessorStep, protocol.SinkStep},
	"ProducerID Retention": {-1}, "StateEpoch": {0}, "Version": {1, 2, 3},
}

// subscription is what a classic member says that has partition 0 of its topics.
func subscription(topics ...string) []byte {
	m := kmsg.ConsumerMemberMetadata{Version: 3, Topics: topics}
	for _, name := range topics[1:] {
		m.OwnedPartitions = append(m.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: name, Partitions: []int32{0}})
	}
	return m.AppendTo(nil)
}

func assignment(topics ...string) []byte {
	var m kmsg.ConsumerMemberAssignment
	for _, name := range topics {
		m.Topics = append(m.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: name, Partitions: []int32{1, 0}})
	}
	return m.AppendTo(nil)
}

func play(t *testing.T, script *fuzztest.Script) {
	s, answered := newStage(t), map[step.Command]bool{}
	s.settings.copies = 1
	s.apply(added(protocol.TopicID{1}, 1), &image.TopicCreated{ID: protocol.TopicID{9}, Name: "log"}, added(protocol.TopicID{9}, 0), added(protocol.TopicID{9}, 1))
	s.hear = func(r step.Reply) {
		if answered[r.Command] {
			t.Fatalf("%T is answered again: %+v", r.Command, r.Msg)
		}
		answered[r.Command] = true
		script.Hear(r.Msg, "MemberID", "Generation", "MemberEpoch", "StateEpoch")
	}
	for msg, manner := range script.Messages {
		s.take(msg)
		switch manner % 8 {
		case 6: // it stays under way
		case 7:
			s.settle(protocol.CoordinatorNotAvailable)
		default:
			s.rest()
		}
		s.g.Listed()
		if s.g.Weight() < 0 {
			t.Fatalf("the group weighs %d bytes", s.g.Weight())
		}
	}
	s.rest()
	s.restart()
}

// take does with a message of a script what the group's actor would.
func (s *stage) take(msg any) {
	out := &step.Out{}
	switch m := msg.(type) {
	case *protocol.CommitOffsets:
		s.g.Commit(s.now, m, out)
		s.finish(out, m)
		return
	case *protocol.FetchOffsets:
		s.g.Fetch(s.now, m)
		return
	case *txnEnded:
		s.g.EndTxn(m.ProducerID, m.Commit)
		return
	case *restart:
		s.restart()
		return
	case *protocol.DeleteGroup, *protocol.AlterShares:
		s.rest()
	}
	for s.g.writing != nil {
		s.settle(protocol.None)
	}
	switch m := msg.(type) {
	case *protocol.OpenShare, *protocol.SaveShare:
		s.g.Beside(s.now, m.(step.Command), out)
		s.finish(out, m.(step.Command))
		return
	case step.Command:
		s.g.Adds(m)
		s.g.Step(s.now, m, out)
	case *pause:
		d := time.Duration(max(m.Seconds, 0)) * time.Second
		s.now.Mono, s.now.Wall = s.now.Mono+d, s.now.Wall.Add(100*d) // so that offsets expire
	case *sweep:
		s.g.Sweep(s.now, out)
	case *topics:
		s.changeTopic(m.Deleted, out)
	}
	s.finish(out, nil)
}

func (s *stage) changeTopic(deleted bool, out *step.Out) {
	switch t, ok := s.now.Image.Topic("t"); {
	case !ok:
	case deleted:
		s.apply(&image.TopicDeleted{ID: t.ID})
		if s.g.TopicsDeleted([]offsets.Topic{{Name: t.Name, ID: t.ID}}, out); len(out.Records) > 0 {
			return
		}
	default:
		s.apply(added(t.ID, t.NumPartitions()))
	}
	s.g.TopicsChanged(s.now, out)
}

func (s *stage) apply(records ...image.Record) {
	s.now.Image, _ = s.now.Image.Apply(s.now.Image.MetadataOffset+1, records)
}

func added(topic protocol.TopicID, partition int32) image.Record {
	return &image.PartitionAdded{Topic: topic, Partition: partition, Replicas: []protocol.NodeID{1}, ISR: []protocol.NodeID{1}, Leader: 1}
}

// rest lets all appends succeed, and everything happen that is due.
func (s *stage) rest() {
	for range 1000 {
		switch {
		case len(s.handed) > 0:
			s.settle(protocol.None)
		case s.g.Deadline() <= s.now.Mono:
			out := &step.Out{}
			s.g.Tick(s.now, out)
			s.finish(out, nil)
		default:
			s.g.Forget()
			return
		}
	}
	s.t.Fatal("the group does not come to rest")
}
