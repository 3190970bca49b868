package httpd

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/httpserver"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// Health is for whoever reaches the port. The descriptors of the process are not: its logs and its links need them.
func TestStrangersHoldFewConnections(t *testing.T) {
	s := New(Options{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go s.Serve(l)
	defer s.http.Close()
	const strangers = 3 * httpserver.ConnectionsMax
	closed := make(chan struct{}, strangers)
	for range strangers {
		nc, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		_, _ = io.WriteString(nc, "GET /livez HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n") // and no body, ever
		go func() {
			_, _ = io.Copy(io.Discard, nc)
			closed <- struct{}{}
		}()
	}
	for i := range strangers - httpserver.ConnectionsMax {
		select {
		case <-closed:
		case <-time.After(10 * time.Second):
			t.Fatalf("%d are open", strangers-i)
		}
	}
	resp, err := http.Get("http://" + l.Addr().String() + "/livez")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
}

// CVE-2026-82266: whoever reached the port for operators was one. Of another machine, nothing but health is served while protected.mode is on.
func TestOthersSeeNothingButHealth(t *testing.T) {
	s := New(Options{
		Protected: true, Metrics: http.NotFoundHandler(), Node: func() any { return 1 }, Pages: map[string]func() any{"settings": func() any { return 1 }},
		Loggers: struct{ api.Loggers }{},
	})
	for route, want := range map[string]int{
		"GET /livez": 200, "GET /readyz": 200, "GET /metrics": 403, "GET /debug/node": 403, "GET /debug/settings": 403,
		"GET /debug/log-level": 403, "PUT /debug/log-level": 403, "DELETE /debug/log-level": 403,
		"GET /debug/pprof/heap": 403, "GET /debug/pprof/profile": 403, "GET /debug/pprof/trace": 403,
	} {
		method, path, _ := strings.Cut(route, " ")
		here := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 2)})
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(here, method, path, nil)
		r.RemoteAddr, r.Host = "192.0.2.1:5", "localhost"
		if s.http.Handler.ServeHTTP(w, r); w.Code != want {
			t.Errorf("%s: %d", route, w.Code)
		}
	}
}
