package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// stage is where on its way a record is. Source: org.apache.kafka.connect.runtime.errors.Stage.
type stage string

const (
	transformation  stage = "TRANSFORMATION"
	keyConverter    stage = "KEY_CONVERTER"
	valueConverter  stage = "VALUE_CONVERTER"
	headerConverter stage = "HEADER_CONVERTER"
	kafkaProduce    stage = "KAFKA_PRODUCE"
	taskPut         stage = "TASK_PUT"
)

// fault is why a record could not be processed.
type fault struct {
	stage stage
	class string // of the converter, the transform or the connector
	err   error
}

func (f *fault) Error() string { return fmt.Sprintf("%s (%s): %v", f.stage, f.class, f.err) }
func (f *fault) Unwrap() error { return f.err }

// retryFirst is the first pause between two attempts. Source: RetryWithToleranceOperator.RETRIES_DELAY_MIN_MS.
const retryFirst = 300 * time.Millisecond

// tolerance is what the settings that begin with errors. say. Source: KIP-298; RetryWithToleranceOperator.
type tolerance struct {
	all          bool
	log, records bool          // whether errors are logged, and then with their records
	timeout      time.Duration // for how long there are new attempts; negative: for ever
	delayMax     time.Duration
	counters     *Counters
	hide         func(string) string
	logger       *slog.Logger
}

func toleranceOf(s *Spec) tolerance {
	return tolerance{
		all: strings.EqualFold(s.Config.Text("errors.tolerance"), "all"), log: s.Config.Bool("errors.log.enable"), records: s.Config.Bool("errors.log.include.messages"),
		timeout: s.Config.Millis("errors.retry.timeout"), delayMax: s.Config.Millis("errors.retry.delay.max.ms"), counters: s.Counters, hide: s.Hide, logger: s.Log,
	}
}

// attempt does something, and again while it fails in a way that may pass and errors.retry.timeout is not over.
func (t *tolerance) attempt(ctx context.Context, do func() error) error {
	err := do()
	if err == nil || t.timeout == 0 || !errors.Is(err, connect.ErrRetriable) {
		return err
	}
	until := time.Now().Add(t.timeout)
	for pause := retryFirst; errors.Is(err, connect.ErrRetriable) && (t.timeout < 0 || time.Now().Before(until)); pause = min(2*pause, t.delayMax) {
		t.counters.Retries.Add(1)
		if !sleep(ctx, min(pause, t.delayMax)) {
			return err
		}
		err = do()
	}
	return err
}

// sleep is false if ctx ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// about says in the log which record it was, if that is wanted.
func (t *tolerance) about(r connect.Record) []any {
	if !t.records {
		return nil
	}
	return []any{"topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "sourcePartition", r.SourcePartition, "sourceOffset", r.SourceOffset, "timestamp", r.Timestamp}
}

// take counts and logs what is wrong with a record, and answers whether the task may go on without it.
func (t *tolerance) take(ctx context.Context, f *fault, where ...any) bool {
	if ctx.Err() != nil || errors.Is(f, connect.ErrRetriable) {
		return false // the record is not to blame
	}
	t.counters.Errors.Add(1)
	if t.log {
		t.logger.Error("a record could not be processed", append([]any{"stage", f.stage, "class", f.class, "error", f.err, "skipped", t.all}, where...)...)
	}
	if t.all {
		t.counters.Skipped.Add(1)
		t.counters.LastSkipped.Store(&Trouble{t.hide(f.Error()), time.Now()})
	}
	return t.all
}
