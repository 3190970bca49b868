package iceberg

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

func startStore(t *testing.T, flags ...string) *process.ObjectServer {
	store, err := process.StartSeaweedFS(need.SeaweedFS(t), t.TempDir(), testkit.Ports(t, 8), flags...)
	must(t, err)
	t.Cleanup(store.Kill)
	return store
}

func startProxy(t *testing.T, store *process.ObjectServer) *process.ObjectProxy {
	proxy, err := process.StartObjectProxy(store.Endpoint)
	must(t, err)
	t.Cleanup(proxy.Close)
	return proxy
}

// storeFaults are injected one in each round.
var storeFaults = []struct {
	kind          process.ObjectRequest
	status, times int
}{
	{process.ObjectTableCommit, process.ObjectUnanswered, 2},
	{process.ObjectAny, http.StatusServiceUnavailable, 8},
	{process.ObjectPut, process.ObjectUnanswered, 6},
	{process.ObjectTableCommit, process.ObjectDropped, 2},
	{process.ObjectAny, process.ObjectDropped, 8},
}

func TestTableEqualsTopicAfterKillsAndStoreFaults(t *testing.T) {
	t.Parallel()
	const warehouse = "s3://" + process.ObjectBucket + "/cluster/iceberg"
	registry := "http://" + testkit.Address(t)
	store := startStore(t)
	r, proxy := startReader(t, store.Endpoint), startProxy(t, store)
	members := process.Members(troupe(t), 3, testkit.Ports(t, 9))
	members[0] = members[0].With(settings{"schema.registry.listeners": registry})
	brokers := start(t, settings{
		"remote.storage.url": store.Config("cluster").URL, "remote.storage.endpoint": proxy.Endpoint,
		"remote.storage.region": process.ObjectRegion, "remote.storage.access.key.id": process.ObjectAccessKey,
		"remote.storage.secret.access.key": process.ObjectSecretKey, "remote.log.manager.task.interval.ms": "500",
	}, members...)
	tp := createTopic(t, brokers.Addrs(), registry, "orders",
		settings{"remote.storage.enable": "true", "local.retention.ms": "200"})
	tp.produceMix(original)
	tp.awaitRemoteOnly()

	orders, deadLetters := tableIn(warehouse, "kafka", "orders"), tableIn(warehouse, "kafka_dlq", "orders")
	tp.alter(settings{
		"iceberg.enable": "true", "iceberg.commit.interval.ms": "100", "iceberg.snapshot.retention.ms": "1000",
		"local.retention.ms": "-2",
	})
	for version, fault := range storeFaults {
		before := proxy.Count(fault.kind)
		proxy.Fail(fault.kind, fault.status, fault.times)
		testkit.Eventually(t, func() error {
			tp.produceMix(version)
			if proxy.Count(fault.kind) <= before+fault.times {
				return fmt.Errorf("the store has had too few requests for the fault %v", fault)
			}
			return nil
		})
		if version%2 == 0 {
			writer := tp.leaderOfFirstPartition()
			brokers.Kill(writer)
			must(t, brokers.Start(writer))
		}
	}
	tp.produceMix(withZip)
	rows, bad := tp.consume()
	r.awaitRows(orders, slices.Concat(rows, bad))
	r.awaitTidy(store, orders, rows)
	r.awaitTidy(store, deadLetters, bad)
	brokers.Stop()
	r.check(libraries, orders, rows, orderFilters()...)
	r.checkDeadLetters(deadLetters, bad)
}

// produceMix writes orders of a version and of the first one, corrupt records, and transactions of both outcomes.
func (tp *topic) produceMix(version int) {
	tp.t.Helper()
	orders := tp.orders(version)
	tp.produce(slices.Concat(tp.generate(200, orders), tp.generate(2, corrupt(orders))))
	tp.transact(slices.Concat(tp.generate(20, orders), tp.generate(2, corrupt(orders))), kgo.TryAbort)
	tp.transact(slices.Concat(tp.generate(40, orders), tp.generate(20, tp.orders(original))), kgo.TryCommit)
}

func (tp *topic) awaitRemoteOnly() {
	testkit.Eventually(tp.t, func() error {
		starts, err := tp.admin.ListLocalLogStartOffsets(tp.t.Context(), tp.name)
		for p := range int32(partitions) {
			if start, _ := starts.Lookup(tp.name, p); start.Offset <= 0 {
				return fmt.Errorf("the local log of partition %d starts at %+v: %w", p, start, err)
			}
		}
		return nil
	})
}

// leaderOfFirstPartition returns the index of the broker that writes the table.
func (tp *topic) leaderOfFirstPartition() (index int) {
	testkit.Eventually(tp.t, func() error {
		topics, err := tp.admin.ListTopics(tp.t.Context(), tp.name)
		if index = int(topics[tp.name].Partitions[0].Leader) - 1; index < 0 {
			return fmt.Errorf("partition 0 has no leader: %w", err)
		}
		return nil
	})
	return index
}

// awaitTidy waits until the data files in the store are those of the table's snapshots, and compaction has left
// at most one for each hour of the rows.
func (r *reader) awaitTidy(store *process.ObjectServer, tb table, rows []row) {
	r.t.Helper()
	hours := map[int64]bool{}
	for _, row := range rows {
		hours[row["_kafka_timestamp"].(time.Time).Unix()/3600] = true
	}
	client, err := minio.New(strings.TrimPrefix(store.Endpoint, "http://"), &minio.Options{
		Creds:  credentials.NewStaticV4(process.ObjectAccessKey, process.ObjectSecretKey, ""),
		Region: process.ObjectRegion,
	})
	must(r.t, err)
	const bucket = "s3://" + process.ObjectBucket + "/"
	options := minio.ListObjectsOptions{Prefix: strings.TrimPrefix(tb.Location, bucket) + "/data/", Recursive: true}
	testkit.Eventually(r.t, func() error {
		var referenced, stored []string
		if err := r.call(&referenced, "referenced", tb); err != nil {
			return err
		}
		for object := range client.ListObjectsIter(r.t.Context(), process.ObjectBucket, options) {
			must(r.t, object.Err)
			stored = append(stored, bucket+object.Key)
		}
		slices.Sort(referenced)
		slices.Sort(stored)
		if referenced = slices.Compact(referenced); !slices.Equal(stored, referenced) || len(stored) > len(hours) {
			return fmt.Errorf("%s should have at most %d files, all referenced\nstored: %s\nreferenced: %s",
				tb.Name, len(hours), stored, referenced)
		}
		return nil
	})
}

// checkDeadLetters accepts any reason that is not empty.
func (r *reader) checkDeadLetters(tb table, want []row) {
	r.t.Helper()
	var got []row
	must(r.t, r.call(&got, "read_pyiceberg", tb, "reason != ''"))
	reasons := map[string]any{}
	place := func(r row) string { return fmt.Sprint(r["_kafka_partition"], "/", r["_kafka_offset"]) }
	for _, letter := range got {
		reasons[place(letter)] = letter["reason"]
	}
	for _, letter := range want {
		letter["reason"] = reasons[place(letter)]
		if letter["reason"] == nil {
			r.t.Errorf("there is no dead letter with a reason for %s", place(letter))
		}
	}
	r.check(libraries, tb, want)
}
