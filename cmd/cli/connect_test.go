package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// workerAt is a worker that gives these answers, by "METHOD /path?query", and remembers what it was sent.
func workerAt(t *testing.T, answers map[string]string) (addr string, sent map[string]string) {
	t.Helper()
	sent = map[string]string{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		line := r.Method + " " + r.URL.RequestURI()
		sent[line] = string(body)
		answer, known := answers[line]
		if !known {
			w.WriteHeader(http.StatusNotFound)
			answer = `{"error_code":404,"message":"Connector x not found"}`
		} else if status := 0; strings.HasPrefix(answer, "!") {
			_, _ = fmt.Sscanf(answer, "!%d", &status)
			w.WriteHeader(status)
			answer = answer[4:]
		}
		_, _ = io.WriteString(w, answer)
	}))
	t.Cleanup(s.Close)
	return s.URL, sent
}

const (
	anInfo   = `{"name":"a","config":{"connector.class":"io.Pipe"},"tasks":[{"connector":"a","task":0}],"type":"source"}`
	aStatus  = `{"name":"a","connector":{"state":"RUNNING","worker_id":"w:1"},"tasks":[{"id":0,"state":"RUNNING","worker_id":"w:1"}],"type":"source"}`
	aFailure = `{"name":"a","connector":{"state":"RUNNING","worker_id":"w:1"},"tasks":[{"id":0,"state":"FAILED","worker_id":"w:1","trace":"no such table\n\tat Foo.java"}],"type":"source"}`
	noErrors = `{"name":"io.Pipe","error_count":0,"groups":[],"configs":[]}`
	isWrong  = `{"name":"io.Pipe","error_count":1,"groups":[],"configs":[{"definition":{"name":"mode"},"value":{"name":"mode","value":"x","recommended_values":["in","out"],` +
		`"errors":["Invalid value x for configuration mode: String must be one of: in, out"],"visible":true}}]}`
)

// The refusal of --reset without a terminal advises it.
func TestADryRunMovesNoConnector(t *testing.T) {
	addr, sent := workerAt(t, map[string]string{"GET /connectors/a/offsets": `{"offsets":[{"partition":{"file":"f"},"offset":{"at":7}}]}`})
	if out, errs, code := (home{}).run("connect offsets a --reset --dry-run --worker " + addr); code != 0 || len(sent) != 1 || !strings.Contains(out, `{"at":7}`) {
		t.Errorf("exit %d, %v\n%s%s", code, sent, out, errs)
	}
}

func TestOneTaskIsRestartedOnlyIfItHasFailed(t *testing.T) {
	const restart = "POST /connectors/a/tasks/0/restart"
	for state, want := range map[string]bool{"RUNNING": false, "FAILED": true} {
		addr, sent := workerAt(t, map[string]string{
			"GET /connectors/a": anInfo, "GET /connectors/a/status": aStatus, "GET /connectors/a/tasks/0/status": `{"id":0,"state":"` + state + `"}`, restart: `!204`,
		})
		_, stderr, code := command(t, "", "connect restart a --task 0 --failed --worker "+addr)
		if _, restarted := sent[restart]; code != 0 || restarted != want {
			t.Errorf("%s: exit %d, %s: %v", state, code, stderr, sent)
		}
	}
}

func TestAConnectorBeginsAsItsFileSays(t *testing.T) {
	for flags, want := range map[string]string{"": "STOPPED", " --state paused": "PAUSED"} {
		addr, sent := workerAt(t, map[string]string{"PUT /connector-plugins/Pipe/config/validate": noErrors})
		(&session{}).run(`{"name":"a","initial_state":"STOPPED","config":{"connector.class":"io.Pipe"}}`, splitWords("connect create - --worker "+addr+flags))
		if got := sent["POST /connectors"]; !strings.Contains(got, `"initial_state":"`+want+`"`) {
			t.Errorf("%q: %s", flags, got)
		}
	}
}

