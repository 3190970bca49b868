package iceberg

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/avro"

	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// BenchmarkAvroOrders writes Avro records of an online shop into a table, without a broker.
func BenchmarkAvroOrders(b *testing.B) {
	definition, err := os.ReadFile("testdata/order.avsc")
	w := newWorld(b, 1)
	w.check(err)
	w.register(schema.Avro, string(definition))
	random, model := rand.New(rand.NewPCG(1, 1)), avro.MustParse(string(definition))
	vocabulary := strings.Fields(string(definition))
	for range 2000 {
		vocabulary = append(vocabulary, string(noise(random, 1)[:3+random.IntN(6)]))
	}
	words := func(n int) string {
		all := make([]string, n)
		for i := range all {
			all[i] = vocabulary[random.IntN(1+random.IntN(len(vocabulary)))]
		}
		return strings.Join(all, " ")
	}
	var sentences []string
	for range 20_000 {
		sentences = append(sentences, words(8))
	}
	bytes := 0
	for id := range 100_000 {
		var items []map[string]any
		for range 1 + random.IntN(6) {
			items = append(items, map[string]any{"sku": words(1), "name": words(3), "quantity": 2, "price_cents": id})
		}
		note := ""
		for len(note) < 500 {
			note += sentences[random.IntN(len(sentences))]
		}
		value, err := model.AppendEncode(frame.Append(nil, 1), map[string]any{
			"id": id, "event_id": string(noise(random, 32)), "created_at": time.UnixMilli(w.clock), "status": "PAID",
			"deliver_by": time.UnixMilli(w.clock), "channel": "web", "currency": "EUR", "weight_kg": random.Float64(),
			"total": big.NewRat(random.Int64N(100_000), 100), "gift": false, "items": items, "ip": words(2),
			"customer": map[string]any{
				"id": id, "name": words(2), "email": words(3), "street": words(3), "city": words(1), "zip": words(1),
			},
			"attributes": map[string]string{"session": words(2), "campaign": words(1), "language": "en"},
			"tags":       strings.Fields(words(3)), "user_agent": sentences[id%500] + sentences[0], "note": note,
		})
		w.check(err)
		bytes += len(value)
		w.produce(0, fmt.Sprint(id), value)
	}
	cpu := func() float64 {
		var usage syscall.Rusage
		w.check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
	}
	began, rounds := cpu(), 0
	for b.Loop() {
		rounds++
		w.config[tableName] = fmt.Sprint("orders", rounds)
		d, err := w.start()
		w.check(err)
		for records := range slices.Chunk(w.logs[0], 1000) {
			w.check(d.Put(w.ctx, records))
		}
		w.check(d.flush())
	}
	b.ReportMetric(float64(rounds*bytes)/1e6/(cpu()-began), "MB/CPU-s")
}
