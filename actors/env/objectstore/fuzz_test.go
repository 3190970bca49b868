package objectstore

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzOpen has a URL or a table's location, and an endpoint. Opening a store makes no request.
func FuzzOpen(f *testing.F) {
	f.Add("s3://bucket/a/b", "https://store.example:9000")
	f.Add("gs://bucket/a%20b", "")
	f.Add("azblob://container/a", "https://account.blob.core.example/account")
	f.Add("abfss://container@account.dfs.core.windows.net/a b", "")
	f.Add("file:///a/b", "")
	fuzztest.Usual.Plus(4<<20).Run(f, func(t *testing.T, address, endpoint string) { // validation compiles patterns
		values := map[string]string{
			connection.Endpoint: endpoint, connection.Region: "eu-central-1", connection.AzureAccount: "account",
			connection.AccessKeyID: "id", connection.SecretAccessKey: "secret", connection.AzureSAS: "sig=1",
			connection.GoogleToken: "token",
		}
		config := Config{URL: address, Connection: &connection.Family{
			Key: func(name string) string { return name },
			Get: func(name string) string { return values[name] },
		}}
		store, err := OpenLocation(config, address)
		if err == nil {
			store.Close()
		}
		store, err = Open(config)
		if err != nil {
			return
		}
		store.Close()
		if strings.Contains(address, "%") || !strings.Contains(address, "://") {
			return // a location has an authority, and no percent-encoding
		}
		store, err = OpenLocation(config, config.Location())
		if err != nil {
			t.Fatalf("%q opens, but not its location %q: %v", address, config.Location(), err)
		}
		store.Close()
	})
}
