package httpauth

import (
	"cmp"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

var passwords = []sasl.Mechanism{sasl.Plain(map[string]protocol.Secret{"alice": protocol.Secret("p:w")}, nil)}

// guarded returns a function that passes a request to a guard, in memory, and returns the status with the principal
// or the error message.
func guarded(c Config) func(from, header string) string {
	c.Image, c.Now = image.Empty, time.Now
	c.Refuse = func(w http.ResponseWriter, status int, message string) { http.Error(w, message, status) }
	h := Guard(c, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, CallerOf(r).client.Principal)
	}))
	return func(from, header string) string {
		r, w := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
		r.RemoteAddr, r.Host = from, cmp.Or(r.Header.Get("Host"), "localhost:8081")
		h.ServeHTTP(w, r)
		return strconv.Itoa(w.Code) + " " + w.Body.String()
	}
}

func basic(credentials string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
}

const local, remote = "127.0.0.1:1", "192.0.2.1:1"

func TestGuardAdmitsOnlyWhatTheConfigAllows(t *testing.T) {
	open, protected := Config{Anonymous: true}, Config{Anonymous: true, Protected: true}
	loopback := Config{Anonymous: true, Listener: config.Listener{Host: "::1"}}
	users := Config{Passwords: passwords, Cleartext: true}
	mixed := Config{Passwords: passwords, Cleartext: true, Anonymous: true, Protected: true}
	for i, c := range []struct {
		config             Config
		from, header, want string
	}{
		{Config{}, local, basic("alice:p:w"), "401"},
		{open, remote, "Host: registry.example", "200 User:ANONYMOUS"},
		{open, remote, basic("alice:p:w"), "200 User:ANONYMOUS"},
		{open, local, "Origin: http://localhost:8081", "200"},
		{open, local, "Origin: http://localhost:3000", "403 Cross-site"},
		{open, local, "Origin: null", "403 Cross-site"},
		{users, local, "Sec-Fetch-Site: same-site", "403 Cross-site"},
		{protected, local, "Host: [::1]:8081", "200"},
		{protected, remote, "X-Forwarded-For: 127.0.0.1", "403 Unauthenticated clients"},
		{protected, local, "Host: other.example", "403 Unauthenticated requests"},
		{loopback, local, "Host: localhost.example", "403 Unauthenticated requests"},
		{users, local, "", "401"},
		{users, local, basic("alice:"), "401"},
		{users, local, basic("alice\x00alice:p:w"), "401"},
		{users, local, "Authorization: Basic !", "401"},
		{users, local, "Authorization: Bearer x", "401"},
		{mixed, remote, basic("alice:p:w"), "200 User:alice"},
		{mixed, local, basic("alice:wrong"), "401"},
		{mixed, remote, "", "403"},
		{Config{Passwords: passwords, Anonymous: true}, local, basic("alice:p:w"), "403 Credentials need https"},
	} {
		if got := guarded(c.config)(c.from, c.header); !strings.HasPrefix(got, c.want) {
			t.Errorf("case %d, %q: got %q, want %q", i, c.header, got, c.want)
		}
	}
}

func TestSuccessIsCachedAndFailuresLookAlike(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hashes, entries, began := 0, 0, time.Now()
		counted := func(img *image.Image, nonce string) sasl.Exchange { hashes++; return passwords[0](img, nonce) }
		send := guarded(Config{
			Passwords: []sasl.Mechanism{counted}, Cleartext: true, FailureDelay: time.Second,
			Audit: func(audit.Entry) { entries++ },
		})
		for _, from := range []string{local, local, remote, remote} {
			send(from, basic("alice:p:w"))
		}
		wrong, unknown := send(local, basic("alice:wrong")), send(local, basic("bob:p:w"))
		if wrong != unknown || hashes != 4 || entries != 4 || time.Since(began) != 2*time.Second {
			t.Errorf("%q, %q; %d hashes, %d audit entries, %v", wrong, unknown, hashes, entries, time.Since(began))
		}
	})
}

func TestTheCacheIsBounded(t *testing.T) {
	c, now := newLogins(), time.Now()
	for i := range loginsMax + 10 {
		c.add(login{user: strconv.Itoa(i)}, now)
	}
	c.add(login{}, now)
	if len(c.expires) != loginsMax || c.has(login{}, now.Add(loginLifetime)) {
		t.Errorf("%d logins, or one has not expired", len(c.expires))
	}
}

// grouped accepts any token as alice in the group sales.
type grouped struct{ sasl.Exchange }

func (grouped) Step([]byte) ([]byte, error) { return nil, nil }
func (grouped) Done() bool                  { return true }
func (grouped) User() string                { return "alice" }
func (grouped) Groups() []string            { return []string{"sales"} }

func TestATokenBringsItsGroupsAndIsAuditedOnce(t *testing.T) {
	entries, served := 0, 0
	h := Guard(Config{
		Tokens: []sasl.Mechanism{func(*image.Image, string) sasl.Exchange { return grouped{} }}, Cleartext: true,
		Image: image.Empty, Now: time.Now, Audit: func(audit.Entry) { entries++ },
		Policy: &acl.Policy{SuperUsers: map[string]bool{"Group:sales": true}},
	}, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if CallerOf(r).Allowed(acl.Action{Operation: protocol.ACLRead, Resource: protocol.ACLTopic, Name: "t"}) {
			served++
		}
	}))
	for range 3 {
		r := httptest.NewRequest("GET", "/", nil)
		r.Header.Set("Authorization", "Bearer x")
		h.ServeHTTP(httptest.NewRecorder(), r)
	}
	if served != 3 || entries != 1 {
		t.Errorf("%d requests were authorized, with %d audit entries", served, entries)
	}
}
