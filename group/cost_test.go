package group_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/share"
)

// allocated is how many bytes f takes, whether it keeps them or not.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Every record has the name of its group: four bytes of a request are not to cost 32 KB each time that they are repeated.
func TestAPartitionThatIsNamedOftenHasOneRecord(t *testing.T) {
	w := newWorld(t)
	tp := w.topic("t", 1)[0].Partition
	id, queue := strings.Repeat("g", 32_000), strings.Repeat("q", 32_000)
	w.commit(id, at("t", 0, 1))
	remove, alter := &protocol.DeleteOffsets{GroupID: id}, &protocol.AlterShares{GroupID: queue}
	for i := range int64(1000) {
		remove.Offsets = append(remove.Offsets, protocol.WantedOffset{Topic: "t"})
		alter.Starts = append(alter.Starts, protocol.ShareStart{Partition: tp, Offset: i})
	}
	groups, queues := w.coordinator(id), w.coordinator(queue)
	if n := allocated(func() { ask[*protocol.OffsetsDeleted](w, groups, remove) }); n > 16<<20 {
		t.Errorf("deleting an offset took %d MiB", n>>20)
	}
	w.expect(id, "t", 0, -1)
	if n := allocated(func() { ask[*protocol.SharesAltered](w, queues, alter) }); n > 16<<20 {
		t.Errorf("moving a share group took %d MiB", n>>20)
	}
	if got := ask[*protocol.SharesDescribed](w, queues, &protocol.DescribeShares{GroupID: queue}); len(got.States) != 1 || got.States[0].Start != 999 {
		t.Errorf("not where it was moved last: %+v", got)
	}
}

// Nor is it made for many partitions if no batch could hold it.
func TestRecordsThatAreTooManyAreNotMade(t *testing.T) {
	w := newWorld(t)
	m := &protocol.AlterShares{GroupID: strings.Repeat("q", 32_000)}
	for p := range int32(5000) {
		m.Starts = append(m.Starts, protocol.ShareStart{Partition: protocol.TopicPartition{Topic: protocol.TopicID{1}, Partition: p}})
	}
	pid, code := w.coordinator(m.GroupID), protocol.None
	if n := allocated(func() { code = ask[*protocol.SharesAltered](w, pid, m).Code }); n > 16<<20 || code != protocol.GroupMaxSizeReached {
		t.Errorf("%s took %d MiB", code.Name(), n>>20)
	}
}

// Each would keep the log of its shard busy for seconds, and a thousand may be under way.
func TestALongIDIsNotRepeatedWithoutEnd(t *testing.T) {
	w := newWorld(t)
	id, alter := strings.Repeat("g", 32_000), &protocol.AlterShares{GroupID: strings.Repeat("q", 32_000)}
	if got := ask[*protocol.OffsetsCommitted](w, w.coordinator(id), committing(id, offsetsAt(1, 200, 1)...)); got.Codes[0] != protocol.InvalidCommitOffsetSize {
		t.Errorf("a commit: %s", got.Codes[0].Name())
	}
	for p := range int32(200) {
		alter.Starts = append(alter.Starts, protocol.ShareStart{Partition: protocol.TopicPartition{Topic: protocol.TopicID{1}, Partition: p}})
	}
	if got := ask[*protocol.SharesAltered](w, w.coordinator(alter.GroupID), alter); got.Code != protocol.GroupMaxSizeReached {
		t.Errorf("moving a share group: %s", got.Code.Name())
	}
}

