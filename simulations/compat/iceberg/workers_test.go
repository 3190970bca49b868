package iceberg

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/tidwall/gjson"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

func TestSinkOnApacheKafkaSurvivesKilledAndFrozenWorkers(t *testing.T) {
	t.Parallel()
	catalogPort := testkit.PortText(t)
	registry := "http://" + testkit.Address(t)
	jars, store := need.KafkaJars(t), startStore(t, "-s3.port.iceberg="+catalogPort)
	createTableBucket(t, store, "lake")
	catalog := serialize(t, "127.0.0.1:"+catalogPort)
	r, proxy := startReader(t, store.Endpoint), startProxy(t, store)
	kafka := start(t, settings{
		"group.initial.rebalance.delay.ms": "0", "group.min.session.timeout.ms": "1000",
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
	}, process.Kafka(jars, testkit.Address(t), testkit.Address(t), "-Xmx512m", "-XX:+UseSerialGC",
		"-XX:TieredStopAtLevel=1"))
	start(t, settings{"schema.registry.listeners": registry}, process.Troupe(troupe(t), testkit.Address(t), ""))
	tp := createTopic(t, kafka.Addrs(), registry, "orders", nil)
	// A frozen worker loses its partitions, but keeps its task, so only the table can refuse its commit.
	workers := start(t, settings{"bootstrap.servers": kafka.Addrs()[0], "session.timeout.ms": "120000"},
		process.TroupeConnect(troupe(t), testkit.Address(t)), process.TroupeConnect(troupe(t), testkit.Address(t)))
	putConnector(t, workers.Addrs()[0], "lake", settings{
		"connector.class": "iceberg-sink", "topics": tp.name, "tasks.max": "2", "iceberg.mode": "append",
		"iceberg.commit.interval.ms": "500", "iceberg.schema.registry.url": registry, "iceberg.rest.url": catalog,
		"iceberg.rest.prefix": "lake", "iceberg.rest.sigv4.service": "s3", "store.url": proxy.Endpoint,
		"s3.region": process.ObjectRegion, "aws.access.key.id": process.ObjectAccessKey,
		"aws.secret.access.key": process.ObjectSecretKey, "consumer.override.session.timeout.ms": "3000",
		"consumer.override.heartbeat.interval.ms": "300",
	})
	properties := settings{
		"uri": catalog, "prefix": "lake", "rest.sigv4-enabled": "true", "rest.signing-name": "s3",
		"rest.signing-region": process.ObjectRegion, "client.region": process.ObjectRegion,
		"client.access-key-id": process.ObjectAccessKey, "client.secret-access-key": process.ObjectSecretKey,
	}
	orders := table{Name: "kafka.orders", Catalog: properties}
	catchUp := func(version int) (rows, bad []row) {
		tp.produceMix(version)
		rows, bad = tp.consume()
		r.awaitRows(orders, slices.Concat(rows, bad))
		return rows, bad
	}

	awaitTaskOnEach(t, workers.Addrs())
	catchUp(original)
	// If the resumed task hears from its group first, it drops its batch without a commit. That is correct too, so the
	// freeze is repeated until the table has had to refuse one.
	const stale, freezesMax = "the commit is stale", 5
	frozen := workers.Brokers[1]
	for freezes := 0; timesLogged(t, frozen, stale) == 0 || freezes == 0; freezes++ {
		if freezes == freezesMax {
			t.Fatalf("the worker has not logged %q after %d freezes", stale, freezes)
		}
		denied := timesLogged(t, frozen, "AccessDenied")
		proxy.Fail(process.ObjectPut, http.StatusForbidden, -1)
		testkit.Until(t, "a denied upload", func() bool {
			tp.produce(tp.generate(10, tp.orders(withNote)))
			return timesLogged(t, frozen, "AccessDenied") > denied
		})
		frozen.Halt()
		proxy.Fail(process.ObjectPut, 0, 0)
		catchUp(withLongCount)
		frozen.GoOn()
		awaitMembers(t, tp, "connect-lake", len(workers.Brokers))
	}
	tp.produceMix(withTitle)
	workers.Kill(0)
	rows, bad := catchUp(withZip)
	workers.Stop()
	r.check(libraries, orders, rows, orderFilters()...)
	r.checkDeadLetters(table{Name: "kafka_dlq.orders", Catalog: properties}, bad)
}

// serialize returns the URL of a proxy that forwards one request at a time. Before version 4.42, SeaweedFS may
// acknowledge two concurrent commits, keep one, and delete its metadata file.
func serialize(t *testing.T, catalog string) string {
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", catalog // keeps the Host header, which is signed
	}}
	var turn sync.Mutex
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body) // or a frozen client would keep its turn
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		r, response := r.WithContext(t.Context()), httptest.NewRecorder() // a killed client's commit ends in its turn
		r.Body = io.NopCloser(bytes.NewReader(body))
		turn.Lock()
		forward.ServeHTTP(response, r)
		turn.Unlock()
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w)
	})}
	listener, err := process.ListenLoopback()
	must(t, err)
	go func() { _ = server.Serve(listener) }() // until Close
	t.Cleanup(func() { _ = server.Close() })
	return "http://" + listener.Addr().String()
}

// createTableBucket creates a warehouse of SeaweedFS's catalog.
func createTableBucket(t *testing.T, store *process.ObjectServer, name string) {
	body := strings.NewReader(toJSON(t, settings{"name": name}))
	request, err := http.NewRequest(http.MethodPut, store.Endpoint+"/buckets", body)
	must(t, err)
	request.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	_, err = send(signer.SignV4WithServiceType(*request, process.ObjectAccessKey, process.ObjectSecretKey, "",
		process.ObjectRegion, "s3tables"))
	must(t, err)
}

func awaitTaskOnEach(t *testing.T, workers []string) {
	t.Helper()
	testkit.Eventually(t, func() error {
		request, err := http.NewRequest(http.MethodGet, "http://"+workers[0]+"/connectors/lake/status", nil)
		must(t, err)
		status, err := send(request)
		for _, worker := range workers {
			if !strings.Contains(gjson.Get(status, `tasks.#(state=="RUNNING")#.worker_id`).Raw, worker) {
				return fmt.Errorf("%s runs no task: %s: %w", worker, status, err)
			}
		}
		return nil
	})
}

// awaitMembers waits until a group has so many members, each with a partition.
func awaitMembers(t *testing.T, tp *topic, group string, count int) {
	t.Helper()
	testkit.Eventually(t, func() error {
		described, err := tp.admin.DescribeGroups(t.Context(), group)
		if err != nil {
			return err
		}
		busy := 0
		for _, member := range described[group].Members {
			if assigned, ok := member.Assigned.AsConsumer(); ok && len(assigned.Topics) > 0 {
				busy++
			}
		}
		return testkit.Expect(busy == count, "%d members of %s have partitions", busy, group)
	})
}

func timesLogged(t *testing.T, worker *process.Broker, text string) int {
	t.Helper()
	log, err := os.ReadFile(worker.Log)
	must(t, err)
	return bytes.Count(log, []byte(text))
}
