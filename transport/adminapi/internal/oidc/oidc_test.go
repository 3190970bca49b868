package oidc

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The browser tests use a real provider. This one fails on demand.
func TestRefreshSurvivesAnOutageButNotARefusal(t *testing.T) {
	var status, issued atomic.Int32
	status.Store(http.StatusOK)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		body := fmt.Sprintf(`{"issuer":"http://%s/","authorization_endpoint":"http://%[1]s/a",`+
			`"token_endpoint":"http://%[1]s/token"}`, r.Host)
		if code := int(status.Load()); code != http.StatusOK {
			w.WriteHeader(code)
			body = `{"error":"invalid_grant"}`
		} else if r.URL.Path == "/token" {
			body = fmt.Sprintf(`{"access_token":"t%d","refresh_token":"r","expires_in":300}`, issued.Add(1))
		}
		_, _ = fmt.Fprint(w, body)
	}))
	defer web.Close()
	var ahead time.Duration
	now := func() time.Time { return time.Now().Add(ahead) }
	p := &Provider{Config: Config{Issuer: web.URL, ClientID: "c", Now: now}}
	_, attempt, err := p.Begin(t.Context(), "http://localhost/sign-in")
	if parsed, ok := ParseAttempt(attempt.Encode()); err != nil || !ok || parsed != attempt {
		t.Fatalf("%+v, %v", parsed, err)
	}
	grant, err := p.Finish(t.Context(), attempt, "code")
	if err != nil {
		t.Fatal(err)
	}
	want := func(token string, failed, refused bool) {
		got, err := grant.Token(t.Context())
		if got != token || failed != (err != nil) || refused != errors.Is(err, ErrRefused) {
			t.Errorf("after %s: got %s, %v, want %s", ahead, got, err, token)
		}
	}
	want("t1", false, false)
	status.Store(http.StatusServiceUnavailable)
	ahead = 280 * time.Second
	want("t1", false, false)
	ahead = 301 * time.Second
	want("t1", true, false)
	status.Store(http.StatusOK)
	ahead, grant.renewAt = 0, time.Now()
	var requests sync.WaitGroup
	for range 8 {
		requests.Go(func() { want("t2", false, false) })
	}
	requests.Wait()
	status.Store(http.StatusBadRequest)
	ahead = 280 * time.Second
	want("t2", true, true)

	status.Store(http.StatusOK)
	other := &Provider{Config: Config{Issuer: web.URL + "/realm", Now: time.Now}}
	if _, _, err := other.Begin(t.Context(), ""); err == nil {
		t.Error("the metadata of another issuer is accepted")
	}
}
