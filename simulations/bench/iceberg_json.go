package main

import (
	"encoding/json"
	"fmt"
	"math/big"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
)

const icebergJSON = "iceberg: backfill of 1 KB JSON records, 8 partitions"

// jsonRecord is an order as plain JSON. Its note is shorter, to make up for the names of the fields.
func (o *orders) jsonRecord(id int64, at time.Time) (*kgo.Record, error) {
	const noteBytes = 50
	order := o.order(id, at.UTC().Truncate(time.Millisecond), noteBytes)
	order["total"] = json.Number(order["total"].(*big.Rat).FloatString(2))
	value, err := json.Marshal(order)
	return &kgo.Record{Key: fmt.Append(nil, id), Value: value, Timestamp: at}, err
}

// icebergJSONRow has the broker infer the columns of values without a schema, and decode their keys.
func (r *run) icebergJSONRow() error {
	return r.withWarehouse(func(broker *process.Broker, admin *client) error {
		b, err := fillTopic(admin, "events", 8, r.icebergMB*1e6, generateOrders().jsonRecord)
		if err == nil {
			err = alterTopic(b.topic, map[string]string{"iceberg.value.format": "json"})
		}
		if err != nil {
			return err
		}
		r.progress("%d records of %d bytes on average", b.records, b.bytes/b.records)
		w := brokerWriter(broker, b.topic)
		measure := func() (sample, error) { return r.backfill(w, b) }
		return r.interleave(icebergJSON, []turn{{label: w.label, measure: measure}}, nil)
	})
}
