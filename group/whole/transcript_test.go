package whole

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/classic"
	"github.com/troupe-broker/troupe/group/internal/consumer"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/internal/tasks"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/share"
)

// Records stay under way until "append" or "fail" says what became of the oldest. The cluster has the topics t and u, of one partition each.
func TestTranscripts(t *testing.T) {
	actortest.Transcripts(t, "testdata/*.txt", func(t *testing.T) func(string) string {
		s := newStage(t)
		return func(command string) string {
			s.text.Reset()
			s.do(strings.Fields(command))
			return s.text.String()
		}
	})
}

// settings are those of a broker, with the policy of migrations.
type settings struct {
	policy string
	copies int // standbys and warm-ups of tasks
}

func (*settings) Classic() classic.Config {
	return classic.Config{MinSession: time.Second, MaxSession: time.Hour}
}
func (*settings) Consumer(string) consumer.Config {
	return consumer.Config{SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, MaxSize: 10, Assignors: []string{"uniform", "range"}}
}
func (s *settings) Tasks(string) tasks.Config {
	return tasks.Config{SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, Standbys: s.copies, Warmups: s.copies}
}

func (*settings) Share(string) share.Config {
	return share.Config{SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second, MaxSize: 10}
}
func (*settings) Offsets() offsets.Config         { return offsets.Config{MetadataMax: 100} }
func (*settings) OffsetsRetention() time.Duration { return time.Hour }
func (s *settings) Upgrades() bool                { return s.policy != "downgrade" }
func (s *settings) Downgrades() bool              { return s.policy != "upgrade" }

// stage does what the group's actor does.
type stage struct {
	t        *testing.T
	g        *Group
	settings settings
	now      step.Now
	chance   uint64
	id       uint64
	handed   []handed
	log      []logged
	text     strings.Builder
	hear     func(step.Reply) // nil: answers go into the text
}

type handed struct {
	records []step.Record
	replies []step.Reply
	beside  step.Command // whose records these are; nil: the machine's
}

type logged struct {
	step.Record
	producer protocol.ProducerID
}

func newStage(t *testing.T) *stage {
	s := &stage{t: t}
	var records []image.Record
	for n, name := range []string{"t", "u"} {
		id := protocol.TopicID{byte(n + 1)}
		records = append(records, &image.TopicCreated{ID: id, Name: name},
			&image.PartitionAdded{Topic: id, Partition: 0, Replicas: []protocol.NodeID{1}, ISR: []protocol.NodeID{1}, Leader: 1})
	}
	img, _ := image.Empty().Apply(1, records)
	s.now = step.Now{Wall: time.UnixMilli(1_700_000_000_000), Image: img, Rand: s.rand}
	s.g = New("g", &s.settings)
	return s
}

// rand makes the member ids c/1, c/2 and so on, each of two draws.
func (s *stage) rand() uint64 {
	if s.chance++; s.chance%2 == 1 {
		return 0
	}
	return s.chance / 2
}

