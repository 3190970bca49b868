package catalog

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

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
