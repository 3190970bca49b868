package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// proxyFormats are the embedded formats of the REST proxy's API v2, each with a schema and a value.
var proxyFormats = []struct {
	name, schema string
	value        any
}{
	{"binary", "", "AP8="},
	{"json", "", document{"name": "José"}},
	{"avro", `{"type":"record","name":"Order","fields":[{"name":"cents","type":"long"}]}`, document{"cents": 1250}},
	{"jsonschema", `{"type":"object","properties":{"cents":{"type":"integer"}}}`, document{"cents": 1250}},
}

// exchangeJSON sends body, unless it is nil, and decodes a successful response into result, unless that is nil.
func exchangeJSON(t *testing.T, method, address, mediaType string, body, result any) {
	t.Helper()
	var content io.Reader
	if body != nil {
		content = strings.NewReader(string(try(json.Marshal(body))(t)))
	}
	request := try(http.NewRequestWithContext(t.Context(), method, address, content))(t)
	request.Header.Set("Content-Type", mediaType)
	if method == http.MethodGet {
		request.Header.Set("Accept", mediaType)
	}
	response := try(http.DefaultClient.Do(request))(t)
	text := try(io.ReadAll(response.Body))(t)
	must(t, response.Body.Close())
	if response.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %s %s", method, address, response.Status, text)
	}
	if result != nil {
		must(t, json.Unmarshal(text, result))
	}
}

// TestKarapaceProxy runs Karapace's REST proxy, which is not in PyPI. KARAPACE is the path of its program
// karapace_rest_proxy.
func TestKarapaceProxy(t *testing.T) {
	program := os.Getenv("KARAPACE")
	if program == "" {
		t.Skip("set KARAPACE to the path of karapace_rest_proxy")
	}
	cluster := troupetest.Start(t, troupetest.Set("group.initial.rebalance.delay.ms", "0"))
	base := startKarapace(t, program, cluster)
	for _, format := range proxyFormats {
		t.Run(format.name, func(t *testing.T) {
			cluster.CreateTopic(format.name, 1)
			embedded, topic := "application/vnd.kafka."+format.name+".v2+json", base+"/topics/"+format.name
			body, want := document{"records": []document{{"value": format.value}}}, []any{format.value}
			if format.schema != "" {
				body["value_schema"] = format.schema
			}
			var produced struct {
				ID int `json:"value_schema_id"`
			}
			exchangeJSON(t, http.MethodPost, topic, embedded, body, &produced)
			if format.schema != "" {
				body = document{"records": body["records"], "value_schema_id": produced.ID}
				exchangeJSON(t, http.MethodPost, topic, embedded, body, nil)
				want = append(want, format.value)
			}
			equal(t, consumeByProxy(t, base, format.name, len(want)), want)
		})
	}
}

func startKarapace(t *testing.T, program string, cluster *troupetest.Cluster) (base string) {
	port := testkit.Port(t)
	registry := try(url.Parse(cluster.SchemaRegistry()))(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	cmd := exec.CommandContext(ctx, program)
	cmd.Env = append(os.Environ(), "KARAPACE_KARAPACE_REST=true", "KARAPACE_LOG_LEVEL=WARNING",
		"KARAPACE_HOST=127.0.0.1", "KARAPACE_ADVERTISED_HOSTNAME=127.0.0.1", fmt.Sprint("KARAPACE_PORT=", port),
		"KARAPACE_BOOTSTRAP_URI="+cluster.Bootstrap()[0],
		"KARAPACE_REGISTRY_HOST="+registry.Hostname(), "KARAPACE_REGISTRY_PORT="+registry.Port())
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait()
	})
	base = fmt.Sprint("http://127.0.0.1:", port)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if response, err := http.Get(base + "/topics"); err == nil || time.Now().After(deadline) {
			must(t, err)
			must(t, response.Body.Close())
			return base
		}
	}
}

// consumeByProxy reads the topic that is named after a format, commits, and checks the committed offset.
func consumeByProxy(t *testing.T, base, format string, count int) (values []any) {
	const plain = "application/vnd.kafka.v2+json"
	instance := base + "/consumers/" + format + "/instances/one"
	exchangeJSON(t, http.MethodPost, base+"/consumers/"+format, plain,
		document{"name": "one", "format": format, "auto.offset.reset": "earliest"}, nil)
	exchangeJSON(t, http.MethodPost, instance+"/subscription", plain, document{"topics": []string{format}}, nil)
	for deadline := time.Now().Add(time.Minute); len(values) < count && time.Now().Before(deadline); {
		var records []document
		exchangeJSON(t, http.MethodGet, instance+"/records?timeout=300",
			"application/vnd.kafka."+format+".v2+json", nil, &records)
		for _, record := range records {
			values = append(values, record["value"])
		}
	}
	partition := document{"topic": format, "partition": 0, "offset": count - 1}
	exchangeJSON(t, http.MethodPost, instance+"/offsets", plain, document{"offsets": []document{partition}}, nil)
	var committed struct{ Offsets []struct{ Offset int } }
	exchangeJSON(t, http.MethodGet, instance+"/offsets", plain,
		document{"partitions": []document{partition}}, &committed)
	equal(t, committed.Offsets, []struct{ Offset int }{{count}})
	exchangeJSON(t, http.MethodDelete, instance, plain, nil, nil)
	return values
}

// TestRegistryRequestsOfKarapace has the requests that the proxy sends in TestKarapaceProxy, and needs no proxy.
func TestRegistryRequestsOfKarapace(t *testing.T) {
	const mediaType = "application/vnd.schemaregistry.v1+json"
	base := troupetest.Start(t).SchemaRegistry()
	for i, typ := range []string{"AVRO", "JSON"} {
		type stored struct {
			ID       int
			Schema   string
			Subjects []string
		}
		var registered, found stored
		format := proxyFormats[2+i]
		exchangeJSON(t, http.MethodPost, base+"/subjects/"+format.name+"-value/versions", mediaType,
			document{"schema": format.schema, "schemaType": typ}, &registered)
		exchangeJSON(t, http.MethodGet, fmt.Sprint(base, "/schemas/ids/", registered.ID, "?includeSubjects=True"),
			mediaType, nil, &found)
		equal(t, found.Schema, format.schema)
		equal(t, found.Subjects, []string{format.name + "-value"})
	}
}
