package httpd

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// touched notes that the insides of a node were shown or changed.
type touched bool

func (s *touched) Levels() []api.LoggerLevel {
	*s = true
	return []api.LoggerLevel{{Logger: "root", Level: "INFO"}, {Logger: "group", Level: "INFO"}}
}
func (s *touched) SetLevel(string, string) { *s = true }

// FuzzRequest: however a request is spelt, the insides are neither for another machine, nor for a page in a browser on this one.
func FuzzRequest(f *testing.F) {
	for _, head := range []string{
		"GET /readyz?verbose HTTP/1.1\r\nHost: localhost\r\n", "GET /debug/node HTTP/1.1\r\nHost: [::1]:9644\r\nSec-Fetch-Site: none\r\n",
		"GET http://127.0.0.1/a/../debug/%6eode HTTP/1.1\r\nHost: evil.example\r\nOrigin: null\r\n", "GET /metrics HTTP/1.0\r\n",
		"DELETE /debug/log-level?logger=group HTTP/1.1\r\nHost: 127.0.0.1\r\nVia: 1.1 proxy\r\n",
		"PUT /debug/log-level HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 24\r\n",
	} {
		f.Add(head+"\r\nlogger=group&level=debug", true)
		f.Add(head+"\r\n", false)
	}
	var inside touched
	s := New(Options{
		Loggers: &inside, Node: func() any { inside = true; return "node" }, Protected: true,
		Metrics: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { inside = true }),
	})
	fuzztest.Run(f, func(t *testing.T, text string, local bool) {
		r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(text)))
		if err != nil || local && strings.Contains(r.URL.Path, "pprof") { // a profile costs what it costs
			return
		}
		if r.RemoteAddr, inside = "192.0.2.1:1234", false; local {
			r.RemoteAddr = "127.0.0.1:1234"
		}
		s.http.Handler.ServeHTTP(httptest.NewRecorder(), r)
		if bool(inside) && (!local || r.Header.Get("Origin") != "" && r.URL.Path != "/metrics") {
			t.Errorf("%q from %s was served", text, r.RemoteAddr)
		}
	})
}
