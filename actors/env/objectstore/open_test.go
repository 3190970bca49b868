package objectstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/env/objectstore/storetest"
)

func TestOpenNamesTheInvalidSettingWithoutSecrets(t *testing.T) {
	for i, test := range []struct {
		change func(*Config)
		want   string
	}{
		{func(c *Config) { c.URL = "" }, "remote.storage.url: expected s3://"},
		{func(c *Config) { c.URL = "/var/objects" }, "remote.storage.url: expected s3://"},
		{func(c *Config) { c.URL = "file://relative/dir" }, "absolute path"},
		{func(c *Config) { c.URL = "ftp://bucket" }, `unsupported scheme "ftp"`},
		{func(c *Config) { c.URL = "gs://bucket" }, "only sent to https://"},
		{func(c *Config) { c.URL = "azblob://bucket" }, "remote.storage.azure.account"},
		{func(c *Config) { c.URL = "s3://id:hunter2@bucket" }, "must not contain credentials"},
		{func(c *Config) { c.URL = "s3://id:hunter2/x@bucket" }, "remote.storage.url"},
		{func(c *Config) { c.URL = "s3://bucket?key=hunter2" }, "query"},
		{func(c *Config) { c.URL = "s3://minio:9000/bucket" }, "invalid bucket name"},
		{func(c *Config) { c.URL = "s3://bucket/a/../b" }, "invalid prefix"},
		{func(c *Config) { c.Endpoint = "127.0.0.1:9" }, "remote.storage.endpoint: expected https://"},
		{func(c *Config) { c.Endpoint = "http://127.0.0.1:9/bucket" }, "remote.storage.endpoint: an endpoint with"},
		{func(c *Config) { c.Endpoint = "http://id:hunter2@127.0.0.1:9" }, "remote.storage.endpoint must not"},
		{func(c *Config) { c.Region = "eu west" }, "remote.storage.region"},
		{func(c *Config) { c.AccessKeyID = "" }, "requires remote.storage.access.key.id"},
		{func(c *Config) { c.SecretAccessKey = "" }, "requires remote.storage.secret.access.key"},
		{func(c *Config) { c.ExternalID = "x" }, "requires remote.storage.role.arn"},
		{func(c *Config) { c.RoleARN = "admin" }, "remote.storage.role.arn: expected"},
		{func(c *Config) { c.STSEndpoint = "sts" }, "remote.storage.sts.endpoint"},
	} {
		config := Config{
			URL: "s3://bucket", Endpoint: "http://127.0.0.1:9", AccessKeyID: "id", SecretAccessKey: "hunter2",
		}
		test.change(&config)
		_, err := Open(config)
		if text := fmt.Sprint(err); !strings.Contains(text, test.want) || strings.Contains(text, "hunter2") {
			t.Errorf("case %d: got %v, want %s", i, err, test.want)
		}
	}
}

func TestEmptySettingsComeFromTheEnvironment(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL", "general")
	t.Setenv("AWS_ENDPOINT_URL_S3", "")
	get := func(value string) string {
		return settingsOf(Config{URL: "s3://bucket", Endpoint: value}).get(connection.Endpoint)
	}
	general := get("")
	t.Setenv("AWS_ENDPOINT_URL_S3", "specific")
	if general != "general" || get("") != "specific" || get("own") != "own" {
		t.Errorf("got %s, %s and %s", general, get(""), get("own"))
	}
}

func TestCallsAfterCloseFailAndTouchNothing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "root")
	store, err := Open(Config{URL: "file://" + dir})
	if err != nil || store.String() != "file://"+dir {
		t.Fatal(store, err)
	}
	store.Close()
	if err := (storetest.Blocking{Store: store}).Create("key", nil); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v", err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the root exists: %v", err)
	}
}

func TestADirectoryBucketIsUnsupported(t *testing.T) {
	s, err := Open(Config{
		URL: "s3://b--use1-az4--x-s3", Endpoint: "http://127.0.0.1:9", AccessKeyID: "a", SecretAccessKey: "b",
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if _, err := s.backend.list(t.Context(), "", "a", 1); err == nil || !strings.Contains(err.Error(), "general") {
		t.Errorf("got %v", err)
	}
}