func (s *stage) do(words []string) {
	arg := map[string]string{}
	for _, w := range words[1:] {
		k, v, _ := strings.Cut(w, "=")
		arg[k] = v
	}
	num := func(key string, or int) int {
		if n, err := strconv.Atoi(arg[key]); err == nil {
			return n
		}
		return or
	}
	s.id++
	head := protocol.Head{ID: s.id}
	who := protocol.Member{GroupID: "g", MemberID: long(arg["id"]), ClientID: "c", ClientHost: "/h"}
	out := &step.Out{}
	switch words[0] {
	case "policy":
		s.settings.policy = arg["is"]
	case "join":
		says := kmsg.ConsumerMemberMetadata{Topics: []string{arg["topic"]}}
		s.step(&protocol.JoinGroup{Head: head, Member: who, ProtocolType: "consumer", SessionTimeout: time.Duration(num("session", 10_000)) * time.Millisecond, RebalanceTimeout: 10 * time.Second,
			Protocols: []protocol.GroupProtocol{{Name: cmp.Or(arg["assignor"], "range"), Metadata: says.AppendTo(nil)}}})
	case "sync":
		has := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{0}}}}
		if data, ok := arg["data"]; ok {
			has.UserData = []byte(data)
		}
		s.step(&protocol.SyncGroup{Head: head, Member: who, Generation: int32(num("generation", 1)),
			Assignments: []protocol.MemberAssignment{{MemberID: who.MemberID, Assignment: has.AppendTo(nil)}}})
	case "leave":
		s.step(&protocol.LeaveGroup{Head: head, GroupID: "g", Members: []protocol.LeavingMember{{MemberID: who.MemberID}}})
	case "beat":
		m := &protocol.HeartbeatConsumer{Head: head, Member: who, MemberEpoch: int32(num("epoch", 0)), RebalanceTimeout: -1}
		if m.MemberEpoch == 0 {
			m.RebalanceTimeout, m.Topics, m.TopicsSet, m.OwnedSet = 10*time.Second, []string{arg["topic"]}, true, true
			m.Assignor, m.Regex, m.RegexSet = arg["assignor"], arg["regex"], arg["regex"] != ""
		}
		s.step(m)
	case "stream":
		m := &protocol.HeartbeatStreams{Head: head, Member: who, MemberEpoch: int32(num("epoch", 0)), RebalanceTimeout: -1}
		if m.MemberEpoch == 0 {
			m.Process, m.Owned = "p", &protocol.Tasks{}
			m.Topology = &protocol.Topology{Subtopologies: []protocol.Subtopology{{ID: "0", Sources: []string{arg["topic"]}}}}
		}
		s.step(m)
	case "describe":
		s.step(&protocol.DescribeGroup{Head: head, GroupID: "g", Classic: arg["as"] == "classic"})
	case "delete":
		s.step(&protocol.DeleteGroup{Head: head, GroupID: "g"})
	case "delete-offsets":
		s.step(&protocol.DeleteOffsets{Head: head, GroupID: "g", Offsets: []protocol.WantedOffset{{Topic: arg["of"]}}})
	case "commit":
		m := &protocol.CommitOffsets{Head: head, Member: who, Generation: int32(num("generation", -1)), Retention: -1,
			ProducerID: protocol.ProducerID(num("producer", -1)), Offsets: []protocol.CommitOffset{{Topic: arg["of"], Offset: int64(num("offset", 0)), LeaderEpoch: -1}}}
		m.ClientID, m.ClientHost = "", ""
		s.g.Commit(s.now, m, out)
		s.finish(out, m)
	case "fetch":
		s.say(s.g.Fetch(s.now, &protocol.FetchOffsets{Head: head, Generation: -1, All: true, RequireStable: arg["stable"] == "true"}))
	case "end":
		s.g.EndTxn(protocol.ProducerID(num("producer", 0)), arg["commit"] == "true")
	case "append":
		s.settle(protocol.None)
	case "fail":
		s.settle(protocol.CoordinatorNotAvailable)
	case "wait":
		d := time.Duration(num("ms", 0)) * time.Millisecond
		s.now.Mono, s.now.Wall = s.now.Mono+d, s.now.Wall.Add(d)
		if s.g.Deadline() <= s.now.Mono {
			s.g.Tick(s.now, out)
			s.finish(out, nil)
		}
	case "sweep":
		s.g.Sweep(s.now, out)
		s.finish(out, nil)
	case "topic-deleted":
		s.g.TopicsDeleted([]offsets.Topic{{Name: arg["name"]}}, out)
		s.finish(out, nil)
	case "restart":
		s.restart()
	default:
		s.t.Fatalf("unknown command %q", words[0])
	}
	s.describe()
}

func (s *stage) step(m step.Command) {
	if s.g.writing != nil {
		fmt.Fprintln(&s.text, "  has to wait")
		return
	}
	out := &step.Out{}
	s.g.Step(s.now, m, out)
	s.finish(out, nil)
}

func (s *stage) finish(out *step.Out, beside step.Command) {
	if len(out.Records) == 0 {
		s.answer(out.Replies)
	} else {
		for _, r := range out.Records {
			verb := "write"
			if r.Value == nil {
				verb = "remove"
			}
			fmt.Fprintf(&s.text, "  %s %s\n", verb, nameOf(r.Key))
		}
		s.handed = append(s.handed, handed{out.Records, out.Replies, beside})
	}
	if out.Then != nil {
		s.step(out.Then)
	}
}

