package shell

import (
	"strings"
	"testing"
)

// CVE-2026-10143: a broker named so many iterations that its client never came back. The CLI, workers and mirrors all log in this way.
func TestABrokerCannotFreezeWhoLogsIn(t *testing.T) {
	for iterations, taken := range map[string]bool{"4096": true, "2000000": false} {
		m, err := (&SaslFlags{User: "alice", Password: "secret", Name: "SCRAM-SHA-256"}).mechanism(nil)
		if err != nil {
			t.Fatal(err)
		}
		talk, first, err := m.Authenticate(t.Context(), "broker")
		if err != nil {
			t.Fatal(err)
		}
		_, nonce, _ := strings.Cut(string(first), ",r=")
		if _, _, err := talk.Challenge([]byte("r=" + nonce + "x,s=c2FsdA==,i=" + iterations)); (err == nil) != taken {
			t.Errorf("%s iterations: %v", iterations, err)
		}
	}
}
