package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestChangedUserVariablesWarn(t *testing.T) {
	start := []string{"start", "--set", "log.dirs=" + t.TempDir(), "--set", "http.listener="}
	t.Setenv("KAFKA_CFG_LISTENERS", "SASL_PLAINTEXT://"+testkit.Address(t))
	t.Setenv("TROUPE_SASL_SECRETS_WITHOUT_TLS", "true")
	t.Setenv("KAFKA_CLIENT_USERS", "a,b")
	for _, passwords := range []string{"one,two", "one,two", "one,new"} {
		t.Setenv("KAFKA_CLIENT_PASSWORDS", passwords)
		log, stop := startServer(t, start...)
		log.waitFor(t, `"ready"`)
		stop()
		if text := log.String(); strings.Contains(text, `"differing"`) != (passwords == "one,new") ||
			passwords == "one,new" && !strings.Contains(text, `"differing":["b"]`) {
			t.Errorf("%s: %s", passwords, text)
		}
	}
}
