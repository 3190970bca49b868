package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// quotaOf reads an entity like "user=ann client-id=*", where * is the default.
func quotaOf(entity, key string, value float64) kmsg.AlterClientQuotasRequestEntry {
	e := kmsg.AlterClientQuotasRequestEntry{Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: value, Remove: value == 0}}}
	for part := range strings.FieldsSeq(entity) {
		kind, name, _ := strings.Cut(part, "=")
		of := kmsg.AlterClientQuotasRequestEntryEntity{Type: kind}
		if name != "*" {
			of.Name = &name
		}
		e.Entity = append(e.Entity, of)
	}
	return e
}

// setQuota sets one as a client does.
func (c *client) setQuota(entity, key string, value float64) {
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.Entries = append(req.Entries, quotaOf(entity, key, value))
	if got := ask[*kmsg.AlterClientQuotasResponse](c, 1, req).Entries; len(got) != 1 || got[0].ErrorCode != 0 {
		c.w.t.Fatalf("%s %s: %+v", entity, key, got)
	}
}

func (w *world) finaliseQuotas() {
}

// Source: ClientQuotasRequestTest.testDescribeClientQuotasMatch*.
func TestQuotasAreSetAndDescribed(t *testing.T) {
	w := newWorld(t)
	w.finaliseQuotas()
	c := w.connect()
	for _, entity := range []string{"user=ann", "user=ann client-id=c", "user=ann client-id=*", "user=*", "client-id=c"} {
		c.setQuota(entity, "producer_byte_rate", 1000)
	}
	c.setQuota("ip=10.0.0.1", "connection_creation_rate", 5)
	c.setQuota("user=*", "producer_byte_rate", 0)
	c.setQuota("user=*", "request_percentage", 12.5)
	ann, address := "ann", "::ffff:10.0.0.1"
	exact := kmsg.DescribeClientQuotasRequestComponent{EntityType: "user", Match: &ann}
	for _, want := range []struct {
		strict  bool
		by      []kmsg.DescribeClientQuotasRequestComponent
		answers string
	}{
		{false, nil, "ip=10.0.0.1; client-id=c; user=* request_percentage=12.5; user=ann; user=ann client-id=*; user=ann client-id=c"},
		{true, nil, ""},
		{false, []kmsg.DescribeClientQuotasRequestComponent{exact}, "user=ann; user=ann client-id=*; user=ann client-id=c"},
		{true, []kmsg.DescribeClientQuotasRequestComponent{exact}, "user=ann"},
		{true, []kmsg.DescribeClientQuotasRequestComponent{exact, {EntityType: "client-id", MatchType: 1}}, "user=ann client-id=*"},
		{false, []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "client-id", MatchType: 2}}, "client-id=c; user=ann client-id=*; user=ann client-id=c"},
		{true, []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "ip", Match: &address}}, "ip=10.0.0.1"},
	} {
		req := kmsg.NewPtrDescribeClientQuotasRequest()
		req.Components, req.Strict = want.by, want.strict
		var got []string
		for _, e := range ask[*kmsg.DescribeClientQuotasResponse](c, 1, req).Entries {
			got = append(got, shownQuota(e))
		}
		if strings.Join(got, "; ") != want.answers {
			t.Errorf("%+v: %s", want.by, strings.Join(got, "; "))
		}
	}
}

func shownQuota(e kmsg.DescribeClientQuotasResponseEntry) string {
	var out []string
	for _, of := range e.Entity {
		name := "*"
		if of.Name != nil {
			name = *of.Name
		}
		out = append(out, of.Type+"="+name)
	}
	for _, v := range e.Values {
		if !slices.Contains([]string{protocol.QuotaProduce.String(), protocol.QuotaConnections.String()}, v.Key) {
			out = append(out, fmt.Sprint(v.Key, "=", v.Value))
		}
	}
	return strings.Join(out, " ")
}

// pace has clients ask as often as they are let to for a minute and a half, and returns what they got a second, by next, which asks once.
func (w *world) pace(clients []*client, next func(*client) int) float64 {
	const whole, step = 90 * time.Second, 10 * time.Millisecond
	total := 0
	for range whole / step {
		for _, c := range clients {
			if c.drain(); c.session.Ready() {
				total += next(c)
			}
		}
		w.advance(step)
	}
	return float64(total) / whole.Seconds()
}

func within(got, want float64) bool { return got > 0.8*want && got < 1.2*want }

