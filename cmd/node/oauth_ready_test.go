package node

import (
	"crypto/ed25519"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestANodeIsReadyOnceItHasSigningKeys(t *testing.T) {
	t.Parallel()
	web, plain := testkit.Address(t), testkit.Address(t)
	key := jose.JSONWebKey{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public()}
	var up atomic.Bool
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !up.Load() {
			w.WriteHeader(http.StatusNotFound)
		}
		_ = json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key}})
	}))
	defer provider.Close()
	var entries []protocol.ConfigEntry
	for key, value := range map[string]string{
		"log.dirs": t.TempDir(), "http.listener": web,
		"listeners":             "SASL_PLAINTEXT://" + testkit.Address(t) + ",PLAINTEXT://" + plain,
		"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:ANONYMOUS",
		"sasl.secrets.without.tls": "true", "sasl.enabled.mechanisms": "OAUTHBEARER",
		"sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.expected.issuer": "id",
		"sasl.oauthbearer.jwks.endpoint.url":                  provider.URL + "/keys?key=sesame",
		"sasl.oauthbearer.jwks.endpoint.refresh.ms":           "1000",
		"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": "100",
	} {
		entries = append(entries, protocol.ConfigEntry{Key: key, Value: value})
	}
	n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t, entries...)})
	if err != nil {
		t.Fatal(err)
	}
	defer stop(t, n)
	await := func(path string, status int, want string) {
		t.Helper()
		testkit.Eventually(t, func() error {
			response, err := http.Get("http://" + web + path)
			check(t, err)
			body, _ := io.ReadAll(response.Body)
			_ = response.Body.Close()
			if strings.Contains(string(body), "sesame") {
				t.Fatalf("%s reveals the secret: %s", path, body)
			}
			return testkit.Expect(response.StatusCode == status && strings.Contains(string(body), want),
				"%s: want %d and %q, got %s: %s", path, status, want, response.Status, body)
		})
	}
	const keys = `troupe_oauth_signing_keys{listener="SASL_PLAINTEXT"} `
	await("/readyz/in-sync", http.StatusServiceUnavailable,
		"[-]oauth-keys: listener SASL_PLAINTEXT refuses every token")
	await("/metrics", http.StatusOK, keys+"0")
	if err := n.CheckReady(); err == nil || !strings.Contains(err.Error(), "404") {
		t.Errorf("without keys: %v", err)
	}
	refusing := func() string {
		c, err := admin.Connect(t.Context(), admin.Config{Brokers: []string{plain}})
		check(t, err)
		defer c.Close()
		refusals, err := c.Refusals(t.Context())
		check(t, err)
		return strings.Join(append(refusals.Logins, refusals.IgnoredGroups...), "")
	}
	if got := refusing(); !strings.Contains(got, "node 1: listener SASL_PLAINTEXT refuses every OAuth token") {
		t.Errorf("without keys, the health check gets %q", got)
	}
	up.Store(true)
	await("/readyz/in-sync", http.StatusOK, "ok")
	if got := refusing(); got != "" {
		t.Errorf("with keys, the health check gets %q", got)
	}
	c, err := admin.Connect(t.Context(), admin.Config{Brokers: []string{plain}})
	check(t, err)
	defer c.Close()
	denied, err := c.Admin.CreateACLs(t.Context(), kadm.NewACLs().Deny("Group:interns").Topics("t").
		Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
	check(t, err)
	check(t, denied[0].Err)
	testkit.Until(t, "the health check finds the DENY rule without effect", func() bool {
		return strings.Contains(refusing(), "SASL_PLAINTEXT reads no groups")
	})
	up.Store(false)
	await("/readyz", http.StatusOK, "[!]oauth-keys-refresh")
	await("/metrics", http.StatusOK, keys+"1")
}
