package dispatch

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// routerWithTwoRecords dead-letters a record at its first failure.
func routerWithTwoRecords() *Machine {
	m := New(Config{
		Mode: Router, BatchRecords: 1, Credit: 10, AckTimeout: time.Hour,
		Retry: Retry{Backoff: time.Second, BackoffMax: time.Second, DeliveriesMax: 1},
	})
	m.SetConcurrency(2)
	m.DeliverByOffset()
	lease := protocol.Lease{Number: 1}
	m.Assign(lease, 0)
	m.Add(&protocol.Delivered{Lease: lease, Records: []protocol.Record{{Offset: 0}, {Offset: 1}}, Next: 2})
	return m
}

func only[T any](effects []any) (out []T) {
	for _, effect := range effects {
		if e, ok := effect.(T); ok {
			out = append(out, e)
		}
	}
	return out
}

func TestAWorkersPanicIsTracedToItsRecordDespiteOffsetOrder(t *testing.T) {
	for poison := range int64(2) {
		m := routerWithTwoRecords()
		var letters []DeadLetter
		for now := time.Duration(0); now < time.Minute; now += 100 * time.Millisecond {
			effects := m.Poll(now, nil)
			letters = append(letters, only[DeadLetter](effects)...)
			for _, d := range only[*Delivery](effects) { // the other record is with a worker that is still busy
				m.Returned(now, d)
				if d.Records[0].Offset == poison {
					m.Suspect(now, nil, Outcome{Blame: Failed, Cause: errTest})
				}
			}
		}
		if len(letters) != 1 || letters[0].Record.Offset != poison {
			t.Errorf("the poison record is %d, and the dead letters are %+v", poison, letters)
		}
	}
}

func TestADeadLetterIsCommittedBeforeTheNextTransactionCanAbort(t *testing.T) {
	for _, result := range []protocol.Code{protocol.None, protocol.ProducerFenced} {
		m := routerWithTwoRecords()
		deliveries := only[*Delivery](m.Poll(0, nil))
		claim, err := m.Claim(0, deliveries[1:], actors.NewPID("test", "producer"), nil)
		if err != nil {
			t.Fatal(err)
		}
		m.Lost(0, deliveries[0], Outcome{Blame: Failed, Cause: errTest})
		m.DeadLettered(0, only[DeadLetter](m.Poll(0, nil))[0], nil)
		commits := only[Commit](m.Poll(0, nil))
		if len(commits) != 1 || commits[0].Input.Next != 1 || !errors.Is(claim.Blocked(), ErrGap) {
			t.Fatalf("the commits are %+v, and the next transaction is blocked by %v", commits, claim.Blocked())
		}
		m.Committed(commits[0], result)
		if len(only[Unblocked](m.Poll(0, nil))) != 1 || claim.Blocked() != nil {
			t.Errorf("the next transaction still waits after the result %v: %v", result, claim.Blocked())
		}
	}
}

func TestARewindDoesNotRepeatTheDeadLetterThatIsBeingWritten(t *testing.T) {
	for result, repeats := range map[error]int{nil: 0, errTest: 1} {
		m := routerWithTwoRecords()
		m.Lost(0, only[*Delivery](m.Poll(0, nil))[0], Outcome{Blame: Failed, Cause: errTest})
		letter := only[DeadLetter](m.Poll(0, nil))[0]
		m.Close(1, true)
		lease := protocol.Lease{Number: 2}
		m.Assign(lease, 0)
		m.Add(&protocol.Delivered{Lease: lease, Records: []protocol.Record{{Offset: 0}}, Next: 1})
		if early := only[DeadLetter](m.Poll(0, nil)); len(early) > 0 {
			t.Fatalf("a second write began beside the first: %+v", early)
		}
		m.DeadLettered(0, letter, result)
		effects := m.Poll(0, nil)
		if letters := only[DeadLetter](effects); len(letters) != repeats || len(only[*Delivery](effects)) > 0 {
			t.Errorf("the result %v is followed by %+v", result, effects)
		}
		if result == nil && only[Progress](effects)[0].Next != 1 {
			t.Errorf("the record is not finished: %+v", effects)
		}
	}
}

func TestAHungHandlerReleasesQueueRecordsWhenTheirDelaysEnd(t *testing.T) {
	m := New(Config{
		BatchRecords: 1, Credit: 10, AckTimeout: time.Minute,
		Retry: Retry{Backoff: time.Second, BackoffMax: time.Second},
	})
	m.Acquire(protocol.Lease{Number: 1}, []protocol.Record{{Offset: 0}, {Offset: 1}, {Offset: 2}},
		Grant{Deliveries: 1, DeliveryLimit: 2})
	m.Lost(0, only[*Delivery](m.Poll(0, nil))[0], Outcome{Blame: Failed, Cause: errTest, Delay: 90 * time.Second})
	var released [3]time.Duration
	for now := time.Duration(0); now < time.Hour; now = m.Due() { // the delivery of offset 1 hangs
		for _, s := range only[Settlement](m.Poll(now, nil)) {
			released[s.First] = now
		}
	}
	if want := [3]time.Duration{90 * time.Second, 61 * time.Second, time.Minute}; released != want {
		t.Errorf("the records are released at %v, want %v", released, want)
	}
}
