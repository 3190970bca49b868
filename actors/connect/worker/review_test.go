package worker

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/secret"
)

func TestKeysThatAreNotHonouredAreNamedWithoutTheirValues(t *testing.T) {
	secrets, err := secret.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	plugin := connect.Plugin{
		Class: "sink", Sink: func() connect.Sink { return nil },
		Keys: connect.Classify(connect.KeyUnsupported, "No.", "encrypt mode=s3cret"),
	}
	w := &Worker{secrets: secrets, Config: Config{
		Log: slog.Default(), Settings: Settings.Filled(nil),
		Plugins: connect.Plugins{Converters: convert.All, Connectors: []connect.Plugin{plugin}},
	}}
	for key, want := range map[string]string{
		"encrypt": "is not supported", "consumer.override.interceptor.classes": "is not supported",
		"encrpyt": "is unknown", "value.converter.typo": "is unknown", "key.converter.schemas.enable": "has no effect",
		"mode": "", "confluent.license": "",
	} {
		config := connect.Config{"connector.class": "sink", "value.converter": "JsonConverter", key: "s3cret"}
		found, status := w.review(plugin, config), w.configWarnings(config)
		if want == "" && status == "" {
			continue
		}
		if len(found) != 1 || want == "" || found[0].Refused != (want == "is not supported") ||
			!strings.HasPrefix(status, key+" "+want) || strings.Contains(status, "s3cret") {
			t.Errorf("%s: %v, status %q", key, found, status)
		}
	}
}

func TestAStoredConnectorFailsWithTheStepForARemovedValue(t *testing.T) {
	secrets, err := secret.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	plugin := connect.Plugin{Class: "sink", Keys: connect.Removed("Delete it.", "lossy=false")}
	converters := []connect.ConverterPlugin{{Class: "c", Keys: plugin.Keys}}
	w := &Worker{secrets: secrets, Config: Config{
		Log: slog.Default(), Settings: Settings.Filled(nil),
		Plugins: connect.Plugins{Converters: converters, Connectors: []connect.Plugin{plugin}},
	}}
	for _, key := range []string{"lossy", "value.converter.lossy"} {
		for value, fails := range map[string]bool{"true": true, "false": false} {
			_, _, err := w.spec("a", connect.Config{"connector.class": "sink", "value.converter": "c", key: value})
			if (err != nil) != fails || fails && !strings.Contains(err.Error(), "Delete it.") {
				t.Errorf("%s=%s: %v", key, value, err)
			}
		}
	}
}
