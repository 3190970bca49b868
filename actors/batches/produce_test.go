package batches

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func newProducer(t *testing.T) (*kfake.Cluster, *kgo.Client) {
	t.Helper()
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return cluster, client
}

func TestProduceSyncReturnsWhenItsContextEndsWithARecordInFlight(t *testing.T) {
	cluster, client := newProducer(t)
	ctx, cancel := context.WithCancel(t.Context())
	cluster.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		cancel()
		return nil, io.EOF, true
	})
	if err := ProduceSync(ctx, client, kgo.StringRecord("a")); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the context's error", err)
	}
}

func TestProduceSyncReportsEachErrorOnce(t *testing.T) {
	_, client := newProducer(t)
	large := strings.Repeat("x", 2<<20)
	err := ProduceSync(t.Context(), client, kgo.StringRecord(large), kgo.StringRecord("a"), kgo.StringRecord(large))
	if !errors.Is(err, kerr.MessageTooLarge) || strings.Contains(err.Error(), "\n") {
		t.Errorf("got %q, want one MESSAGE_TOO_LARGE", err)
	}
}
