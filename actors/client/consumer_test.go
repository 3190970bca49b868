package client

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// paths are routes that lead to PIDs of nobody.
type paths struct {
	coordinator, leader protocol.Code
	late                string // another topic, once it is known
}

var (
	topic             = protocol.TopicID{1}
	shard, partitions = actors.NewPID("n", "shard"), actors.NewPID("n", "partition")
	alice, bob        = actors.NewPID("n", "alice"), actors.NewPID("n", "bob")
)

func (p *paths) Topic(name string) (Topic, bool) {
	return Topic{Name: "t", ID: topic, Partitions: 4}, name == "t" || name == p.late
}

func (p *paths) TopicByID(id protocol.TopicID) (Topic, bool) {
	return Topic{Name: "t", ID: topic, Partitions: 4}, id == topic
}

func (p *paths) Leader(protocol.TopicPartition) (actors.PID, protocol.Code) {
	return partitions, p.leader
}

func (p *paths) Reader(protocol.TopicPartition, bool) (actors.PID, protocol.Code) {
	return partitions, p.leader
}
func (p *paths) Coordinator(string) (actors.PID, protocol.Code) { return shard, p.coordinator }
func (p *paths) Transactions(string) (actors.PID, protocol.Code) {
	return shard, p.coordinator
}
func (p *paths) Streams(string) (actors.PID, protocol.Fault) { return shard, protocol.Fault{} }
func (p *paths) Controller() actors.PID                      { return shard }
func (p *paths) ProducerIDs() actors.PID                     { return shard }

func (p *paths) Admit(_ protocol.TopicPartition, b []byte, _ time.Time) ([]byte, protocol.Fault) {
	return b, protocol.Fault{}
}

// stage is a consumer and what it last did.
type stage struct {
	*actortest.Harness
	*paths
	t    *testing.T
	c    *consumer
	last []actortest.Effect
}

func newStage(t *testing.T, s Consumption) *stage {
	st := &stage{t: t, paths: &paths{}}
	s.Routes, s.Group, s.Topics = st.paths, "g", []string{"t"}
	st.c = newConsumer(s)
	st.Harness = actortest.New(t, st.c)
	st.last = st.Start()
	return st
}

func (s *stage) do(msg any) []actortest.Effect {
	s.t.Helper()
	s.last = s.Deliver(msg)
	return s.last
}

func take[M any](s *stage) M {
	s.t.Helper()
	return actortest.Take[M](s.t, s.last)
}

// count is how many messages of a type were sent last.
func count[M any](s *stage) (n int) {
	for _, m := range actortest.Messages(s.last) {
		if _, ok := m.(M); ok {
			n++
		}
	}
	return n
}

// beat answers a heartbeat.
func (s *stage) beat(m *protocol.HeartbeatConsumer, epoch int32, partitions ...int32) {
	s.t.Helper()
	a := &protocol.ConsumerHeartbeat{Answer: protocol.Answer{ID: m.ID}, MemberID: m.MemberID, MemberEpoch: epoch, Interval: time.Second, AssignmentSet: true}
	if len(partitions) > 0 {
		a.Assignment = []protocol.TopicPartitions{{Topic: topic, Partitions: partitions}}
	}
	s.do(a)
}

// owns brings a consumer to where it reads partition 0 from offset 10 on, with its heartbeats answered.
func (s *stage) owns() (*protocol.PartitionAssigned, *protocol.FetchRecords) {
	s.t.Helper()
	s.beat(take[*protocol.HeartbeatConsumer](s), 1, 0)
	find, beat := take[*protocol.FetchOffsets](s), take[*protocol.HeartbeatConsumer](s)
	if len(beat.Owned) != 1 || !beat.OwnedSet {
		s.t.Fatalf("what it took it does not say: %+v", beat)
	}
	s.beat(beat, 1, 0)
	s.do(&protocol.OffsetsFetched{Answer: protocol.Answer{ID: find.ID}, Offsets: []protocol.CommitOffset{{Topic: "t", Offset: 10}}})
	return take[*protocol.PartitionAssigned](s), take[*protocol.FetchRecords](s)
}

const broughtEpoch protocol.LeaderEpoch = 3

// brings answers a fetch with n records.
func (s *stage) brings(m *protocol.FetchRecords, n int) {
	s.t.Helper()
	s.bringsOf(m, n, broughtEpoch)
}

