package native_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// worker is a member of the share group g that the test drives.
type worker struct {
	*application
	system *actors.System
	pid    actors.PID
	events chan any
}

// queue creates the topic q, and configures the group g with settings of the form key=value.
func (a *application) queue(partitions int, settings ...string) {
	a.Helper()
	group := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig}
	group.ResourceName = "g"
	for _, setting := range append(settings, "share.auto.offset.reset=earliest") {
		k, v, _ := strings.Cut(setting, "=")
		group.Configs = append(group.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: k, Value: &v})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, group)
	if resp, err := req.RequestWith(a.ctx, a.kafka); err != nil || resp.Resources[0].ErrorCode != 0 {
		a.Fatal(resp, err)
	}
	a.cluster.CreateTopic("q", partitions)
}

// enqueue writes records with ascending values to q.
func (a *application) enqueue(count, keys int) {
	a.Helper()
	var records []*kgo.Record
	for i := range count {
		records = append(records, &kgo.Record{Topic: "q", Key: fmt.Append(nil, i%keys), Value: fmt.Append(nil, i)})
	}
	if err := a.kafka.ProduceSync(a.ctx, records...).FirstErr(); err != nil {
		a.Fatal(err)
	}
}

func (a *application) worker(credit int) *worker {
	return a.workerIn(a.client.System(), a.client.Routes(), credit)
}

func (a *application) workerIn(system *actors.System, routes client.Routes, credit int) *worker {
	w := &worker{application: a, system: system, events: make(chan any, 10_000)}
	w.pid = spawn(a.T, system, client.Share(client.Sharing{
		Routes: routes, Group: "g", Topics: func() []string { return []string{"q"} }, Credit: credit,
		Member: spawn(a.T, system, actors.Spec{New: func() actors.Actor { return w }}),
	}))
	return w
}

func (w *worker) Receive(_ *actors.Context, msg any) {
	switch msg.(type) {
	case *client.Acquired, *client.AcquisitionLost, *protocol.ConsumerEnded:
		w.events <- msg
	}
}

// next returns the worker's next event, which must be an M.
func next[M any](w *worker) (m M) {
	w.Helper()
	select {
	case event := <-w.events:
		m, ok := event.(M)
		if !ok {
			w.Fatalf("got %T %+v, want %T", event, event, m)
		}
		return m
	case <-time.After(20 * time.Second): // less than a lock lasts
		w.Fatalf("no %T", m)
		return m
	}
}

func (w *worker) settle(m *client.Acquired, kind protocol.AckType) {
	w.system.Send(w.pid, &client.Settle{Number: m.Number, Last: math.MaxInt64, Type: kind})
}

func (w *worker) stop() {
	w.Helper()
	if m := w.ask(w.system, w.pid, &protocol.StopConsuming{}).(*protocol.ConsumerEnded); m.Failed() {
		w.Fatal(m.Fault)
	}
}

func TestShareCreditOfOneServesThreeBrokers(t *testing.T) {
	t.Parallel()
	a := newApplication(t, troupetest.Nodes(3))
	a.queue(3)
	node := a.cluster.Node(1)
	for _, start := range []func() *worker{
		func() *worker { return a.worker(1) },
		func() *worker { return a.workerIn(node.System(), node.Client(), 1) },
	} {
		a.enqueue(300, 300)
		w, seen := start(), map[string]bool{}
		for range 300 {
			m := next[*client.Acquired](w)
			if len(m.Records) != 1 || m.Deliveries != 1 || m.DeliveryLimit != 5 || m.Topic != "q" || len(w.events) > 2 {
				t.Fatalf("%+v, and %d more", m, len(w.events))
			}
			seen[string(m.Records[0].Value)] = true
			w.settle(m, protocol.AckAccept)
		}
		w.stop()
		if len(seen) != 300 {
			t.Errorf("%d different records", len(seen))
		}
	}
}

func TestShareKeyAdvancesDuringALongPoll(t *testing.T) {
	t.Parallel()
	a := newApplication(t)
	a.queue(1, "share.key.order.enable=true")
	a.enqueue(200, 1)
	w := a.worker(100)
	for i := range int64(200) {
		m := next[*client.Acquired](w)
		if len(m.Records) != 1 || m.Records[0].Offset != i {
			t.Fatalf("record %d: %+v", i, m)
		}
		w.settle(m, protocol.AckAccept)
	}
	w.stop() // with a long poll for each record, the test's context would have ended
}

