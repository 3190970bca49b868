package iceberg

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// startApacheCatalog returns the URL of a version of Apache Iceberg's own REST server, which keeps tables in files.
func startApacheCatalog(t *testing.T, version string) string {
	need.Programs(t, "java")
	jars, port := need.Installed(t, "iceberg-rest/"+version), testkit.PortText(t)
	command := func(dir string, _ settings) (*exec.Cmd, error) {
		cmd := exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", jars+"/*",
			"org.apache.iceberg.rest.RESTCatalogServer")
		cmd.Env = []string{
			"PATH=" + os.Getenv("PATH"), "CATALOG_REST_PORT=" + port, "CATALOG_WAREHOUSE=file://" + dir + "/lake",
			"CATALOG_URI=jdbc:sqlite:" + dir + "/catalog.db",
		}
		return cmd, nil
	}
	start(t, nil, process.Subject{Name: "iceberg-rest", Addr: "127.0.0.1:" + port, Command: command})
	return "http://127.0.0.1:" + port
}

// callTable returns the metadata in the response to a request for a table.
func callTable(t *testing.T, catalog, name, method, body string) (gjson.Result, error) {
	request, err := http.NewRequest(method, catalog+"/v1/namespaces/kafka/tables/"+name, strings.NewReader(body))
	must(t, err)
	response, err := send(request)
	return gjson.Get(response, "metadata"), err
}

// dropColumn commits a schema without a column, as an engine does.
func dropColumn(t *testing.T, catalog, name, column string) {
	m, err := callTable(t, catalog, name, http.MethodGet, "")
	must(t, err)
	schema := m.Get("schemas.#(schema-id==" + m.Get("current-schema-id").Raw + ")")
	fields := schema.Get(fmt.Sprintf("fields.#(name!=%q)#", column))
	_, err = callTable(t, catalog, name, http.MethodPost, `{"requirements": [], "updates": [
		{"action": "add-schema", "schema": {"type": "struct", "fields": `+fields.Raw+`},
			"last-column-id": `+m.Get("last-column-id").Raw+`},
		{"action": "set-current-schema", "schema-id": -1}]}`)
	must(t, err)
}

// awaitMetadata waits until a GJSON path in the metadata of a table has a value.
func awaitMetadata(t *testing.T, catalog, name, path, want string) {
	t.Helper()
	testkit.Eventually(t, func() error {
		m, err := callTable(t, catalog, name, http.MethodGet, "")
		if got := m.Get(path).String(); err == nil && got != want {
			err = fmt.Errorf("%s of %s is %q, want %q", path, name, got, want)
		}
		return err
	})
}

func TestTablesInApacheIcebergsRESTCatalog(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1.8.1", "1.12.0"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			r, registry := startReader(t, unusedEndpoint), "http://"+testkit.Address(t)
			catalog := startApacheCatalog(t, version)
			broker := start(t, settings{
				"iceberg.rest.url": catalog, "schema.registry.listeners": registry,
				"log.iceberg.commit.interval.ms": "200",
			}, process.Troupe(troupe(t), testkit.Address(t), ""))
			create := func(name, mode string) *topic {
				s := settings{"iceberg.enable": "true", "iceberg.mode": mode}
				return createTopic(t, broker.Addrs(), registry, name, s)
			}
			testAppends(r, create("orders", "append"), catalog)
			testUpserts(r, create("latest", "upsert"), catalog)
			visits := table{Name: "kafka.visits", Catalog: settings{"uri": catalog}}
			testRebuild(t, r, settings{"iceberg.rest.url": catalog}, visits)
		})
	}
}

// testAppends adds, widens and renames columns, changes the partitioning, and has all snapshots expire at once.
func testAppends(r *reader, tp *topic, catalog string) {
	orders := table{Name: "kafka." + tp.name, Catalog: settings{"uri": catalog}}
	var rows, bad []row
	for version := range withZip + 1 {
		if version == withTitle {
			tp.alter(settings{"iceberg.partition.by": "day(_kafka_timestamp), bucket(2, id)"})
		}
		encode := tp.orders(version)
		tp.produce(slices.Concat(tp.generate(50, encode), tp.generate(1, corrupt(encode))))
		rows, bad = tp.consume()
		r.awaitRows(orders, slices.Concat(rows, bad))
	}
	awaitMetadata(r.t, catalog, tp.name, "partition-specs.@reverse.0.fields.#.transform", `["day","bucket[2]"]`)
	tp.alter(settings{"iceberg.snapshot.retention.ms": "1000"})
	awaitMetadata(r.t, catalog, tp.name, "snapshots.#", "2") // the last commit, and the one that expires the others
	r.check(libraries, orders, rows, idIs(120))
	r.checkDeadLetters(table{Name: "kafka_dlq." + tp.name, Catalog: orders.Catalog}, bad)
}

// testUpserts replaces and deletes rows, before and after a column is dropped. Later records get a new one.
func testUpserts(r *reader, tp *topic, catalog string) {
	const batch = 60
	tb := table{Name: "kafka." + tp.name, Catalog: settings{"uri": catalog}}
	write := func() []row {
		records := tp.generate(batch, tp.orders(withZip))
		records[batch-1].Value = nil
		tp.produce(records)
		rows, _ := tp.consume()
		r.awaitRows(tb, rows)
		return rows
	}
	write()
	dropColumn(r.t, catalog, tp.name, "note")
	// The writer follows a setting only with the latest schema, so no later row is written to the dropped column.
	tp.alter(settings{"iceberg.partition.by": "paid"})
	awaitMetadata(r.t, catalog, tp.name, "partition-specs.@reverse.0.fields.#.name", `["paid"]`)
	latest := map[string]row{}
	for _, row := range write() {
		key := string(row["_kafka_key"].([]byte))
		latest[key] = row
		if id, ok := row["id"].(int); !ok {
			delete(latest, key)
		} else if id < batch {
			delete(row, "note")
		}
	}
	r.check(libraries, tb, slices.Collect(maps.Values(latest)))
}

func TestDuckDBAttachesTheBuiltInCatalogForTablesInS3(t *testing.T) {
	t.Parallel()
	store, err := process.StartMinIO(need.MinIO(t), t.TempDir(), testkit.Ports(t, 2))
	must(t, err)
	t.Cleanup(store.Kill)
	catalog, registry := "http://"+testkit.Address(t), "http://"+testkit.Address(t)
	r := startReader(t, store.Endpoint)
	broker := start(t, settings{
		"iceberg.storage.url": store.Config("lake").URL, "iceberg.storage.endpoint": store.Endpoint,
		"iceberg.storage.region": process.ObjectRegion, "iceberg.storage.access.key.id": process.ObjectAccessKey,
		"iceberg.storage.secret.access.key": process.ObjectSecretKey, "iceberg.catalog.listeners": catalog,
		"schema.registry.listeners": registry, "log.iceberg.commit.interval.ms": "200",
	}, process.Troupe(troupe(t), testkit.Address(t), ""))
	tp := createTopic(t, broker.Addrs(), registry, "orders", settings{"iceberg.enable": "true"})
	tp.produce(tp.generate(10, tp.orders(withZip)))
	rows, _ := tp.consume()
	earlier := table{Name: "kafka.orders", Catalog: settings{"uri": catalog}}
	r.awaitRows(earlier, rows)
	tp.alter(settings{"iceberg.table.name": "orders_2"})
	r.awaitRows(table{Name: "kafka.orders_2", Catalog: earlier.Catalog}, rows)
	tp.alter(settings{"iceberg.enable": "false"})
	r.check(libraries, earlier, rows)
	request, err := http.NewRequest(http.MethodGet, catalog+"/v1/namespaces/kafka/tables", nil)
	must(t, err)
	body, err := send(request)
	if names := gjson.Get(body, "identifiers.#.name").String(); names != `["orders","orders_2"]` {
		t.Errorf("the catalog lists %s: %v", names, err)
	}
}
