package batches

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ProduceSync flushes the client with these records, and returns their distinct errors. Unlike
// [kgo.Client.ProduceSync], which waits for every idempotent record that may have reached a broker, it returns when ctx
// ends. The records may then still be written, until the client is closed.
func ProduceSync(ctx context.Context, client *kgo.Client, records ...*kgo.Record) (err error) {
	written := make(chan error, len(records))
	for _, r := range records {
		client.Produce(ctx, r, func(_ *kgo.Record, err error) { written <- err })
	}
	if err := client.Flush(ctx); err != nil {
		return err
	}
	for range records {
		if next := <-written; next != nil && (err == nil || !strings.Contains(err.Error(), next.Error())) {
			err = errors.Join(err, next)
		}
	}
	return err
}
