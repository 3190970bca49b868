package iceberg

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

func TestPlainJSONHasTypedColumnsAndAnOverflow(t *testing.T) {
	t.Parallel()
	r, warehouse := startReader(t, unusedEndpoint), "file://"+t.TempDir()
	broker := start(t, settings{"iceberg.storage.url": warehouse}, process.Troupe(troupe(t), testkit.Address(t), ""))
	tp := createTopic(t, broker.Addrs(), "", "events", settings{
		"iceberg.enable": "true", "iceberg.commit.interval.ms": "100", "iceberg.value.format": "json",
		"iceberg.partition.by": "day(at)",
	})
	events, at := tableIn(warehouse, "kafka", "events"), time.Date(2024, 3, 1, 10, 0, 0, 0, time.UTC)
	const overflow, mixed = "_kafka_overflow", `{"id":18446744073709551616,"items":[null,{"n":"many"}],"price":1e400}`
	var want []row // each has items, because PyIceberg reads a null list of structs as an empty one
	for _, c := range []struct {
		value   string
		columns row
	}{
		{`{"id":1,"price":1,"at":"2024-03-01T10:00:00Z","items":[{"n":2}],"due":"2024-03-02"}`,
			row{"id": 1, "price": 1, "at": at, "items": []any{row{"n": 2}}, "due": "2024-03-02"}},
		{`{"id":2,"price":1.5,"ID":true,"stock":{"10001":3},"items":[]}`,
			row{"id": 2, "price": 1.5, "ID_2": true, "stock": row{"10001": 3}, "items": []any{}}},
		{`{"id":18446744073709551616,"items":[{"n":1},{"n":"many"}],"price":1e400}`,
			row{"items": []any{row{"n": 1}, row{}}, overflow: mixed}},
		{`{"note":"\ud83d","items":[]}`, row{
			"note": "\ufffd", "items": []any{}, overflow: `{"_kafka_original":"{\"note\":\"\\ud83d\",\"items\":[]}"}`,
		}},
	} {
		record := &kgo.Record{Topic: tp.name, Key: []byte(`{"shop":7}`), Value: []byte(c.value), Timestamp: at}
		tp.produce([]*kgo.Record{record})
		c.columns["_kafka_key_decoded"] = row{"shop": 7}
		want = append(want, rowOf(record, c.columns))
		r.awaitRows(events, want) // so that each record meets the columns of the earlier ones
	}
	r.check(libraries, events, want, filter{"price > 1.25", func(r row) bool { return r["price"] == 1.5 }})
	overflows := func(r row) bool { return r[overflow] == mixed }
	r.check([]string{"duckdb"}, events, want,
		filter{"(_kafka_overflow->>'$.items[1].n') = 'many'", overflows},
		filter{"(_kafka_overflow->>'id')::hugeint = 18446744073709551616", overflows},
		filter{`year("at") = 2024 AND _kafka_key_decoded.shop = 7`, func(r row) bool { return r["at"] != nil }})
}
