package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/env/sleep"
)

const (
	orderSchema = `{"type": "record", "name": "Order", "namespace": "shop", "fields": [
	{"name": "id", "type": "long"}, {"name": "customer", "type": "string"},
	{"name": "placed_at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
	{"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
	{"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [
		{"name": "article", "type": "string"}, {"name": "quantity", "type": "int"}]}}}%s]}`
	couponField = `, {"name": "coupon", "type": ["null", "string"], "default": null}`

	ordersPerTransaction = 8
	transactionTicks     = 4
	// malformedEvery-th payment is not JSON, and becomes a dead letter of the Streams application.
	malformedEvery = 50
)

// runCheckout writes each order and its payment in one transaction. The second version of the schema adds coupons.
func runCheckout(ctx context.Context, c *cluster) error {
	encode, err := register(ctx, c.ports, ordersTopic,
		fmt.Sprintf(orderSchema, ""), fmt.Sprintf(orderSchema, couponField))
	if err != nil {
		return err
	}
	options, err := checkoutAccount.login(ctx, c)
	if err != nil {
		return err
	}
	options = append(options, kgo.TransactionalID(checkoutAccount.name))
	for next := 0; ctx.Err() == nil; sleep.For(ctx, time.Second) {
		client, err := newClient(ctx, c.ports, checkoutAccount.name, options...)
		if err != nil {
			return err
		}
		// After an error, such as for a deleted ACL, the next client aborts the transaction.
		for ; err == nil; next += ordersPerTransaction {
			err = sell(ctx, client, encode, next)
		}
		client.Close()
	}
	return nil
}

// sell is one transaction, with the orders from first on.
func sell(ctx context.Context, client *kgo.Client, encode encoder, first int) error {
	var records []*kgo.Record
	for n := first; n < first+ordersPerTransaction; n++ {
		order, payment, err := purchase(n, time.Now())
		if err == nil {
			order, err = encode(order)
		}
		if err != nil {
			return err
		}
		key := fmt.Append(nil, "order-", 10000+n)
		records = append(records, &kgo.Record{Topic: ordersTopic, Key: key, Value: order},
			&kgo.Record{Topic: paymentsTopic, Key: key, Value: payment})
	}
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	if err := batches.ProduceSync(ctx, client, records...); err != nil {
		return err
	}
	for range transactionTicks {
		if !awaitTick(ctx) {
			return ctx.Err()
		}
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}

// purchase returns an order and its payment as JSON.
func purchase(n int, now time.Time) (order, payment []byte, err error) {
	prices := map[string]int{"socks": 95, "bottle": 1250, "backpack": 7990, "boots": 12900, "tent": 24999}
	var items []object
	cents, customer := 0, popular("Amara", "José", "Mei", "Søren", "Priya", "Tom")
	for range 1 + rand.IntN(3) {
		article, quantity := popular("socks", "bottle", "backpack", "boots", "tent"), 1+rand.IntN(2)
		items, cents = append(items, object{"article": article, "quantity": quantity}), cents+quantity*prices[article]
	}
	fields := object{"id": 10000 + n, "customer": customer, "placed_at": now.UnixMilli(), "items": items}
	if n%5 == 0 {
		fields["coupon"], cents = "WELCOME10", cents*9/10
	}
	fields["total"] = json.Number(fmt.Sprintf("%d.%02d", cents/100, cents%100))
	if order, err = json.Marshal(fields); err != nil {
		return nil, nil, err
	}
	method := popular("card", "wallet", "invoice")
	if n%malformedEvery == 0 {
		return order, fmt.Appendf(nil, "order=%d;cents=%d;method=%s", 10000+n, cents, method), nil
	}
	payment, err = json.Marshal(object{
		"order": 10000 + n, "cents": cents, "currency": "EUR", "method": method, "payer": object{"name": customer},
	})
	return order, payment, err
}
