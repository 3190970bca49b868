package icebergcatalog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/httpauth"
)

// testImage has topics with a table, except for "off". User:ANONYMOUS may read most of them.
func testImage() *image.Image {
	var records []image.Record
	for i, name := range []string{"a.b", "seen", "secret", "recreated", "empty", "off"} {
		grant := protocol.ACL{Resource: protocol.ACLTopic, Name: name, Pattern: protocol.ACLLiteral, Host: "*",
			Principal: acl.Anonymous, Operation: protocol.ACLRead, Permission: protocol.ACLAllow}
		switch name {
		case "seen":
			grant.Operation = protocol.ACLDescribe
		case "secret":
			grant.Principal = "User:other"
		}
		records = append(records, &image.TopicCreated{Name: name, ID: protocol.TopicID{byte(i + 1)}},
			&image.ACLAdded{ACL: grant}, &image.ConfigChanged{
				Resource: protocol.ResourceTopic, Name: name,
				Key: config.IcebergEnable, Value: fmt.Sprint(name != "off"),
			})
	}
	img, _ := image.Empty().Apply(0, records)
	return img
}

func TestCatalogServesTheTablesThatTheCallerMaySee(t *testing.T) {
	img, denials := testImage(), 0
	owners := map[string]byte{"kafka.a_b": 1, "kafka_dlq.a_b": 1, "other.a_b": 1, "kafka.seen": 2, "kafka_dlq.seen": 2,
		"kafka.secret": 3, "kafka.recreated": 3, "kafka.off": 6, "kafka.before": 1, "kafka.deleted": 9,
		"kafka.secret_before": 3, "kafka.../other/a_b": 1}
	var outage error
	var agent string
	handler := httpauth.Guard(httpauth.Config{
		Anonymous: true, Policy: &acl.Policy{}, Image: testImage, Now: time.Now, Refuse: Refuse,
		Audit: func(audit.Entry) { denials++ },
	}, NewHandler(Config{
		Namespace: "kafka", Image: func() *image.Image { return img }, Logger: slog.New(slog.DiscardHandler),
		S3Endpoint: "http://127.0.0.1:23900",
		List: func(context.Context, string) ([]string, error) {
			return []string{"a_b", "before", "deleted", "secret", "secret_before", "stray"}, outage
		},
		Load: func(_ context.Context, namespace, name string) (string, []byte, error) {
			owner, ok := owners[namespace+"."+name]
			if !ok {
				return "", nil, fs.ErrNotExist
			}
			id := protocol.TopicID{owner}.String()
			return "s3://bucket/" + name, fmt.Appendf(nil, `{"properties":{"troupe.topic.id":%q}}`, id), outage
		},
	}))
	expect := func(request string, status int, want string) {
		t.Helper()
		method, path, _ := strings.Cut(request, " ")
		w := httptest.NewRecorder()
		r := httptest.NewRequest(method, "/v1"+path, nil)
		r.Header.Set("User-Agent", agent)
		handler.ServeHTTP(w, r)
		body := w.Body.String()
		if w.Code != status || !strings.Contains(body, want) || status != 200 && strings.Contains(body, "bucket") {
			t.Errorf("%s: %d %s, want %d %s", request, w.Code, body, status, want)
		}
	}
	const tables = " /namespaces/kafka/tables"
	expect("GET /config?warehouse=any", 200, `"HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}"`)
	expect("GET /namespaces", 200, `[["kafka"],["kafka_dlq"]]`)
	expect("GET /namespaces?parent=kafka", 200, `{"namespaces":[]}`)
	expect("GET /namespaces/kafka", 200, `"namespace":["kafka"]`)
	expect("HEAD /namespaces/kafka_dlq", 204, "")
	expect("GET /namespaces/other/tables", 404, "NoSuchNamespaceException")
	expect("GET"+tables, 200, `[{"name":"a_b","namespace":["kafka"]},{"name":"before","namespace":["kafka"]},`+
		`{"name":"off","namespace":["kafka"]},{"name":"seen","namespace":["kafka"]}]`)
	expect("GET"+tables+"/off", 200, `"s3://bucket/off"`)
	expect("GET"+tables+"/before", 200, `"s3://bucket/before"`)
	expect("GET"+tables+"/..%2Fother%2Fa_b", 404, "NoSuchTableException")
	agent = "duckdb/v1.5.5(linux_amd64) python/3.11"
	expect("GET"+tables+"/a_b", 200, `{"config":{},`)
	agent = "PyIceberg/0.11"
	expect("GET"+tables+"/a_b", 200, `"s3.path-style-access":"true"},"metadata":{"properties"`)
	expect("GET /namespaces/kafka_dlq/tables/a_b", 200, `"metadata-location":"s3://bucket/a_b"`)
	expect("GET /namespaces/other/tables/a_b", 404, "NoSuchTableException")
	expect("HEAD"+tables+"/seen", 204, "")
	expect("GET"+tables+"/seen", 403, "needs READ on topic seen")
	expect("GET /namespaces/kafka_dlq/tables/seen", 403, "needs READ on topic seen")
	for _, name := range []string{"secret", "recreated", "empty", "deleted", "secret_before", "missing"} {
		expect("GET"+tables+"/"+name, 404, `"Table does not exist: kafka.`+name+`"`)
		expect("HEAD"+tables+"/"+name, 404, "")
	}
	if denials != 8 {
		t.Errorf("%d audit entries, want 8", denials)
	}
	expect("POST"+tables+"/a_b/metrics", 204, "")
	for _, request := range []string{"POST /namespaces", "POST" + tables + "/a_b", "DELETE" + tables + "/a_b"} {
		expect(request, 403, `{"error":{"code":403,"type":"ForbiddenException","message":"The catalog is read-only`)
	}
	outage = errors.New("s3://bucket is down")
	expect("GET"+tables+"/a_b", 503, "ServiceUnavailableException")
	expect("GET"+tables, 503, "ServiceUnavailableException")
}
