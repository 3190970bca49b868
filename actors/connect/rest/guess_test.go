package rest

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/transport/kafka"
)

// unpaced lets everybody guess as fast as he likes.
type unpaced struct{}

func (unpaced) Add(netip.Addr, time.Duration) time.Duration { return 0 }
func (unpaced) TooMany(netip.Addr, time.Duration) bool      { return false }

func TestGuessesArePacedByNetwork(t *testing.T) {
	users := usersOf(t, "alice: sesame")
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		h := New(Options{Herder: &memory{}, Users: users, Failures: &kafka.LoginFailures{}, Log: slog.New(slog.NewTextHandler(&log, nil))})
		try := func(ctx context.Context, from, password string) (status int, took time.Duration) {
			r, w, began := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil), httptest.NewRecorder(), time.Now()
			r.RemoteAddr = from
			r.SetBasicAuth("alice", password)
			h.ServeHTTP(w, r)
			return w.Code, time.Since(began)
		}
		const guesser, neighbour, other = "[2001:db8::1]:1", "[2001:db8::2]:2", "[2001:db8:1::1]:1"
		hungUp, cancel := context.WithCancel(t.Context())
		cancel()
		guesses := 0
		for range 1000 {
			if status, _ := try(hungUp, guesser, "guess"); status == http.StatusUnauthorized {
				guesses++
			}
		}
		if guesses < 20 || guesses > 130 {
			t.Errorf("%d guesses at once of who does not wait for answers", guesses)
		}
		if status, _ := try(t.Context(), neighbour, "sesame"); status != http.StatusTooManyRequests {
			t.Errorf("his network is told that a guess is right: %d", status)
		}
		for password, want := range map[string]int{"sesame": http.StatusOK, "typo": http.StatusUnauthorized} {
			if status, took := try(t.Context(), other, password); status != want || took > 0 {
				t.Errorf("another network, with %s: %d after %v", password, status, took)
			}
		}
		if n := strings.Count(log.String(), "\n"); n != 1 {
			t.Errorf("%d lines in the log", n)
		}
		time.Sleep(time.Second)
		if status, took := try(t.Context(), guesser, "guess"); status != http.StatusUnauthorized || took < 9*time.Second {
			t.Errorf("who waits for his answer: %d after %v", status, took)
		}
		if status, _ := try(t.Context(), neighbour, "sesame"); status != http.StatusOK {
			t.Errorf("when the guessing is over: %d", status)
		}
		if try(t.Context(), other, "typo"); !strings.HasSuffix(log.String(), " unsaid=122\n") {
			t.Errorf("after %d guesses the log has %s", guesses, &log)
		}
		os.Remove(string(users))
		for range 100 {
			try(t.Context(), other, "sesame")
		}
		if n := strings.Count(log.String(), "all authentication fails"); n != 1 {
			t.Errorf("%d lines of a file that is gone", n)
		}
	})
}
