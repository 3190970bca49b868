package main

import (
	"context"
	_ "embed"
	"encoding/binary"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/brianvoe/gofakeit/v7"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

//go:embed testdata/order.avsc
var orderSchema string

// orders generates the same Avro records of about 1 KB in every run. Identifiers are random. Customers, products,
// browsers and the sentences of a note are drawn from pools, so they repeat as they would in a shop.
type orders struct {
	fake                *gofakeit.Faker
	schema              *avro.Schema
	prefix              []byte
	customers           []map[string]any
	products            []string
	browsers, sentences []string
}

// newOrders registers the schema for a topic.
func newOrders(topic string) (*orders, error) {
	registry, err := sr.NewClient(sr.URLs(icebergRegistry))
	if err != nil {
		return nil, err
	}
	var registered sr.SubjectSchema
	err = poll(time.Minute, 100*time.Millisecond, func() (err error) {
		registered, err = registry.CreateSchema(context.Background(), topic+"-value", sr.Schema{Schema: orderSchema})
		return err
	})
	o := generateOrders()
	o.prefix = binary.BigEndian.AppendUint32([]byte{0}, uint32(registered.ID))
	return o, err
}

func generateOrders() *orders {
	f := gofakeit.New(1)
	o := &orders{fake: f, schema: avro.MustParse(orderSchema)}
	for id := range 100_000 {
		o.customers = append(o.customers, map[string]any{
			"id": id, "name": f.Name(), "email": f.Email(), "street": f.Street(), "city": f.City(), "zip": f.Zip(),
		})
	}
	for range 20_000 {
		o.products, o.sentences = append(o.products, f.ProductName()), append(o.sentences, f.Sentence())
	}
	for range 500 {
		o.browsers = append(o.browsers, f.UserAgent())
	}
	return o
}

func (o *orders) record(id int64, at time.Time) (*kgo.Record, error) {
	const noteBytes = 500
	value, err := o.schema.AppendEncode(append(make([]byte, 0, 1280), o.prefix...), o.order(id, at, noteBytes))
	return &kgo.Record{Key: fmt.Append(nil, id), Value: value, Timestamp: at}, err
}

func (o *orders) order(id int64, at time.Time, noteBytes int) map[string]any {
	f, pick := o.fake, o.fake.RandomString
	var items []map[string]any
	for range 1 + f.IntN(6) {
		product := f.IntN(len(o.products))
		items = append(items, map[string]any{
			"sku": fmt.Sprintf("SKU-%06d", product), "name": o.products[product], "quantity": 1 + f.IntN(4),
			"price_cents": 99 + product,
		})
	}
	var note strings.Builder
	for note.Len() < noteBytes {
		note.WriteString(pick(o.sentences) + " ")
	}
	order := map[string]any{
		"id": id, "event_id": f.UUID(), "created_at": at, "deliver_by": at.AddDate(0, 0, f.IntN(10)),
		"status":  pick([]string{"CREATED", "PAID", "SHIPPED", "RETURNED"}),
		"channel": pick([]string{"web", "android", "ios"}), "currency": pick([]string{"EUR", "USD", "JPY"}),
		"total": big.NewRat(int64(f.IntN(100_000)), 100), "weight_kg": float64(f.IntN(20_000)) / 1000,
		"gift": f.IntN(10) == 0, "customer": o.customers[f.IntN(len(o.customers))], "items": items,
		"tags": []string{pick(eventWords), pick(eventWords), pick(eventWords)},
		"attributes": map[string]string{
			"session": fmt.Sprintf("%016x", f.Uint64()), "campaign": pick(eventWords), "language": f.LanguageBCP(),
		},
		"ip": f.IPv4Address(), "user_agent": pick(o.browsers), "note": note.String(),
	}
	if f.IntN(5) == 0 {
		order["coupon"] = fmt.Sprint(pick(eventWords), f.IntN(100))
	}
	return order
}

// backlog is a topic full of orders.
type backlog struct {
	topic          string
	records, bytes int64  // bytes of the values
	head           []byte // the first values
}

// fillOrders creates a topic with about the given bytes of uncompressed orders, whose times span the last day.
func fillOrders(admin *client, topic string, partitions int32, bytes int64) (*backlog, error) {
	source, err := newOrders(topic)
	if err != nil {
		return nil, err
	}
	return fillTopic(admin, topic, partitions, bytes, source.record)
}

// fillTopic is fillOrders for any records of about 1 KB.
func fillTopic(admin *client, topic string, partitions int32, bytes int64,
	generate func(id int64, at time.Time) (*kgo.Record, error),
) (*backlog, error) {
	const headBytes, day = 100e6, 24 * time.Hour
	if err := admin.ready(topic, partitions); err != nil {
		return nil, err
	}
	producer, err := orderProducer(topic)
	if err != nil {
		return nil, err
	}
	defer producer.Close()
	b, produced := &backlog{topic: topic, records: bytes / 1000}, kgo.AbortingFirstErrPromise(producer)
	start := time.Now().Add(-day).Truncate(time.Hour)
	for id := range b.records {
		record, err := generate(id, start.Add(day/time.Duration(b.records)*time.Duration(id)))
		if err != nil {
			return nil, err
		}
		b.bytes += int64(len(record.Value))
		if b.bytes <= headBytes {
			b.head = append(b.head, record.Value...)
		}
		producer.Produce(context.Background(), record, produced.Promise())
	}
	return b, produced.Err()
}

func orderProducer(topic string) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(icebergBroker), kgo.DefaultProduceTopic(topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
}
