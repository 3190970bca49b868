package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestRollingPeerSettingsAreNeverSilent(t *testing.T) {
	const mixed = "peer.security.protocol SSL peer.security.protocol.mixed true"
	for settings, want := range map[string]string{
		"peer.secret.accepted t":                                                 "a second secret; remove it",
		"peer.secret.required false":                                             "keep --open",
		"peer.secret.required false protected.mode false":                        "as a node; remove it",
		"peer.secret.required false authorizer.class.name " + StandardAuthorizer: "bypass",
		mixed: "without a certificate; remove it",
		mixed + " security.inter.broker.protocol SSL": "cannot be enforced",
	} {
		static := entries(strings.Fields("peer.listeners 192.0.2.1:9095 peer.secret s " + settings)...)
		b, err := NewBroker(Values{Static: static})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(b.ProtectPeers(), b.Warnings())
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s", settings, got)
		}
	}
}

func TestSettingsOfClientsOnThePeerPortStopTheStart(t *testing.T) {
	for key, value := range map[string]string{"peer.client.secret": "sesame", "peer.client.principal": "User:app"} {
		got := fmt.Sprint(ValidateBroker(key, value))
		if !strings.Contains(got, "to a Kafka listener as a user") || strings.Contains(got, "sesame") {
			t.Errorf("%s: %s", key, got)
		}
	}
}
