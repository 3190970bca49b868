package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
)

// TestPropertiesOfAnotherClusterOpenIt, whatever the flags of the command say about its own.
func TestPropertiesOfAnotherClusterOpenIt(t *testing.T) {
	l, _ := newLiveNode(t, 24_000)
	a := &app{terminal: terminal{getenv: func(string) string { return "" }}}
	a.sasl.user, a.tls.on = "bob", true
	const module = `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="`
	for _, c := range []struct {
		password, mechanism string
		good                bool
	}{{"secret", "SCRAM-SHA-256", true}, {"wrong", "SCRAM-SHA-256", false}} {
		opts, err := a.login(connect.Config{
			"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": c.mechanism, "sasl.jaas.config": module + c.password + `";`, "fetch.min.bytes": "1", "interceptor.classes": "x",
		})
		if err != nil {
			t.Fatal(err)
		}
		cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(l.guarded))...)
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		if err := cl.Ping(t.Context()); (err == nil) != c.good {
			t.Errorf("with the password %s: %v", c.password, err)
		}
	}
	for name, value := range map[string]string{"sasl.login.class": "x", "security.protocol": "SASL_PLAINTEXT", "ssl.truststore.location": "/not/there"} {
		if _, err := a.login(connect.Config{name: value}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// CVE-2026-10143: a broker named so many iterations that its client never came back. The CLI, workers and mirrors all log in this way.
func TestABrokerCannotFreezeWhoLogsIn(t *testing.T) {
	for iterations, taken := range map[string]bool{"4096": true, "2000000": false} {
		m, err := (&saslFlags{user: "alice", password: "secret", name: "SCRAM-SHA-256"}).mechanism(nil)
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
