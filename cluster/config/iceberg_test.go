package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func pairs(text string) (out []protocol.ConfigEntry) {
	for _, pair := range strings.Fields(text) {
		key, value, _ := strings.Cut(pair, "=")
		out = append(out, protocol.ConfigEntry{Key: key, Value: value})
	}
	return Sort(out)
}

func TestIcebergBrokerSettingsAreHonouredRefusedOrWarnedOf(t *testing.T) {
	const (
		store = "iceberg.storage.url=s3://b/p "
		rest  = "iceberg.rest.url=http://127.0.0.1:23181 "
		scram = store + "listeners=SASL_SSL://:9092 sasl.enabled.mechanisms=SCRAM-SHA-256 "
	)
	for static, want := range map[string]string{
		store + "remote.storage.region=r":                                                             "",
		rest + "iceberg.rest.credential=a:b iceberg.rest.scope=s":                                     "",
		rest + "iceberg.rest.credential=secret":                                                       "",
		scram + "iceberg.catalog.listeners=https://:23181 listener.name.iceberg.ssl.client.auth=none": "",

		scram + "iceberg.catalog.listeners=http://:23181":         "Iceberg catalog would receive passwords",
		"iceberg.catalog.listeners=http://:23181":                 "no effect without iceberg.storage.url",
		store + "iceberg.rest.token=secret":                       "no effect without iceberg.rest.url",
		rest + "iceberg.rest.scope=s":                             "no effect without iceberg.rest.credential",
		rest + "iceberg.rest.credential=a:b iceberg.rest.token=t": "contradicts",
		store + "iceberg.namespace=a.b":                           "lower-case",
		store + "iceberg.schema.registry.url=http://a,b":          "a list of URLs",
	} {
		var got string
		if b, err := NewBroker(Values{Static: pairs(static)}); err != nil {
			got = err.Error()
		} else if warnings := b.Warnings(); len(warnings) > 0 {
			got = fmt.Sprint(warnings)
		}
		if !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, " secret ") {
			t.Errorf("%s: got %q, want %q", static, got, want)
		}
	}
}

func TestTableSettingsIncludeBrokerDefaults(t *testing.T) {
	b, err := NewBroker(Values{
		Static: pairs("log.cleanup.policy=compact"), Default: pairs("log.iceberg.commit.interval.ms=500"),
	})
	if err != nil {
		t.Fatal(err)
	}
	got := b.TableSettings("a.b", pairs("iceberg.mode=append"))
	for _, want := range pairs("cleanup.policy=compact delete.retention.ms=86400000 iceberg.commit.interval.ms=500 " +
		"iceberg.mode=append iceberg.table.name=a_b iceberg.on.data.loss=stop") {
		if got[want.Key] != want.Value {
			t.Errorf("%s is %q, want %q", want.Key, got[want.Key], want.Value)
		}
	}
}
