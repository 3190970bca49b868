package iceberg

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestARefusedTokenIsRenewed(t *testing.T) {
	for _, status := range []int{401, 403, 419} {
		t.Run(fmt.Sprint(status), func(t *testing.T) { testRenewal(t, status) })
	}
}

func testRenewal(t *testing.T, status int) {
	var issued atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch user, secret, _ := r.BasicAuth(); {
		case r.URL.Path == "/v1/oauth/tokens" && user+secret+r.FormValue("scope") == "idsecretcatalog":
			_, _ = fmt.Fprintf(w, `{"access_token":"t%d","token_type":"bearer","expires_in":3600}`, issued.Add(1))
		case r.Header.Get("Authorization") != "Bearer t2":
			w.WriteHeader(status)
		case r.URL.String() == "/v1/config?warehouse=a+b":
			_, _ = fmt.Fprint(w, `{"overrides":{"prefix":"x%2Fy"}}`)
		case r.URL.String() == "/v1/x%2Fy/namespaces/kafka/tables/orders":
			_, _ = fmt.Fprint(w, `{"metadata-location":"s3://b/m","metadata":{}}`)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()
	settings := connect.Config{
		restURL: server.URL, "iceberg.rest.credential": "id:secret", "iceberg.rest.warehouse": "a b",
	}
	lake, err := NewLake(LakeConfig{Settings: settings})
	if err != nil {
		t.Fatal(err)
	}
	defer lake.Close()
	if _, _, err := lake.Metadata(t.Context(), "kafka", "orders"); !errors.Is(err, connect.ErrRetriable) {
		t.Errorf("with the first token: %v", err)
	}
	if file, _, err := lake.Metadata(t.Context(), "kafka", "orders"); file != "s3://b/m" {
		t.Errorf("with the second token: %v", err)
	}
	if _, _, err := lake.Metadata(t.Context(), "kafka", "other"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing table: %v", err)
	}
}

func TestCheck(t *testing.T) {
	notACatalog := httptest.NewServer(http.NotFoundHandler())
	defer notACatalog.Close()
	dir := "file://" + t.TempDir()
	for want, config := range map[string]connect.Config{
		"":                 {storageURL: dir},
		"url or iceberg":   {},
		"must be s3://":    {storageURL: "ftp://bucket"},
		"has one topic":    {storageURL: dir, tableName: "t", "topics": "a,b"},
		"only committed":   {storageURL: dir, "consumer.override.isolation.level": "read_uncommitted"},
		"/v1/config: 404":  {restURL: notACatalog.URL},
		"set only one of ": {restURL: notACatalog.URL, "iceberg.rest.token": "t", "iceberg.rest.credential": "a:b"},
	} {
		if got := check(t.Context(), config); !strings.Contains(fmt.Sprint(got), want) || (got == nil) != (want == "") {
			t.Errorf("%v: got %v, want %q", config, got, want)
		}
	}
}

func TestWhatChangesValuesBeforeTheSinkIsReported(t *testing.T) {
	const converter = "value.converter"
	for want, config := range map[string]connect.Config{
		"[]":              {"transforms": "t", "transforms.t.unix.precision": "seconds", "errors.tolerance": "none"},
		"truncated":       {"transforms": "t", "transforms.t.unix.precision": "microseconds"},
		"undecoded":       {"transforms": "t", "transforms.t.type": "MaskField$Value"},
		"Connect's types": {converter: "ProtobufConverter"},
		"rounded":         {converter: "JsonConverter", converter + ".schemas.enable": "false", "transforms": "t"},
		"skipped":         {converter: "JsonConverter", "errors.tolerance": "all"},
	} {
		if got := review(config); len(got) > 1 || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%v: got %v, want %q", config, got, want)
		}
	}
}
