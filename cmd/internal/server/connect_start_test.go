package server

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// TestAWorkerServesOtherMachinesIfItAsksWhoTheyAre, on all of its listeners.
func TestAWorkerServesOtherMachinesIfItAsksWhoTheyAre(t *testing.T) {
	for want, all := range map[bool][]connect.Config{
		true:  {{usersSetting: "users"}, {"listeners": "HTTPS://:1", "listeners.https.ssl.client.auth": "required"}},
		false: {{}, {"ssl.client.auth": "required"}, {"listeners": "https://:1,http://:2", "ssl.client.auth": "required"}, {"listeners": "https://:1", "ssl.client.auth": "requested"}},
	} {
		for _, config := range all {
			if asksWho(config) != want {
				t.Errorf("%v: %v", config, !want)
			}
		}
	}
}
