package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// TestClientsLogInWithTokens of a provider under a private CA: over real sockets, by a client that others wrote, which authenticates again before its
// token runs out.
func TestClientsLogInWithTokens(t *testing.T) {
	guarded := testkit.Address(t)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: "1"}}})
	if err != nil {
		t.Fatal(err)
	}
	ca := ssltest.Authority(t, "private")
	serve := func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(set) }
	provider := httptest.NewUnstartedServer(http.HandlerFunc(serve))
	provider.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Sign(t, "provider").TLS()}}
	provider.StartTLS()
	defer provider.Close()
	jaas := `OAuthBearerLoginModule required ssl.truststore.location="` + ca.Truststore(t) + `";`
	n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t,
		protocol.ConfigEntry{Key: "log.dirs", Value: t.TempDir()}, protocol.ConfigEntry{Key: "http.listener"}, protocol.ConfigEntry{Key: "listeners", Value: "SASL_PLAINTEXT://" + guarded},
		protocol.ConfigEntry{Key: "connection.failed.authentication.delay.ms", Value: "1"}, protocol.ConfigEntry{Key: "sasl.secrets.without.tls", Value: "true"},
		protocol.ConfigEntry{Key: "sasl.enabled.mechanisms", Value: "OAUTHBEARER"}, protocol.ConfigEntry{Key: "sasl.oauthbearer.jwks.endpoint.url", Value: provider.URL},
		protocol.ConfigEntry{Key: "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config", Value: jaas},
		protocol.ConfigEntry{Key: "sasl.oauthbearer.expected.audience", Value: "kafka"}, protocol.ConfigEntry{Key: "sasl.oauthbearer.expected.issuer", Value: "https://id.example"},
		protocol.ConfigEntry{Key: "authorizer.class.name", Value: config.StandardAuthorizer}, protocol.ConfigEntry{Key: "super.users", Value: "User:alice"})})
	if err != nil {
		t.Fatal(err)
	}
	defer stop(t, n)
	token := func(user string, life time.Duration) oauth.Auth {
		s, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "1"}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		now := time.Now()
		text, err := jwt.Signed(s).Claims(jwt.Claims{Subject: user, Audience: jwt.Audience{"kafka"}, Issuer: "https://id.example", IssuedAt: jwt.NewNumericDate(now), Expiry: jwt.NewNumericDate(now.Add(life))}).Serialize()
		if err != nil {
			t.Fatal(err)
		}
		return oauth.Auth{Token: text}
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	asked := 0
	alice := dialed(t, guarded, oauth.Oauth(func(context.Context) (oauth.Auth, error) { asked++; return token("alice", 4*time.Second), nil }))
	if r, err := alice.CreateTopics(ctx, 1, 1, nil, "orders"); err != nil || r["orders"].Err != nil {
		t.Fatal(err, r)
	}
	if r, err := dialed(t, guarded, token("bob", time.Hour).AsMechanism()).CreateTopics(ctx, 1, 1, nil, "others"); err != nil || r["others"].Err == nil {
		t.Errorf("bob is alice: %v, %v", err, r)
	}
	if _, err := dialed(t, guarded, token("alice", -time.Hour).AsMechanism()).ListTopics(ctx); err == nil || !strings.Contains(err.Error(), "the token has expired") {
		t.Errorf("with an old token: %v", err)
	}
	before := asked
	for asked == before && ctx.Err() == nil {
		if _, err := alice.ListTopics(ctx); err != nil {
			t.Fatalf("after %d tokens: %v", asked, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
