package iceberg

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// unusedEndpoint is for readers of tables in files.
var unusedEndpoint = "http://" + testkit.ProcessAddress()

// feed is a topic with the means to fill it and to check its table.
type feed struct {
	*topic
	table   table
	next    func() []*kgo.Record
	live    func(rows []row) []row // nil keeps all
	filters []filter
}

func (f *feed) want() []row {
	rows, _ := f.consume()
	if f.live != nil {
		return f.live(rows)
	}
	return rows
}

// advance produces records in several commits of the table.
func (f *feed) advance(r *reader, commits int) {
	for range commits {
		var rows []row
		records := f.next()
		f.produce(records)
		for _, record := range records {
			rows = append(rows, rowOf(record, nil))
		}
		r.awaitRows(f.table, rows)
	}
}

func latestByKey(rows []row) []row {
	latest := map[string]row{}
	for _, r := range rows {
		if key := string(r["_kafka_key"].([]byte)); r["id"] == nil {
			delete(latest, key)
		} else {
			latest[key] = r
		}
	}
	return slices.Collect(maps.Values(latest))
}

// createFeeds returns tables of Avro, of upserts, of Protobuf and of JSON.
func createFeeds(t *testing.T, brokers []string, registry, warehouse string) []*feed {
	create := func(name, partitioning string, more settings, filters ...filter) *feed {
		tp := createTopic(t, brokers, registry, name, with(settings{
			"iceberg.enable": "true", "iceberg.commit.interval.ms": "100", "iceberg.partition.by": partitioning,
		}, more))
		return &feed{topic: tp, table: tableIn(warehouse, "kafka", name), filters: filters}
	}
	orders := create("orders", "bucket(3, id)", nil, append(orderFilters(), idIs(17))...)
	orders.next = func() []*kgo.Record { return orders.generate(100, orders.orders(withZip)) }
	latest := create("latest", "bucket(2, title)", settings{"cleanup.policy": "compact"}, orderFilters()[6])
	latest.live, latest.next = latestByKey, func() []*kgo.Record {
		tombstone := func(int) ([]byte, row) { return nil, nil }
		return append(latest.generate(50, latest.orders(withZip)), latest.generate(7, tombstone)...)
	}
	protobuf := create("protobuf", "truncate(2, page)", nil, pageFilter)
	protobuf.next = func() []*kgo.Record { return protobuf.generate(50, protobuf.protobufVisits()) }
	json := create("json", "truncate(40, id), day(_kafka_timestamp)", nil, idIs(41))
	json.next = func() []*kgo.Record { return json.generate(50, json.jsonVisits()) }
	return []*feed{orders, latest, protobuf, json}
}

func TestSparkReadsAndMaintainsTables(t *testing.T) {
	t.Parallel()
	need.Java(t)
	registry, catalog := "http://"+testkit.Address(t), "http://"+testkit.Address(t)
	r, warehouse := startReader(t, unusedEndpoint), "file://"+t.TempDir()
	must(t, r.call(new(any), "start_spark", warehouse))
	broker := start(t, settings{
		"iceberg.storage.url": warehouse, "schema.registry.listeners": registry, "iceberg.catalog.listeners": catalog,
	}, process.Troupe(troupe(t), testkit.Address(t), ""))
	feeds := createFeeds(t, broker.Addrs(), registry, warehouse)
	for _, f := range feeds {
		f.advance(r, 3)
	}
	for _, f := range feeds {
		r.check(spark, f.table, f.want(), f.filters...)
	}

	orders, latest := feeds[0], feeds[1]
	for _, statement := range []string{
		"CALL system.rewrite_data_files(table => 'kafka.orders', options => map('rewrite-all', 'true'))",
		"CALL system.rewrite_data_files(table => 'kafka.latest', options => map('rewrite-all', 'true'))",
		"ALTER TABLE kafka.orders SET TBLPROPERTIES ('write.delete.mode' = 'merge-on-read')",
		"DELETE FROM kafka.orders WHERE id % 10 = 3",
		"CALL system.expire_snapshots(table => 'kafka.orders', older_than => TIMESTAMP '2100-01-01')",
	} {
		must(t, r.call(new(any), "spark_sql", statement))
	}
	produced := orders.records
	must(t, r.hasPositionDeletes(orders.table, produced/10))
	orders.live = func(rows []row) []row {
		return slices.DeleteFunc(rows, func(r row) bool { return r["id"].(int) < produced && r["id"].(int)%10 == 3 })
	}
	orders.advance(r, 1)
	latest.advance(r, 1)
	broker.StopOne(0)
	must(t, broker.Start(0))
	latest.advance(r, 1)
	testkit.Eventually(t, func() error { // until the broker has compacted the files from which Spark deleted rows
		orders.advance(r, 1)
		return r.hasPositionDeletes(orders.table, 0)
	})

	for _, f := range feeds[:2] {
		r.check(spark, f.table, f.want())
	}
	for _, f := range feeds {
		r.check(libraries, table{Name: f.table.Name, Catalog: settings{"uri": catalog}}, f.want(), f.filters...)
	}
}

func (r *reader) hasPositionDeletes(tb table, want int) error {
	var d description
	must(r.t, r.call(&d, "describe", tb))
	if got := d.Summary["total-position-deletes"]; got != fmt.Sprint(want) {
		return fmt.Errorf("%s has %q position deletes instead of %d", tb.Name, got, want)
	}
	return nil
}
