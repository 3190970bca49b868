package troupetest_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
)

const (
	idValidation      = "confluent.value.schema.validation=true"
	payloadValidation = "value.schema.payload.validation=true"
	itemSchema        = `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"}]}`
)

func noError(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// createOn creates a topic whose only replica is on the node, unless it exists. A setting is key=value.
func createOn(t testing.TB, c *kgo.Client, node int32, name string, settings ...string) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{node}}}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(t.Context(), c)
	noError(t, err)
	if code := response.Topics[0].ErrorCode; code != kerr.TopicAlreadyExists.Code {
		noError(t, kerr.ErrorForCode(code))
	}
}

// registerExternally writes a topic's value schema to _schemas on node 1, as an external registry does.
func registerExternally(t testing.TB, c *kgo.Client, topic string, id int32, text string) {
	createOn(t, c, 1, "_schemas", "cleanup.policy=compact")
	noError(t, c.ProduceSync(t.Context(), &kgo.Record{
		Topic: "_schemas",
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"%s-value","version":%d,"magic":1}`, topic, id),
		Value: fmt.Appendf(nil, `{"subject":"%s-value","version":%d,"id":%[2]d,"schema":%q}`, topic, id, text),
	}).FirstErr())
}

func framedItem(id int32, item string) []byte {
	return append(append(frame.Append(nil, id), byte(2*len(item))), item...)
}

func TestSchemaValidationCoversEveryProducer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, ctx := troupetest.Start(t, troupetest.Nodes(3), troupetest.InMemory()), t.Context()
		via, to := kgo.Dialer(cluster.Dial), kgo.DefaultProduceTopic("orders")
		c, txn := dial(t, cluster, via, to), dial(t, cluster, via, to, kgo.TransactionalID("txn"))
		createOn(t, c, 2, "orders", payloadValidation)
		noError(t, txn.BeginTransaction())
		for _, producer := range []*kgo.Client{c, txn} { // there is no _schemas yet
			err := producer.ProduceSync(ctx, kgo.SliceRecord(framedItem(1, "tea"))).FirstErr()
			if !errors.Is(err, kerr.InvalidRecord) {
				t.Errorf("an unknown ID: %v", err)
			}
		}
		noError(t, txn.EndTransaction(ctx, kgo.TryAbort))

		var id int32
		check := func(system *actors.System, routes client.Routes) {
			producer, err := system.Spawn(client.Produce(client.Production{Routes: routes}))
			noError(t, err)
			send := func(second []byte) *protocol.RecordsProduced {
				records := []protocol.Record{{Value: framedItem(id, "tea")}, {Value: second}}
				reply, err := system.AskWait(ctx, producer, &protocol.ProduceRecords{Topic: "orders", Records: records})
				noError(t, err)
				return reply.(*protocol.RecordsProduced)
			}
			id++
			registerExternally(t, c, "orders", id, itemSchema)
			if got := send(nil); got.Failed() || got.Records[0].Offset != int64(2*id-2) {
				t.Errorf("producer %d, a new schema: %+v", id, got)
			}
			for want, bad := range map[string][]byte{"item": framedItem(id, "tea")[:7], "99": framedItem(99, "")} {
				if got := send(bad); got.Code != protocol.InvalidRecord || !strings.Contains(got.Reason, "index 1") ||
					!strings.Contains(got.Reason, want) {
					t.Errorf("producer %d: got %+v, want %s", id, got, want)
				}
			}
		}
		for node := 1; node <= 3; node++ {
			check(cluster.Node(node).System(), cluster.Node(node).Client())
		}
		application, err := native.Connect(ctx, native.Config{Addresses: cluster.Bootstrap(), Env: cluster.Env()})
		noError(t, err)
		check(application.System(), application.Routes())
		noError(t, application.Close(ctx))
	})
}

// Null records need no registry, so they could overtake the records that wait for it.
func TestSchemaValidationKeepsOrderWhileTheRegistryIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, ctx := troupetest.Start(t, troupetest.Nodes(3), troupetest.InMemory()), t.Context()
		c := dial(t, cluster, kgo.Dialer(cluster.Dial), kgo.DefaultProduceTopic("orders"))
		registerExternally(t, c, "orders", 1, itemSchema)
		createOn(t, c, 2, "orders", idValidation)
		noError(t, c.ProduceSync(ctx, &kgo.Record{}).FirstErr())
		cluster.Kill(1)
		for i, value := range [][]byte{framedItem(1, "tea"), nil, framedItem(1, "coffee"), nil} {
			c.Produce(ctx, kgo.SliceRecord(value), func(r *kgo.Record, err error) {
				if err != nil || r.Offset != int64(i+1) {
					t.Errorf("record %d: offset %d, %v", i+1, r.Offset, err)
				}
			})
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(20 * time.Second)
		if c.BufferedProduceRecords() != 4 {
			t.Error("records got a verdict without the registry")
		}
		cluster.Restart(1)
		noError(t, c.Flush(ctx))
	})
}

func TestSchemaValidationHoldsBackDeadLetters(t *testing.T) {
	q := newQueue(t, troupetest.Set("http.listener", "127.0.0.1:0"))
	createOn(t, q.client, 1, "dlq.jobs", config.DeadLettersTaken+"=true", idValidation)
	q.must(q.set(config.DeadLettersTopic, "dlq.jobs", config.DeadLettersCopied, "true"))
	q.fill(1, 1)
	q.work(q.ctx, 1, func(*kgo.Record) kgo.AckStatus { return kgo.AckReject })
	for counted := false; !counted; time.Sleep(10 * time.Millisecond) {
		scrape, err := http.Get("http://" + q.cluster.Node(1).HTTPAddresses()[0] + "/metrics")
		q.must(errors.Join(err, q.ctx.Err()))
		text, err := io.ReadAll(scrape.Body)
		q.must(errors.Join(err, scrape.Body.Close()))
		_, count, found := strings.Cut(string(text), "\ntroupe_schema_rejected_batches_total ")
		counted = found && count[0] != '0'
	}
	q.must(q.set(config.DeadLettersCopied, "false"))
	q.awaitStart(1)
	letters := dial(t, q.cluster, kgo.ConsumeTopics("dlq.jobs")).PollFetches(q.ctx).Records()
	if len(letters) != 1 || letters[0].Value != nil {
		t.Errorf("got %v, want one letter without a copy", letters)
	}
}
