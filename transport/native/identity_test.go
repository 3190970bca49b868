package native_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

func noError[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// secured is a single node without peer.listeners. Of the users alice and bob, only alice may use the topic t, and so
// may the group staff.
type secured struct {
	t                        *testing.T
	cluster                  *troupetest.Cluster
	admin                    *kadm.Client
	open, mtls, sasl, secure string // addresses of PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL
	ca                       *ssltest.Certificate
	signer                   jose.Signer
}

func newSecured(t *testing.T, more ...troupetest.Option) *secured {
	s := &secured{t: t, ca: ssltest.Authority(t, "ca")}
	s.open, s.mtls, s.sasl, s.secure = testkit.Address(t), testkit.Address(t), testkit.Address(t), testkit.Address(t)
	key := jose.JSONWebKey{Key: noError(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)), KeyID: "1"}
	s.signer = noError(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil))
	keys := noError(json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}}))
	var options []troupetest.Option
	for key, value := range map[string]string{
		"listeners": "PLAINTEXT://" + s.open + ",SSL://" + s.mtls + ",SASL_PLAINTEXT://" + s.sasl +
			",SASL_SSL://" + s.secure,
		"peer.listeners": "", "authorizer.class.name": config.StandardAuthorizer, "super.users": "User:ANONYMOUS",
		"ssl.keystore.type": "PEM", "ssl.keystore.location": s.ca.Sign(t, "broker").Keystore(t),
		"ssl.truststore.type": "PEM", "ssl.truststore.location": s.ca.Truststore(t),
		"ssl.client.auth": "required", "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/L",
		"sasl.enabled.mechanisms": "SCRAM-SHA-256,PLAIN,OAUTHBEARER", "sasl.secrets.without.tls": "true",
		"sasl.oauthbearer.jwks.endpoint.url": "file://" + ssltest.File(t, string(keys)),
		"sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.expected.issuer": "test",
		"sasl.oauthbearer.groups.claim.name": "groups",
	} {
		options = append(options, troupetest.Set(key, value))
	}
	s.cluster = troupetest.Start(t, append(options, more...)...)
	s.cluster.CreateTopic("t", 1)
	s.admin = noError(kadm.NewOptClient(kgo.SeedBrokers(s.open), kgo.Dialer(s.cluster.Dial)))
	t.Cleanup(s.admin.Close)
	s.setPassword("alice", "secret")
	s.setPassword("bob", "secret")
	rule := kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)
	for _, r := range noError(s.admin.CreateACLs(t.Context(), rule.Allow("User:alice", "Group:staff"))) {
		noError(r, r.Err)
	}
	return s
}

func (s *secured) setPassword(user, password string) {
	row := kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}
	noError(s.admin.AlterUserSCRAMs(s.t.Context(), nil, []kadm.UpsertSCRAM{row}))
}

func password(user, password string) sasl.Mechanism {
	return scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
}

func (s *secured) token(user string, life time.Duration, groups ...string) oauth.Auth {
	return oauth.Auth{Token: noError(jwt.Signed(s.signer).Claims(map[string]any{
		"sub": user, "aud": "kafka", "iss": "test", "groups": append(groups, "all"),
		"iat": time.Now().Unix(), "exp": time.Now().Add(life).Unix(),
	}).Serialize())}
}

func (s *secured) tls(users ...string) *tls.Config {
	c := &tls.Config{RootCAs: ssltest.Pool(s.ca)}
	for _, user := range users {
		c.Certificates = append(c.Certificates, s.ca.Sign(s.t, user).TLS())
	}
	return c
}

func at(address string, mechanism sasl.Mechanism, session *tls.Config) native.Config {
	return native.Config{
		Addresses: []string{address}, SASL: mechanism, TLS: session, Logger: slog.New(slog.DiscardHandler),
	}
}

func joined(t *testing.T, cluster *troupetest.Cluster, c native.Config) *application {
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	t.Cleanup(cancel)
	c.Env = cluster.Env()
	a := &application{T: t, ctx: ctx, cluster: cluster, client: noError(native.Connect(ctx, c))}
	t.Cleanup(func() { _ = a.client.Close(ctx) })
	return a
}

func (a *application) write() protocol.Code { return a.produce(a.client.System(), a.client.Routes()) }