// bringsOf answers a fetch with a batch of n records for each of the epochs.
func (s *stage) bringsOf(m *protocol.FetchRecords, n int, epochs ...protocol.LeaderEpoch) {
	s.t.Helper()
	answer := &protocol.RecordsFetched{Answer: protocol.Answer{ID: m.ID}, Offset: m.Offset, Next: m.Offset}
	for _, epoch := range epochs {
		b := record.NewBuilder(record.Options{})
		for range n {
			b.Append(1, nil, []byte("v"), nil)
		}
		out, err := b.Build()
		if err != nil {
			s.t.Fatal(err)
		}
		out.SetBaseOffset(answer.Next)
		out.SetLeaderEpoch(int32(epoch))
		answer.Batches, answer.Next, answer.LastEpoch = append(answer.Batches, out...), out.NextOffset(), &epoch
	}
	s.do(answer)
}

func ack(d *protocol.Delivered) *protocol.Acknowledge {
	return &protocol.Acknowledge{Lease: d.Lease, Next: d.Next}
}

func TestASlowActorGetsNoMoreThanItsCredit(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}, Credit: 3})
	at, fetch := s.owns()
	if at.Offset != 10 || fetch.Offset != 10 {
		t.Fatalf("%+v, %+v", at, fetch)
	}
	s.brings(fetch, 8)
	d := take[*protocol.Delivered](s)
	if len(d.Records) != 3 || d.Next != 13 || count[*protocol.FetchRecords](s) != 0 {
		t.Fatalf("%+v", s.last)
	}
	s.last = s.Advance(time.Hour)
	if count[*protocol.Delivered](s) != 0 {
		t.Error("time is no credit")
	}
	s.do(&protocol.Acknowledge{Lease: d.Lease, Next: 12})
	if d := take[*protocol.Delivered](s); len(d.Records) != 2 || d.Records[0].Offset != 13 {
		t.Errorf("%+v", d)
	}
	s.do(&protocol.Acknowledge{Lease: d.Lease, Next: 15})
	if d := take[*protocol.Delivered](s); len(d.Records) != 3 || d.Next != 18 {
		t.Errorf("%+v", d)
	}
	if m := take[*protocol.FetchRecords](s); m.Offset != 18 { // one read is held, and it is delivered
		t.Errorf("%+v", m)
	}
}

func TestAPartitionIsGivenUpWhenWhatIsOutIsCommitted(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	_, fetch := s.owns()
	s.brings(fetch, 4)
	d := take[*protocol.Delivered](s)
	s.last = s.Advance(time.Second)
	s.beat(take[*protocol.HeartbeatConsumer](s), 1) // nothing is ours any more
	if revoke := take[*protocol.RevokePartition](s); revoke.Number != d.Number || count[*protocol.CommitOffsets](s)+count[*protocol.HeartbeatConsumer](s) != 0 {
		t.Fatalf("%+v", s.last)
	}
	s.do(&protocol.Acknowledge{Lease: d.Lease, Next: 12})
	if count[*protocol.CommitOffsets](s)+count[*protocol.Delivered](s) != 0 {
		t.Fatal("two are out still")
	}
	s.do(ack(d))
	commit := take[*protocol.CommitOffsets](s)
	if commit.Offsets[0].Offset != 14 || commit.Generation != 1 || count[*protocol.PartitionRevoked](s) != 0 {
		t.Fatalf("%+v", commit)
	}
	s.do(&protocol.OffsetsCommitted{Answer: protocol.Answer{ID: commit.ID}, Codes: []protocol.Code{protocol.None}})
	if r := take[*protocol.PartitionRevoked](s); r.Lost || r.Committed != 14 {
		t.Errorf("%+v", r)
	}
	if beat := take[*protocol.HeartbeatConsumer](s); !beat.OwnedSet || len(beat.Owned) != 0 || beat.MemberEpoch != 1 {
		t.Errorf("%+v", beat)
	}
	s.do(ack(d)) // too late, and harmless
	if len(s.last) != 0 {
		t.Errorf("%+v", s.last)
	}
}

