package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/schema/codec"
)

const (
	viewsTopic     = "page-views"
	countsTopic    = "page-view-counts"
	logsTopic      = "service-logs"
	alertsTopic    = "alerts"
	metricsTopic   = "host-metrics"
	positionsTopic = "truck-positions"
	probesTopic    = "verifier"
	ordersTopic    = "orders"
	paymentsTopic  = "payments"
	revenueTopic   = "revenue"
	deadTopic      = "dead-letters"
	signupsTopic   = "signups"
	tripsTopic     = "truck-trips"
	totalsTopic    = "truck-totals"

	partitions = 3
	tick       = 500 * time.Millisecond // between a producer's batches; the CPU cost is per batch
	backoff    = 100 * time.Millisecond
	logRate    = 120
)

// feed describes a producer.
type feed struct {
	clientID, topic string
	rate            float64 // records per second
	steady          bool    // the rate does not follow the traffic
	event           func(n int, now time.Time) (key string, value object)
	schema          string   // Avro; without one, values are JSON
	account         *account // nil for an unauthenticated client
}

var feeds = []feed{
	{clientID: "website", topic: viewsTopic, rate: 200, event: pageView},
	{clientID: "log-shipper", topic: logsTopic, rate: logRate, event: logLine},
	{clientID: "metrics-agent", topic: metricsTopic, rate: hosts, steady: true, event: hostMetrics},
	{clientID: "fleet-gateway", topic: positionsTopic, rate: trucks, steady: true, event: truckPosition,
		schema: positionSchema, account: &fleetAccount},
}

func createTopics(ctx context.Context, client *kgo.Client) error {
	create := func(partitions int32, settings map[string]*string, topics ...string) error {
		created, err := kadm.NewClient(client).CreateTopics(ctx, partitions, nodeCount, settings, topics...)
		if err = cmp.Or(err, created.Error()); err != nil {
			return fmt.Errorf("creating the topics: %w", err)
		}
		return nil
	}
	var table map[string]*string
	if withConnect { // otherwise the binary has no table writer
		table = map[string]*string{
			"iceberg.enable": new("true"), "iceberg.commit.interval.ms": new("5000"),
			"iceberg.snapshot.retention.ms": new("300000"),
		}
	}
	if err := cmp.Or(create(1, table, ordersTopic), create(1, nil, revenueTopic, deadTopic, signupsTopic, totalsTopic),
		create(partitions, nil, countsTopic, logsTopic, alertsTopic, metricsTopic, positionsTopic, probesTopic,
			paymentsTopic, tripsTopic)); err != nil {
		return err
	}
	// Short segments and a short local retention move the local start within the demo's first minute.
	return create(partitions, map[string]*string{
		"remote.storage.enable": new("true"), "segment.ms": new("10000"), "local.retention.ms": new("10000"),
		"retention.bytes": new("16777216"),
	}, viewsTopic)
}

// newClient returns a client that finds new leaders promptly and abandons its requests when ctx ends.
func newClient(ctx context.Context, p ports, id string, opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{kgo.WithContext(ctx), kgo.SeedBrokers(p.brokers()...), kgo.ClientID(id),
		kgo.MetadataMinAge(backoff), kgo.FetchMaxWait(time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return backoff })}, opts...)...)
}

// awaitTick wakes all clients together, so that their batches share flushes and replica fetches.
func awaitTick(ctx context.Context) bool {
	return sleep.For(ctx, time.Until(time.Now().Truncate(tick).Add(tick)))
}

func (f feed) run(ctx context.Context, c *cluster, opts ...kgo.Opt) (err error) {
	var encode encoder
	if f.schema != "" {
		encode, err = register(ctx, c.ports, f.topic, f.schema)
	}
	if f.account != nil && err == nil {
		opts, err = f.account.login(ctx, c)
	}
	if err != nil {
		return err
	}
	client, err := newClient(ctx, c.ports, f.clientID, opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	for n := 0; ctx.Err() == nil; awaitTick(ctx) {
		now, count := time.Now(), f.rate*tick.Seconds()
		if !f.steady {
			count *= traffic(now)
		}
		for end := n + int(count); n < end; n++ {
			key, event := f.event(n, now)
			value, err := json.Marshal(event)
			if err == nil && encode != nil {
				value, err = encode(value)
			}
			if err != nil {
				return err
			}
			// A failed produce does not end the demo: the user may have deleted the topic.
			client.Produce(ctx, &kgo.Record{Topic: f.topic, Key: []byte(key), Value: value}, nil)
		}
	}
	return nil
}

type encoder func(document []byte) ([]byte, error)

// register adds the versions of a topic's Avro schema, and returns the conversion from JSON to the last one.
func register(ctx context.Context, p ports, topic string, versions ...string) (encode encoder, err error) {
	for _, text := range versions {
		if encode, err = registerSchema(ctx, p, topic, sr.Schema{Schema: text}); err != nil {
			break
		}
	}
	return encode, err
}

func registerSchema(ctx context.Context, p ports, topic string, schema sr.Schema) (encoder, error) {
	web := httpclient.New(httpclient.Options{Timeout: 5 * time.Second})
	registry, err := sr.NewClient(sr.URLs(p.registries()...), sr.HTTPClient(web))
	if err != nil {
		return nil, err
	}
	encode, err := retry(ctx, func() (encoder, error) {
		s, err := registry.CreateSchema(ctx, topic+"-value", schema)
		if err != nil {
			return nil, err
		}
		return codec.New(registry).Encoder(ctx, s.Subject, s.Version, "")
	})
	if err != nil {
		return nil, fmt.Errorf("registering the schema of %s: %w", topic, err)
	}
	return encode, nil
}

// retry repeats a setup step for up to startTimeout, because the user may already have killed a node.
func retry[T any](ctx context.Context, step func() (T, error)) (T, error) {
	for began := time.Now(); ; {
		if result, err := step(); err == nil || time.Since(began) > startTimeout || !sleep.For(ctx, tick) {
			return result, err
		}
	}
}

// retryStep is retry for a step without a result.
func retryStep(ctx context.Context, step func() error) error {
	_, err := retry(ctx, func() (struct{}, error) { return struct{}{}, step() })
	return err
}
