package catalog

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzCredentials checks that what a catalog vends never reaches a store together with the writer's own secret.
func FuzzCredentials(f *testing.F) {
	f.Add("s3://b/t", `{"config":{"s3.access-key-id":"a","s3.secret-access-key":"b","s3.sse.type":"kms"}}`)
	f.Add("gs://b/t", `{"scoped":[{"prefix":"gs://b","config":{"gcs.oauth2.token":"t","expiration-time":9}}]}`)
	f.Add("abfss://c@a.dfs.core.example/t", `{"config":{"adls.sas-token.a":"sig=1"}}`)
	now := time.Unix(1_700_000_000, 0)
	fuzztest.Run(f, func(t *testing.T, location, body string) {
		var response struct {
			Config properties
			Scoped []storageCredential
		}
		if json.Unmarshal([]byte(body), &response) != nil {
			return
		}
		all := credentialsOf(location, response.Config, response.Scoped)
		after := renewalOf(all, now).Sub(now)
		if after < renewalMin || after > renewalMax {
			t.Errorf("renewal after %v", after)
		}
		secret := "own " + body + location // longer than any vended value
		for _, c := range all[:min(len(all), 4)] {
			config, _ := c.access(objectstore.Config{AccessKeyID: "own", SecretAccessKey: secret})
			config.URL = "s3://b"
			for name, value := range config.Settings() {
				if strings.Contains(value.Text, secret) {
					t.Errorf("%s has the writer's secret", name)
				}
			}
		}
	})
}

// cannedResponse is a transport that has the same response to every request.
type cannedResponse struct {
	status int
	body   string
}

func (c cannedResponse) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: c.status, Body: io.NopCloser(strings.NewReader(c.body))}, nil
}

// FuzzResponses checks that only a success loads a table, and only a 404 means that it is missing.
func FuzzResponses(f *testing.F) {
	metadata, err := json.Marshal(format.NewMetadata("0123456789", "s3://b/t", oneColumn("a"), nil, 1))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(uint16(0), `{"metadata-location":"s3://b/t/1.json","config":{"a":1},"metadata":`+string(metadata)+`}`)
	f.Add(uint16(0), `{"identifiers":[{"name":"t"}],"next-page-token":"n"}`)
	f.Add(uint16(204), `{"error":{"message":"no such table"}}`)
	fuzztest.Run(f, func(t *testing.T, above uint16, body string) {
		status := http.StatusOK + int(above)%400
		c := &REST{Client: &http.Client{Transport: cannedResponse{status, body}}, base: "http://127.0.0.1/v1"}
		c.Files = NewFiles(objectstore.Config{AccessKeyID: "a", SecretAccessKey: "b", Endpoint: "http://127.0.0.1:1"})
		defer c.Files.Close()
		v, err := c.Load(t.Context(), Name{Namespace: "n", Table: "t"})
		if err == nil && (status >= 300 || v.Metadata == nil) {
			t.Errorf("status %d loads %+v", status, v)
		}
		if errors.Is(err, ErrNoTable) != (status == http.StatusNotFound) {
			t.Errorf("status %d: %v", status, err)
		}
		if _, err := c.Tables(t.Context(), "n"); err == nil && status >= 300 && status != http.StatusNotFound {
			t.Errorf("status %d lists tables", status)
		}
	})
}