func TestARevocationDoesNotWaitForEver(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}, RevokeWait: 3 * time.Second})
	_, fetch := s.owns()
	s.brings(fetch, 4)
	d := take[*protocol.Delivered](s)
	s.do(&protocol.Acknowledge{Lease: d.Lease, Next: 11})
	s.last = s.Advance(100 * time.Millisecond)
	s.last = s.Advance(time.Second)
	s.beat(take[*protocol.HeartbeatConsumer](s), 1)
	take[*protocol.RevokePartition](s)
	// The first commit timed out unanswered; what the actor acknowledged is committed still, the rest is not.
	s.last = s.Advance(20 * time.Second)
	var commit *protocol.CommitOffsets
	for _, m := range actortest.Messages(s.last) {
		if m, ok := m.(*protocol.CommitOffsets); ok {
			commit = m
		}
	}
	if commit == nil || commit.Offsets[0].Offset != 11 {
		t.Fatalf("%+v", commit)
	}
	if r := take[*protocol.PartitionRevoked](s); !r.Lost || r.Committed != 10 {
		t.Errorf("%+v", r)
	}
}

// Nothing else would deliver: the partition that stays has a read in hand, and nothing out that could be acknowledged.
func TestTheCreditOfAPartitionThatIsTakenAwayGoesToTheOthers(t *testing.T) {
	for name, end := range map[string]func(*stage, *protocol.Delivered){
		"its time is over":      func(s *stage, _ *protocol.Delivered) { s.last = s.Advance(time.Second) },
		"its transaction fails": func(s *stage, d *protocol.Delivered) { s.do(&decided{done: []*protocol.Delivered{d}}) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t, Consumption{Members: []actors.PID{alice}, Credit: 3, RevokeWait: time.Second})
			_, fetch := s.owns()
			s.brings(fetch, 4)
			d := take[*protocol.Delivered](s)
			s.last = s.Advance(time.Second)
			s.beat(take[*protocol.HeartbeatConsumer](s), 1, 1) // partition 1 in the place of 0
			s.do(&protocol.OffsetsFetched{Answer: protocol.Answer{ID: take[*protocol.FetchOffsets](s).ID}, Offsets: []protocol.CommitOffset{{Topic: "t", Offset: 20}}})
			s.brings(take[*protocol.FetchRecords](s), 4)
			end(s, d)
			if d := take[*protocol.Delivered](s); d.Partition.Partition != 1 || d.From != 20 {
				t.Errorf("%+v", d)
			}
		})
	}
}

func TestAFencedConsumerBeginsAnew(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	_, fetch := s.owns()
	s.brings(fetch, 4)
	d := take[*protocol.Delivered](s)
	s.last = s.Advance(time.Second)
	s.do(&protocol.ConsumerHeartbeat{Answer: protocol.Answer{ID: take[*protocol.HeartbeatConsumer](s).ID}, Fault: protocol.Fault{Code: protocol.FencedMemberEpoch}})
	if r := take[*protocol.PartitionRevoked](s); !r.Lost || r.Number != d.Number {
		t.Errorf("%+v", r)
	}
	beat := take[*protocol.HeartbeatConsumer](s)
	if beat.MemberEpoch != 0 || !beat.TopicsSet || !beat.OwnedSet || len(beat.Owned) != 0 {
		t.Errorf("%+v", beat)
	}
	s.do(ack(d))
	s.last = s.Advance(time.Second)
	if count[*protocol.CommitOffsets](s) != 0 {
		t.Error("committed for a lease that is over")
	}
}

func TestAnswersFromBeforeAFenceMeanNothing(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice, alice}})
	if len(s.c.crew) != 1 {
		t.Error("one actor, twice in the crew")
	}
	_, fetch := s.owns()
	s.brings(fetch, 4)
	s.do(ack(take[*protocol.Delivered](s)))
	s.last = s.Advance(200 * time.Millisecond)
	commit := take[*protocol.CommitOffsets](s)
	s.last = s.Advance(time.Second)
	s.do(take[*protocol.HeartbeatConsumer](s).Failed(protocol.UnknownMemberID))
	again := take[*protocol.HeartbeatConsumer](s)
	s.do(commit.Failed(protocol.UnknownMemberID))
	if len(s.last) != 0 {
		t.Errorf("fenced twice: %+v", s.last)
	}
	s.beat(again, 2, 0)
	if s.c.epoch != 2 || len(s.c.owned) != 1 {
		t.Errorf("epoch %d, %d partitions", s.c.epoch, len(s.c.owned))
	}
}

