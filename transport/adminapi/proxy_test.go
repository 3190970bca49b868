package adminapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/console"
)

func TestProxiesAndPrefixes(t *testing.T) {
	s := New(Config{SignIn: true, Hosts: []string{"kafka.example"}, PathPrefix: "/ui/", Pages: console.Handler(),
		AdmitRemote: func(string, netip.Addr) error { return nil }})
	defer s.Close()
	const session, own = "/api/v1/session", "Origin: http://kafka.example:8080"
	for _, c := range []struct{ path, headers, want string }{
		{"/topics/a%2Fb", "", `src="./../assets/app.js"`},
		{"/ui", "", `src="/ui/assets/app.js"`},
		{"/ui/topics/a", "", `src="/ui/assets/app.js"`},
		{"/topics", "X-Forwarded-Prefix: /a/b/", `src="/a/b/assets/app.js"`},
		{"/", "X-Forwarded-Prefix: //other.example", `src="./assets/app.js"`},
		{"/", `X-Forwarded-Prefix: /"><b>`, `src="./assets/app.js"`},
		{"/ui" + session, "", "sign_in_required"},
		{"/a/b" + session, "X-Forwarded-Prefix: /a/b", "sign_in_required"},
		{session, own + "|Sec-Fetch-Site: same-origin", "sign_in_required"},
		{session, own + "|X-Requested-With: console", "sign_in_required"},
		{session, own, "cross-site"},
		{session, own + "|Sec-Fetch-Site: same-site|X-Requested-With: console", "cross-site"},
		{session, "Origin: http://other.example|Sec-Fetch-Site: same-origin", "console.allowed.hosts"},
		{session, "Origin: null|X-Requested-With: console", "cross-site"},
	} {
		r, w := httptest.NewRequest(http.MethodGet, "http://localhost:9680"+c.path, nil), httptest.NewRecorder()
		for header := range strings.SplitSeq(c.headers, "|") {
			if name, value, ok := strings.Cut(header, ": "); ok {
				r.Header.Set(name, value)
			}
		}
		s.ServeHTTP(w, r)
		if !strings.Contains(fmt.Sprint(w.Body), c.want) {
			t.Errorf("%s with %s: got %s, want %s", c.path, c.headers, w.Body, c.want)
		}
	}
}
