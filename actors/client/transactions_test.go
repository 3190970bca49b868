package client

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// newTransactor is a producer of transactions with id 5 and epoch 1.
func newTransactor(t *testing.T) *writer {
	w := &writer{t: t}
	w.p = Produce(Production{Routes: &paths{}, TransactionalID: "x", Owner: bob}).New().(*producer)
	w.Harness = actortest.New(t, w.p)
	m := actortest.Take[*protocol.InitTransactions](t, w.Start())
	if m.TransactionalID != "x" || m.ProducerID != protocol.NoProducerID || m.ProducerEpoch != -1 {
		t.Fatalf("%+v", m)
	}
	w.Deliver(&protocol.TransactionsInitialized{Answer: protocol.Answer{ID: m.ID}, ProducerID: 5, ProducerEpoch: 1})
	return w
}

// transact asks for a record in partition 0; the answer carries id.
func (w *writer) transact(id uint64, value string) {
	w.t.Helper()
	m := &protocol.Transact{Produce: []protocol.ProduceRecords{{Topic: "t", Records: []protocol.Record{{Value: []byte(value)}}}}}
	m.SetHead(alice, id)
	w.Deliver(m)
}

// produced answers the batch under way; what is for the producer itself it is given. It returns the end of the transaction.
func (w *writer) produced(m *protocol.Produce, code protocol.Code) *protocol.EndTransaction {
	w.t.Helper()
	var last []actortest.Effect
	for _, msg := range actortest.Messages(w.answer(m, code, 0)) {
		last = w.Deliver(msg)
	}
	return actortest.Take[*protocol.EndTransaction](w.t, last)
}

func (w *writer) ended(m *protocol.EndTransaction) []any {
	w.t.Helper()
	return actortest.Messages(w.Deliver(&protocol.TransactionEnded{Answer: protocol.Answer{ID: m.ID}, ProducerID: 5, ProducerEpoch: m.ProducerEpoch + 1}))
}

// TestTransactionsThatWaitAreOne: and what fails together is tried one by one, each in an epoch of its own.
func TestTransactionsThatWaitAreOne(t *testing.T) {
	w := newTransactor(t)
	w.transact(1, "a")
	w.transact(2, "b")
	m, b, values := w.sent()
	if values != "ab" || b.ProducerEpoch() != 1 || !b.IsTransactional() || m.TransactionalID != "x" || m.TransactionVersion != 2 {
		t.Fatalf("%s %d %+v", values, b.ProducerEpoch(), m)
	}
	end := w.produced(m, protocol.InvalidRecord)
	if end.Commit || !end.Bump || end.ProducerEpoch != 1 {
		t.Fatalf("%+v", end)
	}
	if got := w.ended(end); len(got) != 0 {
		t.Errorf("answered before it was tried by itself: %+v", got)
	}
	for i, value := range []string{"a", "b"} {
		m, b, values = w.sent()
		if values != value || int(b.ProducerEpoch()) != 2+i || b.BaseSequence() != 0 {
			t.Fatalf("%s in epoch %d", values, b.ProducerEpoch())
		}
		code := []protocol.Code{protocol.MessageTooLarge, protocol.None}[i]
		end = w.produced(m, code)
		got := w.ended(end)
		if len(got) != 1 || got[0].(*protocol.Transacted).Code != code || got[0].(*protocol.Transacted).ID != uint64(i+1) || end.Commit != (i == 1) {
			t.Errorf("%+v after %+v", got, end)
		}
	}
}