func TestPartitionsOfAnActorThatEndedGoToTheOthers(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice, bob}})
	at, fetch := s.owns()
	s.brings(fetch, 4)
	d := take[*protocol.Delivered](s)
	s.do(&protocol.Acknowledge{Lease: d.Lease, Next: 12})
	s.do(actors.Terminated{Who: alice})
	again := take[*protocol.PartitionAssigned](s)
	if again.Number == at.Number || again.Offset != 12 || take[*protocol.FetchRecords](s).Offset != 12 {
		t.Fatalf("%+v", again)
	}
	s.do(&protocol.Acknowledge{Lease: d.Lease, Next: 14}) // from beyond
	if s.c.owned[0].acked != 12 {
		t.Error("acknowledged under a lease that is over")
	}
	s.do(actors.Terminated{Who: bob})
	commit := take[*protocol.CommitOffsets](s) // before the last partition is given up
	s.do(&protocol.OffsetsCommitted{Answer: protocol.Answer{ID: commit.ID}, Codes: []protocol.Code{protocol.None}})
	s.last = append(s.last, s.Advance(time.Second)...)
	bye := false
	for _, m := range actortest.Messages(s.last) {
		if m, ok := m.(*protocol.HeartbeatConsumer); ok && m.MemberEpoch == leavingEpoch {
			bye = true
			s.do(&protocol.ConsumerHeartbeat{Answer: protocol.Answer{ID: m.ID}, MemberEpoch: leavingEpoch})
			break
		}
	}
	if !bye || !s.c.over {
		t.Errorf("nobody is left, and the consumer has not left: %+v", s.last)
	}
}

// The actor ends with a delivery on its way: what it acknowledged before is committed although its lease ended with the refusal.
func TestWhatAnActorAcknowledgedBeforeItsEndIsCommitted(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	_, fetch := s.owns()
	s.brings(fetch, 4)
	d := take[*protocol.Delivered](s)
	s.do(&protocol.Acknowledge{Lease: d.Lease, Next: 12})
	_, refused := d.Refused(actors.RefusedStopped)
	s.do(refused)
	s.do(actors.Terminated{Who: alice})
	if commit := take[*protocol.CommitOffsets](s); commit.Offsets[0].Offset != 12 {
		t.Errorf("committed %+v", commit.Offsets)
	}
}

// Neither is sent again: credit would be lost, and the records of a delivery that did not arrive be acknowledged with the next.
func TestReadsDoNotCrowdOutWhatActorsSay(t *testing.T) {
	sys := actors.NewSystem(actors.Config{Env: osenv.New(), Dispatcher: actortest.Standstill{}, OnDeadLetter: func(_ actors.PID, msg any) { t.Errorf("%T is lost", msg) }})
	pid, err := sys.Spawn(Consume(Consumption{Routes: &paths{}, Members: []actors.PID{alice}}))
	if err != nil {
		t.Fatal(err)
	}
	read := &protocol.RecordsFetched{Batches: make([]byte, 1<<20)}
	for range 100 { // partitions
		sys.Send(pid, read)
	}
	sys.Send(pid, &protocol.Acknowledge{})
	sys.Send(pid, &protocol.DeliveryRefused{})
}

// Who is told that it has ended would not ask again.
func TestABusyConsumerIsNotSaidToHaveEnded(t *testing.T) {
	for why, fails := range map[actors.Refusal]bool{actors.RefusedOverload: true, actors.RefusedStopped: false, actors.RefusedUnknown: false} {
		if _, m := (&protocol.StopConsuming{}).Refused(why); m.(*protocol.ConsumerEnded).Failed() != fails {
			t.Errorf("%v: %+v", why, m)
		}
	}
}

func TestAFullMailboxEndsTheLease(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	_, fetch := s.owns()
	s.brings(fetch, 4)
	d := take[*protocol.Delivered](s)
	_, refused := d.Refused(actors.RefusedOverload)
	s.do(refused)
	if r := take[*protocol.PartitionRevoked](s); !r.Lost || count[*protocol.PartitionAssigned](s) != 0 {
		t.Errorf("%+v", r)
	}
	s.last = s.Advance(retryWait)
	if a := take[*protocol.PartitionAssigned](s); a.Number == d.Number || a.Offset != 10 || take[*protocol.FetchRecords](s).Offset != 10 {
		t.Errorf("%+v", a)
	}
}

