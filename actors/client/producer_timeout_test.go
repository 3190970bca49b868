package client

import (
	"cmp"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// explainable are routes whose TopicExplainer has a given fault.
type explainable struct {
	*paths
	unimplemented
	fault protocol.Fault
}

type unimplemented struct{ ExtendedRoutes }

func (e explainable) TopicExplainer() (actors.PID, protocol.Fault) { return shard, e.fault }

// results runs the producer for a while, without any response from a broker.
func (w *writer) results(d time.Duration) (out []*protocol.RecordsProduced) {
	for range d / time.Millisecond {
		for _, msg := range actortest.Messages(append(w.EndTurn(), w.Advance(time.Millisecond)...)) {
			if m, ok := msg.(*protocol.RecordsProduced); ok {
				out = append(out, m)
			}
		}
	}
	return out
}

func (w *writer) orderFor(topic string) []actortest.Effect {
	m := &protocol.ProduceRecords{Topic: topic, Records: make([]protocol.Record, 3)}
	m.SetHead(alice, 1)
	return w.Deliver(m)
}

func TestEveryRequestEndsAtItsDeliveryTimeoutInAnOutage(t *testing.T) {
	down := protocol.Fault{Code: protocol.BrokerNotAvailable, Reason: "no broker is reachable"}
	for name, c := range map[string]struct {
		topic  string
		id     protocol.ProducerID
		leader protocol.Code
		route  protocol.Fault
	}{
		"silent leader":    {topic: "t"},
		"no producer id":   {topic: "t", id: protocol.NoProducerID},
		"no broker":        {topic: "t", leader: protocol.LeaderNotAvailable, route: down},
		"unknown topic":    {topic: "u", route: down},
		"silent explainer": {topic: "u"},
	} {
		const timeout, slack = 3050 * time.Millisecond, 5 * time.Millisecond
		w := newWriter(t, Production{DeliveryTimeout: timeout, BatchBytes: 1})
		w.p.Routes, w.p.id = explainable{paths: &paths{leader: c.leader}, fault: c.route}, c.id
		w.orderFor(c.topic)
		w.results(time.Second)
		w.orderFor(c.topic)
		w.results(timeout - time.Second - slack)
		for i := range 2 {
			got := w.results(2 * slack)
			if len(got) != 1 || !got[0].Failed() || !strings.Contains(got[0].Reason, "of 3.05s: "+c.route.Reason) {
				t.Fatalf("%s, request %d: %+v", name, i, got)
			}
			w.results(time.Second - 2*slack)
		}
	}
}

func TestOnlyAPermanentExplanationFailsAtOnce(t *testing.T) {
	for code, want := range map[protocol.Code]int{
		protocol.TopicAuthorizationFailed: 1, protocol.UnknownTopicOrPartition: 0, protocol.BrokerNotAvailable: 0,
	} {
		w := newWriter(t, Production{})
		w.p.Routes = explainable{paths: &paths{}}
		m := actortest.Take[*protocol.ExplainTopic](t, w.orderFor("u"))
		if got := actortest.Messages(w.Deliver(m.Failed(code))); len(got) != want {
			t.Errorf("%s: %+v", code.Name(), got)
		}
	}
}

type withoutTopics struct{ *paths }

func (withoutTopics) TopicByID(protocol.TopicID) (Topic, bool) { return Topic{}, false }

func TestRecordsOfADeletedTopicDoNotWaitForTheDeliveryTimeout(t *testing.T) {
	w := newWriter(t, Production{})
	w.orderFor("t")
	w.p.Routes = withoutTopics{&paths{leader: protocol.UnknownTopicID}}
	if got := w.results(topicWait + retryWait); len(got) != 1 || !strings.Contains(got[0].Reason, "deleted") {
		t.Errorf("%+v", got)
	}
}

func TestCompressionIsAppliedOrRefused(t *testing.T) {
	for _, name := range []string{"", "none", "gzip", "snappy", "lz4", "zstd"} {
		for _, value := range []string{rand.Text(), strings.Repeat("a", 100_000)} {
			w := newWriter(t, Production{Compression: name})
			w.order(1, value)
			if _, b, got := w.sent(); got != value || b.Codec().String() != cmp.Or(name, "none") {
				t.Errorf("%q: %d bytes with %v", name, len(got), b.Codec())
			}
		}
	}
	w := newWriter(t, Production{Compression: "brotli"})
	if m := actortest.Take[*protocol.RecordsProduced](t, w.orderFor("t")); !strings.Contains(m.Reason, "brotli") {
		t.Errorf("%+v", m)
	}
}
