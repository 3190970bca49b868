package group_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// founding tells what somebody is told who would found a group by a commit.
func (w *world) founding(id string) protocol.Code {
	w.t.Helper()
	return ask[*protocol.OffsetsCommitted](w, w.coordinator(id), committing(id, at("t", 0, 1))).Codes[0]
}

// entering tells what a member of a classic group is told whose subscription has size bytes.
func (w *world) entering(id, member string, size int) *protocol.GroupJoined {
	w.t.Helper()
	m := w.joining(id, member)
	m.Protocols[0].Metadata = make([]byte, size)
	return ask[*protocol.GroupJoined](w, w.coordinator(id), m)
}

// A few bytes stand for all names there are, and for those that come.
func TestWhatExpressionsMatchCountsForTheirMembers(t *testing.T) {
	w := newWorld(t, set("group.coordinator.max.member.bytes", "8000"))
	for i := range 10 {
		w.topic(longTopic(i), 1)
	}
	beat := func(id string, epoch int32) *protocol.ConsumerHeartbeat {
		m := &protocol.HeartbeatConsumer{Member: protocol.Member{GroupID: id, MemberID: "m"}, MemberEpoch: epoch, Regex: "0.*", RegexSet: true, OwnedSet: true}
		return ask[*protocol.ConsumerHeartbeat](w, w.coordinator(id), m)
	}
	first := beat("a", 0)
	if second, third := beat("b", 0), beat("c", 0); len(first.Assignment) != 10 || len(second.Assignment) != 10 || len(third.Assignment) != 0 {
		t.Fatalf("%d, %d and %d topics", len(first.Assignment), len(second.Assignment), len(third.Assignment))
	}
	for i := range 10 {
		w.topic(longTopic(10+i), 1)
	}
	w.sim.RunFor(2 * time.Second)
	if got := beat("a", first.MemberEpoch); got.Failed() || len(got.Assignment) != 10 {
		t.Errorf("without room for more: %d topics, %v", len(got.Assignment), got.Fault)
	}
	beat("b", -1)
	w.topic("other", 1)
	w.sim.RunFor(2 * time.Second)
	if got := beat("a", first.MemberEpoch); got.Failed() || len(got.Assignment) != 20 {
		t.Errorf("with room: %d topics, %v", len(got.Assignment), got.Fault)
	}
}

// The expression takes several steps, and what it matches more than half of the room.
func TestWhatASearchHasFoundCountsOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("long and single-threaded: run by make test-long")
	}
	w := newWorld(t, set("group.coordinator.max.member.bytes", "20000"))
	m := &protocol.HeartbeatConsumer{Member: protocol.Member{GroupID: "g", MemberID: "m"}, Regex: "0(?:.*){1000}", RegexSet: true, OwnedSet: true}
	made := 0
	for _, c := range []struct{ topics, want int }{{55, 55}, {60, 60}, {80, 60}} {
		for ; made < c.topics; made++ {
			w.topic(longTopic(made), 1)
		}
		var got *protocol.ConsumerHeartbeat
		for range 3 {
			w.sim.RunFor(2 * time.Second)
			got = ask[*protocol.ConsumerHeartbeat](w, w.coordinator("g"), m)
		}
		if got.Failed() || len(got.Assignment) != c.want {
			t.Errorf("%d of %d topics, want %d; %v", len(got.Assignment), c.topics, c.want, got.Fault)
		}
	}
}

