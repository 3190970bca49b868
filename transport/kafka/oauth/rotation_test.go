package oauth

import (
	"crypto"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// slowProvider serves a key set with a byte order mark after 100 ms, and counts the requests.
type slowProvider struct {
	set      atomic.Value // []byte
	requests atomic.Int64
}

func (p *slowProvider) RoundTrip(*http.Request) (*http.Response, error) {
	p.requests.Add(1)
	w := httptest.NewRecorder()
	_, err := w.Write(append([]byte("\ufeff"), p.set.Load().([]byte)...))
	time.Sleep(100 * time.Millisecond)
	return w.Result(), err
}

func TestFirstTokenOfANewKeySucceedsAndFetchesAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &slowProvider{}
		rotate := func(id string) (token string) {
			key := signer(t)
			p.set.Store(encodeKeys(t, map[string]crypto.Signer{id: key}))
			return sign(t, jose.ES256, key, id, good())
		}
		retired := rotate("retired")
		keys, err := OpenKeys(Source{URL: "https://127.0.0.1/keys", Refresh: time.Hour, Transport: p})
		if err != nil {
			t.Fatal(err)
		}
		defer keys.Close()
		rules := &Rules{Keys: keys, Subject: "sub", Now: func() time.Time { return now }}
		var clients sync.WaitGroup
		arrive := func(n int, token string, want error) {
			for range n {
				clients.Go(func() {
					if _, err := rules.check(token); !errors.Is(err, want) {
						t.Errorf("got %v, want %v", err, want)
					}
				})
				time.Sleep(30 * time.Millisecond)
			}
		}
		began := time.Now()
		arrive(10, rotate("new"), nil)
		clients.Wait()
		if p.requests.Load() != 2 || time.Since(began) >= retryMin {
			t.Errorf("%d requests in %v of simulated time", p.requests.Load(), time.Since(began))
		}
		for _, id := range []string{"newer", ""} { // while other clients use up the rate limit
			arrive(200, retired, errKey)
			arrive(1, rotate(id), nil)
			clients.Wait()
		}
		if got, most := p.requests.Load(), 2+int64(time.Since(began)/retryMin); got > most {
			t.Errorf("%d requests, want at most %d", got, most)
		}
	})
}