func TestShareRecordsOfAKilledLeaderAreLostAndRedelivered(t *testing.T) {
	t.Parallel()
	a := newApplication(t, troupetest.Nodes(3))
	a.queue(1)
	a.enqueue(1, 1)
	w := a.worker(1)
	first := next[*client.Acquired](w)
	a.cluster.Kill(a.cluster.Leader("q", 0))
	lost := next[*client.AcquisitionLost](w)
	again := next[*client.Acquired](w)
	if lost.Number != first.Number || again.Number == first.Number || again.Deliveries != 2 {
		t.Errorf("%+v, %+v, %+v", first, lost, again)
	}
	w.settle(again, protocol.AckAccept)
	w.stop()
}

func TestShareRecordsAreReleasedHoweverAMemberEnds(t *testing.T) {
	t.Parallel()
	a := newApplication(t)
	a.queue(1)
	a.enqueue(1, 1)
	for i, end := range []func(*worker){
		(*worker).stop,
		func(w *worker) { w.system.Stop(w.pid) },
		func(*worker) {
			_ = a.client.Kill(a.ctx)
			a.client = connectAs(a.ctx, t, a.cluster, applicationUser)
		},
		(*worker).stop,
	} {
		w := a.worker(1)
		if m := next[*client.Acquired](w); m.Deliveries != i+1 {
			t.Fatalf("member %d: %+v", i, m)
		}
		end(w)
	}
}

func TestShareLastDeliveriesArriveAloneAcrossBrokers(t *testing.T) {
	t.Parallel()
	autoCreate := troupetest.Set("errors.deadletterqueue.auto.create.topics.enable", "true")
	a := newApplication(t, troupetest.Nodes(3), autoCreate)
	a.queue(3, "share.delivery.count.limit=3", "errors.deadletterqueue.topic.name=dlq.q")
	a.enqueue(12, 12)
	w := a.worker(100)
	for last := 0; last < 12; {
		m := next[*client.Acquired](w)
		if m.Deliveries == m.DeliveryLimit {
			last++
			if len(m.Records)+len(w.events) != 1 {
				t.Fatalf("%+v, and %d more", m, len(w.events))
			}
		}
		w.settle(m, protocol.AckRelease)
	}
	w.stop()
}

// The Kafka consumer's lock expires while the native member keeps its own.
func TestShareLocksAreRenewedBesideAKafkaConsumer(t *testing.T) {
	t.Parallel()
	a := newApplication(t, troupetest.Set("group.share.min.record.lock.duration.ms", "1000"))
	a.queue(1, "share.record.lock.duration.ms=2000")
	a.enqueue(2, 2)
	w := a.worker(1)
	held := next[*client.Acquired](w)
	other, err := kgo.NewClient(kgo.SeedBrokers(a.cluster.Bootstrap()...), asAdmin,
		kgo.ShareGroup("g"), kgo.ConsumeTopics("q"))
	if err != nil {
		t.Fatal(err)
	}
	if got := other.PollFetches(a.ctx).Records(); len(got) != 1 || got[0].Offset != 1 {
		t.Fatalf("the Kafka consumer got %+v", got)
	}
	defer other.Close()
	if m := next[*client.Acquired](a.worker(1)); m.Records[0].Offset != 1 || m.Deliveries < 2 {
		t.Fatalf("after the Kafka consumer's lock expired: %+v", m)
	}
	w.settle(held, protocol.AckAccept)
	w.stop()
	next[*protocol.ConsumerEnded](w)
}

func authorized(t *testing.T) *application {
	return newApplication(t, troupetest.Set("super.users", "User:admin"),
		troupetest.Set("authorizer.class.name", config.StandardAuthorizer))
}

func (a *application) permit(b *kadm.ACLBuilder) {
	a.Helper()
	b.Allow("User:applications").AllowHosts().ResourcePatternType(kadm.ACLPatternLiteral)
	if r, err := kadm.NewClient(a.kafka).CreateACLs(a.ctx, b); err != nil || r[0].Err != nil {
		a.Fatal(r, err)
	}
}

