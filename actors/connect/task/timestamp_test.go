package task

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/record/recordtest"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestSourceFailsInsteadOfAlteringATimestamp(t *testing.T) {
	s, polls := spec(t, fake(t, "out")), 0
	s.Plugin = connect.Plugin{Source: func() connect.Source {
		return sourceOf(func() ([]connect.Record, error) {
			polls++
			if polls > 1 {
				return nil, errors.New("the record was accepted")
			}
			return []connect.Record{{Topic: "out", Value: connect.Data{Value: "x"}, Timestamp: 1.7e15}}, nil
		})
	}}
	if err := Run(t.Context(), s); err == nil || !strings.Contains(err.Error(), "timestamp 1700000000000000") {
		t.Error(err)
	}
}

func TestSinkAndDeadLettersKeepATimestampInNanoseconds(t *testing.T) {
	t.Parallel()
	const nanos = 1700000000123456789
	client, batch, to := fake(t, "in"), record.NewBuilder(record.Options{}), newTable()
	batch.Append(nanos, nil, []byte("unreadable"), nil)
	batch.Append(nanos+1, nil, []byte("a"), nil)
	recordtest.Produce(t, "in", 0, batch, client...)
	s := spec(t, client, "topics", "in", "errors.tolerance", "all",
		"errors.deadletterqueue.topic.name", "dead", "errors.deadletterqueue.topic.replication.factor", "1")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	to.fail = func(_ int, records []connect.Record) error {
		for _, r := range records {
			if r.Timestamp != nanos+1 {
				t.Errorf("the sink got timestamp %d", r.Timestamp)
			}
		}
		return nil
	}
	stop := running(t, s)
	testkit.Until(t, "the row", func() bool { return to.count() == 1 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	letter := records(t, client, "dead", 1)[0]
	if len(letter.Headers) != 1 || string(letter.Headers[0].Value) != "1700000000123456789" ||
		time.Since(letter.Timestamp).Abs() > time.Hour {
		t.Errorf("the dead letter has timestamp %v and headers %q", letter.Timestamp, letter.Headers)
	}
}
