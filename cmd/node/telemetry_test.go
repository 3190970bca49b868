package node

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// TestClientsTellTheirMetrics subscribes to what a client that others wrote measures, and looks for it in a scrape (KIP-714).
func TestClientsTellTheirMetrics(t *testing.T) {
	t.Parallel()
	address, web := testkit.Address(t), testkit.Address(t)
	n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t, protocol.ConfigEntry{Key: "log.dirs", Value: t.TempDir()},
		protocol.ConfigEntry{Key: "http.listener", Value: web}, protocol.ConfigEntry{Key: "listeners", Value: "PLAINTEXT://" + address})})
	if err != nil {
		t.Fatal(err)
	}
	defer stop(t, n)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	admin := dialed(t, address)
	if _, err := admin.CreateTopics(ctx, 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceType(protocol.ResourceMetrics), "all"
	for key, value := range map[string]string{"metrics": "*", "interval.ms": "200", "match": "client_id=tell.*"} {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	alter.Resources = append(alter.Resources, r)
	cl, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if resp, err := alter.RequestWith(ctx, cl); err != nil || resp.Resources[0].ErrorCode != 0 {
		t.Fatalf("%+v, %v", resp, err)
	}
	for _, id := range []string{"teller", "silent"} {
		one, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ClientID(id), kgo.DefaultProduceTopic("orders"))
		if err != nil {
			t.Fatal(err)
		}
		defer one.Close()
		if err := one.ProduceSync(ctx, kgo.StringRecord("hello")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for body := ""; !strings.Contains(body, `troupe_client_metric{client_id="teller"`); {
		if ctx.Err() != nil {
			t.Fatalf("nothing is told: %s", body)
		}
		time.Sleep(100 * time.Millisecond) // which is how often a scrape looks
		resp, err := http.Get("http://" + web + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if body = string(text); err != nil || strings.Contains(body, `client_id="silent"`) {
			t.Fatalf("%v: one was not asked: %s", err, body)
		}
	}
}