// TestGroupsOfANodeAreLimited: in whatever way they are founded, over all shards; those that exist go on, also after a restart that finds more
// of them than may be, and after failures, which must not count them twice; what goes makes room.
func TestGroupsOfANodeAreLimited(t *testing.T) {
	w := newWorld(t, set("group.coordinator.max.groups", "4"))
	w.topic("t", 1)
	member := w.generation("classic", "")[0]
	if got := w.beat("modern", "m", 0); got.Failed() {
		t.Fatalf("%+v", got)
	}
	for i := range 2 {
		if code := w.founding(fmt.Sprint("commits", i)); code != protocol.None {
			t.Fatal(code.Name())
		}
	}
	full := func(when string) {
		t.Helper()
		if code := w.founding("more"); code != protocol.GroupMaxSizeReached {
			t.Errorf("%s: a commit for one more: %s", when, code.Name())
		}
		if got := w.entering("more", "", 10); got.Code != protocol.GroupMaxSizeReached {
			t.Errorf("%s: a member of one more: %s", when, got.Code.Name())
		}
		if got := w.beat("more", "m", 0); got.Code != protocol.GroupMaxSizeReached {
			t.Errorf("%s: a member of one more, by the consumer protocol: %s", when, got.Code.Name())
		}
		if code := w.founding("commits1"); code != protocol.None {
			t.Errorf("%s: one of them: %s", when, code.Name())
		}
	}
	full("at the limit")
	if code := member.commit(5); code != protocol.None {
		t.Error(code.Name())
	}
	w.expect("more", "t", 0, -1) // asking founds nothing, and is answered

	w.panics = 1
	w.node.System().Send(w.coordinator("classic"), &bomb{})
	w.until("the shard is back", func() bool {
		w.sim.RunFor(time.Second)
		return member.heartbeat() == protocol.None
	})
	full("after a shard failed")

	w.settings = append(w.settings[:0:0], set("group.coordinator.max.groups", "3"))
	w.kill()
	w.sim.RunFor(5 * time.Second) // until all shards are loaded
	full("with fewer than there are")
	for i := range 2 {
		id := fmt.Sprint("commits", i)
		if got := ask[*protocol.GroupDeleted](w, w.coordinator(id), &protocol.DeleteGroup{GroupID: id}); got.Code != protocol.None {
			t.Fatal(got.Code.Name())
		}
	}
	w.sim.RunFor(time.Millisecond) // their shards hear of it when the answers are on their way
	if code := w.founding("more"); code != protocol.None {
		t.Errorf("after two of them went: %s", code.Name())
	}
	w.sim.RunFor(time.Millisecond) // a new group is counted with the same delay
	if code := w.founding("yet more"); code != protocol.GroupMaxSizeReached {
		t.Errorf("after another came: %s", code.Name())
	}
}

// TestWhatMembersSayIsLimited: over all groups of a node, by both protocols, subscriptions and assignments; who said something may say it
// again, who leaves makes room, and a restart counts what the log holds.
func TestWhatMembersSayIsLimited(t *testing.T) {
	w := newWorld(t, set("group.coordinator.max.member.bytes", "10000"))
	w.topic("t", 1)
	first := w.entering("a", "", 6000)
	if first.Failed() {
		t.Fatal(first.Code.Name())
	}
	full := func(when string) {
		t.Helper()
		if got := w.entering("b", "", 5000); got.Code != protocol.GroupMaxSizeReached {
			t.Errorf("%s: much more: %s", when, got.Code.Name())
		}
		m := &protocol.HeartbeatConsumer{Member: protocol.Member{GroupID: "c", MemberID: "m"}, RebalanceTimeout: time.Minute, TopicsSet: true, OwnedSet: true}
		for i := range 500 {
			m.Topics = append(m.Topics, fmt.Sprintf("topic-%05d", i))
		}
		if got := ask[*protocol.ConsumerHeartbeat](w, w.coordinator("c"), m); got.Code != protocol.GroupMaxSizeReached {
			t.Errorf("%s: much more, by the consumer protocol: %s", when, got.Code.Name())
		}
	}
	full("after one joined")
	if first = w.entering("a", first.MemberID, 6000); first.Failed() {
		t.Errorf("joining again: %s", first.Code.Name())
	}
	sync := &protocol.SyncGroup{Member: protocol.Member{GroupID: "a", MemberID: first.MemberID}, Generation: first.Generation,
		Assignments: []protocol.MemberAssignment{{MemberID: first.MemberID, Assignment: make([]byte, 5000)}}}
	if got := ask[*protocol.GroupSynced](w, w.coordinator("a"), sync); got.Code != protocol.GroupMaxSizeReached {
		t.Errorf("a large assignment: %s", got.Code.Name())
	}
	sync.Assignments[0].Assignment = make([]byte, 100)
	if got := ask[*protocol.GroupSynced](w, w.coordinator("a"), sync); got.Failed() {
		t.Errorf("an assignment: %s", got.Code.Name())
	}
	w.kill()
	w.sim.RunFor(5 * time.Second) // until all shards are loaded
	full("after a restart")
	leave := &protocol.LeaveGroup{GroupID: "a", Members: []protocol.LeavingMember{{MemberID: first.MemberID}}}
	if got := ask[*protocol.GroupLeft](w, w.coordinator("a"), leave); got.Failed() {
		t.Fatal(got.Code.Name())
	}
	w.sim.RunFor(time.Second)
	if got := w.entering("b", "", 9000); got.Failed() {
		t.Errorf("after the first left: %s", got.Code.Name())
	}
}