func TestProducersAreHeldToTheirQuota(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.finaliseQuotas()
	w.topic("events", 1)
	w.connect().setQuota("user=ANONYMOUS", "producer_byte_rate", 20_000)
	records := batch(1, strings.Repeat("x", 1500))
	produce := func(c *client) int {
		answer := ask[*kmsg.ProduceResponse](c, 9, produceRequest(1, "events", records))
		if answer.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Fatalf("%+v", answer.Topics)
		}
		if answer.ThrottleMillis > 0 == c.session.Ready() {
			t.Fatalf("told to wait for %d ms, and read from: %v", answer.ThrottleMillis, c.session.Ready())
		}
		return len(records)
	}
	for _, n := range []int{1, 3} { // the connections of a user share its quota
		var clients []*client
		for range n {
			clients = append(clients, w.connect())
		}
		if rate := w.pace(clients, produce); !within(rate, 20_000) {
			t.Errorf("%d connections: %v bytes a second", n, rate)
		}
	}
	if times, total := w.server.Metrics.Throttled(protocol.QuotaProduce); times == 0 || total < time.Minute {
		t.Errorf("%d pauses, %v in all", times, total)
	}
	w.connect().setQuota("user=ANONYMOUS", "producer_byte_rate", 0)
	w.advance(time.Minute)
	if rate := w.pace([]*client{w.connect()}, produce); rate < 140_000 {
		t.Errorf("without a quota: %v bytes a second", rate)
	}
}

// Source: KIP-219. What there is no room for in the quota is not sent, and comes later.
func TestConsumersAreHeldToTheirQuota(t *testing.T) {
	w := newWorld(t)
	w.finaliseQuotas()
	w.topic("events", 1)
	for range 100 {
		c := w.connect()
		_ = ask[*kmsg.ProduceResponse](c, 9, produceRequest(1, "events", batch(1, strings.Repeat("x", 3000))))
	}
	w.connect().setQuota("client-id=*", "consumer_byte_rate", 20_000)
	for _, session := range []bool{false, true} {
		var clients []*client
		for range 3 {
			clients = append(clients, w.connect())
		}
		withheld := 0
		ids, epochs := map[*client]int32{}, map[*client]int32{}
		rate := w.pace(clients, func(c *client) (got int) {
			req := fetchRequest("events", 0)
			req.SessionEpoch = -1
			if session {
				req.SessionID, req.SessionEpoch = ids[c], epochs[c]
			}
			answer := ask[*kmsg.FetchResponse](c, 12, req)
			if answer.ErrorCode != 0 {
				t.Fatalf("%+v", answer)
			}
			if ids[c] = answer.SessionID; ids[c] != 0 {
				epochs[c]++
			}
			if len(answer.Topics) == 0 {
				if withheld++; answer.ThrottleMillis == 0 {
					t.Fatal("nothing, and no word why")
				}
				return 0
			}
			return len(answer.Topics[0].Partitions[0].RecordBatches)
		})
		if !within(rate, 20_000) || withheld == 0 {
			t.Errorf("session %v: %v bytes a second, %d answers without anything", session, rate, withheld)
		}
	}
}

// A client of which the node's time is bounded waits a second at most (KIP-124).
func TestTheTimeOfRequestsIsBounded(t *testing.T) {
	w := newWorld(t)
	w.finaliseQuotas()
	w.connect().setQuota("client-id=tester", "request_percentage", 5)
	w.clock.tick = time.Millisecond
	asked, waited := 0, int32(0)
	rate := w.pace([]*client{w.connect()}, func(c *client) int {
		waited = max(waited, ask[*kmsg.MetadataResponse](c, 9, kmsg.NewPtrMetadataRequest()).ThrottleMillis)
		asked++
		return 1
	})
	if rate > 25 || rate < 1 || waited == 0 || waited > 1000 {
		t.Errorf("%v requests a second, which waited up to %d ms", rate, waited)
	}
}

// lackingGroup is a streams group that lacks a topic.
type lackingGroup struct{}

func (lackingGroup) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.HeartbeatStreams); ok {
		ctx.Send(m.ReplyTo, &protocol.StreamsHeartbeat{Answer: protocol.Answer{ID: m.ID}, Missing: []protocol.NewTopic{{Name: "g-store-changelog"}}})
	}
}