// One step may write a record for every member, and three if their sessions end together.
func TestAGroupWithALongIDHasFewMembers(t *testing.T) {
	w := newWorld(t)
	for kind, join := range map[string]func(protocol.Member) protocol.Code{
		"consumer": func(m protocol.Member) protocol.Code {
			return ask[*protocol.ConsumerHeartbeat](w, w.coordinator(m.GroupID), &protocol.HeartbeatConsumer{Member: m, TopicsSet: true, OwnedSet: true}).Code
		},
		"share": func(m protocol.Member) protocol.Code {
			return ask[*protocol.ConsumerHeartbeat](w, w.coordinator(m.GroupID), &protocol.HeartbeatShare{Member: m, TopicsSet: true}).Code
		},
		"streams": func(m protocol.Member) protocol.Code {
			return ask[*protocol.StreamsHeartbeat](w, w.coordinator(m.GroupID), &protocol.HeartbeatStreams{Member: m, Topology: &protocol.Topology{}}).Code
		},
	} {
		id := fmt.Sprintf("%*s", protocol.StringMax, kind)
		for i := range 128 {
			if code := join(protocol.Member{GroupID: id, MemberID: fmt.Sprint(i)}); code != protocol.None {
				t.Fatalf("%s, member %d: %s", kind, i, code.Name())
			}
		}
		if code := join(protocol.Member{GroupID: id, MemberID: "more"}); code != protocol.GroupMaxSizeReached {
			t.Errorf("%s, one more: %s", kind, code.Name())
		}
	}
}

// A group may have something for every partition of the cluster, and all of it goes in one step.
func TestRecordsOfAGroupShareItsLongID(t *testing.T) {
	id, now := strings.Repeat("g", 32_000), step.Now{Image: image.Empty(), Rand: func() uint64 { return 1 }}
	state, queue := offsets.New(id), share.New(id, share.Config{})
	records := func(what string, want int, decide func(*step.Out)) []step.Record {
		t.Helper()
		var out step.Out
		if n := allocated(func() { decide(&out) }); len(out.Records) != want || n > uint64(want*len(id)/10) {
			t.Fatalf("%s: %d records took %d KiB", what, len(out.Records), n>>10)
		}
		return out.Records
	}
	rows, remove := offsetsAt(20, 100, 1), &protocol.DeleteOffsets{}
	for some := range slices.Chunk(rows, 100) {
		alter := &protocol.AlterShares{}
		for _, o := range some {
			remove.Offsets = append(remove.Offsets, protocol.WantedOffset{Topic: o.Topic, Partition: o.Partition})
			alter.Starts = append(alter.Starts, protocol.ShareStart{Partition: protocol.TopicPartition{Topic: protocol.TopicID{1}, Partition: int32(o.Offset)}})
		}
		want := len(some)
		for _, r := range records("a commit", want, func(out *step.Out) { state.Commit(now, committing(id, some...), offsets.Config{MetadataMax: 100}, out) }) {
			if err := state.Replay(r.WholeKey(), r.Value, protocol.NoProducerID, 0); err != nil {
				t.Fatal(err)
			}
		}
		if !queue.Exists() {
			want++
		}
		for _, r := range records("moving a share group", want, func(out *step.Out) { queue.Step(now, alter, out) }) {
			if err := queue.Replay(r.WholeKey(), r.Value); err != nil {
				t.Fatal(err)
			}
		}
	}
	records("deleting offsets", len(rows), func(out *step.Out) { state.Delete(remove, nil, out) })
	records("deleting the group", len(rows), state.DeleteAll)
	records("expiry", len(rows), func(out *step.Out) { state.Expire(step.Now{Wall: time.Unix(1<<32, 0)}, offsets.Expiry{}, out) })
	records("deleting the share group", len(rows)+1, func(out *step.Out) { out.Records = queue.Tombstone() })
}