// Groups have no size by default, and a member has several names of up to 32 KB.
func TestNamesOfMembersAreLimited(t *testing.T) {
	long := strings.Repeat("x", 3000)
	for what, change := range map[string]func(*protocol.Member){
		"nothing":     func(*protocol.Member) {},
		"instance id": func(m *protocol.Member) { m.InstanceID = m.MemberID + long },
		"client.id":   func(m *protocol.Member) { m.ClientID = long },
	} {
		for kind, join := range joiners {
			if kind == "share" && what == "instance id" {
				continue
			}
			w := newWorld(t, set("group.coordinator.max.member.bytes", "10000"))
			w.topic("t", 1)
			most, n := 3, 0
			if what == "nothing" {
				most = 50
			}
			for ; n <= most; n++ {
				who := protocol.Member{GroupID: fmt.Sprint("g", n), MemberID: fmt.Sprint("m", n)}
				if change(&who); join(w, who) == protocol.GroupMaxSizeReached {
					break
				}
			}
			if n == 0 || n > most {
				t.Errorf("%s groups, %s is long: %d members are let in", kind, what, n)
			}
		}
	}
}

// joiners let somebody join a group of each kind.
var joiners = map[string]func(*world, protocol.Member) protocol.Code{
	"classic": func(w *world, who protocol.Member) protocol.Code {
		m := w.joining(who.GroupID, "")
		m.InstanceID, m.ClientID, m.SessionTimeout = who.InstanceID, who.ClientID, 30*time.Minute
		m.RebalanceTimeout = m.SessionTimeout
		return ask[*protocol.GroupJoined](w, w.coordinator(who.GroupID), m).Code
	},
	"consumer": func(w *world, who protocol.Member) protocol.Code {
		return ask[*protocol.ConsumerHeartbeat](w, w.coordinator(who.GroupID), &protocol.HeartbeatConsumer{Member: who, TopicsSet: true, OwnedSet: true}).Code
	},
	"share": func(w *world, who protocol.Member) protocol.Code {
		return ask[*protocol.ConsumerHeartbeat](w, w.coordinator(who.GroupID), &protocol.HeartbeatShare{Member: who, TopicsSet: true}).Code
	},
	"streams": func(w *world, who protocol.Member) protocol.Code {
		return ask[*protocol.StreamsHeartbeat](w, w.coordinator(who.GroupID), &protocol.HeartbeatStreams{Member: who, Topology: &protocol.Topology{}}).Code
	},
}

// Where there is no room members go on and leave, who is none is told so, and nobody grows.
func TestMembersGoOnWithoutRoom(t *testing.T) {
	w := newWorld(t)
	w.topic("t", 1)
	epoch := w.beat("g", "m", 0).MemberEpoch
	w.settings = append(w.settings[:0:0], set("group.coordinator.max.member.bytes", "1"))
	w.kill()
	w.sim.RunFor(5 * time.Second)
	rack := &protocol.HeartbeatConsumer{Member: protocol.Member{GroupID: "g", MemberID: "m"}, MemberEpoch: epoch, Rack: strings.Repeat("r", 3000)}
	if got := ask[*protocol.ConsumerHeartbeat](w, w.coordinator("g"), rack); got.Code != protocol.GroupMaxSizeReached {
		t.Errorf("a long rack: %s", got.Code.Name())
	}
	if got := w.beat("g", "stranger", 1); got.Code != protocol.UnknownMemberID {
		t.Errorf("who is no member: %s", got.Code.Name())
	}
	for _, epoch := range []int32{epoch, 0, -1} {
		if got := w.beat("g", "m", epoch); got.Failed() {
			t.Errorf("epoch %d: %s", epoch, got.Code.Name())
		}
	}
}