// TestOnlyAFencedProducerEnds: one whose transaction took too long goes on in the next epoch.
func TestOnlyAFencedProducerEnds(t *testing.T) {
	for _, c := range []struct {
		code protocol.Code
		ends bool
	}{{protocol.None, false}, {protocol.ProducerFenced, true}} {
		w := newTransactor(t)
		w.transact(1, "a")
		m, _, _ := w.sent()
		end := w.produced(m, protocol.None)
		refuse := func(m *protocol.EndTransaction) []actortest.Effect {
			return w.Deliver(m.Failed(protocol.ProducerFenced))
		}
		end = actortest.Take[*protocol.EndTransaction](t, refuse(end))
		if end.Commit {
			t.Error("a commit that was refused is asked for again")
		}
		again := actortest.Take[*protocol.InitTransactions](t, refuse(end))
		if again.ProducerID != 5 || again.ProducerEpoch != 1 {
			t.Errorf("%+v", again)
		}
		got := actortest.Messages(w.Deliver(&protocol.TransactionsInitialized{Answer: protocol.Answer{ID: again.ID}, Fault: protocol.Fault{Code: c.code}, ProducerID: 5, ProducerEpoch: 3}))
		if _, ended := got[len(got)-1].(*protocol.ProducerEnded); ended != c.ends || !got[0].(*protocol.Transacted).Failed() {
			t.Errorf("%+v", got)
		}
	}
}

// It is told once, and may well be the actor that records are delivered to.
func TestABusyOwnerHearsThatItsProducerEnded(t *testing.T) {
	sys := actors.NewSystem(actors.Config{Env: osenv.New(), Dispatcher: actortest.Standstill{}, OnDeadLetter: func(_ actors.PID, msg any) { t.Errorf("%T is lost", msg) }})
	owner, err := sys.Spawn(actors.Spec{Messages: 1})
	if err != nil {
		t.Fatal(err)
	}
	sys.Send(owner, &protocol.Delivered{})
	sys.Send(owner, &protocol.ProducerEnded{})
}

// TestNothingBehindAGapIsCommitted: a transaction that was lost on its way takes those after it along, and all is delivered again from where the group is.
func TestNothingBehindAGapIsCommitted(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}, Credit: 500})
	_, fetch := s.owns()
	s.brings(fetch, 2*deliverMax)
	var got []*protocol.Delivered
	for _, m := range actortest.Messages(s.last) {
		if d, ok := m.(*protocol.Delivered); ok {
			got = append(got, d)
		}
	}
	ask := func(done ...*protocol.Delivered) {
		m := &within{done: done, name: "x", id: 5, epoch: 1}
		m.SetHead(bob, 7)
		s.do(m)
	}
	if ask(got[1]); take[*protocol.OffsetsCommitted](s).Codes[0] != protocol.UnknownMemberID {
		t.Error("a gap is committed")
	}
	ask(got...)
	if m := take[*protocol.CommitOffsets](s); m.ReplyTo != bob || m.ID != 7 || len(m.Offsets) != 1 || m.Offsets[0].Offset != 10+2*deliverMax || !m.AddPartition {
		t.Errorf("%+v", m)
	}
	s.do(&protocol.DeliveryRefused{Lease: got[0].Lease}) // its actor is to get it again, but nobody knows yet from where on
	if s.last = s.Advance(retryWait); count[*protocol.FetchOffsets](s) != 0 {
		t.Error("it is asked where the group is while that is undecided")
	}
	s.do(&decided{producer: bob, done: got, committed: true})
	find := take[*protocol.FetchOffsets](s)
	s.do(&protocol.OffsetsFetched{Answer: protocol.Answer{ID: find.ID}, Offsets: []protocol.CommitOffset{{Topic: "t", Offset: 10 + 2*deliverMax}}})
	if at := take[*protocol.PartitionAssigned](s); at.Offset != 10+2*deliverMax || at.Number == got[0].Number {
		t.Errorf("%+v", at)
	}
}

// Offsets that are still on their way to the coordinator do not keep it from saying where the group was: what they stand for would be copied twice.
func TestOneProducerDoesNotDecideForAnother(t *testing.T) {
	s := newStage(t, Consumption{Members: []actors.PID{alice}})
	_, fetch := s.owns()
	s.brings(fetch, 4)
	done := []*protocol.Delivered{take[*protocol.Delivered](s)}
	s.do(&within{Head: protocol.Head{ReplyTo: bob, ID: 7}, done: done, name: "x", id: 5, epoch: 1})
	other := newTransactor(t)
	settle(other.Context(), []*protocol.Transact{{Done: done}}, protocol.Fault{Code: protocol.UnknownMemberID})
	s.do(actortest.Take[*decided](t, other.Effects()))
	if s.last = s.Advance(retryWait); count[*protocol.FetchOffsets](s) != 0 {
		t.Error("it is asked where the group is while that is undecided")
	}
}