// What waited for an append is no more work in one message than a mailbox is in one turn.
func TestHeldCommandsAreDecidedSomeAtATime(t *testing.T) {
	w := newWorld(t)
	pid, asked, answered, most := w.coordinator("g"), 2000, 0, 0
	send[*protocol.ConsumerHeartbeat](w, pid, &protocol.HeartbeatConsumer{Member: protocol.Member{GroupID: "g", MemberID: "m"}, TopicsSet: true, OwnedSet: true})
	for i := range asked {
		w.node.System().Ask(pid, &protocol.DescribeGroup{GroupID: "g"}, time.Minute, func(_ any, err error) {
			if err != nil || i != answered {
				t.Errorf("answer %d is to command %d: %v", answered, i, err)
			}
			answered++
		})
	}
	for answered < asked {
		before := answered
		w.sim.Step()
		most = max(most, answered-before)
	}
	if most != actors.TurnMessages {
		t.Errorf("%d were decided in one message", most)
	}
}

// held is how many bytes are in use.
func held() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// They count nowhere, and the connection that brought them may be gone.
func TestAssignmentsOfWhoDoesNotLeadAreNotKept(t *testing.T) {
	w := newWorld(t)
	pid := w.coordinator("g")
	one := send[*protocol.GroupJoined](w, pid, w.joining("g", ""))
	follower := ask[*protocol.GroupJoined](w, pid, w.joining("g", ""))
	if w.sim.RunFor(time.Second); follower.MemberID == follower.Leader {
		follower = *one
	}
	was := held()
	got := send[*protocol.GroupSynced](w, pid, &protocol.SyncGroup{
		Member: protocol.Member{GroupID: "g", MemberID: follower.MemberID}, Generation: follower.Generation,
		Assignments: []protocol.MemberAssignment{{Assignment: make([]byte, 32<<20)}},
	})
	if w.sim.RunFor(time.Second); held()-was > 16<<20 || *got != nil {
		t.Errorf("%d MiB are kept, the answer is %+v", (held()-was)>>20, *got)
	}
}

// An expression of 40 bytes counts for 40 bytes, and may be 200 KB when it is compiled.
func TestExpressionsAreNotKeptCompiled(t *testing.T) {
	w := newWorld(t)
	pid := w.coordinator("g")
	join := func(i int) {
		m := &protocol.HeartbeatConsumer{Member: protocol.Member{GroupID: "g", MemberID: fmt.Sprint(i)}, RegexSet: true, OwnedSet: true}
		m.Regex = strings.Repeat(".{900}", 5) + m.MemberID
		if got := ask[*protocol.ConsumerHeartbeat](w, pid, m); got.Failed() {
			t.Fatal(got.Fault)
		}
	}
	for i := range 100 {
		join(i)
	}
	was := held()
	w.topic("t", 1)
	w.sim.RunFor(2 * time.Second)
	if join(100); held()-was > 8<<20 {
		t.Errorf("%d MiB are kept", (held()-was)>>20)
	}
	runtime.KeepAlive(w)
}

// quickly fails the test if f keeps actors busy for seconds, as it does if it takes the product of two lengths and not their sum.
func quickly(t *testing.T, what string, f func()) {
	t.Helper()
	testkit.LimitCPU(t, what, 4*time.Second, f)
}

// To list takes no right, and a shard does nothing else meanwhile.
func TestLongFiltersOfListsAreGoneThroughOnce(t *testing.T) {
	w := newWorld(t, set("offsets.topic.num.partitions", "1"), set("transaction.state.log.num.partitions", "1"))
	w.topic("t", 1)
	groups, ids := w.coordinator("0"), w.transactions("0")
	for i := range 4000 {
		send[*protocol.OffsetsCommitted](w, groups, committing(fmt.Sprint(i), at("t", 0, 1)))
		send[*protocol.TransactionsInitialized](w, ids, &protocol.InitTransactions{TransactionalID: fmt.Sprint(i), Timeout: time.Minute, ProducerID: -1, ProducerEpoch: -1})
	}
	w.sim.RunFor(10 * time.Second)
	one := ask[*protocol.TransactionsListed](w, ids, &protocol.ListTransactions{LongerThan: -1}).Transactions[0]
	states := append(slices.Repeat([]string{"Emptz"}, 500_000), "Empty")
	quickly(t, "listing groups", func() {
		if got := ask[*protocol.GroupsListed](w, groups, &protocol.ListGroups{States: states}); len(got.Groups) != 4000 {
			t.Errorf("%d groups", len(got.Groups))
		}
	})
	quickly(t, "listing transactions", func() {
		m := &protocol.ListTransactions{States: states, ProducerIDs: append(slices.Repeat([]protocol.ProducerID{-2}, 500_000), one.ProducerID), LongerThan: -1}
		if got := ask[*protocol.TransactionsListed](w, ids, m); len(got.Transactions) != 1 || got.Transactions[0] != one {
			t.Errorf("%d transactions", len(got.Transactions))
		}
	})
}

