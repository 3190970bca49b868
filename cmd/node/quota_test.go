package node

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// throttled hears for how long a client is told to wait.
type throttled chan time.Duration

func (c throttled) OnBrokerThrottle(_ kgo.BrokerMetadata, wait time.Duration, afterResponse bool) {
	if afterResponse {
		select {
		case c <- wait:
		default:
		}
	}
}

// TestClientsHearOfTheirQuotas: over real sockets, by a client that others wrote. The node stops at once, whoever would have to wait.
func TestClientsHearOfTheirQuotas(t *testing.T) {
	address := testkit.Address(t)
	n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t,
		protocol.ConfigEntry{Key: "log.dirs", Value: t.TempDir()}, protocol.ConfigEntry{Key: "http.listener"}, protocol.ConfigEntry{Key: "listeners", Value: "PLAINTEXT://" + address})})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	admin := dialed(t, address)
	create := func(topic string) error {
		_, err := admin.CreateTopic(ctx, 1, 1, nil, topic)
		return err
	}
	if err := create("events"); err != nil {
		t.Fatal(err)
	}
	everybody := kadm.ClientQuotaEntity{{Type: "user"}}
	set, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: everybody, Ops: []kadm.AlterClientQuotaOp{
		{Key: "producer_byte_rate", Value: 1000}, {Key: "controller_mutation_rate", Value: 0.01}}}})
	if err != nil || set[0].Err != nil {
		t.Fatal(err, set)
	}
	waits := make(throttled, 1)
	producer, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.WithHooks(waits), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "events", Value: bytes.Repeat([]byte("x"), 50_000)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	select {
	case wait := <-waits:
		if wait < 30*time.Second || wait > 41*time.Second { // 50 seconds' worth, less the 10 to 11 that are free, and what the answer took
			t.Errorf("told to wait for %v", wait)
		}
	case <-ctx.Done():
		t.Error("told nothing")
	}
	if err := create("one"); err != nil {
		t.Error(err)
	}
	if err := create("two"); !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
		t.Errorf("a second topic: %v", err)
	}
	stop(t, n)
}