// The answer to a commit is lost, and its repetition is not let through. If the right came back, what was committed would be written again.
func TestACommitOfUnknownFateIsNotTakenForAborted(t *testing.T) {
	w := newTransactor(t)
	w.transact(1, "a")
	m, _, _ := w.sent()
	w.produced(m, protocol.None)
	again := actortest.Take[*protocol.EndTransaction](t, w.Advance(coordinatorWait))
	last := w.Deliver(again.Failed(protocol.TransactionalIDAuthorizationFailed))
	if ended := actortest.Take[*protocol.ProducerEnded](t, last); ended.Code != protocol.TransactionalIDAuthorizationFailed {
		t.Errorf("%+v", ended)
	}
}

// The answer to a commit is lost, and when it can be repeated the coordinator has forgotten the transactional id.
func TestACommitThatNobodyRemembersIsNotTakenForAborted(t *testing.T) {
	for _, repeated := range []bool{false, true} {
		w := newTransactor(t)
		w.transact(1, "a")
		m, _, _ := w.sent()
		end := w.produced(m, protocol.None)
		if repeated {
			end = actortest.Take[*protocol.EndTransaction](t, w.Advance(coordinatorWait))
		}
		last := w.Deliver(end.Failed(protocol.InvalidProducerIDMapping))
		if repeated {
			actortest.Take[*protocol.ProducerEnded](t, last)
		} else if actortest.Take[*protocol.EndTransaction](t, last).Commit {
			t.Error("a commit that was refused is asked for again")
		}
	}
}

// TestAMemberByItselfIsAskedLast: it hears where its records end, and its offsets decide like a consumer's.
func TestAMemberByItselfIsAskedLast(t *testing.T) {
	for _, code := range []protocol.Code{protocol.None, protocol.UnknownMemberID} {
		w := newTransactor(t)
		m := &protocol.Transact{Placed: true, Produce: []protocol.ProduceRecords{{Topic: "t", Stamped: true, Records: []protocol.Record{{Value: []byte("a")}}}}}
		m.SetHead(alice, 1)
		w.Deliver(m)
		sent, b, _ := w.sent()
		if b.MaxTimestamp() != 0 {
			t.Errorf("the timestamp 0 has become %d", b.MaxTimestamp())
		}
		written := actortest.Take[*Written](t, w.Deliver(actortest.Messages(w.answer(sent, protocol.None, 40))[0]))
		if end := written.Ends[sent.Partition]; end != 41 {
			t.Errorf("its records end at %d", end)
		}
		end := actortest.Take[*protocol.EndTransaction](t, w.Deliver(&protocol.OffsetsCommitted{Answer: protocol.Answer{ID: written.ID}, Codes: []protocol.Code{code}}))
		if end.Commit != (code == protocol.None) {
			t.Errorf("after %s: %+v", code.Name(), end)
		}
	}
}

// The next owner repeats such records, so their output would be written twice.
func TestATransactionOfAbandonedRecordsIsRefused(t *testing.T) {
	for _, released := range []bool{false, true} {
		s := newStage(t, Consumption{Members: []actors.PID{alice}, RevokeWait: time.Second})
		_, fetch := s.owns()
		s.brings(fetch, 4)
		d := take[*protocol.Delivered](s)
		s.last = s.Advance(time.Second)
		s.beat(take[*protocol.HeartbeatConsumer](s), 1)
		s.do(&protocol.Acknowledge{Lease: d.Lease, Next: 11, Release: released})
		if !released {
			s.Advance(time.Second)
		}
		s.do(&within{Head: protocol.Head{ReplyTo: bob, ID: 7}, done: []*protocol.Delivered{d}, name: "x", id: 5})
		if code := take[*protocol.OffsetsCommitted](s).Codes[0]; code != protocol.UnknownMemberID {
			t.Errorf("released %v: %v", released, code)
		}
	}
}
