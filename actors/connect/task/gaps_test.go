package task

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func adminOf(t *testing.T, client []kgo.Opt) *kadm.Client {
	t.Helper()
	adm, err := kadm.NewOptClient(client...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(adm.Close)
	return adm
}

// trim deletes the records of partition 0 of topic "in" before an offset.
func trim(t *testing.T, client []kgo.Opt, before int64) {
	t.Helper()
	done, err := adminOf(t, client).DeleteRecords(t.Context(), kadm.Offsets{"in": {0: {Topic: "in", At: before}}})
	if err = errors.Join(err, done.Error()); err != nil {
		t.Fatal(err)
	}
}

func sinkSpec(t *testing.T, client []kgo.Opt, to *table, reset string) Spec {
	s := spec(t, client, "topics", "in", "consumer.override.auto.offset.reset", reset,
		"consumer.override.fetch.max.wait.ms", "20")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	return s
}

// runUntil runs a task until a condition holds, and fails the test if the task fails.
func runUntil(t *testing.T, s Spec, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, s) }()
	testkit.Until(t, "the records", func() bool { return done() || len(ended) > 0 })
	cancel()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}

func TestSinkReportsDeletedRecords(t *testing.T) {
	t.Parallel()
	for _, own := range []bool{false, true} {
		client, to := fake(t, "in"), newTable()
		to.own = own
		fill(t, client, "in", 0, 10)
		trim(t, client, 2) // without an offset, nothing is lost
		runUntil(t, sinkSpec(t, client, to, "none"), func() bool { return to.count() == 28 })
		fill(t, client, "in", 10, 20)
		trim(t, client, 15)

		gap, _ := errors.AsType[batches.Gap](Run(t.Context(), sinkSpec(t, client, to, "none")))
		if gap.From != 10 || gap.To != 15 {
			t.Fatalf("with auto.offset.reset=none: %+v", gap)
		}
		var log bytes.Buffer
		s := sinkSpec(t, client, to, "earliest")
		s.Log = slog.New(slog.NewTextHandler(&log, nil))
		runUntil(t, s, func() bool { return to.count() >= 53 })
		if n := s.Counters.Deleted.Load(); n != 5 ||
			!strings.Contains(log.String(), "offsets 10 to 14 of partition 0") ||
			!strings.Contains(log.String(), connect.StatusAttribute) {
			t.Errorf("%d offsets were counted:\n%s", n, &log)
		}
	}
}

func TestADeletedTransactionMarkerIsNoLoss(t *testing.T) {
	client, to := fake(t, "in"), newTable()
	to.own = true // its offset stays in front of the marker
	producer, err := kgo.NewClient(append(client[:1:1], kgo.TransactionalID("x"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for round := range 2 {
		if err := errors.Join(producer.BeginTransaction(),
			producer.ProduceSync(t.Context(), &kgo.Record{Topic: "in", Value: []byte("v")}).FirstErr(),
			producer.EndTransaction(t.Context(), kgo.TryCommit)); err != nil {
			t.Fatal(err)
		}
		runUntil(t, sinkSpec(t, client, to, "none"), func() bool { return to.count() == round+1 })
		trim(t, client, int64(2*round+2))
	}
}
