package config

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

const tieredOnS3 = "remote.storage.url=s3://b remote.storage.endpoint=http://a remote.storage.access.key.id=id " +
	"remote.storage.session.token=token remote.storage.sse.kms.key.id=kms "

func TestFamiliesInheritWithoutMixingCredentials(t *testing.T) {
	for _, prefix := range []string{BackupConnection, PreviousConnection} {
		for _, c := range []struct{ url, own, want string }{
			{"s3://c", "region=", "http://a id token kms"},
			{"s3://c", "region=r", "http://a r id token kms"},
			{"s3://c", "endpoint=http://a/", "http://a/ id token kms"},
			{"s3://b", "access.key.id=own", "http://a own kms"},
			{"s3://c", "sse.algorithm=AES256", "http://a id token AES256"},
			{"s3://b", "endpoint=http://other", "http://other"},
			{"gs://c", "gcs.access.token=own", "own"},
			{"file:///c", "region=r", ""},
		} {
			b, err := NewBroker(Values{Static: pairs(tieredOnS3 + prefix + c.own)})
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			values := b.Connection(prefix).Resolve(c.url)
			for _, s := range connection.Settings {
				if v := values[s.Name]; v.Text != "" {
					got = append(got, b.String(v.Key))
				}
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("%s%s for %s: %q, want %s", prefix, c.own, c.url, got, c.want)
			}
		}
	}
}

func TestUnusedConnectionSettingsAreWarnedOf(t *testing.T) {
	for more, want := range map[string]int{
		"backup.region=r":                                               0,
		"backup.region=r backup.url=gs://c":                             1,
		"backup.sse.kms.key.id=k backup.url=file:///c":                  1,
		"remote.storage.previous.region=r":                              1,
		"remote.storage.azure.account=a":                                1,
		"remote.storage.azure.account=a iceberg.storage.url=azblob://c": 0,
	} {
		b, err := NewBroker(Values{Static: pairs(tieredOnS3 + more)})
		if err != nil {
			t.Fatal(err)
		}
		if got := b.Warnings(); len(got) != want {
			t.Errorf("%s: %v", more, got)
		}
	}
}
