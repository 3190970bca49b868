package instance

import (
	"log/slog"
	"net/http/httptest"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
)

func TestTheTopologyIsServedInEachFormat(t *testing.T) {
	topology, err := counting().Build()
	if err != nil {
		t.Fatal(err)
	}
	const text = "text/plain; charset=utf-8"
	for query, want := range map[string][2]string{"": {text, topology.String()}, "?format=mermaid": {text, topology.Mermaid()}, "?format=svg": {"image/svg+xml", topology.SVG()}} {
		r := httptest.NewRecorder()
		(&Instance{Topology: topology}).Handler().ServeHTTP(r, httptest.NewRequest("GET", "/topology"+query, nil))
		if got := [2]string{r.Header().Get("Content-Type"), r.Body.String()}; got != want {
			t.Errorf("/topology%s is %q, want %q", query, got, want)
		}
	}
}

// TestStateAndMetricsShowWhatATaskHasAndWhyItWaits of one task that has three rows, and has failed at a record that is an hour old, with one more behind it.
func TestStateAndMetricsShowWhatATaskHasAndWhyItWaits(t *testing.T) {
	t.Parallel()
	brokers, b := cluster(t, kfake.SeedTopics(1, "one")), streams.NewBuilder("shown")
	checked := streams.MapValues(streams.From(b, streams.Topic[string, string]{Name: "one"}), func(v string) string { return v[:1] })
	streams.ToTable(checked, "rows")
	i, cl := start(t, b, Config{Brokers: brokers, Log: slog.New(slog.DiscardHandler)}), client(t, brokers, kgo.DefaultProduceTopic("one"))
	shows := func(path string, patterns ...string) {
		t.Helper()
		eventually(t, func() (bool, any) {
			r := httptest.NewRecorder()
			i.Handler().ServeHTTP(r, httptest.NewRequest("GET", path, nil))
			return !slices.ContainsFunc(patterns, func(p string) bool { return !regexp.MustCompile(p).Match(r.Body.Bytes()) }), r.Body
		})
	}
	write(t, cl, kgo.KeyStringRecord("a", "1"), kgo.KeyStringRecord("b", "2"), kgo.KeyStringRecord("c", "3"))
	shows("/state", `"protocol":"classic"`, `"task":"0_0","role":"active","phase":"running","restored":[1-9].*"lag":0,"lagSeconds":0,"records":3,.*"rows":3`)
	write(t, cl, &kgo.Record{Key: []byte("d"), Value: []byte{}, Timestamp: time.Now().Add(-time.Hour)}, kgo.KeyStringRecord("e", "5"))
	shows("/state", `"phase":"failed","trouble":"processing the record at offset 3 of partition 0 of one: panic`)
	const task = `\{application="shown",role="active",task="0_0"\} `
	shows("/metrics", "streams_task_lag_records"+task+"2\n", "streams_task_lag_seconds"+task+`36\d\d\.`, "streams_task_store_rows"+task+"3\n", "streams_task_restore_records"+task+"0\n",
		"streams_task_process_seconds_count"+task+"4\n", "streams_task_process_seconds_sum"+task+`\d\.\d`, `streams_commit_seconds_sum\{application="shown"\} \d\.\d`)
}
