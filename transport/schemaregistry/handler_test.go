package schemaregistry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// registry is a handler with its Store, Guard and Caller. Its snapshot lags until Sync, like a follower's.
type registry struct {
	testing.TB
	http.Handler
	current, snapshot    store.Machine
	storeErr, refusedErr error
	syncErr              error
	grants               []string // "READ subject"; nil allows everything
	audited              []string
	warnings             string // of the last response
	log                  strings.Builder
}

func newRegistry(t testing.TB) *registry {
	r := &registry{TB: t, current: state.New()}
	logger := slog.New(slog.NewTextHandler(&r.log, nil))
	r.Handler = NewHandler(Config{Store: r, Guard: r, ClusterID: "cluster", Logger: logger})
	return r
}

func (r *registry) Snapshot() store.Machine { return r.snapshot }

func (r *registry) Sync(context.Context) (store.Machine, error) {
	r.snapshot = r.current
	return r.current, cmp.Or(r.storeErr, r.syncErr)
}

func (r *registry) Write(_ context.Context, command []byte) ([]byte, error) {
	records, response := r.current.Decide(command)
	r.current = r.current.Apply(records)
	return response, r.storeErr
}

func (r *registry) Authenticate(*http.Request) (Caller, error) { return r, r.refusedErr }

func (r *registry) Allowed(op protocol.ACLOperation, subject string) bool {
	return r.grants == nil || slices.Contains(r.grants, operationNames[op]+" "+subject)
}

func (r *registry) Audit(action string, _ protocol.ACLOperation, subject string, status int) {
	r.audited = append(r.audited, fmt.Sprintf("%s %s %d", action, subject, status))
}

// call sends "METHOD path [body]". The response must have the status or error code, and contain the parts.
func (r *registry) call(request string, code int, parts ...string) string {
	r.Helper()
	words := strings.SplitN(request+" ", " ", 3)
	w := httptest.NewRecorder()
	r.ServeHTTP(w, httptest.NewRequest(words[0], words[1], strings.NewReader(words[2])))
	r.warnings = strings.Join(w.Header().Values("Warning"), "\n")
	if code >= 400 {
		parts = append(parts, fmt.Sprintf(`{"error_code":%d,"message":"`, code))
	}
	missing := slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(w.Body.String(), part) })
	if missing || strconv.Itoa(w.Code) != strconv.Itoa(code)[:3] {
		r.Errorf("%.200s\n got %d %.500s\nwant %d %s", request, w.Code, w.Body, code, parts)
	}
	return w.Body.String()
}

func (r *registry) register(subject, body string, code int, parts ...string) {
	r.Helper()
	r.call("POST /subjects/"+subject+"/versions "+body, code, parts...)
}

func body(text string, fields ...string) string {
	return "{" + strings.Join(append(fields, `"schema":`+strconv.Quote(text)), ",") + "}"
}

func record(fields ...string) string {
	return `{"type":"record","name":"R","fields":[` + strings.Join(fields, ",") + `]}`
}

var (
	intBody, longBody = body(`"int"`), body(`"long"`)
	referrerBody      = body(`["null","R"]`, `"references":[{"name":"R","subject":"a","version":-1}]`)
)

func TestOnlyHitsAreServedFromTheSnapshot(t *testing.T) {
	r := newRegistry(t)
	r.call("GET /schemas/ids/1", 40403)
	r.register("a", intBody, 200)
	r.call("GET /schemas/ids/1", 200)
	r.storeErr = store.ErrNoLeader
	r.call("GET /schemas/ids/1?subject=a", 200)
	r.call("GET /schemas/ids/2", 50004)
	r.call("GET /schemas/ids/1/versions", 50004)
	r.storeErr = store.ErrTimeout
	r.call("GET /subjects/a/versions/1", 50002)
	r.register("a", intBody, 50002)
}

func TestEveryRouteIsGuarded(t *testing.T) {
	r := newRegistry(t)
	r.register("secret", intBody, 200)
	r.register(":.secret:secret", intBody, 200)
	v, _ := r.current.(*state.State).Version("secret", 1, false)
	fill := strings.NewReplacer("{subject}", "a", "{version}", "1", "{id}", "1", "{target}", ".c", "{$}", "",
		"{guid}", fmt.Sprintf("%x", v.GUID))
	r.grants = []string{}
	for _, rt := range routes {
		request, code, audits := fill.Replace(rt.pattern), 40301, 1
		if rt.kind == static || rt.kind == lists && request == rt.pattern {
			code, audits = 200, 0
		}
		r.refusedErr = errors.New("no credentials")
		r.call(request, 401)
		r.refusedErr, r.audited = nil, nil
		if response := r.call(request, code); strings.Contains(response, "secret") || len(r.audited) != audits {
			t.Errorf("%s: response %s, audit %q", request, response, r.audited)
		}
	}
}

func TestPermissionsFollowSubjects(t *testing.T) {
	r := newRegistry(t)
	r.register("a", body(record()), 200)
	r.grants, r.audited = []string{"READ b", "WRITE b", "DESCRIBE b", "ALTER_CONFIGS b"}, nil
	r.register(":.:b", body(record()), 200)
	r.register("b", referrerBody, 40301, "READ on subject 'a'")
	r.call(`PUT /mode/b?force=true {"mode":"import"}`, 40301, "the registry")
	r.call("GET /schemas/ids/1?subject=a", 200, `"subject":"b"`)
	r.call("GET /schemas/ids/1/subjects", 200, `["b"]`)
	r.call("GET /subjects?limit=1", 200, `["b"]`)
	r.call("GET /contexts/.c/subjects/b/versions/1", 40301)
	want := []string{"RegisterSchema b 200", "RegisterSchema a 403", "SetSchemaMode  403", "GetSchema :.c:b 403"}
	if !slices.Equal(r.audited, want) {
		t.Errorf("audited %q, want %q", r.audited, want)
	}
}

// BenchmarkLookupByID compares the registry, over loopback, with a handler that only writes the same body.
func BenchmarkLookupByID(b *testing.B) {
	for _, count := range []int{10_000, 100_000} {
		r := newRegistry(b)
		records := make([]store.Record, count)
		for i := range records {
			text := record(slices.Repeat([]string{fmt.Sprintf(`{"name":"f%d","type":"long"}`, i)}, 15)...)
			records[i].Key = fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"s%d","version":1,"magic":1}`, i)
			records[i].Value = []byte(body(text, fmt.Sprintf(`"id":%d`, i)))
		}
		r.current = r.current.Apply(records)
		response := []byte(r.call(fmt.Sprint("GET /schemas/ids/", count/2), 200))
		bare := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", mediaType)
			_, _ = w.Write(response)
		})
		b.Run(fmt.Sprint(count, "/bare"), func(b *testing.B) { lookUp(b, bare, count) })
		b.Run(fmt.Sprint(count, "/registry"), func(b *testing.B) { lookUp(b, r, count) })
	}
}

func lookUp(b *testing.B, h http.Handler, count int) {
	server := httptest.NewServer(h)
	defer server.Close()
	for id := 0; b.Loop(); id = (id + 7919) % count {
		response, err := server.Client().Get(server.URL + "/schemas/ids/" + strconv.Itoa(id))
		if err != nil || response.StatusCode != http.StatusOK {
			b.Fatal(response, err)
		}
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "requests/s")
}