// The end moves: whoever reads next would begin behind what was written meanwhile, and behind what was delivered and not acknowledged.
func TestTheEndAtWhichAGroupBeginsIsCommitted(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}, Latest: true})
	s.beat(take[*protocol.HeartbeatConsumer](s), 1, 0)
	s.do(&protocol.OffsetsFetched{Answer: protocol.Answer{ID: take[*protocol.FetchOffsets](s).ID}, Offsets: []protocol.CommitOffset{{Topic: "t", Offset: -1}}})
	s.do(&protocol.RecordsFetched{Answer: protocol.Answer{ID: take[*protocol.FetchRecords](s).ID}, Offset: 77, Next: 77})
	commit := take[*protocol.CommitOffsets](s)
	if commit.Offsets[0].Offset != 77 {
		t.Errorf("%+v", commit.Offsets)
	}
	s.do(&protocol.OffsetsCommitted{Answer: protocol.Answer{ID: commit.ID}, Codes: []protocol.Code{protocol.None}})
	if s.last = s.Advance(time.Second); count[*protocol.CommitOffsets](s) != 0 {
		t.Error("committed again")
	}
}

// A transaction would end the consumer's own commits, and may fail: the next member would begin at the end again, behind what was delivered.
func TestNothingIsDeliveredBeforeTheGroupHasItsBeginning(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}, Latest: true, CommitEvery: time.Hour})
	s.beat(take[*protocol.HeartbeatConsumer](s), 1, 0, 1)
	s.do(&protocol.OffsetsFetched{Answer: protocol.Answer{ID: take[*protocol.FetchOffsets](s).ID}, Offsets: []protocol.CommitOffset{{Offset: -1}, {Offset: -1}}})
	var commit *protocol.CommitOffsets
	for _, m := range actortest.Messages(s.last) {
		s.do(&protocol.RecordsFetched{Answer: protocol.Answer{ID: m.(*protocol.FetchRecords).ID}, Offset: 77, Next: 77})
		if commit == nil {
			commit = take[*protocol.CommitOffsets](s) // of the first partition alone
		}
	}
	if s.brings(take[*protocol.FetchRecords](s), 4); count[*protocol.Delivered](s) != 0 {
		t.Fatal("delivered, and the group has no place in the second partition")
	}
	s.do(commit.Failed(protocol.None))
	if commit = take[*protocol.CommitOffsets](s); commit.Offsets[0].Partition != 1 || commit.Offsets[0].Offset != 77 {
		t.Fatalf("%+v", commit.Offsets)
	}
	s.do(commit.Failed(protocol.None))
	if d := take[*protocol.Delivered](s); d.Partition.Partition != 1 || d.From != 77 {
		t.Errorf("%+v", d)
	}
}

// Records under a lease that the actor has not heard of would find it without its state.
func TestAnAssignmentThatDidNotArriveIsMadeAgain(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	at, fetch := s.owns()
	m, ok := any(at).(actors.Refusable)
	if !ok {
		t.Fatal("a full mailbox drops it in silence")
	}
	_, refused := m.Refused(actors.RefusedOverload)
	s.do(refused)
	if s.brings(fetch, 4); count[*protocol.Delivered](s) != 0 {
		t.Error("delivered under that lease")
	}
	s.last = s.Advance(retryWait)
	if again := take[*protocol.PartitionAssigned](s); again.Offset != 10 {
		t.Errorf("%+v", again)
	}
}

func TestWithoutAnOffsetItBeginsWhereItWasTold(t *testing.T) {
	for _, latest := range []bool{false, true} {
		s := newStage(t, Consumption{Members: []actors.PID{alice}, Latest: latest})
		s.beat(take[*protocol.HeartbeatConsumer](s), 1, 0)
		find := take[*protocol.FetchOffsets](s)
		s.do(&protocol.OffsetsFetched{Answer: protocol.Answer{ID: find.ID}, Offsets: []protocol.CommitOffset{{Topic: "t", Offset: -1}}})
		fetch := take[*protocol.FetchRecords](s)
		if want := map[bool]int64{true: protocol.OffsetLatest, false: protocol.OffsetEarliest}[latest]; fetch.Offset != want {
			t.Errorf("%d", fetch.Offset)
		}
		s.do(&protocol.RecordsFetched{Answer: protocol.Answer{ID: fetch.ID}, Offset: 77, Next: 77})
		if a := take[*protocol.PartitionAssigned](s); a.Offset != 77 || take[*protocol.FetchRecords](s).Offset != 77 {
			t.Errorf("%+v", a)
		}
	}
}

