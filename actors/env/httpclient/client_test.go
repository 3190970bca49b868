package httpclient

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

func serve(t *testing.T, handle http.HandlerFunc) string {
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	return server.URL
}

func send(client *http.Client, method, address string, body io.Reader) (string, error) {
	request, err := http.NewRequest(method, address, body)
	if err != nil {
		return "", err
	}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(response.Body)
	return string(text), errors.Join(err, response.Body.Close())
}

func TestARedirectRepeatsTheRequestOrFails(t *testing.T) {
	var arrived atomic.Int32
	final := serve(t, func(w http.ResponseWriter, r *http.Request) {
		arrived.Add(1)
		body, _ := io.ReadAll(r.Body)
		_, _ = fmt.Fprintf(w, "%s %s", r.Method, body)
	})
	front := serve(t, func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.URL.Path[1:])
		http.Redirect(w, r, final+"/moved?token=secret", status)
	})
	clients := map[string]*http.Client{
		"default": New(Options{}), "following": New(Options{FollowRedirects: true}), "adopted": Adopt(nil),
	}
	for name, client := range clients {
		for method, body := range map[string]string{"GET": "", "DELETE": "", "POST": "x", "PUT": "x", "PATCH": "x"} {
			for _, status := range []int{300, 301, 302, 303, 305, 307, 308} {
				arrived.Store(0)
				got, err := send(client, method, fmt.Sprint(front, "/", status), strings.NewReader(body))
				ok := errors.As(err, new(*RedirectError)) && arrived.Load() == 0 &&
					strings.Contains(err.Error(), final+"/moved") && !strings.Contains(err.Error(), "secret")
				if name != "default" && (status >= 307 || method == "GET" && 301 <= status && status <= 303) {
					ok = err == nil && got == method+" "+body
				}
				if !ok {
					t.Errorf("%s client, %s, %d: %q, %v", name, method, status, got, err)
				}
			}
		}
	}
}

func TestARedirectThatCannotBeFollowedFails(t *testing.T) {
	for _, c := range []struct {
		method   string
		status   int
		location string
		body     io.Reader
		fails    bool
	}{
		{"GET", 304, "", nil, false},
		{"PUT", 304, "", nil, true},
		{"GET", 301, "", nil, true},
		{"DELETE", 308, "", nil, true},
		{"GET", 302, "/loop", nil, true},
		{"POST", 307, "/read-once", io.MultiReader(strings.NewReader("x")), true},
	} {
		address := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", c.location)
			w.WriteHeader(c.status)
		})
		if _, err := send(New(Options{FollowRedirects: true}), c.method, address, c.body); (err != nil) != c.fails {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAnOversizedResponseIsAnError(t *testing.T) {
	address := serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "12345") })
	for limit, fails := range map[int64]bool{4: true, 5: false, Unlimited: false} {
		if got, err := send(New(Options{ResponseMax: limit}), "GET", address, nil); (err != nil) != fails {
			t.Errorf("limit %d: %q, %v", limit, got, err)
		}
	}
}

// A request cannot show this, because net/http uses no proxy of the environment for loopback addresses.
func TestOnlyDirectBypassesTheProxyOfTheEnvironment(t *testing.T) {
	for name, transport := range map[string]http.RoundTripper{
		"plain":  NewTransport(Network{}),
		"TLS":    ForHost("localhost", Network{TLS: &tls.Config{}}),
		"direct": NewTransport(Network{Proxy: Direct}),
	} {
		proxy := reflect.ValueOf(transport.(*http.Transport).Proxy).Pointer()
		if uses := proxy == reflect.ValueOf(http.ProxyFromEnvironment).Pointer(); uses == (name == "direct") {
			t.Errorf("%s: uses the environment: %v", name, uses)
		}
	}
}
