package connect_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// answer is what a worker said to a question.
type answer struct {
	Ask      string          `json:"ask"`
	Sent     string          `json:"sent,omitempty"`
	Status   int             `json:"status"`
	Location string          `json:"location,omitempty"`
	Answer   json.RawMessage `json:"answer,omitempty"`
}

// interviewed is a worker whose REST interface is asked.
type interviewed struct {
	t    *testing.T
	url  string
	dir  string
	hide *strings.Replacer // what is another in each run
}

// settleMax is how long a change may take to be made.
const settleMax = 20 * time.Second

func interview(t *testing.T, at string) *interviewed {
	w := &interviewed{t: t, url: at, dir: t.TempDir()}
	if err := os.WriteFile(filepath.Join(w.dir, "in.txt"), []byte("one\ntwo\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	end := time.Now().Add(3 * time.Minute) // a JVM starts slowly beside other tests
	for ; w.ask(question{ask: "GET /health"}).Status != http.StatusOK; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("no worker is ready at %s", at)
		}
	}
	var server struct {
		Version, Commit string
		Cluster         string `json:"kafka_cluster_id"`
	}
	if a := w.ask(question{ask: "GET /"}); json.Unmarshal(a.Answer, &server) != nil {
		t.Fatalf("%d %s", a.Status, a.Answer)
	}
	host := strings.TrimPrefix(at, "http://")
	w.hide = strings.NewReplacer(w.dir, "DIR", url.QueryEscape(w.dir), "DIR", host, "WORKER", server.Version, "VERSION", `"commit":"`+server.Commit, `"commit":"COMMIT`, server.Cluster, "CLUSTER")
	return w
}

// answers asks all questions.
func (w *interviewed) answers() (out []answer) {
	for _, part := range restQuestions {
		for _, q := range part {
			w.await(q.once)
			out = append(out, w.ask(q))
		}
	}
	return out
}

func (w *interviewed) ask(q question) answer {
	w.t.Helper()
	method, path, _ := strings.Cut(q.ask, " ")
	request, err := http.NewRequestWithContext(w.t.Context(), method, w.url+path, strings.NewReader(strings.ReplaceAll(q.body, "DIR", w.dir)))
	if err != nil {
		w.t.Fatal(err)
	}
	if q.body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		w.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	a := answer{Ask: q.ask, Sent: q.body, Status: response.StatusCode, Location: response.Header.Get("Location")}
	if w.hide != nil {
		body, a.Location = []byte(w.hide.Replace(string(body))), w.hide.Replace(a.Location)
	}
	if len(body) > 0 && !json.Valid(body) {
		body, _ = json.Marshal(string(body))
	}
	a.Answer = plain(body)
	return a
}

// stack is the trace of a program in Java behind its first line.
var stack = regexp.MustCompile(`(?s)\n\s*at .*`)

// plain leaves out of an answer what is not compared: explanations, traces, times.
func plain(body []byte) json.RawMessage {
	if len(body) == 0 {
		return nil
	}
	var v any
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	if err := decoder.Decode(&v); err != nil {
		return body
	}
	var clean func(any) any
	clean = func(v any) any {
		switch v := v.(type) {
		case []any:
			for i := range v {
				v[i] = clean(v[i])
			}
		case map[string]any:
			delete(v, "documentation")
			delete(v, "display_name")
			if v["last_modified"] != nil {
				v["last_modified"] = 0
			}
			for k := range v {
				v[k] = clean(v[k])
			}
		case string:
			return stack.ReplaceAllString(v, "")
		}
		return v
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(clean(v))
	return bytes.TrimSpace(out.Bytes())
}

// await waits until a connector and its tasks are in these states, or until a sink is "at" an offset.
// With "uses", it waits for the connector's active topics.
func (w *interviewed) await(once string) {
	w.t.Helper()
	if once == "" {
		return
	}
	name, want, _ := strings.Cut(once, " ")
	var got string
	for end := time.Now().Add(settleMax); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if strings.HasPrefix(want, "uses") {
			got = w.activeTopics(name)
		} else {
			got = w.state(name, strings.HasPrefix(want, "at "))
		}
		if got == want {
			return
		}
	}
	w.t.Fatalf("%s is %q, not %q", name, got, want)
}

// activeTopics returns "uses", followed by the active topics of a connector.
func (w *interviewed) activeTopics(name string) string {
	w.t.Helper()
	response := w.ask(question{ask: "GET /connectors/" + name + "/topics"})
	var active map[string]struct{ Topics []string }
	if err := json.Unmarshal(response.Answer, &active); err != nil {
		w.t.Fatalf("%d %s", response.Status, response.Answer)
	}
	return strings.Join(append([]string{"uses"}, active[name].Topics...), " ")
}

func (w *interviewed) state(name string, offset bool) string {
	if offset {
		var at struct {
			Offsets []struct {
				Offset map[string]any
			}
		}
		_ = json.Unmarshal(w.ask(question{ask: "GET /connectors/" + name + "/offsets"}).Answer, &at)
		if len(at.Offsets) == 0 {
			return ""
		}
		return fmt.Sprintf("at %v", at.Offsets[0].Offset["kafka_offset"])
	}
	type activity struct{ State string }
	var status struct {
		Connector activity
		Tasks     []activity
	}
	_ = json.Unmarshal(w.ask(question{ask: "GET /connectors/" + name + "/status"}).Answer, &status)
	states := status.Connector.State
	for _, t := range status.Tasks {
		states += " " + t.State
	}
	return states
}
