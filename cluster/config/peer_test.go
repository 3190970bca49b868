package config

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestTheAddressOfANodeIsNeverGuessed(t *testing.T) {
	for _, listener := range []string{":9095", "0.0.0.0:9095", "[::]:9095"} {
		given := []protocol.ConfigEntry{{Key: "peer.advertised.listeners", Value: "a:9095"}, {Key: "peer.listeners", Value: listener}}
		if b, err := NewBroker(Values{Static: given}); err != nil || b.Peer.Reached != "a:9095" {
			t.Errorf("%s with a name: %v", listener, err)
		}
		if _, err := NewBroker(Values{Static: given[1:]}); err == nil || !strings.Contains(err.Error(), "peer.advertised.listeners") {
			t.Errorf("%s alone: %v", listener, err)
		}
	}
}

func TestThePeerPortIsNoEasierToEnterThanTheClientListeners(t *testing.T) {
	const (
		remote = "protected.mode=false peer.listeners=a:9095 "
		sasl   = "listeners=SASL_PLAINTEXT://a:9092 "
		tls    = "listeners=SSL://a:9092 "
		both   = "listeners=SSL://a:9092,PLAINTEXT://a:9093 "
	)
	for settings, want := range map[string]string{
		remote:                                 "",
		remote + sasl:                          "add peer.secret",
		sasl + "peer.listeners=localhost:9095": "add peer.secret",
		remote + "listeners=SASL_PLAINTEXT://a:9092,PLAINTEXT://localhost:9093": "add peer.secret",
		remote + "listeners=SASL_PLAINTEXT://a:9092,PLAINTEXT://a:9093":         "",
		remote + sasl + "peer.secret=s":                                         "",
		remote + tls + "ssl.client.auth=required":                               "add peer.secret",
		remote + tls: "Clients must use TLS",
		remote + tls + "peer.security.protocol=PLAINTEXT": "",
		remote + both: "",
		remote + both + "inter.broker.listener.name=SSL": "names a TLS listener",
	} {
		var given []protocol.ConfigEntry
		for setting := range strings.FieldsSeq(settings) {
			key, value, _ := strings.Cut(setting, "=")
			given = append(given, protocol.ConfigEntry{Key: key, Value: value})
		}
		b, err := NewBroker(Values{Static: Sort(given)})
		if err != nil {
			t.Fatal(settings, err)
		}
		if err := b.ProtectPeers(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", settings, err, want)
		}
	}
}
