package node

import (
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	traces "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
)

func started(t *testing.T, more ...string) *Node {
	t.Helper()
	n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t, pairs(append(more, "http.listener", "")...)...)})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Requests of the client that somebody names while the node runs are traced, inside the trace of the application, and those of nobody else.
func TestRequestsAreTracedWhenAsked(t *testing.T) {
	const trace, parent = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
	address := testkit.Address(t)
	got := make(chan *traces.Span, 10_000)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var data traces.TracesData
		if err := proto.Unmarshal(body, &data); err != nil || r.Header.Get("Content-Type") != "application/x-protobuf" {
			t.Errorf("%v, %v", err, r.Header)
			return
		}
		for _, s := range data.ResourceSpans[0].ScopeSpans[0].Spans {
			got <- s
		}
	}))
	defer collector.Close()
	n := started(t, "log.dirs", t.TempDir(), "listeners", "PLAINTEXT://"+address, "tracing.endpoint", collector.URL+"/v1/traces")
	admin := dialed(t, address)
	if _, err := admin.CreateTopics(t.Context(), 1, 1, map[string]*string{"max.message.bytes": new("1000")}, "orders"); err != nil {
		t.Fatal(err)
	}
	if r, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "tracing.client.ids", Value: new("shop")}}); err != nil || r[0].Err != nil {
		t.Fatal(err, r)
	}
	for _, id := range []string{"shop", "other"} {
		c := kafkaClient(t, kgo.SeedBrokers(address), kgo.ClientID(id), kgo.DefaultProduceTopic("orders"))
		order := &kgo.Record{Value: make([]byte, 500), Headers: []kgo.RecordHeader{{Key: "traceparent", Value: []byte("00-" + trace + "-" + parent + "-01")}}}
		if err := c.ProduceSync(t.Context(), order).FirstErr(); err != nil {
			t.Fatal(err)
		}
		_ = c.ProduceSync(t.Context(), kgo.SliceRecord(make([]byte, 200_000)))
	}
	stop(t, n)
	close(got)
	var joined, failed *traces.Span
	phases := map[string]string{}
	for s := range got {
		switch text := s.String(); {
		case s.Kind != traces.Span_SPAN_KIND_SERVER:
			phases[string(s.ParentSpanId)] += s.Name + ", "
		case !strings.Contains(text, `"shop"`):
			t.Errorf("nobody asked for %s", text)
		case hex.EncodeToString(s.TraceId) == trace && strings.Contains(text, `"orders"`):
			joined = s
		case s.Status.GetMessage() == "MESSAGE_TOO_LARGE":
			failed = s
		}
	}
	if joined.GetName() != "Produce" || hex.EncodeToString(joined.ParentSpanId) != parent || failed.GetName() != "Produce" {
		t.Fatalf("%v\n%v", joined, failed)
	}
	if got := phases[string(joined.SpanId)]; !strings.HasPrefix(got, "check, handle, wait for actors, ") {
		t.Errorf("phases: %s", got)
	}
}

type frail struct{}

func (frail) Receive(_ *actors.Context, msg any) {
	if text, ok := msg.(string); ok {
		panic(text)
	}
}

func TestAFailureLeavesARecording(t *testing.T) {
	addr := testkit.Address(t)
	dir := t.TempDir()
	n := started(t, "log.dirs", dir, "listeners", "PLAINTEXT://"+addr)
	for _, why := range []string{"the cause", "a consequence"} {
		pid, err := n.system.Spawn(actors.Spec{Name: why, New: func() actors.Actor { return frail{} }})
		if err != nil {
			t.Fatal(err)
		}
		n.system.Send(pid, why)
		testkit.Until(t, "the recording", func() bool { return strings.Contains(n.savedFlight(), "panic") })
	}
	stop(t, n)
	text, err := os.ReadFile(filepath.Join(dir, flightName))
	for _, want := range []string{"actor the cause failed: the cause", "frail.Receive", "Z partitions *protocol.HostPartitions", "Z the cause string\n"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%v, no %q in %s", err, want, text)
		}
	}
	stop(t, started(t, "log.dirs", dir, "listeners", "PLAINTEXT://"+addr))
}

func TestWhatCannotBeKeptIsRefused(t *testing.T) {
	port := testkit.PortText(t)
	for says, more := range map[string][]string{
		"add peer.secret":   {"peer.listeners", ":" + port, "peer.advertised.listeners", "one:" + port},
		"audit.dir":         {"audit.topic", "audit"},
		"Only coordinators": {"audit.topic", "__consumer_offsets", "audit.dir", t.TempDir()},
	} {
		more = append(more, "log.dirs", t.TempDir(), "listeners", "PLAINTEXT://"+testkit.Address(t),
			"http.listener", "")
		if _, err := Start(t.Context(), osenv.New(), Config{Settings: settings(t, pairs(more...)...)}); !errors.As(err, new(*config.Invalid)) || !strings.Contains(err.Error(), says) {
			t.Errorf("%v: %v", more, err)
		}
	}
}
