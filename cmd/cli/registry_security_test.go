package cli

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

const stringSchema = ` {"schema":"\"string\""}`

// registryUser sends requests to a schema registry, each on a new connection.
type registryUser struct {
	*testing.T
	url, authorization string
	forwardedFor       string
	tls                *tls.Config
}

func (u registryUser) check(err error) {
	u.Helper()
	if err != nil {
		u.Fatal(err)
	}
}

func (u registryUser) as(credentials string) registryUser {
	u.authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
	return u
}

// expect sends "METHOD PATH [BODY]" and returns the body of the response.
func (u registryUser) expect(status int, request string) string {
	u.Helper()
	got, body := u.send(request)
	if got != status {
		u.Errorf("%s: status %d, want %d: %s", request, got, status, body)
	}
	return body
}

func (u registryUser) send(request string) (int, string) {
	u.Helper()
	parts := append(strings.SplitN(request, " ", 3), "")
	r, err := http.NewRequestWithContext(u.Context(), parts[0], u.url+parts[1], strings.NewReader(parts[2]))
	u.check(err)
	r.Header = http.Header{"Authorization": {u.authorization}, "Content-Type": {"application/json"}}
	if u.forwardedFor != "" {
		r.Header.Set("X-Forwarded-For", u.forwardedFor)
	}
	response, err := (&http.Transport{TLSClientConfig: u.tls, DisableKeepAlives: true}).RoundTrip(r)
	u.check(err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	u.check(err)
	return response.StatusCode, strings.TrimSpace(string(body))
}

// securedBroker runs with --secure. Its embedded user has no credentials.
type securedBroker struct {
	registryUser
	admin registryUser
	kafka string
	dir   string
	stop  func() int
}

func startSecuredRegistry(t *testing.T, settings ...string) *securedBroker {
	kafka, registry := testkit.Address(t), "https://"+testkit.Address(t)
	data, args := t.TempDir(), []string{"start", "--secure"}
	for _, s := range append(settings, "log.dirs="+data, "listeners=SASL_SSL://"+kafka, "http.listener=",
		"schema.registry.listeners="+registry, "connection.failed.authentication.delay.ms=0") {
		args = append(args, "--set", s)
	}
	s, stop := startServer(t, args...)
	s.waitFor(t, "secured: clients need")
	b := &securedBroker{kafka: kafka, dir: filepath.Join(data, "secure"), stop: stop}
	b.registryUser = registryUser{T: t, url: registry, tls: &tls.Config{RootCAs: x509.NewCertPool()}}
	b.tls.RootCAs.AppendCertsFromPEM([]byte(b.read(server.AuthorityFile)))
	b.admin = b.as("admin:" + strings.TrimSpace(b.read(server.AdminSecretFile)))
	return b
}

func (b *securedBroker) read(pattern string) (text string) {
	names, _ := filepath.Glob(filepath.Join(b.dir, pattern))
	for _, name := range names {
		content, err := os.ReadFile(name)
		b.check(err)
		text += string(content)
	}
	return text
}

// command runs a command as the admin user and checks that it prints want.
func (b *securedBroker) command(line, want string) {
	b.Helper()
	line += " -b " + b.kafka + " --config " + filepath.Join(b.dir, server.AdminFile)
	if out, said, code := runToEnd(b.T, "", line); code != 0 || !strings.Contains(out, want) {
		b.Fatalf("%s: exit %d, want %q: %s%s", line, code, want, out, said)
	}
}

// registryRoutes have the status for a user without ACLs on the subject "secret", and for a super user.
var registryRoutes = []struct {
	restricted, admin int
	requests          []string
}{
	{200, 200, []string{"GET /", "POST / {}", "GET /schemas/types", "GET /v1/metadata/id", "GET /v1/metadata/version",
		"GET /contexts", "GET /subjects", "GET /schemas"}},
	{404, 404, []string{"GET /unknown"}},
	{403, 404, []string{"GET /subjects/secret/metadata?key=a&value=b"}},
	{403, 200, []string{
		"GET /schemas/ids/1", "GET /schemas/ids/1?subject=orders-value", "GET /schemas/ids/1/schema",
		"GET /schemas/ids/1/subjects", "GET /schemas/ids/1/versions", "GET /schemas/guids/GUID",
		"GET /schemas/guids/GUID/ids", "GET /subjects/secret/versions", "GET /subjects/secret/versions/1",
		"GET /subjects/secret/versions/1/schema", "GET /subjects/secret/versions/1/referencedby",
		"POST /subjects/secret" + stringSchema, "POST /subjects/secret/versions" + stringSchema,
		"POST /compatibility/subjects/secret/versions" + stringSchema,
		"POST /compatibility/subjects/secret/versions/1" + stringSchema,
		`PUT /config {"compatibility":"FULL"}`, "GET /config", "DELETE /config",
		`PUT /config/secret {"compatibility":"FULL"}`, "GET /config/secret", "DELETE /config/secret",
		`PUT /mode {"mode":"READWRITE"}`, "GET /mode", "DELETE /mode",
		`PUT /mode/secret {"mode":"READWRITE"}`, "GET /mode/secret", "DELETE /mode/secret",
		"DELETE /subjects/secret/versions/1", "DELETE /subjects/secret?permanent=true"}},
	{403, 204, []string{"DELETE /contexts/.empty"}},
}

func TestRegistryAuthorizesEveryRoute(t *testing.T) {
	t.Parallel()
	b := startSecuredRegistry(t)
	b.command("user create alice --new-password-file "+ssltest.File(t, "password"), "")
	b.command("acl allow alice write topic:orders topic:s* --subject shared.*", " subject:shared.*")
	alice := b.as("alice:password")
	b.admin.expect(200, "POST /subjects/secret/versions"+stringSchema)
	var secret struct{ GUID string }
	b.check(json.Unmarshal([]byte(b.admin.expect(200, "GET /subjects/secret/versions/1")), &secret))
	for _, routes := range registryRoutes {
		for _, request := range routes.requests {
			request = strings.Replace(request, "GUID", secret.GUID, 1)
			body := b.expect(401, request) + alice.expect(routes.restricted, request)
			if strings.Contains(body, "secret") && !strings.Contains(request, "secret") {
				t.Errorf("%s reveals the subject: %s", request, body)
			}
			b.admin.expect(routes.admin, request)
		}
	}
	for _, subject := range []string{"orders-value", "shared.money"} {
		alice.expect(200, "POST /subjects/"+subject+"/versions"+stringSchema)
		alice.expect(403, "DELETE /subjects/"+subject)
		b.command("acl deny alice read --subject "+subject, "")
		b.command("acl check alice read subject:"+subject, " no ")
		alice.expect(403, "GET /subjects/"+subject+"/versions/1")
		b.command("acl remove alice read --subject "+subject, "DENY")
		b.command("acl check alice read subject:"+subject, " yes ")
		alice.expect(200, "GET /subjects/:.:"+subject+"/versions/1")
	}
	b.admin.expect(200, `PUT /config/shared.hidden {"alias":"secret"}`)
	b.admin.expect(200, `PUT /config/orders-key {"alias":"shared.money"}`)
	alice.expect(403, "GET /subjects/shared.hidden/versions/1")
	alice.expect(403, "POST /subjects/shared.hidden/versions"+stringSchema)
	alice.expect(200, "GET /subjects/orders-key/versions/1")
	b.stop()
	for _, want := range []string{`"alice".*"Basic".*"REGISTRY"`, `subject:secret.*"allowed":false.*User:alice`,
		`"WRITE".*subject:shared.money.*"allowed":true.*User:alice`} {
		if !regexp.MustCompile(want).MatchString(b.read("audit/*")) {
			t.Errorf("the audit trail has no %s", want)
		}
	}
}

func TestRegistryAuthenticatesLikeTheBroker(t *testing.T) {
	t.Parallel()
	key, check := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), registryUser{T: t}.check
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public()}}})
	check(err)
	b := startSecuredRegistry(t, "sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN,OAUTHBEARER",
		`listener.name.sasl_ssl.plain.sasl.jaas.config=PlainLoginModule required user_static="password";`,
		"sasl.oauthbearer.jwks.endpoint.url=file://"+ssltest.File(t, string(keys)),
		"sasl.oauthbearer.expected.audience=kafka", "sasl.oauthbearer.expected.issuer=test",
		"listener.name.registry.ssl.client.auth=requested", "super.users=User:admin;User:app;User:CN=app")
	b.expect(401, "GET /")
	b.as("static:password").expect(200, "GET /")

	b.command("user create app --new-password-file "+ssltest.File(t, "first"), "")
	b.as("app:first").expect(200, "GET /config")
	b.command("user create app --replace --new-password-file "+ssltest.File(t, "second"), "")
	b.as("app:first").expect(401, "GET /config")
	b.as("app:second").expect(200, "GET /config")
	b.command("user delete app --yes", "")
	b.as("app:second").expect(401, "GET /config")

	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: key}, nil)
	check(err)
	for status, life := range map[int]time.Duration{200: time.Hour, 401: -time.Hour} {
		claims := map[string]any{"sub": "app", "aud": "kafka", "iss": "test", "iat": 1}
		claims["exp"] = time.Now().Add(life).Unix()
		token, err := jwt.Signed(signer).Claims(claims).Serialize()
		check(err)
		registryUser{t, b.url, "Bearer " + token, "", b.tls}.expect(status, "GET /config")
	}

	file := filepath.Join(t.TempDir(), "app.pem")
	runToEnd(t, "", "cert issue app --dir "+b.dir+" --out "+file)
	certificate, err := tls.LoadX509KeyPair(file, file)
	check(err)
	b.tls.Certificates = []tls.Certificate{certificate}
	b.expect(200, "GET /config")
	b.as("app:wrong").expect(401, "GET /config")
}

