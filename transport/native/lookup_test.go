package native_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestFindOffsetNeedsDescribeAndFindsTheFirstRecordFromATime(t *testing.T) {
	t.Parallel()
	a := authorized(t)
	now := time.Now().UnixMilli()
	for i := range int64(3) {
		r := &kgo.Record{Topic: "t", Timestamp: time.UnixMilli(now + 10*i)}
		if err := a.kafka.ProduceSync(a.ctx, r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	topic, _ := a.cluster.Node(1).Client().Topic("t")
	find := func(at int64) *protocol.OffsetFound {
		m := &protocol.FindOffset{Partition: protocol.TopicPartition{Topic: topic.ID}, Timestamp: at}
		return a.router(m).(*protocol.OffsetFound)
	}
	if m := find(now); m.Code != protocol.TopicAuthorizationFailed || strings.Contains(m.Reason, `"t"`) {
		t.Errorf("without DESCRIBE: %+v", m)
	}
	a.permit(kadm.NewACLs().Topics("t").Operations(kadm.OpDescribe))
	for at, want := range map[int64]int64{-1: 0, now: 0, now + 1: 1, now + 20: 2, now + 21: 3} {
		if m := find(at); m.Failed() || m.Offset != want {
			t.Errorf("at %d: %+v, want offset %d", at-now, m, want)
		}
	}
}

func TestExplainTopicRevealsNothingWithoutDescribe(t *testing.T) {
	t.Parallel()
	a := authorized(t)
	explainer, _ := client.TopicExplainer(a.client.Routes())
	expect := func(topic string, want protocol.Code) {
		m := a.ask(a.client.System(), explainer, &protocol.ExplainTopic{Topic: topic}).(*protocol.TopicExplained)
		if m.Code != want {
			t.Errorf("%s: %+v, want %s", topic, m, want.Name())
		}
	}
	expect("t", protocol.TopicAuthorizationFailed)
	expect("missing", protocol.TopicAuthorizationFailed)
	if why := a.why(); !strings.Contains(why, "ExplainTopic") {
		t.Errorf("why: %s", why)
	}
	a.permit(kadm.NewACLs().Topics("*").Operations(kadm.OpDescribe))
	expect("t", protocol.None)
	expect("missing", protocol.UnknownTopicOrPartition)
	expect("a b", protocol.InvalidTopic)
}