func TestOutOfRangeBeginsAgainUnderALeaseThatFits(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	at, fetch := s.owns()
	outOfRange := func() {
		for _, follower := range []bool{true, false} { // which of the two says so counts
			if fetch.Follower != follower {
				t.Errorf("%+v", fetch)
			}
			s.do(fetch.Failed(protocol.OffsetOutOfRange))
			fetch = take[*protocol.FetchRecords](s)
		}
	}
	outOfRange()
	s.do(&protocol.RecordsFetched{Answer: protocol.Answer{ID: fetch.ID}, Offset: 20, Next: 20}) // retention
	fetch = take[*protocol.FetchRecords](s)
	if fetch.Offset != 20 || count[*protocol.PartitionRevoked](s) != 0 {
		t.Fatalf("%+v", s.last)
	}
	outOfRange()
	s.do(&protocol.RecordsFetched{Answer: protocol.Answer{ID: fetch.ID}, Offset: 5, Next: 5}) // the log is another
	if a := take[*protocol.PartitionAssigned](s); a.Offset != 5 || a.Number == at.Number || !take[*protocol.PartitionRevoked](s).Lost {
		t.Errorf("%+v", s.last)
	}
}

// A group that stays beyond the end passes over what is written until the log gets there.
func TestAGroupFollowsALogThatWentBack(t *testing.T) {
	for _, underWay := range []bool{false, true} { // a commit of the log before
		s := newStage(t, Consumption{Members: []actors.PID{alice}})
		_, fetch := s.owns()
		s.brings(fetch, 4)
		fetch = take[*protocol.FetchRecords](s)
		var before *protocol.CommitOffsets
		if underWay {
			s.do(ack(take[*protocol.Delivered](s)))
			s.last = s.Advance(s.c.CommitEvery)
			before = take[*protocol.CommitOffsets](s)
		}
		for range 2 { // the follower and the leader
			s.do(fetch.Failed(protocol.OffsetOutOfRange))
			fetch = take[*protocol.FetchRecords](s)
		}
		s.do(&protocol.RecordsFetched{Answer: protocol.Answer{ID: fetch.ID}, Offset: 5, Next: 5})
		if underWay {
			s.do(before.Failed(protocol.None))
		}
		s.last = s.Advance(s.c.CommitEvery)
		commit := take[*protocol.CommitOffsets](s)
		s.do(commit.Failed(protocol.None))
		s.do(&protocol.StopConsuming{})
		if r := take[*protocol.PartitionRevoked](s); commit.Offsets[0].Offset != 5 || r.Committed != 5 {
			t.Errorf("%+v, %+v", commit.Offsets, r)
		}
	}
}

// librdkafka and franz-go order positions by their epochs first: from a later one than that of its records they would not move the group.
func TestACommitHasTheEpochOfTheRecordBeforeIt(t *testing.T) {
	for next, want := range map[int64]protocol.LeaderEpoch{11: 1, 12: 1, 13: 2, 14: 2, 15: 5, 16: 5} {
		for _, transaction := range []bool{false, true} {
			s := newStage(t, Consumption{Members: []actors.PID{alice}, Credit: int(next - 10)})
			_, fetch := s.owns()
			s.bringsOf(fetch, 2, 1, 2, 5)
			if d := take[*protocol.Delivered](s); transaction {
				s.do(&within{Head: protocol.Head{ReplyTo: bob, ID: 7}, done: []*protocol.Delivered{d}, name: "x", id: 5, epoch: 1})
			} else {
				s.do(ack(d))
				s.last = s.Advance(s.c.CommitEvery)
			}
			if row := take[*protocol.CommitOffsets](s).Offsets[0]; row.Offset != next || row.LeaderEpoch != want {
				t.Errorf("offset %d with epoch %d, want %d with %d", row.Offset, row.LeaderEpoch, next, want)
			}
		}
	}
}

// What was read and not acknowledged may be of other epochs when it is read again. With too early a one the log would seem to have lost it.
func TestEpochsOfWhatIsReadAgainAreForgotten(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	at, fetch := s.owns()
	s.bringsOf(fetch, 2, 1, 2)
	s.do(&protocol.Acknowledge{Lease: at.Lease, Next: 11})
	s.do(&protocol.DeliveryRefused{Lease: at.Lease})
	s.last = s.Advance(retryWait)
	if fetch = take[*protocol.FetchRecords](s); fetch.Offset != 11 || *fetch.LastEpoch != 1 {
		t.Errorf("offset %d with epoch %d", fetch.Offset, *fetch.LastEpoch)
	}
	s.bringsOf(fetch, 1, 5)
	fetch = take[*protocol.FetchRecords](s)
	s.do(&protocol.RecordsFetched{Answer: protocol.Answer{ID: fetch.ID}, Offset: 12, Next: 20, LastEpoch: new(protocol.LeaderEpoch(6))}) // a gap
	if next := take[*protocol.FetchRecords](s); *fetch.LastEpoch != 5 || *next.LastEpoch != 6 {
		t.Errorf("epochs %d and %d", *fetch.LastEpoch, *next.LastEpoch)
	}
}