// What members of streams groups say of their stores is not in the log, but in memory.
func TestOffsetsOfTasksAreLimited(t *testing.T) {
	w := newWorld(t, set("group.coordinator.max.member.bytes", "10000"))
	w.topic("t", 1)
	beat := &protocol.HeartbeatStreams{
		Member: protocol.Member{GroupID: "s", MemberID: "m"}, RebalanceTimeout: time.Minute, Process: "p", Owned: &protocol.Tasks{},
		Topology: &protocol.Topology{Subtopologies: []protocol.Subtopology{{ID: "0", Sources: []string{"t"}, Sinks: []string{strings.Repeat("x", 5000)}}}},
	}
	joined := ask[*protocol.StreamsHeartbeat](w, w.coordinator("s"), beat)
	if joined.Failed() {
		t.Fatal(joined.Fault)
	}
	for n, want := range map[int]protocol.Code{100: protocol.None, 200: protocol.GroupMaxSizeReached} {
		beat := &protocol.HeartbeatStreams{Member: beat.Member, MemberEpoch: joined.MemberEpoch, RebalanceTimeout: -1, Offsets: make([]protocol.TaskOffset, n)}
		if got := ask[*protocol.StreamsHeartbeat](w, w.coordinator("s"), beat); got.Code != want {
			t.Errorf("%d offsets: %v, want %s", n, got.Fault, want.Name())
		}
	}
	if got := w.entering("b", "", 5000); got.Code != protocol.GroupMaxSizeReached {
		t.Errorf("somebody else, who says much: %s", got.Code.Name())
	}
}

// Nor are descriptions of topologies. One takes the place of the one before.
func TestDescriptionsOfTopologiesAreLimited(t *testing.T) {
	w := newWorld(t, set("group.coordinator.max.member.bytes", "10000"))
	join := &protocol.HeartbeatStreams{Member: protocol.Member{GroupID: "s", MemberID: "m"}, RebalanceTimeout: time.Minute, Topology: &protocol.Topology{}}
	ask[*protocol.StreamsHeartbeat](w, w.coordinator("s"), join)
	for _, size := range []int{11_000, 6000, 7000} {
		m := &protocol.UpdateDescription{GroupID: "s", MemberID: "m", Description: protocol.Description{Parts: []protocol.DescribedPart{{ID: strings.Repeat("x", size)}}}}
		if got := ask[*protocol.DescriptionUpdated](w, w.coordinator("s"), m); got.Failed() != (size > 10_000) {
			t.Errorf("%d bytes: %+v", size, got.Fault)
		}
	}
	if got := w.entering("b", "", 5000); got.Code != protocol.GroupMaxSizeReached {
		t.Errorf("somebody else, who says much: %s", got.Code.Name())
	}
}

// A question about what is not there has a coordinator for a moment. Who comes behind it still founds one.
func TestAQuestionMakesNoRoomForAnotherCoordinator(t *testing.T) {
	w := newWorld(t, set("group.coordinator.max.groups", "1"), set("transaction.coordinator.max.ids", "1"))
	w.topic("t", 1)
	w.commit("one", at("t", 0, 1))
	w.producer("one").add(protocol.NamedPartition{Topic: "t"})
	groups, ids := w.coordinator("more"), w.transactions("more")
	send[*protocol.GroupDescribed](w, groups, &protocol.DescribeGroup{GroupID: "more"})
	if got := ask[*protocol.OffsetsCommitted](w, groups, committing("more", at("t", 0, 1))); got.Codes[0] != protocol.GroupMaxSizeReached {
		t.Errorf("a group: %s", got.Codes[0].Name())
	}
	send[*protocol.TransactionDescribed](w, ids, &protocol.DescribeTransaction{TransactionalID: "more"})
	init := &protocol.InitTransactions{TransactionalID: "more", Timeout: time.Minute, ProducerID: -1, ProducerEpoch: -1}
	if got := ask[*protocol.TransactionsInitialized](w, ids, init); got.Code != protocol.PolicyViolation {
		t.Errorf("a transactional id: %s", got.Code.Name())
	}
}

// Nor are the ids that were given out, each with the client.id in it, to members that do not come back.
func TestIDsThatWereGivenOutAreLimited(t *testing.T) {
	w := newWorld(t, set("group.coordinator.max.member.bytes", "10000"))
	first := func() protocol.Code {
		m := w.joining("g", "")
		m.ClientID, m.RequireKnownMember = strings.Repeat("c", 4000), true
		return ask[*protocol.GroupJoined](w, w.coordinator("g"), m).Code
	}
	for i, want := range []protocol.Code{protocol.MemberIDRequired, protocol.MemberIDRequired, protocol.GroupMaxSizeReached} {
		if code := first(); code != want {
			t.Errorf("id %d: %s", i, code.Name())
		}
	}
	w.sim.RunFor(11 * time.Second)
	if code := first(); code != protocol.MemberIDRequired {
		t.Errorf("after they were forgotten: %s", code.Name())
	}
}