// settle says what became of the oldest append.
func (s *stage) settle(code protocol.Code) {
	if len(s.handed) == 0 {
		fmt.Fprintln(&s.text, "  nothing is under way")
		return
	}
	h, out := s.handed[0], &step.Out{}
	s.handed = s.handed[1:]
	producer := protocol.NoProducerID
	if commit, ok := h.beside.(*protocol.CommitOffsets); ok {
		producer = commit.ProducerID
	}
	if code == protocol.None {
		for _, r := range h.records {
			s.log = append(s.log, logged{r, producer})
			if err := s.g.Replay(r.Key, r.Value, producer, int64(len(s.log))); err != nil {
				s.t.Error(err)
			}
		}
	} else {
		for i := range h.replies {
			h.replies[i].Msg = h.replies[i].Command.Failed(code)
		}
	}
	s.answer(h.replies)
	switch {
	case h.beside != nil:
		s.g.Committed(h.beside)
		return
	case code == protocol.None:
		s.g.Appended(s.now, out)
	default:
		s.g.NotAppended(s.now, code, out)
	}
	s.finish(out, nil)
}

// restart loads the group from its log.
func (s *stage) restart() {
	s.g, s.handed = New("g", &s.settings), nil
	for i, r := range s.log {
		if err := s.g.Replay(r.Key, r.Value, r.producer, int64(i+1)); err != nil {
			s.t.Error(err)
		}
	}
	out := &step.Out{}
	s.g.Loaded(s.now, out)
	s.finish(out, nil)
}

func (s *stage) answer(replies []step.Reply) {
	for _, r := range replies {
		if s.hear != nil {
			s.hear(r)
		} else {
			s.say(r.Msg)
		}
	}
}

const idTail = "-00000000-0000-4000-8000-00000000000"

func long(id string) string { return strings.ReplaceAll(id, "/", idTail) }

func (s *stage) say(msg any) {
	text := ""
	switch m := msg.(type) {
	case *protocol.GroupJoined:
		text = fmt.Sprintf("joined: %s, %s, generation %d", m.Code.Name(), m.MemberID, m.Generation)
	case *protocol.GroupSynced:
		text = fmt.Sprintf("synced: %s, %d bytes", m.Code.Name(), len(m.Assignment))
	case *protocol.GroupLeft:
		text = "left: " + m.Members[0].Code.Name()
	case *protocol.ConsumerHeartbeat:
		text = fmt.Sprintf("beat: %s, epoch %d", m.Code.Name(), m.MemberEpoch)
		if m.AssignmentSet {
			text += fmt.Sprintf(", has %d", len(m.Assignment))
		}
		text += reason(m.Fault)
	case *protocol.StreamsHeartbeat:
		text = fmt.Sprintf("stream: %s, epoch %d", m.Code.Name(), m.MemberEpoch)
		if m.Tasks != nil {
			text += fmt.Sprintf(", has %v", m.Tasks.Active)
		}
		text += reason(m.Fault)
	case *protocol.GroupDescribed:
		text = fmt.Sprintf("described: %s, %s, %d members%s", m.Code.Name(), m.State, len(m.Members), reason(m.Fault))
	case *protocol.GroupDeleted:
		text = "deleted: " + m.Code.Name()
	case *protocol.OffsetsDeleted:
		text = "offsets deleted: " + m.Code.Name()
		for _, code := range m.Codes {
			text += " " + code.Name()
		}
	case *protocol.OffsetsCommitted:
		text = "committed: " + m.Codes[0].Name()
	case *protocol.OffsetsFetched:
		text = "fetched: " + m.Code.Name()
		for _, row := range m.Offsets {
			text += fmt.Sprintf(", %s at %d %s", row.Topic, row.Offset, row.Code.Name())
		}
	default:
		text = fmt.Sprintf("%T", msg)
	}
	fmt.Fprintf(&s.text, "  %s\n", strings.ReplaceAll(text, idTail, "/"))
}

func reason(f protocol.Fault) string {
	if f.Reason == "" {
		return ""
	}
	return ": " + f.Reason
}

// nameOf is what a key is about.
func nameOf(key []byte) string {
	switch v := versionOf(key); {
	case v <= keyOffsetMax:
		var k kmsg.OffsetCommitKey
		if err := k.ReadFrom(key); err != nil {
			return err.Error()
		}
		return "offset of " + k.Topic
	case v == keyClassic:
		return "classic group"
	case ofStreams(v):
		return fmt.Sprintf("streams group, kind %d", v)
	default:
		return fmt.Sprintf("consumer group, kind %d", v)
	}
}

// describe says how the group is listed.
func (s *stage) describe() {
	row, ok := s.g.Listed()
	if !ok {
		fmt.Fprintln(&s.text, "  no such group")
		return
	}
	fmt.Fprintf(&s.text, "  %s group, %s, weight %d, %d appends under way\n", row.Type, row.State, s.g.Weight(), len(s.handed))
}