func TestConnectorsAreTalkedAbout(t *testing.T) {
	t.Parallel()
	good, _ := workerAt(t, map[string]string{
		"GET /connectors?expand=info&expand=status": `{"a":{"info":` + anInfo + `,"status":` + aStatus + `}}`,
		"GET /connectors/a":                         anInfo, "GET /connectors/a/status": aStatus,
		"PUT /connector-plugins/Pipe/config/validate": noErrors,
		"POST /connectors": `!201` + anInfo, "PUT /connectors/a/config": anInfo,
		"PUT /connectors/a/resume": `!202`, "DELETE /connectors/a": `!204`, "POST /connectors/a/restart?includeTasks=true&onlyFailed=false": `!202` + aStatus,
		"PATCH /connectors/a/offsets": `!400{"error_code":400,"message":"Connectors must be in the STOPPED state before …"}`,
		"GET /connector-plugins":      `[{"class":"io.PipeConnector","type":"source"}]`,
	})
	bad, _ := workerAt(t, map[string]string{
		"GET /connectors?expand=info&expand=status": `{"a":{"info":` + anInfo + `,"status":` + aFailure + `}}`,
		"GET /connectors/a":                         anInfo, "GET /connectors/a/status": aFailure,
		"PUT /connector-plugins/Pipe/config/validate": isWrong, "PUT /connectors/a/resume": `!202`,
		"PUT /connector-plugins/Pip/config/validate": `!400{"error_code":400,"message":"Failed to find any class that …"}`,
		"GET /connector-plugins":                     `[{"class":"io.PipeConnector","type":"source"}]`,
	})
	offsets := filepath.Join(t.TempDir(), "offsets.json")
	if err := os.WriteFile(offsets, []byte(`{"offsets":[{"partition":{"a":1},"offset":null}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		line, worker string
		code         int
		says         string
	}{
		{"connect list", good, 0, "a          source  Pipe   RUNNING  1/1    w:1"},
		{"connect list", bad, 0, "FAILED  0/1    w:1     no such table"},
		{"connect status a", bad, 0, "a-0:\n  no such table\n"},
		{"connect status a x", good, shell.ExitNotFound, "Connector x not found\n  try: troupe connect list"},
		{"connect create a connector.class=Pipe", good, 0, "RUNNING"},
		{"connect create a connector.class=Pipe --replace", good, 0, "RUNNING"},
		{"connect create a connector.class=Pipe mode=x", bad, shell.ExitUsage, "mode: invalid value \"x\": String must be one of: in, out\n  try: mode=in|out"},
		{"connect create a connector.class=Pip", bad, shell.ExitNotFound, "did you mean Pipe?"},
		{"connect create a", good, shell.ExitUsage, "no connector.class"},
		{"connect create a=b", good, shell.ExitUsage, "has no name"},
		{"connect create a not/there.json", good, shell.ExitUsage, "neither a file nor KEY=VALUE"},
		{"connect validate a connector.class=Pipe mode=x", bad, shell.ExitUsage, "mode     x"},
		{"connect resume a", bad, shell.ExitUnhealthy, "connector a has failed: no such table\n  try: troupe connect status a"},
		{"connect resume a", good, 0, "RUNNING"},
		{"connect restart a", good, 0, "RUNNING"},
		{"connect delete a", good, shell.ExitUsage, "refused: this would delete a"},
		{"connect delete a --dry-run", good, 0, "would be deleted"},
		{"connect delete a --yes", good, 0, "deleted"},
		{"connect offsets a --restore " + offsets, good, shell.ExitFailed, "connector a must be stopped before its offsets can be changed\n  try: troupe connect stop a"},
		{"connect list", "127.0.0.1:1", shell.ExitFailed, "cannot reach a worker at http://127.0.0.1:1: connection refused\n  try: is one running?"},
	} {
		stdout, stderr, code := command(t, "", c.line+" --worker "+c.worker)
		if code != c.code || !strings.Contains(stdout+stderr, c.says) {
			t.Errorf("%s: exit %d\n%s%s\nwant %d, %s", c.line, code, stdout, stderr, c.code, c.says)
		}
	}
}

// PUT of a configuration makes a connector that runs.
func TestANewConnectorHasItsStateWithReplaceToo(t *testing.T) {
	const paused = `{"name":"a","connector":{"state":"PAUSED"},"tasks":[{"id":0,"state":"PAUSED"}]}`
	for post, puts := range map[string]bool{`!201` + anInfo: false, `!409{"error_code":409,"message":"Connector a already exists"}`: true} {
		addr, sent := workerAt(t, map[string]string{
			"PUT /connector-plugins/Pipe/config/validate": noErrors, "POST /connectors": post, "PUT /connectors/a/config": anInfo,
			"GET /connectors/a": anInfo, "GET /connectors/a/status": paused,
		})
		_, stderr, code := command(t, "", "connect create a connector.class=Pipe --replace --state paused --worker "+addr)
		if _, put := sent["PUT /connectors/a/config"]; code != 0 || put != puts || !strings.Contains(sent["POST /connectors"], `"initial_state":"PAUSED"`) {
			t.Errorf("exit %d, %s: %v", code, stderr, sent)
		}
	}
}

// TestConnectorsAreDefinedInThreeWays: as the interface has it, as settings alone, and as properties; what is typed wins.
func TestTheFlagsOfTLSCountForAWorker(t *testing.T) {
	worker := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _, given := r.BasicAuth(); given && r.TLS == nil {
			t.Error("the password comes in clear")
		}
		_, _ = io.WriteString(w, map[bool]string{true: aStatus, false: "{}"}[strings.HasSuffix(r.URL.Path, "/status")])
	})
	open, secure := httptest.NewServer(worker), httptest.NewTLSServer(worker)
	defer open.Close()
	defer secure.Close()
	for line, want := range map[string]int{
		"connect list --user alice --password sesame --worker " + open.Listener.Addr().String():   shell.ExitFailed,
		"connect list --user alice --password sesame --worker " + secure.Listener.Addr().String(): 0,
		"why a -b 127.0.0.1:1 --worker " + open.Listener.Addr().String():                          0, // there they are for the brokers
	} {
		if _, said, code := command(t, "", line+" --tls-skip-verify"); code != want {
			t.Errorf("%s: exit %d: %s", line, code, said)
		}
	}
}

func TestConnectorsAreDefinedInThreeWays(t *testing.T) {
	for _, text := range []string{
		`{"name":"a","config":{"connector.class":"io.Pipe","size":1}}`, `{"name":"a","connector.class":"io.Pipe","size":"1"}`, "name=a\nconnector.class=io.Pipe\nsize=1\n",
	} {
		addr, sent := workerAt(t, map[string]string{
			"PUT /connector-plugins/Pipe/config/validate": noErrors, "POST /connectors": `!201` + anInfo, "GET /connectors/a": anInfo, "GET /connectors/a/status": aStatus,
		})
		if _, stderr, code := command(t, text, "connect create - size=2 --worker "+addr); code != 0 {
			t.Fatalf("%s: exit %d, %s", text, code, stderr)
		}
		var got struct {
			Name, Initial_state string
			Config              map[string]string
		}
		if err := json.Unmarshal([]byte(sent["POST /connectors"]), &got); err != nil || got.Name != "a" || fmt.Sprint(got.Config) != "map[connector.class:io.Pipe name:a size:2]" || got.Initial_state != "RUNNING" {
			t.Errorf("%s: %s, %v", text, sent["POST /connectors"], err)
		}
	}
}

// TestFilesAreReadWithoutStandardInput, which does not end while somebody sits before a terminal.
func TestFilesAreReadWithoutStandardInput(t *testing.T) {
	addr, _ := workerAt(t, map[string]string{
		"PUT /connector-plugins/Pipe/config/validate": noErrors, "PATCH /connectors/a/offsets": `{"message":"done"}`, "GET /connectors/a/offsets": `{"offsets":[]}`,
	})
	file := filepath.Join(t.TempDir(), "a.json")
	if err := os.WriteFile(file, []byte(`{"name":"a","connector.class":"Pipe"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	offsets := filepath.Join(t.TempDir(), "offsets.json")
	if err := os.WriteFile(offsets, []byte(`{"offsets":[{"partition":{"a":1},"offset":null}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"connect validate " + file, "connect offsets a --restore " + offsets} {
		var out bytes.Buffer
		in := readerFunc(func([]byte) (int, error) { t.Errorf("%s reads standard input", line); return 0, io.EOF })
		if code := run(t.Context(), shell.Terminal{In: in, Out: &out, Err: &out, Getenv: func(string) string { return "" }}, splitWords(line+" --worker "+addr)); code != 0 {
			t.Errorf("%s: exit %d, %s", line, code, out.String())
		}
	}
}

// TestOffsetsKeepAllTheirDigits on their way out and back: another number is another place.
func TestOffsetsKeepAllTheirDigits(t *testing.T) {
	const offsets = `{"offsets":[{"partition":{"table":"a"},"offset":{"incrementing":1712345678901234567}}]}`
	addr, sent := workerAt(t, map[string]string{"GET /connectors/a/offsets": offsets, "PATCH /connectors/a/offsets": `{"message":"done"}`})
	out, stderr, code := command(t, offsets, "connect offsets a --restore - -o json --worker "+addr)
	if code != 0 || !strings.Contains(out, "1712345678901234567") || !strings.Contains(sent["PATCH /connectors/a/offsets"], "1712345678901234567") {
		t.Errorf("exit %d, %s%s, sent %s", code, out, stderr, sent["PATCH /connectors/a/offsets"])
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// TestOtherServersAreNoWorkers: a Kafka listener hangs up or waits, a web server has pages.
func TestOtherServersAreNoWorkers(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") }))
	defer web.Close()
	for _, line := range []string{"connect list", "connect status a", "connect plugins"} {
		if _, stderr, code := command(t, "", line+" --worker "+web.URL); code != shell.ExitFailed || !strings.Contains(stderr, "no Kafka Connect worker at "+web.URL) {
			t.Errorf("%s: exit %d, %s", line, code, stderr)
		}
	}
}
