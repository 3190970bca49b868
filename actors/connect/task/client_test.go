package task

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// Kafka's consumer accepts these sizes, and receives one batch at a time.
func TestASinkReadsWithFetchSizesOfZero(t *testing.T) {
	t.Parallel()
	client := fake(t, "in")
	fill(t, client, "in", 0, 10)
	to := newTable()
	s := spec(t, client, "topics", "in", "consumer.override.fetch.max.wait.ms", "20",
		"consumer.override.fetch.max.bytes", "0", "consumer.override.max.partition.fetch.bytes", "0")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	stop := running(t, s)
	testkit.Until(t, "all rows", func() bool { return to.count() == 30 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
}

// A source without transactions does not use its transaction timeout, and earlier releases accepted any value.
func TestASourceWritesWithATransactionTimeoutOfZero(t *testing.T) {
	t.Parallel()
	client := fake(t, "out")
	from := &numbers{end: 10, atATime: 5, parts: 3, topic: "out"}
	s := spec(t, client, "producer.override.transaction.timeout.ms", "0")
	s.Plugin = connect.Plugin{Source: func() connect.Source { return from }}
	runUntil(t, s, from.done)
}

func TestASinkReadsWithAHeartbeatIntervalOfZero(t *testing.T) {
	t.Parallel()
	client := fake(t, "in")
	fill(t, client, "in", 0, 10)
	to := newTable()
	s := spec(t, client, "topics", "in", "consumer.override.heartbeat.interval.ms", "0")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	runUntil(t, s, func() bool { return to.count() == 30 })
}
