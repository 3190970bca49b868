package adminapi

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

// testAPI is a client of a Server.
type testAPI struct {
	t      *testing.T
	url    string
	header http.Header
}

// serve starts a Server for a cluster, which must not be InMemory.
func serve(t *testing.T, cluster *troupetest.Cluster, edits ...func(*Config)) testAPI {
	config := Config{Kafka: admin.Config{Brokers: cluster.Bootstrap()}}
	for _, edit := range edits {
		edit(&config)
	}
	s := New(config)
	web := httptest.NewServer(s)
	t.Cleanup(func() { web.Close(); s.Close() })
	return testAPI{t, web.URL + apiPrefix, http.Header{"Content-Type": {"application/json"}}}
}

// do sends a request such as "GET /topics".
func (a testAPI) do(request, body string) (status int, response string) {
	a.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(a.t.Context(), method, a.url+path, strings.NewReader(body))
	if err != nil {
		a.t.Fatal(err)
	}
	r.Header = a.header.Clone()
	got, err := http.DefaultClient.Do(r)
	if err != nil {
		a.t.Fatal(err)
	}
	defer func() { _ = got.Body.Close() }()
	text, err := io.ReadAll(got.Body)
	if err != nil {
		a.t.Fatal(err)
	}
	return got.StatusCode, string(text)
}

// want checks the status of a response and that it contains each part.
func (a testAPI) want(request, body string, status int, parts ...string) string {
	a.t.Helper()
	got, text := a.do(request, body)
	for _, part := range append(parts, "") {
		if got != status || !strings.Contains(text, part) {
			a.t.Fatalf("%s: got %d %s, want %d with %q", request, got, text, status, part)
		}
	}
	return text
}

// fetch decodes a successful response.
func fetch[T any](a testAPI, request, body string) (out T) {
	a.t.Helper()
	if err := json.Unmarshal([]byte(a.want(request, body, http.StatusOK)), &out); err != nil {
		a.t.Fatal(err)
	}
	return out
}

func TestSessionAndErrors(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t)
	api := serve(t, cluster, func(c *Config) { c.ReadOnly = true })
	want := session{ReadOnly: true, Bootstrap: cluster.Bootstrap()[0]}
	if got := fetch[session](api, "GET /session", ""); got != want {
		t.Errorf("session: %+v", got)
	}
	api.want("GET /session?dryrun=true", "", 422, `"why":"query.dryrun`)
	api.want("GET /nothing", "", 404, `"what":"no route`)
	api.want("GET /openapi.json", "", 200, `"/session"`, "ApiError")
}

func TestPaginate(t *testing.T) {
	sorts := columns[string]{"size": by(func(s string) int { return len(s) })}
	for p, want := range map[Paging]string{
		{Limit: 2}:                             "[a ab] 4 <nil>",
		{Limit: 9, Search: "B", Sort: "-size"}: "[ab bb b] 3 <nil>",
		{Limit: 9, Offset: 7}:                  "[] 4 <nil>",
		{Sort: "age"}:                          `[] 0 cannot sort by "age"`,
	} {
		out, err := paginate(p, []string{"bb", "b", "ab", "a"}, strings.Clone, sorts)
		if got := fmt.Sprint(out.Items, out.Total, err); got != want {
			t.Errorf("%+v: got %s, want %s", p, got, want)
		}
	}
}