func TestEachMechanismGivesTheACLsAndAuditEntriesOfItsPrincipal(t *testing.T) {
	trail := t.TempDir()
	s := newSecured(t, troupetest.Set("audit.dir", trail))
	configs := func(user string, groups ...string) map[string]native.Config {
		return map[string]native.Config{
			"scram":  at(s.sasl, password(user, "secret"), nil),
			"plain":  at(s.secure, plain.Auth{User: user, Pass: "secret"}.AsMechanism(), s.tls()),
			"oauth":  at(s.secure, s.token(user, time.Hour).AsMechanism(), s.tls()),
			"groups": at(s.sasl, s.token("bob", time.Hour, groups...).AsMechanism(), nil),
			"mtls":   at(s.mtls, nil, s.tls(user)),
		}
	}
	for name, c := range configs("alice", "staff") {
		a := joined(t, s.cluster, c)
		if code := a.write(); code != protocol.None || len(a.fetch().Batches) == 0 {
			t.Errorf("%s: %v", name, code)
		}
	}
	for name, c := range configs("bob") {
		c.ClientID = name
		if code := joined(t, s.cluster, c).fetch().Code; code != protocol.TopicAuthorizationFailed {
			t.Errorf("%s without a permission: %v", name, code)
		}
	}
	s.cluster.Stop(1)
	text := string(noError(os.ReadFile(filepath.Join(trail, "00000000000000000001.jsonl"))))
	for _, want := range []string{
		`"user":"alice","mechanism":"SCRAM-SHA-256"`, `"user":"bob","mechanism":"certificate"`,
		`"principal":"User:bob","address":"127.0.0.1","client":"mtls"},"listener":"SSL"`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the audit trail lacks %s:\n%s", want, text[len(text)-1500:])
		}
	}
}

func TestQuotasApplyByUserAndClientID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSecured(t, troupetest.InMemory())
		noError(s.admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("alice")}, {Type: "client-id", Name: new("slow")}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1}},
		}}))
		for _, id := range []string{"slow", "fast"} {
			c := at(s.sasl, password("alice", "secret"), nil)
			c.ClientID = id
			a := joined(t, s.cluster, c)
			_ = a.write()
			if code := a.write(); (code == protocol.None) != (id == "fast") {
				t.Errorf("%s: %v", id, code)
			}
		}
	})
}

func TestReauthenticationLosesNoRequestAndEndsWithThePassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSecured(t, troupetest.InMemory(), troupetest.Set("connections.max.reauth.ms", "5000"))
		events := make(chan error, 100)
		c := at(s.sasl, password("alice", "secret"), nil)
		c.OnConnection = func(lost error) { events <- lost }
		a := joined(t, s.cluster, c)
		topic, _ := a.client.Routes().Topic("t")
		clock := a.client.System().Clock()
		deadline := clock.Mono() + 30*time.Second
		parked := a.router(&protocol.FetchRecords{
			Partition: protocol.TopicPartition{Topic: topic.ID}, MaxBytes: 1 << 20, Deadline: deadline,
		}).(*protocol.RecordsFetched)
		if parked.Failed() || clock.Mono() < deadline || len(events) > 0 {
			t.Fatalf("a fetch across six sessions: %v, %d events", parked.Code, len(events))
		}
		s.setPassword("alice", "other")
		err := <-events
		if !errors.Is(err, protocol.SaslAuthenticationFailed) || clock.Mono() > deadline+6*time.Second {
			t.Fatal(err, clock.Mono()-deadline)
		}
		s.setPassword("alice", "secret")
		if err := <-events; err != nil {
			t.Fatal(err)
		}
	})
}

func TestANewTokenChangesTheGroupsAndAnExpiredOneEndsTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSecured(t, troupetest.InMemory())
		var token atomic.Value
		token.Store(s.token("bob", 10*time.Second))
		events := make(chan error, 100)
		callback := func(context.Context) (oauth.Auth, error) { return token.Load().(oauth.Auth), nil }
		c := at(s.sasl, oauth.Oauth(callback), nil)
		c.OnConnection = func(lost error) { events <- lost }
		a := joined(t, s.cluster, c)
		synctest.Wait()
		token.Store(s.token("bob", time.Minute, "staff"))
		testkit.Until(t, "the group's ACL applies", func() bool { return a.write() == protocol.None })
		if len(events) > 0 {
			t.Fatal(<-events)
		}
		if err := <-events; !errors.Is(err, protocol.SaslAuthenticationFailed) {
			t.Fatal(err)
		}
	})
}
