package adminapi

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

// handle calls a server directly. headers are NAME=VALUE; From is the client's address.
func handle(s *Server, request, body string, headers ...string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	for _, header := range headers {
		name, value, _ := strings.Cut(header, "=")
		r.Header.Set(name, value)
	}
	r.Host, r.RemoteAddr = cmp.Or(r.Header.Get("Host"), "localhost:1"), cmp.Or(r.Header.Get("From"), "127.0.0.1")+":1"
	s.ServeHTTP(w, r)
	return w
}

func TestForeignRequestsAreRefused(t *testing.T) {
	t.Parallel()
	config := Config{
		Hosts: []string{"own.test"}, Pages: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}),
		AdmitRemote: func(string, netip.Addr) error { return nil },
	}
	open := New(config)
	config.SignIn = true
	secured := New(config)
	for headers, want := range map[string]string{ // page and API without sign-in, then with it
		"Origin=http://localhost:1":                         "200 200 200 200 ",
		"Host=own.test":                                     "200 200 200 200 ",
		"Origin=http://localhost:2":                         "403 403 403 403 ",
		"Origin=null":                                       "403 403 403 403 ",
		"Host=other.test Origin=http://other.test":          "403 403 403 403 ",
		"Sec-Fetch-Site=same-site":                          "403 403 403 403 ",
		"Sec-Fetch-Site=cross-site Sec-Fetch-Mode=navigate": "200 403 200 403 ",
		"From=192.0.2.1":                                    "403 403 200 200 ",
		"X-Forwarded-For=127.0.0.1":                         "403 403 200 200 ",
	} {
		got := ""
		for _, s := range []*Server{open, secured} {
			for _, request := range []string{"GET /topics", "GET /api/v1/session"} {
				w := handle(s, request, "", strings.Fields(headers)...)
				got += fmt.Sprint(w.Code, " ")
				if !strings.Contains(w.Header().Get("Content-Security-Policy"), "frame-ancestors 'none'") {
					t.Errorf("%s: headers %v", request, w.Header())
				}
			}
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", headers, got, want)
		}
	}
}

func TestSessionsEnd(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Set("listeners", "SASL_PLAINTEXT://127.0.0.1:0"),
		troupetest.Set("sasl.enabled.mechanisms", "SCRAM-SHA-512,PLAIN"),
		troupetest.Set("sasl.secrets.without.tls", "true"),
		troupetest.Set("connection.failed.authentication.delay.ms", "0"),
		troupetest.Set("listener.name.sasl_plaintext.plain.sasl.jaas.config",
			`org.apache.kafka.common.security.plain.PlainLoginModule required user_plain="password";`))
	now := time.Now()
	kafka := admin.Config{Brokers: cluster.Node(1).KafkaAddresses(), Now: func() time.Time { return now }}
	s := New(Config{SignIn: true, Kafka: kafka})
	defer s.Close()
	want := func(status int, request, body string, headers ...string) (cookie string) {
		t.Helper()
		w := handle(s, strings.Replace(request, " ", " "+apiPrefix, 1), body, headers...)
		cookie, flags, _ := strings.Cut(w.Header().Get("Set-Cookie"), ";")
		if w.Code != status || cookie != "" && !strings.HasSuffix(flags, "HttpOnly; SameSite=Strict") {
			t.Fatalf("%s: got %d %s %s, want %d", request, w.Code, w.Body, flags, status)
		}
		return "Cookie=" + cookie
	}
	login := func(user string) string {
		return want(200, "POST /session", `{"user":"`+user+`","password":"password"}`)
	}
	for _, body := range []string{`{}`, `{"user":"plain"}`, `{"user":"plain","password":"x"}`, `{"token":"x"}`} {
		want(401, "POST /session", body)
	}
	want(413, "POST /session", strings.Repeat(" ", 1<<20))
	first := login("plain")
	want(401, "GET /topics", "", first, "Authorization=Basic ???")
	want(200, "POST /users", `{"name":"changed","password":"password"}`, first)
	want(200, "POST /users", `{"name":"deleted","password":"password"}`, first)
	changed, deleted, left := login("changed"), login("deleted"), login("plain")
	want(200, "POST /users", `{"name":"changed","password":"another one","replace":true}`, changed)
	want(200, "DELETE /users/deleted", "", deleted)
	want(200, "DELETE /session", "", left)
	now = now.Add(verifyInterval)
	for _, cookie := range []string{changed, deleted, left} {
		want(401, "GET /topics", "", cookie)
	}
	var last string
	for range userSessionsMax {
		want(200, "GET /topics", "", first)
		last = login("plain")
	}
	want(401, "GET /topics", "", first)
	now = now.Add(sessionLifetime)
	want(401, "GET /topics", "", last)
}
