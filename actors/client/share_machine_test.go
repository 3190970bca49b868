package client

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// shareBench is a machine with one broker, which has acquired offsets 0 to 3. Offset 3 has no record.
type shareBench struct {
	shareMachine
	t        *testing.T
	now      time.Duration
	settings protocol.ShareSettings
	poll     *shareRequest // in flight
}

func newShareBench(t *testing.T, settings protocol.ShareSettings) *shareBench {
	b := &shareBench{shareMachine: shareMachine{limit: 10, limitBytes: 1 << 20}, t: t, settings: settings}
	b.advance(0)
	b.acquire(b.expect("fetch 10;")[0])
	requests := b.expect("[{3 3 [0]}];fetch 7;")
	b.respond(requests[0], protocol.None, protocol.None)
	b.poll, b.events = requests[1], nil
	return b
}

func (b *shareBench) advance(d time.Duration) {
	b.now += d
	b.route(b.now, []shareRoute{{broker: partitions, partitions: []protocol.TopicPartition{{}}}})
}

func (b *shareBench) acquire(r *shareRequest) {
	builder := record.NewBuilder(record.Options{})
	for range 3 {
		builder.Append(1, nil, nil, nil)
	}
	batch, _ := builder.Build()
	rows := []protocol.ShareFetchedRow{{Batches: batch, Acquired: []protocol.ShareAcquired{{Last: 3, Count: 1}}}}
	b.responded(b.now, r, &protocol.ShareFetched{Lock: 3 * time.Second, Rows: rows, Settings: b.settings})
}

func (b *shareBench) respond(r *shareRequest, code protocol.Code, acks ...protocol.Code) {
	b.responded(b.now, r, &protocol.ShareFetched{Code: code, Lock: 3 * time.Second, AckCodes: acks})
}

func (b *shareBench) expect(want string) []*shareRequest {
	b.t.Helper()
	got, requests := "", b.next(b.now)
	for _, r := range requests {
		got += []string{fmt.Sprint("fetch ", r.MaxRecords), "cancel", "", "close"}[r.kind]
		for _, acks := range r.Acks {
			got += fmt.Sprint(acks.Batches)
		}
		got += ";"
	}
	if got != want {
		b.t.Fatalf("got %q, want %q", got, want)
	}
	return requests
}

func TestASuspendedShareMemberSettlesAndRenews(t *testing.T) {
	b := newShareBench(t, protocol.ShareSettings{})
	b.suspended = true
	b.expect("cancel;")
	b.respond(b.poll, protocol.None)
	b.settle(&Settle{Number: 1, First: 1, Last: 1, Type: protocol.AckReject})
	b.advance(time.Second)
	b.respond(b.expect("[{0 0 [4]} {1 1 [3]} {2 2 [4]}];")[0], protocol.None, protocol.None)
	b.advance(2 * time.Second)
	b.settle(&Settle{Number: 1, Last: 9, Type: protocol.AckAccept})
	b.suspended = false
	b.expect("[{0 0 [1]} {2 2 [1]}];fetch 10;")
}

func TestRefusedAcknowledgementsAreRepeatedAndFailedOnesReported(t *testing.T) {
	b := newShareBench(t, protocol.ShareSettings{})
	b.settle(&Settle{Number: 1, Last: 2, Type: protocol.AckAccept})
	b.respond(b.expect("[{0 2 [1]}];")[0], protocol.ThrottlingQuotaExceeded)
	b.expect("")
	b.advance(0)
	again := b.expect("[{0 2 [1]}];")[0]
	b.stopping = true
	b.respond(b.expect("close;")[0], protocol.None)
	if b.stopped() {
		t.Error("stopped without the result of an acknowledgement")
	}
	b.respond(again, protocol.None, protocol.InvalidRecordState)
	if !b.stopped() || !b.unacknowledged.Failed() || len(b.warnings) != 1 {
		t.Errorf("%+v", b.shareMachine)
	}
}

func TestALostAcquisitionIsReportedAndReturnsItsCredit(t *testing.T) {
	for name, cause := range map[string]func(*shareBench){
		"expiry":  func(b *shareBench) { b.advance(3 * time.Second) },
		"session": func(b *shareBench) { b.respond(b.poll, protocol.ShareSessionNotFound) },
		"renewal": func(b *shareBench) {
			b.route(b.now, nil)
			b.respond(b.expect("[{0 2 [4]}];")[0], protocol.None, protocol.NotLeaderOrFollower)
		},
		"redelivery": func(b *shareBench) {
			b.acquire(b.poll)
			b.settle(&Settle{Number: 2, Last: 2, Type: protocol.AckAccept})
		},
	} {
		b := newShareBench(t, protocol.ShareSettings{})
		cause(b)
		if lost, ok := b.events[0].(*AcquisitionLost); !ok || lost.Number != 1 || b.held != 0 || b.fatal.Failed() {
			t.Errorf("%s: %+v", name, b.shareMachine)
		}
	}
}

func TestLocksAreNotRenewedIfTheGroupForbidsIt(t *testing.T) {
	b := newShareBench(t, protocol.ShareSettings{NoRenewal: true})
	b.advance(2 * time.Second)
	b.expect("")
}
