package records

import (
	"context"
	"errors"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/admin"
)

// interrupter is an input without end. It interrupts a production while that hands its first record to the client, and has the second only then.
type interrupter struct {
	ctx    context.Context
	cancel context.CancelFunc
	read   int
}

func (i *interrupter) next() (*kgo.Record, error) {
	if i.read++; i.read > 1 {
		<-i.ctx.Done()
	}
	return &kgo.Record{Partition: -1}, nil
}

func (i *interrupter) OnProduceRecordBuffered(*kgo.Record) {
	i.cancel()
	for range 100 {
		runtime.Gosched()
	}
}

// The reader's end was taken for a record, and that was nil. Which of the two the pump sees first is chance.
func TestAnInterruptedProductionDoesNotPanic(t *testing.T) {
	for range 100 {
		in := &interrupter{}
		in.ctx, in.cancel = context.WithCancel(t.Context())
		cl, err := kgo.NewClient(kgo.SeedBrokers("127.0.0.1:1"), kgo.WithHooks(in))
		if err != nil {
			t.Fatal(err)
		}
		run := &production{flags: &ProduceFlags{partition: -1}, topic: "t", source: in, stop: in.cancel}
		if err := run.pump(in.ctx, t.Context(), &admin.Client{Client: cl}); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		cl.Close()
	}
}