func TestAShardDoesNotRepeatAFilter(t *testing.T) {
	w := newWorld(t)
	pid, m := w.transactions("0"), &protocol.ListTransactions{States: make([]string, 500_000)}
	if n := allocated(func() { ask[*protocol.TransactionsListed](w, pid, m) }); n > 4<<20 {
		t.Errorf("it took %d MiB", n>>20)
	}
}

// A topology may have 2,500 subtopologies, and a request a million rows.
func TestALargeTopologyIsNotGoneThroughForEveryRow(t *testing.T) {
	w := newWorld(t)
	w.topic("t", 1)
	join := &protocol.HeartbeatStreams{Member: protocol.Member{GroupID: "s", MemberID: "m"}, Topology: &protocol.Topology{}}
	for i := range 2500 {
		join.Topology.Subtopologies = append(join.Topology.Subtopologies, protocol.Subtopology{ID: fmt.Sprint(1000 + i), Sources: []string{"t"}})
	}
	if got := ask[*protocol.StreamsHeartbeat](w, w.coordinator("s"), join); got.Failed() {
		t.Fatal(got.Fault)
	}
	quickly(t, "deleting offsets", func() {
		m := &protocol.DeleteOffsets{GroupID: "s", Offsets: slices.Repeat([]protocol.WantedOffset{{Topic: "u"}}, 400)}
		if got := ask[*protocol.OffsetsDeleted](w, w.coordinator("s"), m); got.Code != protocol.None {
			t.Error(got.Code.Name())
		}
	})
}

// speaking is a JoinGroup with very many protocols of its own, and behind them the one that others have.
func (w *world) speaking(id, instance string) *protocol.JoinGroup {
	m := w.joining(id, "")
	common := m.Protocols[0]
	m.InstanceID, m.Protocols = instance, nil
	for i := range 50_000 {
		m.Protocols = append(m.Protocols, protocol.GroupProtocol{Name: fmt.Sprintf("%s%05d", instance, i)})
	}
	m.Protocols[0].Metadata = common.Metadata
	m.Protocols = append(m.Protocols, common)
	return m
}

func TestMembersWithVeryManyProtocolsAreLetInQuickly(t *testing.T) {
	w := newWorld(t)
	w.topic("t", 1)
	join := func(m *protocol.JoinGroup) *protocol.GroupJoined {
		t.Helper()
		got := ask[*protocol.GroupJoined](w, w.coordinator(m.GroupID), m)
		if got.Failed() {
			t.Fatal(got.Code.Name())
		}
		return got
	}
	send[*protocol.GroupJoined](w, w.coordinator("classic"), w.joining("classic", ""))
	first := join(w.speaking("classic", "a"))
	sync := &protocol.SyncGroup{Member: protocol.Member{GroupID: "classic", MemberID: first.Leader}, Generation: first.Generation}
	if got := ask[*protocol.GroupSynced](w, w.coordinator("classic"), sync); got.Failed() {
		t.Fatal(got.Code.Name())
	}
	quickly(t, "a static member that comes back", func() { join(w.speaking("classic", "a")) })

	w.beat("modern", "m", 0)
	join(w.speaking("modern", "a"))
	quickly(t, "a second classic member of a consumer group", func() { join(w.speaking("modern", "b")) })
}
