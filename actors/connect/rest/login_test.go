package rest

import (
	"encoding/base64"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

func usersOf(t *testing.T, text string) Users {
	file := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Users(file)
}

func as(login string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(login))
}

func TestOnlyUsersAreServed(t *testing.T) {
	var log strings.Builder
	users := usersOf(t, "alice: ses:ame\nbob=marley\nnobody\n")
	_, s := newServer(t, func(o *Options) { o.Users, o.Log = users, slog.New(slog.NewTextHandler(&log, nil)) })
	try := func(header string, want int) {
		t.Helper()
		for _, path := range []string{"/", "/connectors", "/metrics", "/health"} {
			if status, answer := ask(t, s, "GET "+path, header); status != want {
				t.Errorf("%s, %s: %d %s", header, path, status, answer)
			}
		}
	}
	for header, want := range map[string]int{
		as("alice:ses:ame"): 200, as("bob:marley"): 200, as("alice:marley"): 401, as("alice:"): 401, as("nobody:"): 401, as("marley:"): 401, as(":"): 401,
		"Authorization: Basic !": 401, "Authorization: Bearer marley": 401, "Accept: */*": 401,
	} {
		try(header, want)
	}
	for _, c := range []struct {
		text string
		want int
	}{{"bob: dylan", 401}, {"", 401}, {`marley=\u12`, 401}, {"bob: marley", 200}} {
		if err := os.WriteFile(string(users), []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		try(as("bob:marley"), c.want)
	}
	if s.Close(); strings.Contains(log.String(), "marley") || !strings.Contains(log.String(), "authentication failed") {
		t.Errorf("the log: %s", &log)
	}
}

func TestWhatIsPassedOnTakesItsLoginAlong(t *testing.T) {
	_, leader := newServer(t, func(o *Options) { o.Users = usersOf(t, "alice: sesame") })
	m, other := newServer(t, func(o *Options) { o.Users = usersOf(t, "alice: sesame\nbob: marley") })
	m.leader = leader.URL
	if status, answer := ask(t, other, `PUT /connectors/a/config {}`, as("alice:sesame")); status != 201 {
		t.Errorf("%d %s", status, answer)
	}
	if status, answer := ask(t, other, `PUT /connectors/a/config {}`, as("bob:marley")); status != 403 || !strings.Contains(answer, "the same users") {
		t.Errorf("%d %s", status, answer)
	}
}

func TestALoginThatCameByTLSIsNotPassedOnWithout(t *testing.T) {
	users := func(o *Options) { o.Users = usersOf(t, "alice: sesame") }
	_, inner := newServer(t, users)
	var asked atomic.Int32
	counting := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		inner.Config.Handler.ServeHTTP(w, r)
	})
	plain, secure := httptest.NewServer(counting), httptest.NewTLSServer(counting)
	defer plain.Close()
	defer secure.Close()
	m, other := newServer(t, func(o *Options) { users(o); o.Client = secure.Client() })
	door := httptest.NewTLSServer(other.Config.Handler)
	defer door.Close()
	m.leader = plain.URL
	if status, answer := ask(t, door, `PUT /connectors/a/config {}`, as("alice:sesame")); status != 403 || !strings.Contains(answer, "does not use TLS") || asked.Load() != 0 {
		t.Errorf("%d %s, and the leader was asked %d times", status, answer, asked.Load())
	}
	m.leader = secure.URL
	if status, answer := ask(t, door, `PUT /connectors/a/config {}`, as("alice:sesame")); status != 201 {
		t.Errorf("%d %s", status, answer)
	}
}
