package native

import (
	"net/netip"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/peer"
)

// nowhere are routes to one actor, which takes no batch.
type nowhere struct{ client.Routes }

var somebody = actors.NewPID("test", "somebody")

func (nowhere) Reader(protocol.TopicPartition, bool) (actors.PID, protocol.Code) {
	return somebody, protocol.None
}
func (nowhere) Coordinator(string) (actors.PID, protocol.Code) { return somebody, protocol.None }
func (nowhere) Streams(string) (actors.PID, protocol.Fault)    { return somebody, protocol.Fault{} }
func (nowhere) Admit(protocol.TopicPartition, []byte, time.Time) ([]byte, protocol.Fault) {
	return nil, protocol.Fault{Code: protocol.CorruptMessage}
}

// routed is a router, and how an application tells it something.
func routed(t *testing.T) (*actortest.Harness, func(peer.Question) []actortest.Effect) {
	h := actortest.New(t, NewRouter("router", nowhere{}, false, &Terms{Image: image.Empty}).New())
	h.ActorSystem = actors.NewSystem(actors.Config{Env: osenv.New(), Workers: 1})
	t.Cleanup(h.ActorSystem.StopAll)
	login := &peer.Login{Advertised: func(protocol.NodeID) string { return "" }}
	return h, func(q peer.Question) []actortest.Effect {
		q.SetHead(somebody, 1)
		return h.Deliver(&peer.FromApplication{Question: q, Address: netip.MustParseAddr("10.0.0.7"), Login: login})
	}
}

// Beside the actors the logs are flushed, that of the metadata too: they must not wait behind all that clients have sent.
func TestFewBatchesAreLookedAtAtOnce(t *testing.T) {
	h, tell := routed(t)
	for range 100 {
		tell(&protocol.Produce{Batch: []byte("bomb")})
	}
	for i := range 100 {
		if h.Offloads() > osenv.OffloadTasks/8 {
			t.Fatalf("%d of the %d threads", h.Offloads(), osenv.OffloadTasks)
		}
		if got := actortest.Take[*protocol.Produced](t, h.RunOffload()); got.Code != protocol.CorruptMessage {
			t.Fatalf("batch %d: %+v", i, got)
		}
	}
}

// Who has gone is not heard of: what it left would keep the places of others for as long as it liked.
func TestWhatAnApplicationLeavesBehindEnds(t *testing.T) {
	const years = 100 * 365 * 24 * time.Hour
	h, tell := routed(t)
	m := actortest.Take[*protocol.FetchRecords](t, tell(&protocol.FetchRecords{Deadline: years}))
	if m.Deadline > h.Mono()+time.Minute {
		t.Errorf("a fetch is parked for %v", m.Deadline)
	}
	h.Deliver(m.Failed(protocol.None))
	for range 100 {
		tell(&protocol.FollowRoutes{Known: 1, Deadline: years})
	}
	if n := h.Waiting(); n != 1 {
		t.Errorf("%d timers for one that waits", n)
	}
	if h.Advance(time.Minute); h.Waiting() != 0 {
		t.Error("it still waits")
	}
	unanswered := &protocol.Produce{Acks: 0}
	if tell(unanswered); unanswered.Acks != 1 {
		t.Error("no answer will end a Produce with acks=0")
	}
}

// Clients are told what changed: of a leader that came with an image that was missed they would never hear.
func TestABusyRouterMissesNoImage(t *testing.T) {
	sys := actors.NewSystem(actors.Config{Env: osenv.New(), Dispatcher: actortest.Standstill{}, OnDeadLetter: func(_ actors.PID, msg any) { t.Errorf("%T is lost", msg) }})
	pid, err := sys.Spawn(NewRouter("router", nowhere{}, false, nil))
	if err != nil {
		t.Fatal(err)
	}
	for range actors.MailboxMessages {
		sys.Send(pid, &protocol.FetchRecords{})
	}
	sys.Send(pid, ImageChanged{Image: image.Empty()})
}

func TestAMemberIsWhereItCameFrom(t *testing.T) {
	_, tell := routed(t)
	said := protocol.Member{GroupID: "g", MemberID: "m", ClientHost: "/elsewhere"}
	consumer := actortest.Take[*protocol.HeartbeatConsumer](t, tell(&protocol.HeartbeatConsumer{Member: said, MemberEpoch: 1}))
	streams := actortest.Take[*protocol.HeartbeatStreams](t, tell(&protocol.HeartbeatStreams{Member: said, MemberEpoch: 1}))
	if consumer.ClientHost != "/10.0.0.7" || streams.ClientHost != "/10.0.0.7" {
		t.Errorf("%s and %s", consumer.ClientHost, streams.ClientHost)
	}
}