// A pause of minutes would cost a producer its records, and a member its session. Source: DefaultAutoTopicCreationManager.
func TestNobodyPausesForATopicThatIsMadeInPassing(t *testing.T) {
	w := newWorld(t)
	w.finaliseQuotas()
	w.server.Coordinators = &directory{pid: w.spawn("g", lackingGroup{})}
	w.ctl.fault, w.ctl.wait = protocol.Fault{Code: protocol.ThrottlingQuotaExceeded}, 3*time.Minute
	beat := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	beat.Group, beat.MemberID, beat.MemberEpoch = "g", "m", 2
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "fresh", NumPartitions: 1, ReplicationFactor: 1}}
	for i, row := range []struct {
		req     kmsg.Request
		version int16
		pauses  bool
	}{{metadataRequest("fresh"), 9, false}, {beat, 0, false}, {create, 6, true}} {
		c := w.connect()
		told, _ := ask[kmsg.Response](c, row.version, row.req).(kmsg.ThrottleResponse).Throttle()
		if len(w.ctl.got) != i+1 || (told > 0) != row.pauses || c.session.Ready() == row.pauses {
			t.Errorf("%T: %d commands; told to wait for %d ms, and read from: %v", row.req, len(w.ctl.got), told, c.session.Ready())
		}
	}
}

// The receiver may see its timer before it hears of the sender that the pause is over.
func TestAClientWhosePauseHasJustEndedIsNotIdle(t *testing.T) {
	w := newWorld(t)
	w.finaliseQuotas()
	w.topic("events", 1)
	client := w.connect()
	client.setQuota("user=*", "producer_byte_rate", 1)
	_ = ask[*kmsg.ProduceResponse](client, 9, produceRequest(1, "events", batch(1)))
	if client.session.Ready() {
		t.Fatal("nothing is bounded")
	}
	synctest.Test(t, func(t *testing.T) {
		c := &conn{listener: &Listener{config: ListenerConfig{IdleMax: time.Minute}}, session: client.session}
		ended := make(chan error)
		go func() { ended <- c.await() }()
		synctest.Wait()
		w.advance(time.Hour)
		client.drain()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// A node that stops answers what it has read, also of who would have to wait.
func TestNobodyWaitsForANodeThatStops(t *testing.T) {
	w := newWorld(t)
	w.finaliseQuotas()
	w.topic("events", 1)
	c := w.connect()
	c.setQuota("user=*", "producer_byte_rate", 1)
	_ = ask[*kmsg.ProduceResponse](c, 9, produceRequest(1, "events", batch(1)))
	if c.session.Ready() {
		t.Fatal("nothing is bounded")
	}
	c.session.Hurry()
	if c.drain(); !c.session.Ready() {
		t.Error("the client waits")
	}
	if answer := ask[*kmsg.ProduceResponse](c, 9, produceRequest(1, "events", batch(1))); answer.ThrottleMillis != 0 || !c.session.Ready() {
		t.Errorf("%+v", answer)
	}
}

// Source: ConnectionQuotas.updateListenerMetrics.
func TestWhoIsTurnedAwayTakesNoTurnOfOthers(t *testing.T) {
	t.Parallel()
	w := newLiveWorld(t, quiet())
	w.apply(&image.QuotaChanged{Entity: protocol.QuotaEntity{Address: protocol.QuotaName{Scope: protocol.QuotaDefault}}, Key: protocol.QuotaConnections, Value: 1e-9})
	a := NewAdmission(func() Limits { return Limits{Connections: 10, PerAddress: 10, CreationRate: 1} })
	gone(t, dial(t, listen(t, w, ListenerConfig{Admission: a})))
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.next != NewAdmission(nil).next {
		t.Errorf("the next connection is due at %v", a.next)
	}
}

// Source: KIP-612, ConnectionQuotasTest.
func TestConnectionsOfAnAddressAreHeldToItsQuota(t *testing.T) {
	t.Parallel()
	world := func(named float64) (*world, *Listener) {
		w := newLiveWorld(t, quiet())
		all, one := protocol.QuotaName{Scope: protocol.QuotaDefault}, protocol.QuotaName{Scope: protocol.QuotaNamed, Name: "127.0.0.1"}
		w.apply(&image.QuotaChanged{Entity: protocol.QuotaEntity{Address: all}, Key: protocol.QuotaConnections, Value: 1e-9},
			&image.QuotaChanged{Entity: protocol.QuotaEntity{Address: one}, Key: protocol.QuotaConnections, Value: named})
		return w, listen(t, w, ListenerConfig{})
	}
	w, l := world(0)
	gone(t, dial(t, l))
	if times, total := w.server.Metrics.Throttled(protocol.QuotaConnections); times != 1 || total > time.Second || w.server.Metrics.Ends(api.EndedRefused) != 1 {
		t.Errorf("%d connections waited for %v", times, total)
	}
	_, l = world(1e6)
	asks(t, l)
}
