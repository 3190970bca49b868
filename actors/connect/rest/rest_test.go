package rest

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/worker"
)

// newServer serves a memory.
func newServer(t *testing.T, change func(*Options)) (*memory, *httptest.Server) {
	m := &memory{at: "w:1", connectors: map[string]connect.Config{}, states: map[string]worker.State{}}
	o := Options{Herder: m, Levels: &Levels{}, Failures: unpaced{}, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	if change != nil {
		change(&o)
	}
	s := httptest.NewServer(New(o))
	t.Cleanup(s.Close)
	return m, s
}

// ask sends a request as "PUT /path body", with headers as "Name: value".
func ask(t *testing.T, s *httptest.Server, line string, headers ...string) (int, string) {
	t.Helper()
	method, rest, _ := strings.Cut(line, " ")
	path, body, _ := strings.Cut(rest, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, s.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
		if name == "Host" {
			r.Host = value
		}
	}
	response, err := s.Client().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, strings.TrimSpace(string(answer))
}

// expect asks questions in their order; each is followed by the status, 0 for any, and a part of the answer.
func expect(t *testing.T, s *httptest.Server, questions [][3]any) {
	t.Helper()
	for _, q := range questions {
		if status, answer := ask(t, s, q[0].(string)); q[1] != 0 && status != q[1].(int) || !strings.Contains(answer, q[2].(string)) {
			t.Errorf("%s: %d %s\nwant %d %s", q[0], status, answer, q[1], q[2])
		}
	}
}

func TestConnectorsAreMadeAndChanged(t *testing.T) {
	_, s := newServer(t, nil)
	expect(t, s, [][3]any{
		{`POST /connectors {"name":" a ","initial_state":"paused","config":{"connector.class":"io.Pipe","size":5,"on":true,"none":null}}`, 201,
			`{"name":"a","config":{"connector.class":"io.Pipe","name":"a","on":"true","size":"5"},"tasks":[{"connector":"a","task":0}],"type":"source"}`},
		{`POST /connectors {"name":"a","config":{}}`, 409, `{"error_code":409,"message":"Connector a already exists"}`},
		{`GET /connectors/a/status`, 200, `{"name":"a","connector":{"state":"PAUSED","worker_id":"w:1"},"tasks":[{"id":0,"state":"PAUSED","worker_id":"w:1"}],"type":"source"}`},
		{`PUT /connectors/a/resume`, 202, ``},
		{`GET /connectors/a/tasks/0/status`, 200, `{"id":0,"state":"RUNNING","worker_id":"w:1"}`},
		{`GET /connectors/a/tasks/x/status`, 404, `task IDs are numbers`},
		{`PUT /connectors/a%2Fb%20c/config {"connector.class":"io.Pipe"}`, 201, `"name":"a/b c"`},
		{`GET /connectors/a%2Fb%20c/config/`, 200, `"name":"a/b c"`},
		{`GET /connectors`, 200, `["a","a/b c"]`},
		{`GET /connectors?expand=status`, 200, `{"a":{"status":{"name":"a",`},
		{`PUT /connectors/a/config {"name":"b"}`, 400, `doesn't match connector name in the URL`},
	})
}

func TestNonsenseIsRefusedInOneSentence(t *testing.T) {
	_, s := newServer(t, nil)
	expect(t, s, [][3]any{
		{`POST /connectors`, 400, `the body is empty`},
		{`POST /connectors {"name"`, 400, `unexpected EOF`},
		{`POST /connectors []`, 400, `must be a connector name and config in JSON`},
		{`POST /connectors {"name":"a","config":[]}`, 400, `an object of names and values`},
		{`POST /connectors {"name":"a","config":{"b":{}}}`, 400, `lists as comma-separated strings`},
		{`POST /connectors {"name":"a","surprise":1}`, 400, `surprise`},
		{`POST /connectors {"name":"a","initial_state":"tired","config":{}}`, 400, `must be RUNNING, PAUSED or STOPPED`},
		{`POST /connectors {"name":"a","config":{}} {}`, 400, `unexpected trailing data`},
		{`POST /connectors "` + strings.Repeat("x", bodyMax), 413, `exceeds 1048576 bytes`},
		{`GET /connectors/a/surprise`, 404, `{"error_code":404,"message":"HTTP 404 Not Found"}`},
		{`DELETE /connectors`, 405, `{"error_code":405,"message":"HTTP 405 Method Not Allowed"}`},
	})
}

// TestSecretsAreNotShown: who reads a configuration, changes it and writes it loses none of them.
func TestSecretsAreNotShown(t *testing.T) {
	m, s := newServer(t, nil)
	expect(t, s, [][3]any{
		{`PUT /connectors/a/config {"connector.class":"Pipe","pin":"1234","producer.override.sasl.jaas.config":"x","b.password":"${env:B}","size":"7"}`, 201,
			`{"b.password":"${env:B}","connector.class":"Pipe","name":"a","pin":"[hidden]","producer.override.sasl.jaas.config":"[hidden]","size":"7"}`},
		{`PUT /connectors/a/config {"connector.class":"Pipe","pin":"[hidden]","size":"8"}`, 200, `"pin":"[hidden]","size":"8"`},
		{`PUT /connectors/b/config {"connector.class":"Pipe","pin":"[hidden]"}`, 400, `provide the actual secret`},
		{`PUT /connector-plugins/Pipe/config/validate {"pin":"1234","size":"${env:SIZE}"}`, 200, `"value":{"name":"pin","value":"[hidden]"`},
		{`PUT /connector-plugins/Pipe/config/validate {"pin":"1234","size":"${env:SIZE}"}`, 200, `"value":{"name":"size","value":"${env:SIZE}"`},
	})
	expect(t, s, [][3]any{ // nor are those of converters
		{`PUT /connectors/text/config {"connector.class":"Pipe","value.converter":"Text","value.converter.login":"me:1234"}`, 201, `"value.converter.login":"[hidden]"`},
	})
	expect(t, s, [][3]any{ // nor a key by librdkafka's name for it
		{`PUT /connectors/key/config {"connector.class":"Pipe","source.cluster.ssl.key.pem":"1234"}`, 201, `"source.cluster.ssl.key.pem":"[hidden]"`},
	})
	expect(t, s, [][3]any{ // nor one beside a reference
		{`PUT /connectors/mixed/config {"connector.class":"Pipe","a.sasl.jaas.config":"M required username='${env:U}' password='1234';"}`, 201, `"a.sasl.jaas.config":"[hidden]"`},
	})
	expect(t, s, [][3]any{ // what was hidden from him who asks stays so
		{`PUT /connector-plugins/Pipe/config/validate {"name":"a","pin":"[hidden]"}`, 200, `"value":{"name":"pin","value":"[hidden]"`},
	})
	for value, shown := range map[string]string{
		"postgres://me:1234@db:5432/x": "postgres://me:[hidden]@db:5432/x", "postgres://db:5432/x": "", "http://h:80/a@b": "", "postgres://me:${env:P}@db/x": "",
		"jdbc:postgresql://db/x?user=me&password=1234&ssl=1": "jdbc:postgresql://db/x?user=me&password=[hidden]&ssl=1", "https://[::1]:8083": "",
	} {
		if shown == "" {
			shown = value
		}
		expect(t, s, [][3]any{
			{`PUT /connectors/url/config {"u":"` + value + `"}`, 0, `"u":"` + shown + `"`},
			{`PUT /connectors/url/config {"u":"` + shown + `","more":"1"}`, 200, `"u":"` + shown + `"`},
		})
		if got := m.connectors["url"]["u"]; got != value {
			t.Errorf("%s has become %s", value, got)
		}
	}
	if got := m.connectors["a"]["pin"]; got != "1234" {
		t.Errorf("the secret has become %q", got)
	}
}

func TestPluginsDescribeThemselves(t *testing.T) {
	_, s := newServer(t, nil)
	expect(t, s, [][3]any{
		{`GET /connector-plugins`, 200, `[{"class":"io.Pipe","type":"source","version":"2"}]`},
		{`GET /connector-plugins?connectorsOnly=false`, 200, `{"class":"io.Turn$Key","type":"transformation","version":"1"}`},
		{`GET /connector-plugins/Pipe/config`, 200, `{"name":"size","type":"INT","required":false,"default_value":"5","importance":"MEDIUM","documentation":"","group":"G","width":"NONE","display_name":"size","dependents":[],"order_in_group":1}`},
		{`GET /connector-plugins/io.Turn$Key/config`, 200, `"required":true,"default_value":null`},
		{`GET /connector-plugins/x/config`, 404, `Unknown plugin x.`},
		{`PUT /connector-plugins/Pipe/config/validate {"connector.class":"io.Pipe"}`, 200, `"error_count":0`},
		{`PUT /connector-plugins/Pipe/config/validate {"connector.class":"other"}`, 400, `does not match request type`},
	})
}

func TestHealthIsThatOfTheWorker(t *testing.T) {
	m, s := newServer(t, nil)
	expect(t, s, [][3]any{{`GET /health`, 200, `{"status":"healthy"`}})
	m.away = errors.New("no broker")
	expect(t, s, [][3]any{{`GET /health`, 500, `{"status":"unhealthy","message":"no broker"}`}})
	starting := httptest.NewServer(http.HandlerFunc(Starting))
	defer starting.Close()
	expect(t, starting, [][3]any{{`GET /health`, 503, `{"status":"starting"`}, {`GET /connectors`, 503, `{"error_code":503`}})
}

func TestMetricsCountByTask(t *testing.T) {
	_, s := newServer(t, nil)
	expect(t, s, [][3]any{
		{`PUT /connectors/a/config {}`, 201, ``}, {`PUT /connectors/a/stop`, 204, ``},
		{`GET /metrics`, 200, `troupe_connect_records_total{connector="a",task="1"} 7`},
		{`GET /metrics`, 200, `troupe_connect_lag_seconds{connector="a",task="1"} 0`},
		{`GET /metrics`, 200, `troupe_connect_snapshot_rows{connector="a",task="1"} 5`},
		{`GET /metrics`, 200, `troupe_connect_retained_bytes{connector="a",task="1"} 9`},
		{`GET /metrics`, 200, `troupe_connect_tasks{connector="a",state="STOPPED"} 1`},
	})
}

func TestWhatAnotherWorkerDecidesIsPassedOnOnce(t *testing.T) {
	leader, at := newServer(t, nil)
	m, s := newServer(t, nil)
	m.leader = at.URL
	expect(t, s, [][3]any{{`PUT /connectors/a%20b/config {"size":"1"}`, 201, `"name":"a b"`}, {`GET /connectors/a%20b`, 200, ``}})
	if leader.connectors["a b"]["size"] != "1" {
		t.Error("it did not arrive")
	}
	leader.leader = s.URL // each takes the other for the leader
	expect(t, s, [][3]any{{`PUT /connectors/a/config {}`, 409, `workers on several machines need --open`}})
	at.Close()
	expect(t, s, [][3]any{{`PUT /connectors/a/config {}`, 500, `cannot forward the request`}})
}

func TestWhoIsServed(t *testing.T) {
	_, s := newServer(t, func(o *Options) {
		o.Admit = func(_, remote net.Addr) bool { return strings.HasPrefix(remote.String(), "127.") }
	})
	for header, want := range map[string]int{
		"Host: localhost": 200, "Host: 127.0.0.1:8083": 200, "Host: [::1]:8083": 200,
		"Host: evil.example:8083":    403, // a name that resolves to this machine, in somebody's browser
		"Sec-Fetch-Site: cross-site": 200, // it cannot read the answer
	} {
		if status, answer := ask(t, s, "GET /connectors", header); status != want {
			t.Errorf("%s: %d %s", header, status, answer)
		}
	}
	if status, _ := ask(t, s, `POST /connectors {"name":"a","config":{}}`, "Sec-Fetch-Site: cross-site"); status != 403 {
		t.Errorf("a page of another site makes connectors: %d", status)
	}
	_, s = newServer(t, func(o *Options) { o.Admit = func(net.Addr, net.Addr) bool { return false } })
	expect(t, s, [][3]any{{`GET /`, 403, `start it with --open`}})
}

func TestLoggersHaveLevels(t *testing.T) {
	var out strings.Builder
	levels := &Levels{}
	log := slog.New(levels.Handler(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
	_, s := newServer(t, func(o *Options) { o.Levels = levels })
	expect(t, s, [][3]any{
		{`PUT /connectors/a/config {}`, 201, ``},
		{`GET /admin/loggers`, 200, `{"a":{"level":"INFO","last_modified":null},"root":{"level":"INFO","last_modified":null}}`},
		{`PUT /admin/loggers/a {"level":"debug"}`, 200, `["a"]`},
		{`GET /admin/loggers/a`, 200, `{"level":"DEBUG","last_modified":1`},
		{`PUT /admin/loggers/a {"level":"loud"}`, 404, `invalid log level 'loud'.`},
		{`PUT /admin/loggers/a {}`, 400, `was not specified`},
		{`PUT /admin/loggers/b {"level":"INFO"}`, 404, `Logger b not found.`},
	})
	log.Debug("one")
	log.With("connector", "a", "task", 1).Debug("two")
	log.With("connector", "b").Debug("three")
	expect(t, s, [][3]any{{`PUT /admin/loggers/root {"level":"ERROR"}`, 200, `["root","a"]`}})
	log.With("connector", "a").Warn("four")
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "msg=two") {
		t.Error(got)
	}
}

func TestLevelsAreSetOnAllWorkers(t *testing.T) {
	_, other := newServer(t, nil)
	m, s := newServer(t, nil)
	_, _ = ask(t, other, `PUT /connectors/a/config {}`)
	_, _ = ask(t, s, `PUT /connectors/a/config {}`)
	m.at = strings.TrimPrefix(other.URL, "http://")
	expect(t, s, [][3]any{{`PUT /admin/loggers/a?scope=cluster {"level":"WARN"}`, 204, ``}})
	expect(t, other, [][3]any{{`GET /admin/loggers/a`, 200, `"WARN"`}})
}

func TestProgressComesFromTheWorkerOfATask(t *testing.T) {
	other, at := newServer(t, nil)
	m, s := newServer(t, nil)
	m.at = strings.TrimPrefix(at.URL, "http://")
	expect(t, at, [][3]any{{`PUT /connectors/a/config {}`, 201, ``}})
	expect(t, s, [][3]any{{`GET /connectors/a/progress`, 404, ``}, {`PUT /connectors/a/config {}`, 201, ``}, {`GET /connectors/a/progress`, 200, `{"0":{"unknown":"not running on that worker"`}})
	other.first = true
	expect(t, s, [][3]any{{`GET /connectors/a/progress`, 200, `{"0":{"records":7,`}, {`GET /connectors/a/progress`, 200, `"snapshot":{"tables_left":2,"rows":5,`}})
	at.Close()
	expect(t, s, [][3]any{{`GET /connectors/a/progress`, 200, `cannot forward the request`}})
}
