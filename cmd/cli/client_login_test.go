package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// TestPropertiesOfAnotherClusterOpenIt, whatever the flags of the command say about its own.
func TestPropertiesOfAnotherClusterOpenIt(t *testing.T) {
	t.Parallel()
	l, _ := newLiveNode(t)
	a := &shell.App{Terminal: shell.Terminal{Getenv: func(string) string { return "" }}}
	a.SASL.User, a.TLS.On = "bob", true
	const module = `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="`
	for _, c := range []struct {
		password, mechanism string
		good                bool
	}{{"secret", "SCRAM-SHA-256", true}, {"wrong", "SCRAM-SHA-256", false}} {
		opts, err := a.Login(connect.Config{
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
		if _, err := a.Login(connect.Config{name: value}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