func TestShareMemberEndsWithTheMissingPermission(t *testing.T) {
	t.Parallel()
	a := authorized(t)
	a.queue(1)
	a.enqueue(1, 1)
	for _, step := range []struct {
		missing string
		grant   *kadm.ACLBuilder
	}{
		{`READ on GROUP "g"`, kadm.NewACLs().Groups("g").Operations(kadm.OpRead)},
		{`DESCRIBE on TOPIC "q"`, kadm.NewACLs().Topics("q").Operations(kadm.OpDescribe)},
		{`READ on TOPIC "q"`, kadm.NewACLs().Topics("q").Operations(kadm.OpRead)},
	} {
		m := next[*protocol.ConsumerEnded](a.worker(1))
		if !strings.EqualFold(m.Reason, "User:applications is not authorized for "+step.missing) {
			t.Errorf("without %s: %+v", step.missing, m)
		}
		a.permit(step.grant)
	}
	if m := next[*client.Acquired](a.worker(1)); m.Deliveries != 1 {
		t.Errorf("%+v", m)
	}
}

func TestShareMemberEndsInAGroupOfAnotherType(t *testing.T) {
	t.Parallel()
	a := newApplication(t)
	offsets := kadm.Offsets{}
	offsets.AddOffset("t", 0, 0, -1)
	testkit.Eventually(t, func() error { return kadm.NewClient(a.kafka).CommitAllOffsets(a.ctx, "g", offsets) })
	if m := next[*protocol.ConsumerEnded](a.worker(1)); !strings.Contains(m.Reason, "not a share group") {
		t.Errorf("%+v", m)
	}
}

func TestShareQuotaDelaysFetchesButNotAcknowledgements(t *testing.T) {
	t.Parallel()
	a := newApplication(t, troupetest.Set("quota.window.size.seconds", "600"))
	a.queue(1)
	a.enqueue(5000, 5000)
	a.quota(kadm.AlterClientQuotaOp{Key: "consumer_byte_rate", Value: 1})
	w := a.worker(10_000)
	m := next[*client.Acquired](w)
	testkit.Until(t, "throttling", func() bool { return strings.Contains(a.why(), "consumer_byte_rate") })
	w.settle(m, protocol.AckAccept)
	w.stop()
}

func TestShareAndFindOffsetReadCommittedTieredData(t *testing.T) {
	t.Parallel()
	a := newApplication(t, troupetest.RemoteStorage(t.TempDir()))
	a.queue(1, "share.isolation.level=read_committed")
	admin := kadm.NewClient(a.kafka)
	tiered := []kadm.AlterConfig{
		{Name: "remote.storage.enable", Value: new("true")}, {Name: "local.retention.ms", Value: new("1")},
		{Name: "segment.ms", Value: new("100")},
	}
	if r, err := admin.AlterTopicConfigs(a.ctx, tiered, "q"); err != nil || r[0].Err != nil {
		t.Fatal(r, err)
	}
	txn, err := kgo.NewClient(kgo.SeedBrokers(a.cluster.Bootstrap()...), asAdmin, kgo.TransactionalID("x"))
	if err != nil {
		t.Fatal(err)
	}
	defer txn.Close()
	at := time.Now().Add(-time.Minute)
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		at = at.Add(time.Second)
		r := &kgo.Record{Topic: "q", Timestamp: at}
		err := errors.Join(txn.BeginTransaction(), txn.ProduceSync(a.ctx, r).FirstErr(), txn.EndTransaction(a.ctx, end))
		if err != nil {
			t.Fatal(err)
		}
	}
	testkit.Until(t, "the deletion of local segments", func() bool {
		a.enqueue(1, 1)
		local, _ := admin.ListLocalLogStartOffsets(a.ctx, "q")
		return local["q"][0].Offset > 3
	})
	topic, _ := a.client.Routes().Topic("q")
	find := &protocol.FindOffset{Partition: protocol.TopicPartition{Topic: topic.ID}, Timestamp: at.UnixMilli()}
	if m := a.router(find).(*protocol.OffsetFound); m.Failed() || m.Offset != 1 { // the abort marker is later
		t.Errorf("%+v", m)
	}
	if m := next[*client.Acquired](a.worker(1)); m.Records[0].Offset != 2 {
		t.Errorf("%+v", m)
	}
}