func TestDevServesTheRegistryUnlessItsExplicitPortIsBusy(t *testing.T) {
	t.Parallel()
	if busy, err := net.Listen("tcp", "127.0.0.1:8081"); err == nil { // otherwise it is busy already
		defer func() { _ = busy.Close() }()
	}
	port, httpPort := devPorts(t)
	s, _ := startServer(t, "dev", "--nodes", "2", "--port", fmt.Sprint(port), "--http-port", fmt.Sprint(httpPort),
		"--data", t.TempDir())
	s.waitFor(t, "Stop:")
	urls := regexp.MustCompile(`Schemas  (\S+:(\d+)),(\S+)`).FindStringSubmatch(s.String())
	if urls == nil {
		t.Fatalf("the banner lacks the registry: %s", s)
	}
	registryUser{T: t, url: urls[1]}.expect(200, "POST /subjects/s/versions"+stringSchema)
	registryUser{T: t, url: urls[3]}.expect(200, "GET /subjects/s/versions/1")
	metrics := registryUser{T: t, url: "http://" + testkit.Loopback(httpPort)}.expect(200, "GET /metrics")
	if !strings.Contains(metrics, `_count{code="200",listener="REGISTRY",method="post"} 1`) {
		t.Error("the request is not in the metrics")
	}
	for _, flag := range []string{"--registry-port " + urls[2], "--set schema.registry.listeners=" + urls[1]} {
		line := fmt.Sprintf("dev --port %d --http-port %d --data %s %s", port+2, httpPort+2, t.TempDir(), flag)
		if _, said, code := runToEnd(t, "", line); code == 0 || !strings.Contains(said, "is in use") {
			t.Errorf("%s: exit %d, %s", line, code, said)
		}
	}
}