func TestAConsumerGoesBackToWhereTheLogsPart(t *testing.T) {
	for _, x := range []struct{ acknowledged, want int64 }{{14, 12}, {11, 11}} {
		s := newStage(t, Consumption{Members: []actors.PID{alice}})
		at, fetch := s.owns()
		if fetch.LastEpoch == nil || *fetch.LastEpoch != 0 {
			t.Fatalf("the epoch of the group's offset is not sent: %+v", fetch)
		}
		s.brings(fetch, 4)
		d := take[*protocol.Delivered](s)
		fetch = take[*protocol.FetchRecords](s)
		s.do(&protocol.Acknowledge{Lease: d.Lease, Next: x.acknowledged})
		s.last = s.Advance(s.c.CommitEvery)
		commit := take[*protocol.CommitOffsets](s)
		if *fetch.LastEpoch != broughtEpoch || commit.Offsets[0].LeaderEpoch != broughtEpoch {
			t.Errorf("%+v, %+v", fetch, commit.Offsets)
		}
		s.do(commit.Failed(protocol.None))
		lost := fetch.Failed(protocol.OffsetOutOfRange)
		lost.DivergingEnd = new(int64(12))
		s.do(lost)
		again, fetch := take[*protocol.PartitionAssigned](s), take[*protocol.FetchRecords](s)
		if again.Offset != x.want || again.Number == at.Number || !take[*protocol.PartitionRevoked](s).Lost || fetch.Offset != x.want {
			t.Errorf("%+v", s.last)
		}
		if fetch.LastEpoch == nil || *fetch.LastEpoch != broughtEpoch {
			t.Errorf("it would not notice if the next leader had still less: %+v", fetch)
		}
		s.last = s.Advance(s.c.CommitEvery)
		if row := take[*protocol.CommitOffsets](s).Offsets[0]; row.Offset != x.want || row.LeaderEpoch != broughtEpoch {
			t.Errorf("%+v", row)
		}
	}
}

// A follower never says that an offset is beyond the end, and its disk may fail while the leader's does not.
func TestWhatAFollowerDoesNotAnswerTheLeaderIsAsked(t *testing.T) {
	for _, code := range []protocol.Code{protocol.OffsetNotAvailable, protocol.KafkaStorageError, protocol.None} { // None: no answer
		s := newStage(t, Consumption{Members: []actors.PID{alice}})
		_, fetch := s.owns()
		for _, follower := range []bool{false, true} { // and back, for the leader may be the one that is away
			wait := fetchWait + answerGrace
			if code != protocol.None {
				s.do(fetch.Failed(code))
				wait = retryWait
			}
			s.last = s.Advance(wait)
			if fetch = take[*protocol.FetchRecords](s); fetch.Follower != follower || fetch.Offset != 10 {
				t.Errorf("after %s: %+v", code.Name(), fetch)
			}
		}
	}
}

// nearby are routes with a link to a follower, and none to the leader.
type nearby struct{ *paths }

func (nearby) Reader(_ protocol.TopicPartition, follower bool) (actors.PID, protocol.Code) {
	if follower {
		return partitions, protocol.None
	}
	return actors.PID{}, protocol.LeaderNotAvailable
}

func TestALeaderThatCannotBeAskedHasHadItsTurn(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	s.c.Routes = nearby{s.paths}
	_, fetch := s.owns()
	s.do(fetch.Failed(protocol.OffsetNotAvailable))
	s.last = append(s.Advance(retryWait), s.Advance(retryWait)...)
	if fetch = take[*protocol.FetchRecords](s); !fetch.Follower || fetch.Offset != 10 {
		t.Errorf("%+v", fetch)
	}
}

