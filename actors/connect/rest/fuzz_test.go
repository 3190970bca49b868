package rest

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func (m *memory) Patch(_ context.Context, name string, _ map[string]*string) (worker.Info, error) {
	return m.Info(name)
}

func (m *memory) AlterOffsets(context.Context, string, []connect.SourceOffset) (string, error) {
	return "moved", nil
}

// FuzzBodies sends one to every path that takes any. Nothing in it is the fault of the worker, and nothing has a password shown.
func FuzzBodies(f *testing.F) {
	for _, body := range []string{
		`{"name": "b", "config": {"connector.class": "Pipe", "size": 5, "on": true, "pin": null}, "initial_state": "paused"}`, `{"connector.class": "Pipe", "name": "a", "pin": "[hidden]"}`,
		`{"connector.class": "Other", "pin": "[hidden]"}`, `{"offsets": [{"partition": {"p": 1e999}, "offset": null}, null]}`, `{"level": "DEBUG"}`, `{"name": "\u0000/%", "config": null}`, `{"size": [{}]}`, `null`, `{} {}`,
	} {
		f.Add(body)
	}
	fuzztest.Run(f, func(t *testing.T, body string) {
		m := &memory{connectors: map[string]connect.Config{"a": {"connector.class": "Pipe", "pin": "sesame"}}, states: map[string]worker.State{}}
		h := New(Options{Herder: m, Levels: &Levels{}, Log: slog.New(slog.DiscardHandler)})
		for _, line := range []string{
			"POST /connectors", "PATCH /connectors/a/config", "PUT /connectors/a/config", "PATCH /connectors/a/offsets", "PUT /connector-plugins/Pipe/config/validate", "PUT /admin/loggers/a",
			"GET /connectors?expand=info",
		} {
			method, path, _ := strings.Cut(line, " ")
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
			if w.Code >= 500 || !json.Valid(w.Body.Bytes()) || strings.Contains(w.Body.String(), "sesame") && !strings.Contains(body, "sesame") {
				t.Errorf("%s: %d %s", line, w.Code, w.Body)
			}
		}
	})
}