// Or its partitions, also those that are whole, would be nobody's for a session.
func TestAConsumerThatFindsDamageCommitsAndLeaves(t *testing.T) {
	for _, damage := range []protocol.RecordsFetched{{Fault: protocol.Fault{Code: protocol.CorruptMessage}}, {Batches: []byte("half")}} {
		s := newStage(t, Consumption{Members: []actors.PID{alice}})
		_, fetch := s.owns()
		s.brings(fetch, 4)
		damage.ID = take[*protocol.FetchRecords](s).ID
		s.do(ack(take[*protocol.Delivered](s)))
		s.do(&damage)
		if take[*protocol.CommitOffsets](s).Offsets[0].Offset != 14 || take[*protocol.HeartbeatConsumer](s).MemberEpoch != leavingEpoch ||
			take[*protocol.ConsumerEnded](s).Code != protocol.CorruptMessage {
			t.Errorf("%+v", s.last)
		}
	}
}

// To describe a topic is enough to be given its partitions.
func TestAConsumerThatMayNotReadSaysSoAndLeaves(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	_, fetch := s.owns()
	s.do(fetch.Failed(protocol.TopicAuthorizationFailed))
	if take[*protocol.ConsumerEnded](s).Code != protocol.TopicAuthorizationFailed || take[*protocol.HeartbeatConsumer](s).MemberEpoch != leavingEpoch {
		t.Errorf("%+v", s.last)
	}
}

// packed is a small batch of one record that unpacks to more than 64 MiB.
func packed(t *testing.T, base int64) []byte {
	b := record.NewBuilder(record.Options{Codec: record.Zstd})
	b.Append(1, nil, make([]byte, 64<<20), nil)
	out, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	out.SetBaseOffset(base)
	return out
}

// A topic with a larger max.message.bytes takes such batches, and hundreds of them fit into one read.
func TestLargeBatchesAreUnpackedOneByOne(t *testing.T) {
	read := protocol.RecordsFetched{Offset: 10, Next: 12, Batches: append(packed(t, 10), batch(t, 11, record.Options{}, "a")...)}
	s := newStage(t, Consumption{Members: []actors.PID{alice}, CreditBytes: 1 << 30})
	_, fetch := s.owns()
	read.ID = fetch.ID
	if s.do(&read); count[*protocol.Delivered](s) != 1 {
		t.Fatalf("%+v", take[*protocol.ConsumerEnded](s))
	}
	if d := take[*protocol.Delivered](s); len(d.Records) != 1 || d.Next != 11 || take[*protocol.FetchRecords](s).Offset != 11 {
		t.Errorf("%d records, up to %d", len(d.Records), d.Next)
	}
	h := actortest.New(t, &holder{Reader{Routes: &paths{}}, Cursor{Next: 10}})
	read.ID = actortest.Take[*protocol.FetchRecords](t, h.Start()).ID
	if m := actortest.Take[*protocol.FetchRecords](t, h.Deliver(&read)); m.Offset != 11 {
		t.Errorf("a Reader goes on at %d", m.Offset)
	}
}

// TestAConsumerOutlivesItsCoordinator: the node ends with a heartbeat of the consumer under way.
func TestAConsumerOutlivesItsCoordinator(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	s.owns()
	s.last = s.Advance(time.Second)
	_, lost := take[*protocol.HeartbeatConsumer](s).Refused(actors.RefusedLost)
	if s.do(lost); count[*protocol.ConsumerEnded](s) != 0 {
		t.Fatal("it ended")
	}
	s.last = s.Advance(retryWait)
	if m := take[*protocol.HeartbeatConsumer](s); m.MemberEpoch != 1 || !m.OwnedSet {
		t.Errorf("%+v", m)
	}
}

func TestACoordinatorThatIsNotThereIsWaitedFor(t *testing.T) {
	st := &paths{coordinator: protocol.CoordinatorNotAvailable}
	c := newConsumer(Consumption{Routes: st, Group: "g", Topics: []string{"t"}, Members: []actors.PID{alice}})
	h := actortest.New(t, c)
	if got := actortest.Messages(h.Start()); len(got) != 0 {
		t.Fatalf("%+v", got)
	}
	st.coordinator = protocol.None
	beat := actortest.Take[*protocol.HeartbeatConsumer](t, h.Advance(retryWait))
	if got := h.Deliver(beat.Failed(protocol.CoordinatorLoadInProgress)); len(actortest.Messages(got)) != 0 {
		t.Fatalf("%+v", got)
	}
	beat = actortest.Take[*protocol.HeartbeatConsumer](t, h.Advance(retryWait))
	end := actortest.Take[*protocol.ConsumerEnded](t, h.Deliver(beat.Failed(protocol.GroupMaxSizeReached)))
	if end.Code != protocol.GroupMaxSizeReached || end.GroupID != "g" {
		t.Errorf("%+v", end)
	}
}
